package clone

import (
	"context"
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

func secret(s string) func() (string, error) { return func() (string, error) { return s, nil } }

// unreached is a server to which nobody connects.
func unreached(t *testing.T, user, password string) *mysql.Server {
	t.Helper()
	s, err := mysql.New(mysql.Config{Address: "127.0.0.1:1", User: user, Password: secret(password)})
	must(t, err)
	t.Cleanup(func() { must(t, s.Close()) })
	return s
}

// A copy of MySQL has the donor's accounts, so the rehearsal finds an agent that the copy would lock out.
func TestTrialComparesLogins(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	var serving sync.WaitGroup
	t.Cleanup(serving.Wait)
	donor := &Donor{Token: secret("token"), Server: unreached(t, "agent", "right")}
	serving.Go(func() { _ = donor.Serve(t.Context(), listener) }) // ends with the test
	for account, want := range map[[2]string]string{{"agent", "right"}: "<nil>", {"agent", "wrong"}: errLogins.Error(), {"other", "right"}: errLogins.Error()} {
		r := &Recipient{cfg: Config{Token: secret("token"), Server: unreached(t, account[0], account[1])}}
		l, err := r.cfg.reach(t.Context(), api.Peer{Listen: listener.Addr().String()}, "")
		must(t, err)
		if got := fmt.Sprint(r.tryLogin(l)); !strings.HasSuffix(got, want) {
			t.Errorf("%s: %s, want %s", account, got, want)
		}
		l.close()
	}
}

// Each of these refusals comes before the plugin deletes the recipient's data.
func TestDonorsOfferIsRefused(t *testing.T) {
	release := func(minor, patch int) mysql.Version {
		return mysql.Version{Flavor: mysql.MySQL, Major: 8, Minor: minor, Patch: patch}
	}
	own := unreached(t, "agent", "right")
	same, err := loginOf(own)
	must(t, err)
	other, err := loginOf(unreached(t, "agent", "wrong"))
	must(t, err)
	for _, c := range []struct {
		donor, own mysql.Version
		plugin     *pluginOffer
		want       string
	}{
		{release(4, 2), release(4, 5), &pluginOffer{login: same}, "<nil>"},
		{release(0, 37), release(0, 40), &pluginOffer{login: same}, "<nil>"},
		{release(0, 36), release(0, 40), &pluginOffer{login: same}, "before 8.0.37 a clone needs one release"},
		{release(0, 40), release(4, 2), &pluginOffer{login: same}, "the same major version"},
		{release(4, 2), release(4, 2), &pluginOffer{login: other}, errLogins.Error()},
		{release(4, 2), release(4, 2), nil, "upgrade it"},
	} {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		must(t, err)
		config, err := anonymousTLS()
		must(t, err)
		wentOn := make(chan bool, 1)
		go func() {
			defer close(wentOn)
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			defer conn.Close()
			l, _, err := (&Donor{Token: secret("token")}).admit(t.Context(), newBatchConn(conn), config)
			if err == nil && l.sendJSON(kindOffer, offer{Version: c.donor, Plugin: c.plugin}) == nil {
				_, _, err = l.receive(kindGo)
				wentOn <- err == nil && l.send(kindWait, nil) == nil
			}
		}()
		r := &Recipient{cfg: Config{Token: secret("token"), Server: own}}
		life, hangUp := context.WithCancel(t.Context())
		_, _, err = r.borrowDonor(t.Context(), life, plan{
			Request: Request{ID: "c1"}, layout: mysql.Layout{Version: c.own}, peer: api.Peer{Listen: listener.Addr().String()},
		})
		hangUp()
		must(t, listener.Close())
		if went := <-wentOn; !strings.Contains(fmt.Sprint(err), c.want) || went != (err == nil) {
			t.Errorf("%v from %v: %v, want %s; the donor went on: %t", c.own, c.donor, err, c.want, went)
		}
	}
}

func TestPlanOfThePlugin(t *testing.T) {
	server, peer := unreached(t, "agent", "right"), api.Peer{Address: "db2:3306"}
	for want, c := range map[string]struct {
		cfg Config
		p   plan
	}{
		"<nil>":                   {Config{DonorPassword: secret("p"), Token: secret("token")}, plan{donor: peer.Address}},
		"the replication account": {Config{Token: secret("token")}, plan{donor: peer.Address}},
		"its own donor":           {Config{DonorPassword: secret("p"), Token: secret("token")}, plan{donor: server.Address()}},
		errNoProof.Error():        {Config{DonorPassword: secret("p")}, plan{donor: peer.Address}},
		"--clone-init-user":       {Config{}, plan{Request: Request{External: true}, from: External{Address: peer.Address, User: "u", Secret: secret("p")}}},
	} {
		c.cfg.Server = server
		if got := fmt.Sprint((&Recipient{cfg: c.cfg}).planPlugin(&c.p, peer)); !strings.Contains(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

// A service manager ignores a start while the server's old process is still ending.
func TestStartWithoutEffectIsRepeated(t *testing.T) {
	dir := t.TempDir()
	r := &Recipient{life: t.Context(), cfg: Config{
		Server: unreached(t, "agent", "right"), StateDir: dir,
		StartCommand: fmt.Sprintf("cd %q; if [ -e tried ]; then echo the second start; exit 1; fi; touch tried", dir),
	}}
	r.journal.now.Layout.DataDir = dir
	if _, err := r.awaitRestart(t.Context(), r.cfg.Server); err == nil || !strings.Contains(err.Error(), "the second start") {
		t.Errorf("got %v, want the outcome of a second start", err)
	}
}

func TestOnlyTheSameProcessVouchesForTheData(t *testing.T) {
	for name, c := range map[string]struct {
		now  mysql.PluginStatus
		want bool
	}{
		"not begun":                  {mysql.PluginStatus{Started: 7, Began: "before", Deleting: true}, true},
		"failed before the deletion": {mysql.PluginStatus{Started: 7, Began: "now"}, true},
		"failed after the deletion":  {mysql.PluginStatus{Started: 7, Began: "now", Deleting: true}, false},
		"a crash lost the clone":     {mysql.PluginStatus{Started: 8, Began: "before"}, false},
		"a crash lost the deletion":  {mysql.PluginStatus{Started: 8, Began: "now"}, false},
	} {
		if (&plugin{Before: "before", Started: 7, Complete: true}).untouched(c.now) != c.want || (&plugin{Before: "before", Started: 7}).untouched(c.now) {
			t.Errorf("%s: want %t, and false for data that was incomplete before", name, c.want)
		}
	}
}
