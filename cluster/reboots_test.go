package cluster

import (
	"context"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
)

// An election that loses a request takes another round, and that outlasts the primary's lease.
func TestFirstRequestReachesRestartedKeeper(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := newCalmFleet(t, noElection)
		nodes := f.group(3)
		followers := others(nodes, f.leader(nodes...))
		from, to := followers[0], followers[1]
		ask := func() error {
			request := &raft.RequestPreVoteRequest{RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(from.ID())}}
			return from.trans.RequestPreVote(raft.ServerID(to.ID()), raft.ServerAddress(to.cfg.Advertise), request, new(raft.RequestPreVoteResponse))
		}
		for restarts := range 3 {
			if err := ask(); err != nil {
				t.Fatalf("after %d restarts: %v", restarts, err)
			}
			f.close(to)
			to = f.restart(to)
			f.ready(to)
		}
		f.close(to)
		if ask() == nil {
			t.Error("a stopped keeper has answered")
		}
	})
}

// In a rolling reboot, the keeper that has just returned is needed for the next commit.
func TestReturnedKeeperCommitsAtOnce(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := newFleet(t)
		f.timing = DefaultConfig().Timing
		nodes := f.group(3)
		leader := f.leader(nodes...)
		followers := others(nodes, leader)
		f.close(followers[0])
		f.mustPut("during", "the reboot")
		pause(t.Context(), 12*time.Second) // raft's longest pause begins after 10 s
		back := f.restart(followers[0])
		f.eventually("it hears the leader", func() bool { return back.contact() == nil })
		f.close(followers[1])
		began := time.Now()
		if _, err := put(t.Context(), leader, "after", "the reboot"); err != nil || time.Since(began) > f.timing.Heartbeat {
			t.Errorf("a write took %v: %v", time.Since(began), err)
		}
	})
}

// A firewall has ended the leader's pooled connections. raft would send a failed entry again only after Timing.Commit.
func TestEntryIsSentAgainOverANewConnection(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := newCalmFleet(t, noElection)
		var broken brokenConnections
		f.setup = func(_ string, c *Config) { c.Timing.Commit, c.Dial = time.Minute, broken.dial }
		leader := f.leader(f.group(3)...)
		f.mustPut("a", "1")
		pause(t.Context(), time.Second)
		broken.resetAll()
		began := time.Now()
		if _, err := put(t.Context(), leader, "a", "2"); err != nil || time.Since(began) > time.Second {
			t.Errorf("a write took %v: %v", time.Since(began), err)
		}
	})
}

// brokenConnections dials, and later closes what it has dialled.
type brokenConnections struct{ open sync.Map }

func (b *brokenConnections) dial(ctx context.Context, address string) (net.Conn, error) {
	conn, err := simnet.Dial(ctx, address)
	if err == nil {
		b.open.Store(conn, true)
	}
	return conn, err
}

func (b *brokenConnections) resetAll() {
	for conn := range b.open.Range {
		_ = conn.(net.Conn).Close()
	}
}
