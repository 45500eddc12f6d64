package watch

import (
	"context"
	"runtime"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/fsm"
)

// yieldEvery is how many members the reader serves before it yields the processor.
const yieldEvery = 16

// fanout is a set of watches that are up to date. One member, the reader, serves all while the others
// sleep. A member that would block the reader is dismissed and catches up alone.
type fanout struct {
	store feature.Store

	mu      sync.Mutex
	members []*follower
	reader  *follower // nil without members
	after   uint64    // every member has reached at least this index
	part    []byte
	buf     [watchChunk]*fsm.Changes
}

// stay keeps w in the fanout. It returns nil when w must catch up, or the error that ends the watch.
func (c *fanout) stay(ctx context.Context, w *follower) error {
	c.join(w)
	defer c.leave(w)
	for {
		switch there, reads, err := c.role(w); {
		case !there:
			return err
		case reads:
			if err := c.serve(ctx, w); err != nil {
				return err
			}
		default:
			select {
			case <-w.wake:
			case <-ctx.Done():
				return ctx.Err()
			}
		}
	}
}

// join adds w. If w is behind, the reader rereads from w's index and the others skip duplicates. Dismissing
// w instead could loop forever, because a watch may begin at an index that no change has reached.
func (c *fanout) join(w *follower) {
	c.mu.Lock()
	defer c.mu.Unlock()
	w.place = len(c.members)
	c.members = append(c.members, w)
	switch {
	case w.place == 0:
		c.reader, c.after = w, w.after
	case w.after < c.after:
		c.after = w.after
		c.reader.nudge()
	}
}

func (c *fanout) leave(w *follower) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if w.place >= 0 {
		c.dismiss(w)
	}
}

// dismiss takes w out; the last member takes its place. mu is held.
func (c *fanout) dismiss(w *follower) {
	last := len(c.members) - 1
	c.members[w.place] = c.members[last]
	c.members[w.place].place = w.place
	c.members[last] = nil
	c.members = c.members[:last]
	w.place = -1
	w.nudge()
	if c.reader != w {
		return
	}
	c.reader = nil
	if last > 0 {
		c.reader = c.members[0]
		c.reader.nudge()
	}
}

func (w *follower) nudge() {
	select {
	case w.wake <- struct{}{}:
	default:
	}
}

// role reports whether w is still a member, whether it is the reader, and any error that ends it.
func (c *fanout) role(w *follower) (there, reads bool, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return w.place >= 0, c.reader == w, w.end
}

// serve makes w the fanout's reader until w is dismissed.
func (c *fanout) serve(ctx context.Context, w *follower) error {
	tick := time.NewTicker(watchProgress)
	defer tick.Stop()
	for {
		more, rest := c.tell()
		if there, _, err := c.role(w); !there {
			return err
		}
		if rest && ctx.Err() == nil {
			continue
		}
		select {
		case <-more:
		case <-w.wake:
		case <-tick.C:
			_, _, err := c.store.Stale(ctx, watchAge)
			if ctx.Err() != nil {
				return ctx.Err()
			}
			c.mark(err)
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// tell offers new changes to all members; rest means that more are ready. An error dismisses all members,
// which then meet it while catching up.
func (c *fanout) tell() (more <-chan struct{}, rest bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	changes, upTo, more, err := c.store.Changes(c.after, c.buf[:0])
	c.each(func(w *follower) (ok bool) {
		if err == nil {
			c.part, ok = w.hear(changes, upTo, c.part)
		}
		return ok
	})
	clear(c.buf[:]) // do not keep discarded changes in memory
	if cap(c.part) > 2*watchPart {
		c.part = nil
	}
	c.after = max(c.after, upTo)
	return more, len(changes) == watchChunk
}

// mark sends all members a progress line, or ends them all with err.
func (c *fanout) mark(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.each(func(w *follower) bool {
		w.end = err
		return err == nil && w.mark()
	})
}

// each dismisses the members for which f returns false. The caller holds mu.
func (c *fanout) each(f func(*follower) bool) {
	for i := len(c.members) - 1; i >= 0; i-- { // backwards, because dismiss moves the last member
		if w := c.members[i]; !f(w) {
			c.dismiss(w)
		}
		if i%yieldEvery == yieldEvery-1 {
			runtime.Gosched()
		}
	}
}
