package cluster

import (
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
