package keeper

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/switching"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/lease"
)

// stepwise gives each step an entry of its own.
func stepwise(w *switching.Waits) { w.Ahead = 0 }

// steady is for tests in which no lease ends.
var steady = tuning{waits: stepwise}

// short is for tests in which a lease ends.
var short = tuning{config: func(c *Config) { c.Lease = 1500 * time.Millisecond }, waits: stepwise}

// mediumLease is for tests in which a lease ends, and something must happen before that.
var mediumLease = tuning{config: func(c *Config) { c.Lease = 3 * time.Second }, waits: stepwise}

// prover is a store whose proofs a test counts.
type prover struct {
	Store
	proofs atomic.Int64
}

func (p *prover) Linearizable(ctx context.Context) (*fsm.State, error) {
	p.proofs.Add(1)
	return p.Store.Linearizable(ctx)
}

// Many heartbeats share a proof.
func TestProofsAreShared(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		var p *prover
		f := world(t, 1, plainDocument, tuning{config: func(c *Config) { short.config(c); p = &prover{Store: c.Store}; c.Store = p }})
		began, before := time.Now(), p.proofs.Load()
		const each = 20
		done := make(chan int)
		for _, a := range append(f.proxies, f.agents...) {
			go func() {
				n := 0
				for range each {
					if a.beat().LeaseMS > 0 {
						n++
					}
				}
				done <- n
			}()
		}
		for range len(f.proxies) + len(f.agents) {
			if n := <-done; n != each {
				t.Errorf("%d of %d beats brought a lease", n, each)
			}
		}
		most := int64(time.Since(began)/(2500*time.Microsecond)) + 2 // an eighth of half of 40 ms: the term is young
		if n := p.proofs.Load() - before; n > most {
			t.Errorf("%d proofs for %d heartbeats in %v, want at most %d", n, 5*each, time.Since(began), most)
		}
	})
}

// R2 in a switch: a proxy that cannot be reached costs what is left of its
// lease, not the switch.
func TestUnreachableProxyIsWaitedFor(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, plainDocument, short)
		f.beatAll(f.proxies[0])
		p2, a1 := f.proxies[1], f.agents[1]
		entered, release := a1.block(api.PrepareDatasource)
		p2.beat()
		id := f.startSwitch(1)
		arrived(t, entered)
		p2.stop()
		p2.disconnected()
		release()
		s := f.ended(id)
		wantStates(t, s, wayDone...)
		if len(s.Proxies) != 2 || s.Proxies[0].How != api.ProxyStopped || s.Proxies[1].How != api.LeaseOut || s.Proxies[1].Proxy != "p2" {
			t.Errorf("the proxies are recorded as %+v", s.Proxies)
		}
		wantWaited(t, f, s, p2)
	})
}

// wantWaited: the fence came a whole wait after a proxy asked for its last lease, and the commit likewise after an agent.
func wantWaited(t *testing.T, f *rig, s api.Switch, holder *actor) {
	t.Helper()
	next := fsm.StatePromoting
	if holder.hello.Role == api.RoleProxy {
		next = fsm.StateFencing
	}
	var asked time.Time
	holder.set(func(a *actor) { asked = a.leased[s.From] })
	if asked.IsZero() {
		t.Fatalf("%s never had a lease", holder.id)
	}
	if waited, want := stepTime(s, next).Sub(asked), f.leader().keeper.Load().cfg.timing().Wait; waited < want {
		t.Errorf("%s came %v after the last lease was asked for, want %v at least", next, waited, want)
	}
}

// TestPrimaryHostLostInPlannedSwitch: its agent goes away before the fence.
func TestPrimaryHostLostInPlannedSwitch(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, plainDocument, short)
		a0 := f.agents[0]
		entered, release := f.proxies[0].block(api.StopWritingProxyDatasource)
		a0.beat()
		id := f.startSwitch(1)
		arrived(t, entered)
		a0.stop()
		a0.disconnected()
		release()
		s := f.ended(id)
		wantStates(t, s, wayDone...)
		if s.Fenced != api.LeaseOut || len(s.Replicas) != 2 {
			t.Errorf("fenced %q, replicas %+v", s.Fenced, s.Replicas)
		}
		wantWaited(t, f, s, a0)
	})
}

// R5: who leaves without giving up its lease is on the list until that is over,
// and gets no other.
func TestLeavingTakesALease(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, plainDocument, mediumLease)
		p1 := f.proxies[0]
		k := f.leader().keeper.Load()
		asked := time.Now()
		if answer := p1.beat(); answer.LeaseMS == 0 {
			t.Fatalf("it is answered %+v", answer)
		}
		left := make(chan error, 1)
		go func() {
			left <- send(t, p1.client, api.ProxyUnregister, nil, api.ProxyUnregisterRequest{Reason: "r"}, nil)
		}()
		eventually(t, "it gets no lease any more", func() bool {
			answer := p1.beat()
			return answer.LeaseMS == 0 && !only(t, answer).Open
		})
		if f.status("p1") != api.StatusUp {
			t.Error("it is off the list already")
		}
		wantCode(t, "the answer", <-left, api.OK)
		if took := time.Since(asked); took < k.cfg.timing().Wait || f.status("p1") != api.StatusUnreg {
			t.Errorf("off the list %v after it asked for its lease, as %q", took, f.status("p1"))
		}
	})
}

// R5: so does a process that another one takes the place of.
func TestAnotherProcessWaits(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, plainDocument, short)
		asked := time.Now()
		f.proxies[0].beat()
		f.proxies[0].stop()
		f.proxies[0].disconnected()
		f.proxyOf("p1", "p1-2").up()
		if took := time.Since(asked); took < f.leader().keeper.Load().cfg.timing().Wait {
			t.Errorf("the new process is up %v after the old one asked for a lease", took)
		}
	})
}

// expiring has the default lease, for tests that wait out a lease or a step's limit, which follows the lease.
func expiring(c *Config) { c.Lease = lease.Default }
