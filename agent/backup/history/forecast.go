package history

import (
	"context"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/gtid"
)

// Forecast returns what Copy would, but takes all that lies safely before the target from the manifests. It downloads the
// segments at the target, and those whose manifests cannot tell, into the empty file scratch. It misses damage inside the others.
func Forecast(ctx context.Context, p Path, scratch *os.File, from gtid.Set, until time.Time) (Progress, error) {
	return p.walk(ctx, scratch, from, until, true)
}

// pass moves the cutter over a piece without reading it, if the manifest proves that the piece is kept. It returns the
// position after the piece.
func (c *cutter) pass(l Line, p piece, pos mysql.GTIDPos) (end mysql.GTIDPos, ok bool) {
	if p.Folded() && !p.Summary() || p.LostEvents || !c.precedes(p) {
		return nil, false
	}
	end, firsthand := l.follow(p, pos)
	count, ok := p.countAfter(pos, end)
	if !ok {
		return nil, false
	}
	c.judge(0)
	if c.done {
		return pos, true
	}
	maps.Copy(c.Seen, end)
	c.keep(entry{end: c.size, in: p.Segment}, count)
	c.Time, c.latest, c.Secondhand = later(c.Time, p.LastTime), later(c.latest, p.LastTime), !firsthand
	return end, true
}

// precedes reports whether neither p nor a waiting transaction can end the walk for its time.
func (c *cutter) precedes(p piece) bool {
	if p.wild() || c.until.IsZero() {
		return !p.wild()
	}
	return p.LastTime.Before(c.until) && (p.Clock == "" || p.Archived.Before(c.until)) &&
		!slices.ContainsFunc(c.waiting, func(e entry) bool { return !e.time.Before(c.until) })
}

// countAfter counts the piece's transactions after pos. It fails if end lies inside the piece, or if pos does and the piece
// skips sequence numbers.
func (p piece) countAfter(pos, end mysql.GTIDPos) (count int64, ok bool) {
	runs, ok := runsOf(p)
	var numbers int64
	for _, r := range runs {
		if end[r.last.Domain] != r.last {
			return 0, false
		}
		numbers += int64(r.last.Seq - r.first + 1)
		count += int64(r.last.Seq - max(r.first-1, pos[r.last.Domain].Seq))
	}
	if count == numbers {
		return int64(p.Transactions), ok && p.Transactions > 0
	}
	return count, ok && numbers == int64(p.Transactions)
}

// passes is the same decision for a part of a MySQL log, whose manifest names every transaction and has the true times.
func (r *reading) passes(at part) bool {
	return (!at.in.Folded() || at.in.Summary()) && !at.Incident && at.share.Equal(at.Set) && r.tip.Covers(at.share) &&
		r.contested.Intersect(at.share).Empty() && (r.until.IsZero() || at.Last.Before(r.until))
}
