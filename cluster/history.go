package cluster

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// Bounds of the history.
const (
	historyEntries = 1 << 17
	historyBytes   = 64 << 20         // limit of the kept changes, as the function cost estimates their size
	wakePause      = time.Millisecond // minimum time between wake-ups of the readers
)

// history keeps the latest entries' changes for watches. It lives in memory and
// is emptied by a restart or a restore.
type history struct {
	maxEntries, maxBytes int

	mu      sync.RWMutex
	kept    []*fsm.Changes // ascending; those before first are gone
	first   int
	bytes   int           // estimated size of the changes in kept
	start   uint64        // everything after this index is here
	applied uint64        // index of the last command
	more    chan struct{} // closed when new changes have arrived

	waited atomic.Bool   // a reader holds the channel more
	news   chan struct{} // asks wakeReaders to close the channel more; capacity 1
}

func newHistory() *history {
	return &history{maxEntries: historyEntries, maxBytes: historyBytes, more: make(chan struct{}), news: make(chan struct{}, 1)}
}

// cost bounds an entry's memory in bytes: its rows and their text encoding for
// readers.
func cost(rows []fsm.Change) int {
	n := 128
	for _, r := range rows {
		n += 256
		switch row := r.Row.(type) {
		case *fsm.Section:
			n += 3 * (len(row.ID) + len(row.Section) + len(row.Data))
		case *fsm.Config:
			n += len(row.Content)
		case *fsm.Service:
			n += 640*len(row.Spec.Hosts) + 160*(len(row.Tokens)+len(row.Spec.Options.Allow))
		case *fsm.Client, *fsm.Node, *fsm.Transfer:
			n += 768
		}
	}
	return n
}

// add notes an applied command and what it changed.
func (h *history) add(index uint64, rows []fsm.Change) {
	if h == nil {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.applied = index
	if len(rows) == 0 {
		return
	}
	h.kept = append(h.kept, &fsm.Changes{Index: index, Rows: rows})
	h.bytes += cost(rows)
	for len(h.kept)-h.first > h.maxEntries || h.bytes > h.maxBytes {
		gone := h.kept[h.first]
		h.start = gone.Index
		h.bytes -= cost(gone.Rows)
		h.kept[h.first] = nil
		h.first++
	}
	if h.first > 64 && h.first > len(h.kept)/2 {
		kept := copy(h.kept, h.kept[h.first:])
		clear(h.kept[kept:])
		h.kept, h.first = h.kept[:kept], 0
	}
}

// reset empties the history at the index of a restored state.
func (h *history) reset(index uint64) {
	if h == nil {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.kept, h.first, h.bytes = nil, 0, 0
	h.start, h.applied = index, index
}

// tell asks wakeReaders to wake the readers, if there are any.
func (h *history) tell() {
	if h == nil || !h.waited.Load() {
		return
	}
	select {
	case h.news <- struct{}{}:
	default:
	}
}

// wakeReaders wakes the readers until ctx ends. It has its own goroutine, so that a
// thousand readers do not delay Apply. Under load one wake-up covers many
// entries.
func (h *history) wakeReaders(ctx context.Context) {
	pause := time.NewTimer(0)
	defer pause.Stop()
	for {
		select {
		case <-h.news:
		case <-ctx.Done():
			return
		}
		h.mu.Lock()
		close(h.more)
		h.more = make(chan struct{})
		h.waited.Store(false)
		h.mu.Unlock()
		pause.Reset(wakePause)
		select {
		case <-pause.C:
		case <-ctx.Done():
			return
		}
	}
}

// since implements [Node.Changes].
func (h *history) since(after uint64, into []*fsm.Changes) (changes []*fsm.Changes, upTo uint64, more <-chan struct{}, err error) {
	h.mu.RLock()
	defer h.mu.RUnlock()
	if after < h.start {
		return into, 0, nil, api.Errorf(api.Compacted, "what was changed after index %d is not kept any more, only after %d: read the state and go on from its index", after, h.start)
	}
	if !h.waited.Load() {
		h.waited.Store(true)
	}
	// Most readers are near the end: search from there, in doubling steps.
	low, high := h.first, len(h.kept)
	for step := 1; high-step >= h.first; step *= 2 {
		if h.kept[high-step].Index <= after {
			low = high - step + 1
			break
		}
		high -= step
	}
	for low < high {
		if middle := (low + high) / 2; h.kept[middle].Index <= after {
			low = middle + 1
		} else {
			high = middle
		}
	}
	n := min(cap(into)-len(into), len(h.kept)-low)
	into = append(into, h.kept[low:low+n]...)
	switch {
	case low+n == len(h.kept):
		return into, h.applied, h.more, nil
	case n > 0:
		return into, into[len(into)-1].Index, h.more, nil
	}
	return into, after, h.more, nil // no room at all
}

// Changes appends the changes after an index to into, in order and up to its
// capacity. upTo is the reader's new position, at most the applied index. more
// is closed when there may be more changes. The error is Compacted if the
// changes are gone. The entries are shared: do not modify or keep them.
func (n *Node) Changes(after uint64, into []*fsm.Changes) (changes []*fsm.Changes, upTo uint64, more <-chan struct{}, err error) {
	if err := n.usable(); err != nil {
		return into, 0, nil, err
	}
	return n.applier.history.since(after, into)
}
