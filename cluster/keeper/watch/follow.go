package watch

import (
	"context"
	"fmt"
	"runtime"
	"sync/atomic"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/fsm"
)

// watches are all watches at this keeper.
type watches struct {
	store   feature.Store
	fanouts []*fanout
	next    atomic.Uint32 // picks a fanout
}

// newWatches makes a fanout for each processor except one. Raft's heartbeats must not wait behind a
// thousand sockets.
func newWatches(store feature.Store) *watches {
	w := &watches{store: store, fanouts: make([]*fanout, max(1, runtime.GOMAXPROCS(0)-1))}
	for i := range w.fanouts {
		w.fanouts[i] = &fanout{store: store}
	}
	return w
}

// sink is what follow needs of a wire.Sink.
type sink interface {
	Send(part []byte) error
	Offer(part []byte) bool
}

// follower is one watch. While it is in a fanout, the fanout's mu guards it.
type follower struct {
	filter filter
	to     sink
	after  uint64 // last index processed
	said   uint64 // index of the last line sent

	place int           // in the fanout; -1: not there
	wake  chan struct{} // one token: place or the reader changed
	end   error         // why the watch must end
}

// follow sends the changes after an index, until ctx ends or the client falls too far behind.
func (ws *watches) follow(ctx context.Context, f filter, after uint64, to sink) error {
	w := &follower{filter: f, to: to, after: after, said: after, place: -1, wake: make(chan struct{}, 1)}
	fanout := ws.fanouts[int(ws.next.Add(1))%len(ws.fanouts)]
	for {
		if err := w.catchUp(ctx, ws.store); err != nil {
			return err
		}
		if err := fanout.stay(ctx, w); err != nil {
			return err
		}
	}
}

// catchUp sends all pending changes, and waits for a slow client.
func (w *follower) catchUp(ctx context.Context, store feature.Store) error {
	var part []byte
	var buf [watchChunk]*fsm.Changes
	for ctx.Err() == nil {
		changes, upTo, _, err := store.Changes(w.after, buf[:0])
		if err != nil {
			return err
		}
		part = part[:0]
		rest := len(changes) == watchChunk
		for i, c := range changes {
			if part = w.write(part, c); len(part) >= watchPart && i+1 < len(changes) {
				upTo, rest = c.Index, true
				break
			}
		}
		clear(buf[:]) // a slow client must not keep discarded changes in memory
		if err := w.to.Send(part); err != nil {
			return err
		}
		if cap(part) > 2*watchPart {
			part = nil
		}
		w.after = max(w.after, upTo)
		if !rest {
			return nil
		}
	}
	return ctx.Err()
}

// write appends an entry's line if any of its events matches.
func (w *follower) write(part []byte, c *fsm.Changes) []byte {
	before := len(part)
	if part = w.filter.append(part, c); len(part) > before {
		w.said = c.Index
	}
	return part
}

// hear offers changes without blocking and advances w to upTo. If the lines exceed one part or the client
// is slow, hear returns false and leaves w unchanged.
func (w *follower) hear(changes []*fsm.Changes, upTo uint64, part []byte) ([]byte, bool) {
	part = part[:0]
	said := w.said
	for _, c := range changes {
		if c.Index <= w.after {
			continue
		}
		if len(part) >= watchPart {
			w.said = said
			return part, false
		}
		part = w.write(part, c)
	}
	if !w.to.Offer(part) {
		w.said = said
		return part, false
	}
	w.after = max(w.after, upTo)
	return part, true
}

// mark offers a progress line, unless the last line had the current index.
func (w *follower) mark() bool {
	if w.after <= w.said {
		return true
	}
	if !w.to.Offer(fmt.Appendf(nil, "{\"index\":%d}\n", w.after)) {
		return false
	}
	w.said = w.after
	return true
}
