package cluster

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// maxAsking bounds the heartbeats in flight to one voter. One hung connection
// then neither blocks the next heartbeat nor piles up goroutines.
const maxAsking = 2

// asking counts the heartbeats in flight, by voter.
type asking struct {
	mu    sync.Mutex
	count map[raft.ServerID]int
}

func (a *asking) begin(id raft.ServerID) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.count[id] >= maxAsking {
		return false
	}
	if a.count == nil {
		a.count = make(map[raft.ServerID]int)
	}
	a.count[id]++
	return true
}

func (a *asking) end(id raft.ServerID) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.count[id]--; a.count[id] == 0 {
		delete(a.count, id)
	}
}

// followed sends new heartbeats and reports whether a majority of the voters,
// this node included, is still in term. If so, no other leader was elected
// before the call, because a voter adopts the new term before it votes. Unlike
// raft's VerifyLeader, followed counts no answer to an earlier request. It
// gives up after Timing.Heartbeat.
func (n *Node) followed(ctx context.Context, term uint64) bool {
	servers := n.configuration().Servers
	answers := make(chan bool, len(servers))
	voters, agree, open := 0, 0, 0
	for _, s := range servers {
		if s.Suffrage != raft.Voter {
			continue
		}
		voters++
		switch {
		case s.ID == raft.ServerID(n.ID()):
			agree++ // the caller rechecks this node's term
		case n.asking.begin(s.ID):
			if n.futures.Go(func() {
				follows := n.follows(s, term)
				n.asking.end(s.ID)
				answers <- follows
			}) {
				open++
			}
		}
	}
	timer := time.NewTimer(n.cfg.Timing.Heartbeat)
	defer timer.Stop()
	for agree <= voters/2 {
		if open == 0 {
			return false
		}
		select {
		case follows := <-answers:
			open--
			if follows {
				agree++
			}
		case <-timer.C:
			return false
		case <-ctx.Done():
			return false
		}
	}
	return true
}

// follows sends one heartbeat and reports whether its receiver is in that term.
func (n *Node) follows(s raft.Server, term uint64) bool {
	resp, err := n.heartbeat(s, term, &raft.Log{})
	return err == nil && resp.Success && resp.Term == term
}

// heartbeat sends an AppendEntries without entries. committed is zero or a
// committed entry. A receiver that has that entry commits up to it.
func (n *Node) heartbeat(s raft.Server, term uint64, committed *raft.Log) (resp raft.AppendEntriesResponse, err error) {
	self := n.trans.EncodePeer(raft.ServerID(n.ID()), n.trans.LocalAddr())
	req := raft.AppendEntriesRequest{
		RPCHeader:         raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(n.ID()), Addr: self},
		Term:              term,
		PrevLogEntry:      committed.Index,
		PrevLogTerm:       committed.Term,
		LeaderCommitIndex: committed.Index,
	}
	err = n.trans.AppendEntries(s.ID, s.Address, &req, &resp)
	return resp, err
}
