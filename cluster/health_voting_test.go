package cluster

import (
	"testing"

	"github.com/hashicorp/raft"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
)

func TestReadinessNeedsAVoteAndTheRecordOfThisStart(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := newCalmFleet(t, noElection)
		n := f.group(3)[0]
		f.eventually("a ready voter", func() bool { return voting(n.configuration(), n.record(), n.State()) == nil })
		restarted := n.record()
		restarted.Incarnation = "2-next"
		if voting(n.configuration(), restarted, n.State()) == nil {
			t.Error("a keeper is ready with the state from before its start")
		}
		joining := raft.Configuration{Servers: []raft.Server{{ID: raft.ServerID(n.ID()), Suffrage: raft.Nonvoter}}}
		if voting(joining, n.record(), n.State()) == nil {
			t.Error("a non-voter is ready")
		}
	})
}
