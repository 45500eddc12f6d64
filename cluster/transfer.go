package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

// transferLook is the pause between checks of a transfer's progress.
const transferLook = time.Millisecond

// errMoving is the answer to a transfer while another is under way.
var errMoving = api.Errorf(api.Busy, "leadership is being transferred already")

// TransferLeadership moves leadership to a voter named by its id, name or
// address, or to the most advanced voter that takes it when to is empty. It
// returns when this node no longer leads.
func (n *Node) TransferLeadership(ctx context.Context, to string) error {
	if err := n.usable(); err != nil {
		return err
	}
	if _, leading := n.leads(); !leading {
		return n.notLeader()
	}
	if to == "" {
		return n.transferToAny(ctx)
	}
	id, err := n.resolve(to)
	if err != nil {
		return err
	}
	if string(id) == n.ID() {
		return nil
	}
	return n.transferTo(ctx, id)
}

// transferToAny tries the voters in turn, most advanced first, because any of
// them may be down.
func (n *Node) transferToAny(ctx context.Context) error {
	others := slices.DeleteFunc(slices.Clone(n.configuration().Servers), func(s raft.Server) bool {
		return s.Suffrage != raft.Voter || string(s.ID) == n.ID()
	})
	if len(others) == 0 {
		return api.Errorf(api.BadRequest, "there is no other voter to lead")
	}
	term := n.Term()
	slices.SortStableFunc(others, func(a, b raft.Server) int {
		return cmp.Compare(n.progress.of(b.ID, term), n.progress.of(a.ID, term))
	})
	var err error
	for _, s := range others {
		if err = n.transferTo(ctx, s.ID); err == nil || !n.IsLeader() || ctx.Err() != nil {
			break
		}
	}
	return err
}

// transferTo gives leadership to a voter, or gives up after two Elections.
// Commands wait meanwhile (Raft thesis, 3.10).
//
// The transfer of raft v1.7.3 leaks a goroutine if it ends while the follower
// lags and receives nothing. The node then refuses all commands as "in
// transfer", even in later terms.
func (n *Node) transferTo(ctx context.Context, id raft.ServerID) error {
	server, ok := find(n.configuration(), id)
	if !ok || server.Suffrage != raft.Voter {
		return api.Errorf(api.BadRequest, "member %s is not a voter (yet)", id)
	}
	end, ok := n.moving.begin()
	if !ok {
		return errMoving
	}
	defer end()
	term, leading := n.leads()
	if !leading {
		return nil
	}
	if err := n.transfer(ctx, term, server); err != nil && n.leadsIn(term) {
		return api.Errorf(api.Common, "transfer leadership to %s: this keeper still leads: %v", id, err)
	}
	return nil
}

// transfer asks a server to start an election once it has the whole log. It
// then waits until this node stops leading in term.
func (n *Node) transfer(ctx context.Context, term uint64, to raft.Server) error {
	waiting, cancel := context.WithTimeout(ctx, n.cfg.Timing.Election)
	defer cancel()
	flushed := make(chan error, 1) // the barrier puts all queued entries into the log
	if !n.futures.Go(func() { flushed <- n.flush() }) {
		return raft.ErrRaftShutdown
	}
	select {
	case err := <-flushed:
		if err != nil {
			return fmt.Errorf("end the log: %w", err)
		}
	case <-waiting.Done():
		return fmt.Errorf("end the log: %w", waiting.Err())
	}
	for n.progress.of(to.ID, term) < n.raft.LastIndex() {
		if !wait.Sleep(waiting, transferLook) {
			return fmt.Errorf("it has not caught up: %w", waiting.Err())
		}
	}
	waiting, cancel = context.WithTimeout(ctx, n.cfg.Timing.Election)
	defer cancel()
	asked := make(chan error, 1)
	request := &raft.TimeoutNowRequest{RPCHeader: raft.RPCHeader{
		ProtocolVersion: raft.ProtocolVersionMax,
		ID:              []byte(n.ID()),
		Addr:            n.trans.EncodePeer(raft.ServerID(n.ID()), n.trans.LocalAddr()),
	}}
	if !n.futures.Go(func() { asked <- n.trans.TimeoutNow(to.ID, to.Address, request, new(raft.TimeoutNowResponse)) }) {
		return raft.ErrRaftShutdown
	}
	for n.leadsIn(term) {
		select {
		case err := <-asked:
			if err != nil {
				return fmt.Errorf("ask it to take over: %w", err)
			}
		default:
		}
		if !wait.Sleep(waiting, transferLook) {
			return fmt.Errorf("it was not elected: %w", waiting.Err())
		}
	}
	return nil
}

