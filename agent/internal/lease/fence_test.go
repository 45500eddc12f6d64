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
