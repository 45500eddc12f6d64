package cluster

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

const (
	maxWaiting = 64 << 20 // bytes of commands that wait for a round
	maxRound   = 2 << 20  // bytes of one round, but one command always fits
	maxLinger  = 3 * time.Millisecond
	sweepLooks = 20 // checks for timed-out proposals in one ApplyTimeout
)

// groupCommit packs the commands of concurrent clients into shared log entries.
// The commands share the syncs, the replication and the transaction. A round
// takes the commands that arrived during the previous round.
type groupCommit struct {
	mu      sync.Mutex
	waiting []*proposal // in order of arrival
	bytes   int         // total size of the waiting commands
	running bool        // a loop commits rounds
	round   []*proposal // the round in flight
	looks   int         // how often the queue was checked for timeouts; a proposal's age counts in these checks
	linger  linger
	ended   error // why the node refuses proposals
}

// proposal is one command that waits for its outcome.
type proposal struct {
	entry  []byte   // encoded as a log entry of its own
	rows   []uint64 // what it writes (fsm.Rows)
	look   int      // groupCommit.looks at arrival
	answer chan answer
}

type answer struct {
	result fsm.Result
	err    error
}

// end delivers the outcome. Only the first counts, because a sweep may have
// ended the proposal already.
func (p *proposal) end(a answer) {
	select {
	case p.answer <- a:
	default:
	}
}

// share queues a command for group commit.
func (n *Node) share(entry []byte, rows []uint64) (*proposal, error) {
	p := &proposal{entry: entry, rows: rows, answer: make(chan answer, 1)}
	start, err := n.shared.join(p)
	if start {
		n.futures.Go(n.commitLoop) // if the node has ended, so has the proposal
	}
	return p, err
}

// awaitShared waits for a proposal's outcome. It uses no timer and no shared
// channel: with a thousand clients those cost more than the log. sweepLoop
// enforces the timeout.
func (n *Node) awaitShared(ctx context.Context, p *proposal) (fsm.Result, error) {
	select {
	case a := <-p.answer:
		return a.result, a.err
	case <-ctx.Done():
	}
	if n.shared.leave(p) {
		return fsm.Result{}, notDone(ctx.Err())
	}
	return fsm.Result{}, n.proposalError(ctx.Err())
}

// join queues a proposal. start means that the caller must start commitLoop.
func (g *groupCommit) join(p *proposal) (start bool, err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.ended != nil {
		return false, g.ended
	}
	if g.bytes+len(p.entry) > maxWaiting {
		return false, api.Errorf(api.Busy, "propose: commands of %d bytes wait already", g.bytes)
	}
	p.look = g.looks
	g.waiting = append(g.waiting, p)
	g.bytes += len(p.entry)
	g.linger.joined(len(g.waiting))
	start, g.running = !g.running, true
	return start, nil
}

// leave withdraws a proposal. It returns false if a round has already taken it.
func (g *groupCommit) leave(p *proposal) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	for i, q := range g.waiting {
		if q == p {
			g.waiting = append(g.waiting[:i:i], g.waiting[i+1:]...)
			g.bytes -= len(p.entry)
			return true
		}
	}
	return false
}

// take ends a round and begins the next; nil when nothing waits.
func (g *groupCommit) take() []*proposal {
	g.mu.Lock()
	defer g.mu.Unlock()
	count, size := 0, 0
	for count < len(g.waiting) && (count == 0 || size+len(g.waiting[count].entry) <= maxRound) {
		size += len(g.waiting[count].entry)
		count++
	}
	g.round = g.waiting[:count:count]
	g.waiting = g.waiting[count:]
	if len(g.waiting) == 0 {
		g.waiting = nil
	}
	if count == 0 {
		g.round, g.running = nil, false
	}
	g.bytes -= size
	return g.round
}

// sweepLoop ends proposals after ApplyTimeout, and all proposals when the node
// stops. It counts ticks, not time, so a suspended process times nothing out.
func (n *Node) sweepLoop() {
	ticker := time.NewTicker(n.cfg.ApplyTimeout / sweepLooks)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			n.shared.sweep(sweepLooks, notDone(context.DeadlineExceeded), n.proposalError(context.DeadlineExceeded))
		case <-n.dead:
			n.shared.stop(n.stopped(), n.proposalError(raft.ErrRaftShutdown))
			return
		}
	}
}

