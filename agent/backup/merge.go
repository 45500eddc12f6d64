package backup

import (
	"context"
	"fmt"
	"slices"
)

// backgroundMerge uploads and reads back merged segments while continuous mode archives new transactions. A merge of 32 MiB
// takes longer than a round.
//
// It works on a copy of the chain and leaves the small segments in place, so the chain may grow or be loaded again meanwhile.
type backgroundMerge struct {
	log  string // the binary log's identity, logFile.id
	from *chain // the chain that was copied; only for comparison
	done chan struct{}

	// Read these after done is closed.
	merged []Segment
	err    error
}

// startMerge merges the small segments from first on. The caller must wait for done, but may close f at once.
func (c *chain) startMerge(ctx context.Context, f *logFile, first int) (*backgroundMerge, error) {
	own, err := f.facts.open(f.Name(), f.end, f.final)
	if err != nil {
		return nil, err
	}
	if own.id != f.id {
		own.Close()
		return nil, fmt.Errorf("%w: the server has replaced %s", ErrNotNow, f.Name())
	}
	m := &backgroundMerge{log: f.id, from: c, done: make(chan struct{})}
	copied := &chain{uploader: c.uploader, segments: slices.Clone(c.segments[first:])}
	go func() {
		defer close(m.done)
		defer own.Close()
		m.merged, m.err = copied.mergeAndVerify(ctx, own)
	}()
	return m, nil
}

func (m *backgroundMerge) ended() bool {
	select {
	case <-m.done:
		return true
	default:
		return false
	}
}

// mergeAndVerify merges the chain's small segments, and returns the new ones after reading them back.
func (c *chain) mergeAndVerify(ctx context.Context, f *logFile) (merged []Segment, err error) {
	if err := c.mergeSmall(ctx, f, 0); err != nil {
		return nil, err
	}
	for _, s := range c.segments {
		if !slices.ContainsFunc(c.spare, func(small object) bool { return s.span().contains(small.span) }) {
			continue
		}
		if err := c.verify(ctx, f, &s); err != nil {
			return nil, err
		}
		s.verified = true
		merged = append(merged, s)
	}
	return merged, nil
}

// replaceWith puts a merged segment in the place of those that it contains, which become spare. A chain that was loaded after the
// merge began may have that segment already, or may have other boundaries and then stays as it is.
func (c *chain) replaceWith(merged Segment) {
	first := slices.IndexFunc(c.segments, func(s Segment) bool { return s.From == merged.From })
	last := slices.IndexFunc(c.segments, func(s Segment) bool { return s.To == merged.To })
	if first < 0 || last < first {
		return
	}
	for _, old := range c.segments[first : last+1] {
		c.spare = append(c.spare, old.object())
	}
	c.unmerged = min(c.unmerged, len(c.segments)-last-1)
	c.segments = slices.Replace(c.segments, first, last+1, merged)
}
