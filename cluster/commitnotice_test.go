package cluster

import (
	"context"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
)

// TestCommitNotice: followers apply a lone write at once, though raft would tell them
// of it only after a minute.
func TestCommitNotice(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := newFleet(t)
		f.setup = func(_ string, c *Config) { c.Timing.Commit = time.Minute }
		nodes := f.group(3)
		for _, value := range []string{"1", "2", "3"} {
			f.mustPut("a", value)
			for _, n := range nodes {
				f.eventually(n.cfg.Name+" has it", func() bool {
					s := n.State().Section("test", "a")
					return s != nil && string(s.Data) == value
				})
			}
		}
	})
}

// TestCommitNoticeIsRepeated: the other follower's answer commits the entry before the slow one has it.
func TestCommitNoticeIsRepeated(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := newCalmFleet(t, noElection)
		var slow sync.Map
		f.setup = func(_ string, c *Config) {
			c.Timing.Commit = time.Minute
			c.Dial = func(ctx context.Context, address string) (net.Conn, error) {
				conn, err := simnet.Dial(ctx, address)
				return slowEntries{conn, func() bool { _, is := slow.Load(address); return is }}, err
			}
		}
		nodes := f.group(3)
		follower := others(nodes, f.leader(nodes...))[0]
		slow.Store(follower.cfg.Advertise, true)
		value := strings.Repeat("x", 2*largeEntry)
		f.mustPut("a", value)
		f.eventually("the slow follower has applied it", func() bool { return get(follower.State(), "a") == value })
	})
}

const largeEntry = 1000

// slowEntries delays large entries, and no heartbeat.
type slowEntries struct {
	net.Conn
	slow func() bool
}

func (c slowEntries) Write(p []byte) (int, error) {
	if len(p) > largeEntry && c.slow() {
		time.Sleep(100 * time.Millisecond) // simulated
	}
	return c.Conn.Write(p)
}