// sweep ends the proposals that are older than looks sweeps. Queued proposals
// get the error never, and those in flight get unknown.
func (g *groupCommit) sweep(looks int, never, unknown error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.looks++
	g.end(looks, never, unknown)
}

// stop ends all proposals and refuses new ones.
func (g *groupCommit) stop(never, unknown error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.ended = never
	g.end(-1, never, unknown)
}

// end is sweep under mu.
func (g *groupCommit) end(looks int, never, unknown error) {
	for len(g.waiting) > 0 && g.looks-g.waiting[0].look > looks { // the oldest is first
		g.bytes -= len(g.waiting[0].entry)
		g.waiting[0].end(answer{err: never})
		g.waiting = g.waiting[1:]
	}
	for _, p := range g.round {
		if g.looks-p.look > looks {
			p.end(answer{err: unknown})
		}
	}
}

// commitLoop commits rounds until nothing waits. It ends with raft at the latest.
func (n *Node) commitLoop() {
	for round := n.shared.take(); round != nil; round = n.shared.take() {
		began := time.Now()
		n.commitRound(packEntries(round, fsm.MaxShared))
		n.linger(len(round), time.Since(began))
	}
}

// linger delays the next round until the clients just answered are back,
// because a round costs the same at any size. It waits at most 1.5 times the
// last round's duration.
func (n *Node) linger(answered int, took time.Duration) {
	all := n.shared.expect(answered)
	if all == nil {
		return
	}
	timer := time.NewTimer(min(3*took/2, maxLinger))
	defer timer.Stop()
	select {
	case <-all:
	case <-timer.C:
	case <-n.dead:
	}
	n.shared.lingered()
}

// commitRound proposes the entries in order and delivers their outcomes.
func (n *Node) commitRound(entries [][]*proposal) {
	n.moving.wait(n.ctx)
	futures := make([]raft.ApplyFuture, len(entries))
	for i, shared := range entries {
		parts := make([][]byte, len(shared))
		for j, p := range shared {
			parts[j] = p.entry
		}
		n.metrics.shared.Observe(float64(len(shared)))
		futures[i] = n.raft.Apply(fsm.Join(parts), enqueueTimeout)
		endWith(futures[i], n.raftDown)
	}
	for i, shared := range entries {
		results, err := n.outcomes(futures[i], len(shared))
		for j, p := range shared {
			if err != nil {
				p.end(answer{err: err})
				continue
			}
			p.end(answer{result: results[j]})
		}
	}
}

// outcomes waits, without a timeout, for the results of an entry's commands.
func (n *Node) outcomes(f raft.ApplyFuture, commands int) ([]fsm.Result, error) {
	if err := f.Error(); err != nil {
		return nil, n.proposalError(err)
	}
	o, ok := f.Response().(outcome)
	if !ok || o.err != nil || len(o.results) != commands {
		return nil, errHaltedMeanwhile
	}
	return o.results, nil
}

// packEntries packs a round's commands into few entries. Commands on the same
// section keep their order and never share an entry, so a section and an index
// identify one write.
func packEntries(round []*proposal, limit int) [][]*proposal {
	if len(round) == 1 {
		return [][]*proposal{round}
	}
	var entries [][]*proposal
	var sizes []int
	next := make(map[uint64]int, len(round)) // section → the first entry that may write it again
	open := 0                                // the first entry that is not full
	for _, p := range round {
		at := open
		for _, row := range p.rows {
			at = max(at, next[row])
		}
		for at < len(entries) && (len(entries[at]) >= limit || fsm.SharedSize(len(entries[at])+1, sizes[at]+len(p.entry)) > fsm.MaxEntry) {
			if at == open {
				open++
			}
			at++
		}
		if at == len(entries) {
			entries, sizes = append(entries, nil), append(sizes, 0)
		}
		entries[at], sizes[at] = append(entries[at], p), sizes[at]+len(p.entry)
		for _, row := range p.rows {
			next[row] = at + 1
		}
	}
	return entries
}
