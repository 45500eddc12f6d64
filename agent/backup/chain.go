package backup

import (
	"cmp"
	"context"
	"io"
	"slices"
	"strings"
	"time"
)

// Continuous mode writes a segment each second. Merges keep the number of objects small.
const (
	mergeCount = 60 // new segments that start a merge
	// mergeSize is the new bytes that start a merge. Two smaller segments always fit into one, and a larger one stays as it is.
	mergeSize = segmentSize / 2
	// regrowSize bounds the result of merging a merged segment again.
	regrowSize = 16 << 20
	// A closed file's last segments are merged if they are this many, or this large.
	closeCount = mergeCount / 2
	closeSize  = 4 << 20
)

// chain is the archived part of one file. Load the chain again after an error, because a write may have succeeded.
type chain struct {
	*uploader
	segments []Segment
	unmerged int      // segments at the end
	spare    []object // stored, but not among segments
}

// load finds a file's chain in the storage. The chain ends before a damaged or missing segment.
func (u *uploader) load(ctx context.Context, f *logFile) (*chain, error) {
	l, err := u.list(ctx, f.id)
	if err != nil {
		return nil, err
	}
	longest := map[int64]span{}
	for _, s := range l.manifests {
		if s.to <= f.end { // crash recovery may have shortened the file
			longest[s.from] = s
		}
	}
	var spans []span
	for s, ok := longest[0]; ok; s, ok = longest[s.to] {
		spans = append(spans, s)
	}
	segments, errs, err := u.manifests(ctx, spans, nil)
	if err != nil {
		return nil, err
	}
	c := &chain{uploader: u}
	for i := range spans {
		if errs[i] != nil || l.data[segments[i].object()] != segments[i].Stored {
			break
		}
		c.segments = segments[:i+1]
		delete(l.data, segments[i].object())
	}
	for s := range l.data {
		c.spare = append(c.spare, s)
	}
	if len(c.segments) < len(spans) { // this manifest may have no data
		c.spare = append(c.spare, object{span: spans[len(c.segments)]})
	}
	return c, nil
}

// end returns the offset and the GTID state at which the next segment begins.
func (c *chain) end(f *logFile) (int64, string) {
	if len(c.segments) == 0 {
		return 0, f.initial.String()
	}
	last := c.segments[len(c.segments)-1]
	if f.mySQL { // SET gtid_purged may have added transactions that no file has
		return last.To, stateOf(last.After).Union(f.facts.purged).String()
	}
	return last.To, last.After
}

// extend uploads the rest of the file, width segments at a time. The manifests appear in order, so a failure leaves no hole.
func (c *chain) extend(ctx context.Context, f *logFile, width int) error {
	// In a file that has grown, the incident belongs to the next transaction's segment.
	if last := len(c.segments) - 1; last >= 0 && c.segments[last].Incident && c.segments[last].To < f.end {
		c.spare = append(c.spare, c.segments[last].object())
		c.segments, c.unmerged = c.segments[:last], max(0, c.unmerged-1)
	}
	from, before := c.end(f)
	seen := time.Now()
	uploads := newTransferGroup(ctx, width)
	for uploads.ctx.Err() == nil {
		s, err := f.scan(from, max(from, f.end), before, c.outline(maxRuns))
		if err == io.EOF {
			break
		}
		if err != nil {
			return cmp.Or(uploads.wait(), err)
		}
		if s.Incident || strings.Contains(s.Outline, "@"+incidentWord) {
			c.gap(s.File + " reports lost events: take a full backup")
		}
		s.Clock = c.lastLook.clockOf(s, seen)
		from, before = s.To, s.After
		uploads.start(func(ctx context.Context, earlier <-chan struct{}) error {
			s, err := c.putData(ctx, f, s)
			if err != nil {
				return err
			}
			<-earlier
			if ctx.Err() != nil {
				return ctx.Err()
			}
			c.segments = append(c.segments, s)
			c.unmerged++
			return c.putManifest(ctx, s)
		})
	}
	return uploads.wait()
}

