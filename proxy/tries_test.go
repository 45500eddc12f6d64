package proxy

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/lease"
)

// drainingRig is a proxy with a long lease, and its gate.
func drainingRig(t *testing.T, timeout time.Duration) (*rig, *gate.Gate) {
	r := up(t)
	r.hearAt(lease.Now(), 30_000, grant(stamp(1, api.StepIdle), 0, 0, addrA, true))
	g := r.live.Load().groups["orders"]
	g.mu.Lock()
	defer g.mu.Unlock()
	g.drainTimeout = timeout
	return r, g.gate
}

func (r *rig) stopTry(req api.StopWritingProxyDatasourceRequest) error {
	req.HostGroup = "orders"
	return r.give(stamp(2, api.StepStopping), api.StopWritingProxyDatasource, req)
}

func (r *rig) letThrough(term uint64, number int) error {
	return r.give(stamp(2, api.StepStopping), api.LetWritesThrough,
		api.LetWritesThroughRequest{HostGroup: "orders", Try: api.DrainTry{Term: term, Number: number}, Let: api.LetSingles, ForMS: 1})
}

// passes reports whether a single statement gets a ticket without waiting.
func passes(g *gate.Gate) bool {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	t, err := g.AcquireFor(ctx, gate.Need{Single: true})
	if err == nil {
		t.Release()
	}
	return err == nil
}

// TestTriesOnlyRise (R35): no late or repeated order lets a write through at a proxy that has stopped.
func TestTriesOnlyRise(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r, g := drainingRig(t, time.Minute)
		want := func(open bool, when string) {
			t.Helper()
			if passes(g) != open {
				t.Errorf("%s: a write passes: %v", when, !open)
			}
		}
		open, err := g.Acquire(t.Context(), 1)
		ok(t, err)
		open.Rest(false)
		refused(t, r.stopTry(api.StopWritingProxyDatasourceRequest{Try: api.DrainTry{Term: 3}, PatienceMS: 1}), api.DrainStalled)
		want(false, "a stalled drain")
		refused(t, r.letThrough(3, 1), api.DrainStalled)
		r.hearAt(lease.Now(), 30_000, draining(2))
		want(true, "a try, and a heartbeat")
		open.Release()
		ok(t, r.stopTry(api.StopWritingProxyDatasourceRequest{Try: api.DrainTry{Term: 3, Number: 1}}))
		refused(t, r.letThrough(3, 1), api.StaleGeneration)
		want(false, "a repeated order")
		ok(t, r.stopTry(api.StopWritingProxyDatasourceRequest{Try: api.DrainTry{Term: 4}}))
		refused(t, r.letThrough(3, 2), api.StaleGeneration)
		want(false, "a deposed leader's order")
		ok(t, r.letThrough(4, 1))
		want(true, "the new leader's try")
		ok(t, r.stopTry(api.StopWritingProxyDatasourceRequest{}))
		refused(t, r.letThrough(9, 1), api.StaleGeneration)
		want(false, "an older keeper's stop")

		r, g = drainingRig(t, time.Minute)
		ok(t, r.letThrough(3, 1))
		r.hearAt(lease.Now(), 30_000, grant(stamp(2, api.StepFencing), 0, 0, addrA, false))
		refused(t, r.letThrough(3, 2), api.StaleGeneration)
		want(false, "the fence")

		r, _ = drainingRig(t, time.Minute)
		r = r.restart()
		r.hearAt(lease.Now(), 30_000, draining(2))
		refused(t, r.letThrough(3, 1), api.NotReady)
	})
}

// lockHolder gives its ticket back when it is told to.
type lockHolder struct{}

func (lockHolder) TicketEnded(t *gate.Ticket, _ error) { t.Release() }
func (lockHolder) String() string                      { return "connection 7 of app" }

func TestLockHolderOutlastsTheDrain(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r, g := drainingRig(t, 50*time.Millisecond)
		ticket, err := g.Acquire(t.Context(), 1)
		ok(t, err)
		ticket.Tell(lockHolder{})
		ticket.Rest(true)
		err = r.stopTry(api.StopWritingProxyDatasourceRequest{})
		refused(t, err, api.DrainTimeout)
		if !strings.Contains(err.Error(), "connection 7 of app holds a lock") || g.InFlight() != 1 {
			t.Errorf("%d in flight after: %v", g.InFlight(), err)
		}
		eventually(t, "the holder is closed", func() bool { // on a starved machine the order can end before its first look
			return r.stopTry(api.StopWritingProxyDatasourceRequest{CloseLockHolders: true}) == nil
		})
	})
}
