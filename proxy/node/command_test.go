package node

import (
	"bytes"
	"errors"
	"net/netip"
	"testing"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/tunnel"
	"github.com/zerokeeper/zero/transport/wire"
)

func TestRefusalsCloseTheTunnel(t *testing.T) {
	r := newRig(t)
	n := r.node("a", func(c *Config) { c.EnrolKey, c.RegisterRate = "\ufeffkey", 2 }) // zeroctl drops the file's byte order mark
	var id tunnel.Identity
	enrol := tunnel.RegisterRequest{EnrolKey: "key"}
	r.must(r.dial(n).call(tunnel.Register, nil, enrol, &id))
	own, good, bad := tunnel.Terminal(id.ClientID), tunnel.LoginRequest{ClientID: id.ClientID, Token: id.Token}, tunnel.LoginRequest{ClientID: id.ClientID}
	for i, test := range []struct {
		name string
		meta wire.Meta
		body any
		want error
	}{
		{tunnel.Register, own, enrol, api.ErrBadRequest},
		{tunnel.Register, nil, struct{}{}, api.ErrUnauthenticated},
		{tunnel.Register, nil, enrol, api.ErrRateLimited},
		{tunnel.Login, nil, good, api.ErrBadRequest},
		{tunnel.Login, tunnel.Terminal("other"), good, api.ErrBadRequest},
		{tunnel.Login, own.With(api.MetaConnectionType, wire.ConnectionListen), good, api.ErrBadRequest},
		{tunnel.Login, own, bad, api.ErrUnauthenticated},
		{tunnel.Standby, own, bad, api.ErrUnauthenticated},
		{tunnel.TransferList, own, good, api.ErrUnauthenticated},
		{tunnel.NodeKey, nil, good, api.ErrUnauthenticated},
	} {
		c := r.dial(n)
		if err := c.call(test.name, test.meta, test.body, nil); !errors.Is(err, test.want) {
			t.Errorf("%d %s: %v, want %v", i, test.name, err, test.want)
		}
		if c.tryLogin(id, "") == nil {
			t.Errorf("%d %s: the tunnel still works", i, test.name)
		}
		next(r, c.inv.Done())
	}
	if resp, err := r.dial(n).inv.Call(t.Context(), wire.Ping, nil, make([]byte, 2*strangerBytes)); resp != nil {
		t.Errorf("a stranger's large request was answered: %v", err)
	}
	r.metric(n, "registrations_total", resultRefused, 3)
	r.metric(n, "logins_total", resultRefused, 4)
	if _, _, err := tunnel.Dial(t.Context(), n.cfg.Address, tunnel.TLS("other"), wire.Config{}); !errors.Is(err, tunnel.ErrFingerprint) {
		t.Errorf("a wrong fingerprint: %v", err)
	}
}

func TestOnlyAStandbyMayWait(t *testing.T) {
	r := newRig(t)
	n := r.node("a")
	id := r.register(n)
	older, spare := r.dial(n), r.dial(n)
	r.must(older.standBy(id))
	r.must(spare.standBy(id))
	next(r, older.inv.Done())
	next(r, r.dial(n).inv.Done())
	r.until("the node takes logins", func() bool { _, err := n.accepting(); return err == nil }) // a stall can delay a heartbeat
	r.must(spare.tryLogin(id, ""))
}

func (c *terminal) standBy(id tunnel.Identity) error {
	return c.call(tunnel.Standby, tunnel.Terminal(id.ClientID), tunnel.LoginRequest{ClientID: id.ClientID, Token: id.Token}, nil)
}

func TestANewStandbySparesAPendingLogin(t *testing.T) {
	r := newRig(t)
	n := r.node("a")
	id, spare, result := r.register(n), r.dial(n), make(chan error, 1)
	r.must(spare.standBy(id))
	r.commit(func() { // holds up the login
		r.wg.Go(func() { result <- spare.tryLogin(id, "") })
		r.metric(n, "clients", "", 1)
		r.must(r.dial(n).standBy(id))
	})
	r.must(next(r, result))
}

func (c *terminal) wantGoodbye(reason string) {
	c.Helper()
	if got := next(c.rig, c.goodbyes); got.Reason != reason {
		c.Errorf("the goodbye is %q, want %q", got.Reason, reason)
	}
	next(c.rig, c.inv.Done())
}

func TestTheNewestLoginWins(t *testing.T) {
	r := newRig(t)
	a, b := r.node("a"), r.node("b")
	c := r.join(a)
	for _, n := range []testNode{a, b, a} {
		newer := r.login(n, c.id, "")
		c.wantGoodbye(tunnel.Displaced)
		c = newer
	}
	r.metric(a, "logouts_total", tunnel.Displaced, 2)
	r.metric(a, "clients", "", 1)
	if got := r.client(c.id.ClientID).Login; got == nil || got.ConnectionID != c.ConnectionID {
		t.Fatalf("the owner is %+v", got)
	}
	r.commit(func() { delete(r.rows.Clients, c.id.ClientID) })
	c.wantGoodbye(tunnel.Deleted)
}

func TestALoginWithoutATunnelIsEnded(t *testing.T) {
	r := newRig(t)
	n := r.node("a")
	c := r.join(n)
	offline := func() bool { return r.client(c.id.ClientID).Login == nil }
	c.inv.Close()
	r.until("the closed login has ended", offline)
	r.loseLogins.Store(true)
	if r.dial(n).tryLogin(c.id, "") == nil {
		t.Fatal("the login succeeded")
	}
	r.until("the unanswered login has ended", offline)
}

func TestATokenCountsOnceTheClientHasStoredIt(t *testing.T) {
	r := newRig(t)
	n := r.node("a")
	c := r.join(n)
	c.diskFull.Store(true)
	r.commit(func() { r.rows.Clients[c.id.ClientID].Rotating = true })
	first, second := next(r, c.tokens), next(r, c.tokens)
	if first.Token != second.Token || !bytes.Equal(second.Replaces, api.Digest(c.id.Token)) {
		t.Errorf("the attempts are %+v and %+v", first, second)
	}
	r.until("the rotation is complete", func() bool { return !r.client(c.id.ClientID).Rotating })
	r.login(n, tunnel.Identity{ClientID: c.id.ClientID, Token: second.Token}, "")
}

func TestQuotaCountsANetworkForAMinute(t *testing.T) {
	q, now := newQuota(1), time.Now()
	take := func(addr string) bool { return q.take(sourceKey(netip.MustParseAddr(addr)), now) }
	if !take("2001:db8::1") || take("2001:db8::2") || !take("192.0.2.1") || take("::ffff:192.0.2.1") {
		t.Error("the sources are not grouped")
	}
	now = now.Add(time.Minute)
	if !take("192.0.2.1") {
		t.Error("the quota was not renewed")
	}
}
