package remotewrite

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/monitor/history"
)

const (
	// patience is how long a series may fail beside working series before its values are dropped.
	patience = 10 * time.Minute
	// overtakeAfter is how often a sample fails beside working series before the next sample of its series is tried.
	overtakeAfter = 8
	// maxHeld is the number of held samples at which the sender stops reading the history.
	maxHeld = 1 << 20
)

// hold is a series whose first sample gets an unexplained failure. The cause is that sample, the series or an outage.
// The series waits while the others go on, which tells these causes apart.
type hold struct {
	samples []sample // oldest first
	since   time.Time
	tried   time.Time
	stored  uint64        // Sender.stored at the last try
	blamed  time.Duration // for how long the receiver has stored other samples, but not this one
	tries   int           // since blamed is above 0
}

// holds are the held series of one term, by item.
type holds map[uint64]*hold

// divert queues the samples of held series, and returns the others.
func (hs holds) divert(samples []sample) []sample {
	if len(hs) == 0 {
		return samples
	}
	var others []sample
	for _, v := range samples {
		if h := hs[v.item.ID]; h != nil {
			h.samples = append(h.samples, v)
		} else {
			others = append(others, v)
		}
	}
	return others
}

func (hs holds) full() bool {
	n := 0
	for _, h := range hs {
		n += len(h.samples)
	}
	return n >= maxHeld
}

// limit moves a cursor back before all held samples, so that the next leader sends them.
func (hs holds) limit(c history.Cursor) history.Cursor {
	for _, h := range hs {
		c = min(c, h.samples[0].after)
	}
	return c
}

// oldest returns when the longest hold began, or nil.
func (hs holds) oldest() *time.Time {
	var first *time.Time
	for _, h := range hs {
		if first == nil || h.since.Before(*first) {
			first = &h.since
		}
	}
	return first
}

func (s *Sender) hold(v sample, cause *refusal) {
	now := time.Now()
	s.holds[v.item.ID] = &hold{samples: []sample{v}, since: now, tried: now, stored: s.stored}
	s.warn("the receiver of remote write fails on a value; its series waits", "host", v.item.Host, "itemid", v.item.ID, "error", cause)
}

// review tries the held series in turn until burst of them have failed, and delivers those that work again.
// some reports that a series was released. ok is false if ctx ends first.
func (s *Sender) review(ctx context.Context) (some, ok bool) {
	var released []sample
	failed := 0
	for _, h := range slices.SortedFunc(maps.Values(s.holds), func(a, b *hold) int { return a.tried.Compare(b.tried) }) {
		settled, ok := s.retryHeld(ctx, h)
		if !ok {
			return false, false
		}
		if settled > 0 {
			delete(s.holds, h.samples[0].item.ID)
			released, some = append(released, h.samples[settled:]...), true
		} else if failed++; failed == burst {
			break
		}
	}
	return some, s.deliverAll(ctx, released)
}

// retryHeld returns how many of a series' first samples are now stored or dropped.
func (s *Sender) retryHeld(ctx context.Context, h *hold) (settled int, ok bool) {
	failure, ok := s.sendOrDrop(ctx, h.samples[:1])
	if failure == nil {
		return 1, ok
	}
	if s.stored != h.stored {
		h.blamed += min(time.Since(h.tried), patience/10) // a long gap was an outage
	}
	h.tried, h.stored = time.Now(), s.stored
	if h.blamed > 0 {
		h.tries++
	}
	switch {
	case h.blamed >= s.patience:
		return s.abandon(ctx, h, failure)
	case h.tries >= overtakeAfter && len(h.samples) > 1:
		return s.overtake(ctx, h)
	}
	return 0, true
}

// overtake sends a series' second sample. If the receiver stores or clearly refuses that one and still fails on the first, the first
// is the cause, and is dropped.
func (s *Sender) overtake(ctx context.Context, h *hold) (settled int, ok bool) {
	if failure, ok := s.sendOrDrop(ctx, h.samples[1:2]); !ok || failure != nil {
		return 0, ok
	}
	failure, ok := s.sendOrDrop(ctx, h.samples[:1])
	if failure != nil {
		s.drop(h.samples[:1], failure)
	}
	return 2, ok
}

// abandon drops a series' samples up to the first one on which the receiver does not fail.
func (s *Sender) abandon(ctx context.Context, h *hold, failure *refusal) (settled int, ok bool) {
	for i := 1; ; i++ {
		s.drop(h.samples[i-1:i], failure)
		if i == len(h.samples) {
			return i, true
		}
		if failure, ok = s.sendOrDrop(ctx, h.samples[i:i+1]); failure == nil {
			return i + 1, ok
		}
	}
}

// sendOrDrop sends one sample, and drops it if it is refused for good. It returns an unexplained failure, or nil.
func (s *Sender) sendOrDrop(ctx context.Context, one []sample) (failure *refusal, ok bool) {
	refused, ok := s.send(ctx, one)
	if refused == nil || refused.unexplained() {
		return refused, ok
	}
	s.drop(one, refused)
	return nil, ok
}