func (n *Node) leadsIn(term uint64) bool {
	now, leading := n.leads()
	return leading && now == term
}

func (n *Node) transferWithin(ctx context.Context, d time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, d)
	defer cancel()
	return n.TransferLeadership(ctx, "")
}

// transferBeforeClose tries to transfer leadership before a planned stop.
func (n *Node) transferBeforeClose(ctx context.Context) {
	if n.usable() != nil || !n.IsLeader() || voters(n.configuration()) < 2 {
		return
	}
	start := time.Now()
	if err := n.abdicate(ctx); err != nil {
		n.log.Warn("stopping without handing over: the others must elect", "error", err)
		return
	}
	n.log.Info("handed leadership over", "to", n.Leader().ID, "took", time.Since(start).Round(time.Millisecond))
}

// abdicate transfers leadership and waits until another keeper leads. Stepping
// down proves nothing: a leader that lost its quorum does that too.
func (n *Node) abdicate(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, transferTimeout)
	defer cancel()
	if err := n.TransferLeadership(ctx, ""); err != nil && !errors.Is(err, errMoving) {
		return err
	}
	for {
		if id := n.Leader().ID; id != "" && id != n.ID() {
			return nil
		}
		if ctx.Err() != nil {
			return api.Errorf(api.NoLeader, "this keeper does not lead any more, and no other took over within %v", transferTimeout)
		}
		wait.Sleep(ctx, barrierPause/10)
	}
}

// moving tracks the leadership transfer in progress.
type moving struct {
	mu   sync.Mutex
	over chan struct{} // closed when the transfer of leadership ends; nil without a transfer
}

// begin starts a transfer, unless one is in progress.
func (m *moving) begin() (end func(), ok bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.over != nil {
		return nil, false
	}
	m.over = make(chan struct{})
	return func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		close(m.over)
		m.over = nil
	}, true
}

// wait blocks until the current transfer or ctx ends.
func (m *moving) wait(ctx context.Context) {
	m.mu.Lock()
	over := m.over
	m.mu.Unlock()
	if over == nil {
		return
	}
	select {
	case <-over:
	case <-ctx.Done():
	}
}

// afterTransfer delays a membership change until a leadership transfer ends.
// One more entry would leave the successor's log too short to win.
func (n *Node) afterTransfer(ctx context.Context) error {
	n.moving.wait(ctx)
	if ctx.Err() != nil {
		return api.Errorf(api.Busy, "the members cannot be changed now, leadership is being transferred: try again")
	}
	return nil
}

// progress tracks how much of this leader's log each follower has acknowledged.
type progress struct {
	mu   sync.Mutex
	term uint64
	has  map[raft.ServerID]uint64
}

// note records a follower's answer.
func (p *progress) note(id raft.ServerID, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) {
	index := req.PrevLogEntry + uint64(len(req.Entries))
	if !resp.Success || index == 0 { // a heartbeat says nothing of the log
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if req.Term > p.term {
		p.term, p.has = req.Term, make(map[raft.ServerID]uint64)
	}
	if req.Term == p.term {
		p.has[id] = max(p.has[id], index)
	}
}

// of returns the last index that a follower acknowledged in term.
func (p *progress) of(id raft.ServerID, term uint64) uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	if term != p.term {
		return 0
	}
	return p.has[id]
}
