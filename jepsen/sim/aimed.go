package sim

import (
	"context"
	"fmt"
	"math"
	"sync"
	"time"

	"github.com/zerokeeper/zero/fsm"
)

// until polls a condition a thousand times within limit.
func until(ctx context.Context, limit time.Duration, ok func() bool) bool {
	for end := time.Now().Add(limit); !ok(); {
		if time.Now().After(end) || sleep(ctx, limit/1000) != nil {
			return false
		}
	}
	return true
}

// hitLine starts the trace line of an aimed schedule that reached its target.
const hitLine = "TO THE POINT: "

func (w *world) hit(kind faultKind) { w.trace("%s%s", hitLine, kind) }

// burst proposes count entries concurrently and returns how many succeeded. ProposeInTerm gives each command its own entry.
func (w *world) burst(ctx context.Context, l *life, count, size int) (done int) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	outcomes, term := make([]error, count), l.node.Term()
	var writes sync.WaitGroup
	for i := range count {
		data := make([]byte, size+32)
		copy(data, fmt.Sprint("bulk.", w.serial.Add(1)))
		writes.Go(func() {
			_, outcomes[i] = l.node.ProposeInTerm(ctx, term, fsm.Header{}, &fsm.PutSection{ID: "bulk", Section: "b", Data: data})
		})
	}
	writes.Wait()
	for _, err := range outcomes {
		if err == nil {
			done++
		}
	}
	return done
}

// successor waits for a leader of a later term.
func (w *world) successor(ctx context.Context, term uint64) (next *life) {
	until(ctx, 2*time.Second, func() bool {
		if l := w.leader(); l != nil && l.node.Term() > term {
			next = l
		}
		return next != nil
	})
	return next
}

// end is the newest entry of the log on a disk: the highest below the manifest's index.
func (d *disk) end() (index, term uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for i, l := range d.durable.logs {
		if i > index && i < math.MaxUint64 {
			index, term = i, l.Term
		}
	}
	return index, term
}

// termAt is the term of an entry on a disk, 0 without it.
func (d *disk) termAt(index uint64) uint64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.durable.logs[index].Term
}

// backlog cuts the remote node off, and writes more than its link carries within one request's timeout.
func (w *world) backlog(ctx context.Context) {
	l := w.leader()
	if w.remote == 0 || l == nil || l.member.place == w.remote {
		return
	}
	number := w.net.cut(cut{around(w.remote), true})
	defer w.net.heal(number)
	if w.burst(ctx, l, 9, 480<<10) == 9 {
		w.hit(backlog)
	}
}

// strand isolates a leader whose uncommitted entries reach past its successor's snapshot. The power fails while the old leader installs
// that snapshot.
func (w *world) strand(ctx context.Context, f fault, at int) {
	old := w.members[at].life.Load()
	if old == nil {
		return
	}
	term := old.node.Term()
	number := w.net.cut(cut{around(at), true})
	defer w.net.heal(number)
	var stranded sync.WaitGroup
	defer stranded.Wait()
	stranded.Go(func() { w.burst(ctx, old, 100, 0) })
	next := w.successor(ctx, term)
	if next == nil || w.burst(ctx, next, 60, 0) == 0 || sleep(ctx, 400*time.Millisecond) != nil {
		return
	}
	if _, last := old.member.disk.end(); last == term {
		w.hit(strand)
	}
	old.member.disk.failAfter(2 + f.other%3) // the first write stores the new term
}

