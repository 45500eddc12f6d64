package keeper

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

// certifyLocal gives the proxies whose names begin with "local" the identity that the port would find in their certificates.
func certifyLocal(p wire.Principal) wire.Principal {
	if p.Role == api.RoleProxy && strings.HasPrefix(p.ID, "local") {
		p.Identity = &api.Identity{Role: p.Role, Name: p.ID, Cluster: p.Hello.Cluster, Key: p.ID, Accounts: "app"}
	}
	return p
}

func (f *rig) localProxies(n int) []*actor {
	f.settled()
	for i := range n {
		f.proxies = append(f.proxies, f.proxy(fmt.Sprint("local", i)))
	}
	return f.proxies[len(f.proxies)-n:]
}

// R46: ten local proxies that are frozen, or that deny the primary's death, stop no failover.
func TestLocalProxiesHaveNoVote(t *testing.T) {
	for _, frozen := range []bool{false, true} {
		simnet.Bubble(t, func(t *testing.T) {
			f := world(t, 1, autoDocument(""), tuning{config: short.config})
			locals := f.localProxies(10)
			silence := f.beating()
			for _, p := range locals {
				p.on(api.ProxyVoteFetch, ballot(false, nil))
				p.set(func(p *actor) { p.noLogin = map[string]string{db1: "refused", db2: "refused"} })
				if frozen {
					p.on(api.StopWritingProxyDatasource, silent)
					silence(p)
				}
			}
			f.proxies = f.proxies[:2] // the probes of the others go on succeeding
			f.kill()
			s := f.opened()
			wantStates(t, s, wayDone...)
			if len(s.Votes) != 2 || len(s.Proxies) != 12 {
				t.Errorf("the votes are %+v, and these were stopped: %+v", s.Votes, s.Proxies)
			}
		})
	}
}

// R46, R13: a client's long work is not aborted, and the fence waits for the lease of a frozen host.
func TestLocalProxyInASwitchover(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, plainDocument, tuning{config: short.config})
		p := f.localProxies(1)[0]
		f.beating()
		p.on(api.StopWritingProxyDatasource, refuses(api.DrainTimeout, "a dump runs"))
		if s := f.ended(f.startSwitch(1)); s.State != fsm.StateRolledBack {
			t.Errorf("beside a dump, the switchover is %s", s.State)
		}
	})
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, plainDocument, tuning{config: short.config})
		p := f.localProxies(1)[0]
		silence := f.beating()
		p.on(api.StopWritingProxyDatasource, silent)
		silence(p)
		p.beat()
		fenced, goOn := f.agents[0].block(api.FenceDatasource)
		id := f.startSwitch(1)
		arrived(t, fenced)
		if left := f.leader().keeper.Load().fleet.Leases.ProxyLeft(f.state().Proxy("shop", p.id), "orders"); left > 0 {
			t.Errorf("at the fence its lease has %v left", left)
		}
		goOn()
		wantStates(t, f.ended(id), wayDone...)
	})
}

func TestLocalProxyFreezesNothingAndUndoesNoPush(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, plainDocument, tuning{})
		p := f.localProxies(1)[0]
		p.set(func(p *actor) { p.stamps = map[string]api.Stamp{"orders": {Epoch: f.state().Epoch(), Generation: 9}} })
		p.beat()
		if f.state().Group("orders").IsFrozen() {
			t.Error("its stamp froze the group")
		}
		p.on(api.PushConfig, refuses(api.ConfigCheck, "no"))
		var pushed api.ConfigPushAnswer
		f.must(api.ConfigPush, api.ConfigPushRequest{Content: plainDocument + "# again\n"}, &pushed)
		if row := f.state().Proxy("shop", p.id); pushed.RolledBack != "" || len(pushed.Proxies) != 2 || row.ConfError == "" {
			t.Errorf("the push: %+v; the proxy: %+v", pushed, row)
		}
	})
}

func TestLostLocalProxiesAreOneNote(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, plainDocument, tuning{config: func(c *Config) { short.config(c); c.LostAfter = c.Lease + time.Second }})
		f.beating()
		for _, p := range f.localProxies(10) {
			eventually(t, p.id+" is lost", func() bool { return f.state().Proxy("shop", p.id).Status == fsm.StatusLost })
		}
		var view api.ClusterViewAnswer
		f.must(api.ClusterView, struct{}{}, &view)
		var about []api.Finding
		for _, found := range view.Findings {
			if strings.Contains(found.Text, "local") {
				about = append(about, found)
			}
		}
		if len(about) != 1 || about[0].Severity != api.SeverityNote || len(view.Proxies) != 2 || len(view.LocalProxies) != 10 {
			t.Errorf("%d and %d proxies, with the findings %+v", len(view.Proxies), len(view.LocalProxies), about)
		}
	})
}
