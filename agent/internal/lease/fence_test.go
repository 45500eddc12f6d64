package lease

import (
	"context"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/internal/rolestate"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	clock "github.com/zerokeeper/zero/transport/lease"
)

// hung is a server that never becomes read-only.
type hung struct{ kills int }

func (*hung) SetReadOnly(ctx context.Context) error { <-ctx.Done(); return ctx.Err() }
func (*hung) WritableReplica() bool                 { return false }
func (*hung) Dead() bool                            { return false }
func (*hung) CheckDead(context.Context) bool        { return false }
func (h *hung) Kill(context.Context, string) error  { h.kills++; return nil }
func (*hung) Acted(func(*mysql.State)) mysql.State  { return mysql.State{} }
func (*hung) Recheck()                              {}

// After a pause of its agent that outlasts the lease, a busy server has as long as ever to become read-only.
func TestPausedBeyondTheLease(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		l, server := open(t, config(t), rolestate.Memory{}), new(hung)
		l.Grant(clock.Now(), clock.For(clock.Longest), first)
		ok(t, l.Await(t.Context()))
		times := clock.For(clock.Default)
		l.Grant(clock.Now().Add(-times.Lease-time.Millisecond), times, first)
		f := Fencer{Lease: l, Database: server, Server: server, EndBackups: func() {}, Log: l.cfg.Log}
		began := clock.Now()
		f.fence(t.Context())
		if took := clock.Since(began); server.kills != 1 || took < times.Fence-times.Kill {
			t.Errorf("killed %d times, %v after it was told to be read-only", server.kills, took)
		}
	})
}

// starving is a server that becomes read-only while its agent gets no CPU, between the fence's wait and its decision.
type starving struct {
	hung
	starved chan struct{}
	seen    mysql.State
}

func (s *starving) SetReadOnly(context.Context) error           { <-s.starved; return nil }
func (s *starving) Acted(change func(*mysql.State)) mysql.State { change(&s.seen); return s.seen }

func (s *starving) Dead() bool {
	close(s.starved)
	time.Sleep(clock.Default) // simulated
	return false
}

func TestFenceReadsItsAnswerBeforeAKill(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		l, server := newCutOff(t, clock.For(clock.Default).Fence).lease, &starving{starved: make(chan struct{})}
		f := Fencer{Lease: l, Database: server, Server: server, EndBackups: func() {}, Log: l.cfg.Log}
		f.fence(t.Context())
		if server.kills != 0 || !server.seen.ReadOnly {
			t.Errorf("a server that has answered is killed %d times; known as read-only: %t", server.kills, server.seen.ReadOnly)
		}
	})
}