// lateRead has a deposed leader read its log for one follower while its successor replaces
// that log. The follower has not heard of the successor.
func (w *world) lateRead(ctx context.Context, f fault, at int) {
	n := len(w.members)
	old := w.members[at].life.Load()
	if old == nil || n < 5 {
		return // with three voters, the successor needs the old leader's vote and so has all its entries
	}
	lag := (at + 1 + f.other%(n-1)) % n
	term, disk := old.node.Term(), old.member.disk
	// Only the leader gets the new entries, and the follower hears only this leader.
	joined := func(from, to int) bool { return from == lag && to == at || from == at && to == lag }
	deaf := w.net.cut(cut{func(from, to int) bool { return around(lag)(from, to) && !joined(from, to) }, false})
	defer w.net.heal(deaf)
	apart := w.net.cut(cut{func(from, to int) bool { return around(at)(from, to) && !joined(from, to) }, true})
	defer w.net.heal(apart)
	alone := w.net.cut(cut{joined, true})
	defer w.net.heal(alone)
	before, _ := disk.end()
	var writes sync.WaitGroup
	defer writes.Wait()
	writes.Go(func() { w.burst(ctx, old, 8, 0) })
	if !until(ctx, 300*time.Millisecond, func() bool { last, _ := disk.end(); return last >= before+8 }) {
		return
	}
	// The leader's read for the follower blocks until the leader is deposed.
	let, resume := disk.catch(before + 4)
	defer resume()
	defer let()
	w.net.heal(alone)
	until(ctx, time.Second, func() bool { return !old.node.IsLeader() })
	let()
	next := w.successor(ctx, term)
	if next == nil || w.burst(ctx, next, 12, 0) == 0 {
		return
	}
	w.net.heal(apart)
	if until(ctx, 500*time.Millisecond, func() bool { return disk.termAt(before+8) > term }) {
		w.hit(lateRead)
	}
	resume()
	// The next leader starts after those entries, and checks only the follower's last entry.
	_ = sleep(ctx, 20*baseDelay)
	w.handOver(ctx, next.member, old.member)
}

// halfVote cuts a voter's power between the writes of a vote. The previous vote went to a keeper that is now stale. A delayed transfer
// message then makes that keeper campaign.
func (w *world) halfVote(ctx context.Context, at int) {
	n := len(w.members)
	lead, late, voter := w.members[at], w.members[(at+1)%n], w.members[(at+2)%n]
	if n != 3 || !w.handOver(ctx, lead, late) {
		return
	}
	number := w.net.cut(cut{around(voter.place), true})
	back := w.handOver(ctx, late, lead) // without the voter's vote
	w.net.heal(number)
	l, v := lead.life.Load(), voter.life.Load()
	if !back || l == nil || v == nil || !until(ctx, time.Second, func() bool { return v.node.Term() == l.node.Term() }) {
		return
	}
	// The message is sent, and does not arrive.
	var asking sync.WaitGroup
	defer asking.Wait()
	before, _ := late.disk.end()
	asking.Go(func() { _ = l.node.TransferLeadership(ctx, late.name) }) // fails, as it should
	if !until(ctx, 50*time.Millisecond, func() bool {
		has, _ := late.disk.end()
		last, _ := lead.disk.end()
		return has > before && has == last
	}) {
		return
	}
	number = w.net.cut(cut{func(from, to int) bool { return from == at && to == late.place }, false})
	defer w.net.heal(number)
	asking.Wait()
	if w.burst(ctx, l, 3, 0) == 0 {
		return
	}
	lead.obey(order{down: 1500 * time.Millisecond})
	_ = sleep(ctx, 100*time.Millisecond)
	voter.disk.failAfter(2) // after the new term and the vote's term
	select {
	case <-v.volume.off:
	case <-time.After(2 * time.Second):
		return
	case <-ctx.Done():
		return
	}
	w.net.heal(w.net.cut(cut{around(voter.place), true})) // drops the voter's pending requests
	if until(ctx, time.Second, func() bool { now := voter.life.Load(); return now != nil && now != v }) {
		w.hit(halfVote)
	}
}

// handOver moves leadership from one member to another.
func (w *world) handOver(ctx context.Context, from, to *member) bool {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	old := from.life.Load()
	if old == nil || old.node.TransferLeadership(ctx, to.name) != nil {
		return false
	}
	return until(ctx, time.Second, func() bool { l := to.life.Load(); return l != nil && l.node.IsLeader() })
}
