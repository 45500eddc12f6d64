package cluster

import (
	"errors"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
)

// A keeper crashed between the two writes of a vote: the term is the new one, the candidate
// that of the vote before. That candidate asks in the new term, and its log lacks what was
// acknowledged.
func TestHalfAVote(t *testing.T) { overStores(t, halfAVote) }

func halfAVote(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := newFleet(t)
		nodes := f.group(2)
		f.mustPut("a", "acknowledged")
		f.setup = func(_ string, c *Config) { // nobody else begins an election
			c.Timing.Heartbeat, c.Timing.Election, c.Timing.Lease = time.Minute, time.Minute, time.Minute
			c.DiskTimeout = minDiskElections * time.Minute
		}
		for _, n := range nodes {
			f.crash(n)
		}
		candidate := f.restart(nodes[1])
		self := candidate.trans.EncodePeer(raft.ServerID(candidate.ID()), candidate.trans.LocalAddr())

		again := f.again(nodes[0])
		var term uint64
		again.wrapStore = func(s logStore) logStore {
			was, err := s.GetUint64([]byte("CurrentTerm"))
			term = was + 1
			if err = errors.Join(err, s.Set([]byte("LastVoteCand"), self), s.SetUint64([]byte("CurrentTerm"), term), s.SetUint64([]byte("LastVoteTerm"), term)); err != nil {
				t.Error(err)
			}
			return s
		}
		voter := f.mustOpen(again)
		ask := func(term, lastIndex, lastTerm uint64) bool {
			t.Helper()
			req := &raft.RequestVoteRequest{
				RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(candidate.ID()), Addr: self},
				Term:      term, LastLogIndex: lastIndex, LastLogTerm: lastTerm,
			}
			var resp raft.RequestVoteResponse
			if err := candidate.trans.RequestVote(raft.ServerID(voter.ID()), raft.ServerAddress(voter.cfg.Advertise), req, &resp); err != nil {
				t.Fatal(err)
			}
			return resp.Granted
		}
		if ask(term, 1, 1) {
			t.Error("it votes for a candidate that lacks what was acknowledged")
		}
		last := voter.raft.LastIndex()
		if !ask(term+1, last, term) {
			t.Error("in the next term it does not vote for a candidate with the whole log")
		}
		if ask(term+1, last, term) {
			t.Error("it repeats a vote")
		}
	})
}
