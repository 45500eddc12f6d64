package lease

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/internal/rolestate"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	clock "github.com/zerokeeper/zero/transport/lease"
)

// cutOff is a lossless primary whose commits wait for a replica.
type cutOff struct {
	hung
	lease *Lease
	fails chan struct{}

	mu     sync.Mutex
	look   Look
	err    error
	unseen bool
}

func (c *cutOff) SetReadOnly(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-c.fails:
		return errors.New("lock wait timeout exceeded")
	}
}

func (c *cutOff) Pending(context.Context) (bool, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return !c.unseen, c.err
}

func (c *cutOff) Known() (Look, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.look, nil
}

// newCutOff returns a primary with that much left of its lease.
func newCutOff(t *testing.T, left time.Duration) *cutOff {
	times := clock.For(clock.Default)
	l := open(t, config(t), rolestate.Memory{})
	l.Grant(clock.Now(), times, first)
	ok(t, l.Await(t.Context()))
	l.Grant(clock.Now().Add(left-times.Lease), times, first)
	return &cutOff{lease: l, fails: make(chan struct{}), look: Look{
		SemiSync: mysql.SemiSync{SourceActive: true, WaitSessions: 1}.SourceOn(),
		Grant:    api.Grant{Policy: api.PolicyLossless, Stamp: first, Open: true}, Newest: first,
	}}
}

// A server that shows no pending statement is killed in time, unless its host was paused beyond that time anyway.
func TestUnseenFence(t *testing.T) {
	times := clock.For(clock.Default)
	for left, want := range map[time.Duration]time.Duration{times.Fence: times.Fence - times.Kill, 0: lookCounts} {
		simnet.Bubble(t, func(t *testing.T) {
			server, began := newCutOff(t, left), time.Now()
			server.unseen, server.look.Stalled = true, true
			f := Fencer{Lease: server.lease, Database: server, Server: server, EndBackups: func() {}, Witness: server, Log: server.lease.cfg.Log}
			f.fence(t.Context())
			if took := time.Since(began); server.kills != 1 || (took-want).Abs() > 2*fenceRetry {
				t.Errorf("with %v left: %d kills after %v, want one after %v", left, server.kills, took, want)
			}
		})
	}
}

// TestPendingFence (R43): a gap of a minute kills nothing, and each change ends that within its time.
func TestPendingFence(t *testing.T) {
	const gap, atOnce = time.Minute, 2 * lookEvery
	times := clock.For(clock.Default)
	for name, c := range map[string]struct {
		change func(*cutOff)
		kills  int
		after  time.Duration
	}{
		"the lease is renewed":   {func(c *cutOff) { c.lease.Grant(clock.Now(), times, first) }, 0, 0},
		"the statement fails":    {func(c *cutOff) { close(c.fails) }, 1, 0},
		"semi-sync goes off":     {func(c *cutOff) { c.look.SemiSync.SourceActive = false }, 1, 0},
		"semi-sync may time out": {func(c *cutOff) { c.look.SemiSync.TimeoutMS = 1000 }, 1, 0},
		"available":              {func(c *cutOff) { c.look.Grant.Policy = api.PolicyAvailable }, 1, 0},
		"degraded or alone":      {func(c *cutOff) { c.look.Grant.Degraded = true }, 1, 0},
		"a stranger":             {func(c *cutOff) { c.look.Stranger = true }, 1, 0},
		"a failover has begun": {func(c *cutOff) {
			c.lease.Revoke()
			c.look.Grant.Open, c.look.Grant.Stamp.Step = false, api.StepCatchingUp
		}, 1, longestWait - gap},
		"a later generation":      {func(c *cutOff) { c.look.Newest.Generation++ }, 1, longestWait - gap},
		"its lease is withheld":   {func(c *cutOff) { c.look.Grant.Open = false }, 1, 0},
		"a switch has committed":  {func(c *cutOff) { c.look.Newest.Generation++; c.look.Newest.Step = api.StepPromoting }, 1, 0},
		"a later epoch":           {func(c *cutOff) { c.look.Newest.Epoch++ }, 1, 0},
		"another primary":         {func(c *cutOff) { c.look.Grant.Primary.Address = "other" }, 1, 0},
		"the disk stalls":         {func(c *cutOff) { c.look.Stalled, c.err = true, context.DeadlineExceeded }, 1, longestWait - gap},
		"the server hangs":        {func(c *cutOff) { c.err = context.DeadlineExceeded }, 1, lookCounts},
		"it hangs after a commit": {func(c *cutOff) { c.err = context.DeadlineExceeded; c.look.Grant.Primary.Address = "other" }, 1, 0},
		"the statement is unseen": {func(c *cutOff) { c.unseen = true }, 1, lookCounts},
		"its state is old":        {func(c *cutOff) { c.look.Age = time.Minute }, 1, lookCounts},
		"no commit waits":         {func(c *cutOff) { c.look.SemiSync.WaitSessions = 0 }, 1, longestStatement},
		"nothing":                 {func(*cutOff) {}, 1, longestWait - gap},
	} {
		simnet.Run(t, name, func(t *testing.T) {
			server := newCutOff(t, times.Fence)
			l := server.lease
			time.AfterFunc(gap, func() {
				server.mu.Lock()
				defer server.mu.Unlock()
				c.change(server)
			})
			f := Fencer{Lease: l, Database: server, Server: server, EndBackups: func() {}, Witness: server, Log: l.cfg.Log}
			began := time.Now()
			f.fence(t.Context())
			if after := time.Since(began) - gap; server.kills != c.kills || (after-c.after).Abs() > atOnce {
				t.Errorf("%d kills, %v after the change; want %d after %v", server.kills, after, c.kills, c.after)
			}
		})
	}
}