// verifyAll reads every segment back, width segments at a time.
func (c *chain) verifyAll(ctx context.Context, f *logFile, width int) error {
	checks := newTransferGroup(ctx, width)
	for i := range c.segments {
		checks.start(func(ctx context.Context, _ <-chan struct{}) error { return c.verify(ctx, f, &c.segments[i]) })
	}
	return checks.wait()
}

// mergeDue decides whether to merge the small segments at the end. An earlier segment joins if it is no larger than
// the rest, so each byte is uploaded only a logarithmic number of times. One with an outline stays out, because its runs could
// fill the outline of every later merge.
func (c *chain) mergeDue() (first int, due bool) {
	count := c.unmerged
	first = len(c.segments) - count
	size := func(first int) int64 { return c.segments[len(c.segments)-1].To - c.segments[first].From }
	if count == 0 || count < mergeCount && size(first) < mergeSize {
		return 0, false
	}
	c.unmerged = 0
	for first > 0 && !c.segments[first-1].changesWriter() && size(first-1) <= min(2*size(first), regrowSize) {
		first--
	}
	return first, count > 1
}

// closeDue is mergeDue for a file that will not grow. A small max_binlog_size would otherwise prevent every merge.
func (c *chain) closeDue() (first int, due bool) {
	first = len(c.segments) - c.unmerged
	due = c.unmerged >= closeCount || c.unmerged > 1 && c.segments[len(c.segments)-1].To-c.segments[first].From >= closeSize
	c.unmerged = 0
	return first, due
}

// mergeEnd returns the end of the segments from first on that one merge takes.
func (c *chain) mergeEnd(first int) int {
	end := first + 1
	for ; end < len(c.segments); end++ {
		if next := c.segments[end]; next.Incident || next.From-c.segments[first].From >= mergeSize || next.To-next.From >= mergeSize {
			break
		}
	}
	return end
}

// changesWriter reports whether the outline has several runs.
func (s Segment) changesWriter() bool { return strings.Contains(s.Outline, " ") }

// mergeSmall replaces the small segments from first on with larger ones.
func (c *chain) mergeSmall(ctx context.Context, f *logFile, first int) error {
	for ; first < len(c.segments); first++ {
		end, count := c.mergeEnd(first), len(c.segments)
		if end > first+1 {
			if err := c.merge(ctx, f, first, end); err != nil || len(c.segments) == count {
				return err
			}
		}
	}
	return nil
}

// merge replaces c.segments[first:end] with one segment.
func (c *chain) merge(ctx context.Context, f *logFile, first, end int) error {
	last := c.segments[end-1]
	s, err := f.scan(c.segments[first].From, last.To, c.segments[first].Before, c.outline(maxRuns))
	if err != nil || s.To != last.To || s.After != last.After { // a file that became damaged replaces nothing, and neither does a full outline
		return err
	}
	s.Clock = joinClocks(c.segments[first:end])
	if s, err = c.put(ctx, f, s); err != nil {
		return err
	}
	c.replaceWith(s)
	return nil
}

// tidy works through at most limit spare segments, and removes those that lie inside a verified, larger segment.
func (c *chain) tidy(ctx context.Context, f *logFile, limit int) error {
	for range min(limit, len(c.spare)) {
		spare := c.spare[0]
		c.spare = c.spare[1:]
		i := slices.IndexFunc(c.segments, func(s Segment) bool { return s.span().contains(spare.span) && s.object() != spare })
		if i < 0 {
			continue
		}
		larger := &c.segments[i]
		if !larger.verified {
			if err := c.verify(ctx, f, larger); err != nil {
				return err
			}
			larger.verified = true
		}
		var err error
		switch {
		case larger.span() != spare.span:
			err = c.remove(ctx, spare)
		case larger.object() != spare: // encryption was turned on or off, and the manifest is the new object's
			err = c.Store.Delete(ctx, c.dataKey(spare))
		}
		if err != nil {
			return err
		}
	}
	return nil
}
