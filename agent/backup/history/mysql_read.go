package history

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/binlog"
	"github.com/zerokeeper/zero/transport/gtid"
)

// reading reads the transactions of a mysqlPath in their order.
type reading struct {
	*cursor
	source readAhead
	until  time.Time
	held   []gtid.Set // what each source can supply
}

func (p *mysqlPath) reading(until time.Time) *reading {
	r := &reading{cursor: p.cursor(p.locked), until: until, held: make([]gtid.Set, len(p.sources))}
	r.recount()
	return r
}

func (r *reading) recount() {
	for rank, parts := range r.left {
		r.held[rank] = gtid.Set{}
		for _, at := range parts {
			if r.usable(at.in) {
				r.held[rank] = r.held[rank].Union(at.share)
			}
		}
	}
}

// unfold replaces the first part of a source with the parts that it stands for.
func (r *reading) unfold(ctx context.Context, rank int) error {
	folded := r.left[rank][0]
	parts, err := r.partsOf(ctx, folded)
	for i := range parts {
		if !r.sources[rank].primary { // a fold hides a transaction that its server has skipped
			parts[i].share = parts[i].share.Minus(r.fromOtherWriters(parts[i]))
		}
	}
	r.left[rank] = append(parts, r.left[rank][1:]...)
	return err
}

func (p *mysqlPath) partsOf(ctx context.Context, folded part) (parts []part, err error) {
	segments, err := p.logs.tree.segmentsOf(ctx, *folded.in)
	for i := range segments {
		for _, s := range stretchesOf(&segments[i]) {
			parts = append(parts, part{s, s.Set.Intersect(folded.share), folded.lacks})
		}
	}
	return parts, err
}

// picker decides on the transactions of one segment.
type picker struct {
	wanted gtid.Set // the path's transactions that the position lacks
	share  gtid.Set // those that this segment may supply
	better gtid.Set // those that a higher source has
	taken  binlog.Collector
	count  int64
	ended  bool
}

// picks takes the transactions up to the first one that must come from elsewhere.
func (k *picker) picks(g binlog.MySQLGTID) bool {
	if k.ended || !g.In(k.wanted) {
		return false
	}
	if k.count == 0 && g.In(k.better) { // the higher source cannot continue here
		k.better = gtid.Set{}
	}
	k.ended = !g.In(k.share) || g.In(k.better)
	return !k.ended
}

func (k *picker) take(g binlog.MySQLGTID) {
	k.taken.Add(g)
	k.count++
}

// cross reads the segment of a source's first part. begin starts each attempt, and returns its step.
// The result is the position after the segment, and false if the segment was damaged.
func (r *reading) cross(ctx context.Context, rank int, pos gtid.Set, begin func(*picker) (func(*binlog.Reader) error, error)) (gtid.Set, bool, error) {
	segment := r.left[rank][0].in
	fresh := picker{wanted: r.whole.Minus(pos)}
	for _, at := range r.left[rank] {
		if at.in != segment {
			break
		}
		fresh.share = fresh.share.Union(at.share.Intersect(r.tip))
	}
	for _, held := range r.held[:rank] {
		fresh.better = fresh.better.Union(held)
	}
	var k picker
	err := Retry(ctx, func() error {
		k = fresh
		step, err := begin(&k)
		if err != nil {
			return err
		}
		return r.source.fetch(ctx, r.logs.tree.archive, segment, func(limit int) []*backup.Segment { return r.following(rank, limit) }, step)
	})
	switch {
	case !r.logs.tree.Survives(err):
		return pos, false, err
	case err != nil:
		r.dead[segment] = true
		r.recount()
		return pos, false, nil
	case k.count == 0:
		r.left[rank] = r.left[rank][1:]
	}
	return r.withRewindGTIDs(pos.Union(k.taken.Set())), true, nil
}

// following returns a source's next segments.
func (r *reading) following(rank, limit int) (list []*backup.Segment) {
	for _, at := range r.left[rank] {
		if len(list) > 0 && (at.in.Folded() || len(list) == limit || !r.until.IsZero() && at.First.After(r.until)) {
			break
		}
		if len(list) == 0 || list[len(list)-1] != at.in && r.usable(at.in) {
			list = append(list, at.in)
		}
	}
	return list
}

// appender adds the picked transactions of one segment to a file.
type appender struct {
	*picker
	out      *bufio.Writer
	size     int64 // of the file before the segment
	top      bool  // the segment begins its log
	until    time.Time
	latest   time.Time
	next     binlog.Transaction // the first transaction that is not before until
	incident bool               // ended the segment
}

func (a *appender) step(r *binlog.Reader) error {
	wanted := false
	tx, err := r.Copy(a.out, func(tx binlog.Transaction) bool {
		if wanted = a.picks(tx.MySQL); wanted && !a.until.IsZero() && !tx.Time.Before(a.until) {
			wanted, a.ended, a.next = false, true, tx
		}
		if wanted && a.count == 0 {
			_, _ = a.out.Write(r.RelayHeader(a.size == 0, a.top)) // the next write repeats an error
		}
		return wanted
	})
	switch {
	case err != nil || !wanted:
	case tx.Incident:
		a.ended, a.incident = true, true
	default:
		a.take(tx.MySQL)
		a.latest = later(a.latest, tx.Time)
	}
	return err
}

func (p *mysqlPath) Copy(ctx context.Context, to *os.File, from gtid.Set, until time.Time) (Progress, error) {
	return p.walk(ctx, to, from, until, false)
}

// walk is Copy, or Forecast.
func (p *mysqlPath) walk(ctx context.Context, to *os.File, from gtid.Set, until time.Time, forecast bool) (w Progress, err error) {
	r := p.reading(until)
	r.source.off = forecast
	defer r.source.close()
	from = p.withRewindGTIDs(from)
	w.Position, w.Seen = from, from
	var size int64
	var fromOtherLogs gtid.Set // not from the primary's log
	defer func() { w.Doubts = p.doubts(fromOtherLogs) }()
	rewind := func() error {
		_, err := to.Seek(size, io.SeekStart)
		return cmp.Or(err, to.Truncate(size))
	}
	for at, rank, ok := r.next(w.Position); ok; at, rank, ok = r.next(w.Position) {
		if forecast && r.passes(at) {
			taken := at.share.Minus(w.Position)
			w.Position = p.withRewindGTIDs(w.Position.Union(taken))
			w.Seen, w.Time, w.Transactions = w.Position, later(w.Time, at.Last), w.Transactions+int64(taken.Count())
			continue
		}
		if at.in.Folded() {
			if err := r.unfold(ctx, rank); err != nil {
				return w, err
			}
			continue
		}
		var a appender
		pos, intact, err := r.cross(ctx, rank, w.Position, func(k *picker) (func(*binlog.Reader) error, error) {
			a = appender{picker: k, out: bufio.NewWriterSize(to, 256<<10), size: size, top: at.in.From == 0, until: until}
			return a.step, rewind()
		})
		if err != nil {
			return w, err
		}
		if !intact {
			continue
		}
		if !p.sources[rank].primary {
			fromOtherLogs = fromOtherLogs.Union(pos.Minus(w.Position))
		}
		w.Position, w.Seen, w.Time, w.Transactions, w.Next = pos, pos, later(w.Time, a.latest), w.Transactions+a.count, a.next
		if a.incident {
			return w, Incident{set: pos}.Err()
		}
		if err := a.out.Flush(); err != nil {
			return w, err
		}
		if size, err = to.Seek(0, io.SeekCurrent); err != nil || !a.next.Time.IsZero() {
			return w, err
		}
	}
	return w, cmp.Or(p.lockedAfter(w.Position), rewind())
}

func (p *mysqlPath) Before(ctx context.Context, transaction gtid.Set) (Point, error) {
	var holders []part
	for _, src := range p.sources {
		holders = append(holders, src.parts...)
	}
	survives := p.whole.Covers(transaction)
	if !survives {
		holders = nil
		for s := range p.logs.all {
			holders = append(holders, part{stretch: s, share: s.Set})
		}
	}
	var locked error
	for ; len(holders) > 0; holders = holders[1:] {
		switch at := holders[0]; {
		case !at.share.Covers(transaction):
		case at.in.Folded():
			parts, err := p.partsOf(ctx, at)
			if err != nil {
				return Point{}, err
			}
			holders = slices.Concat(holders[:1], parts, holders[1:])
		case p.locked(at.in):
			locked = p.logs.tree.archive.Reads(*at.in)
		default:
			point, err := p.logs.tree.pointBefore(ctx, at.in, transaction)
			if !p.logs.tree.Survives(err) {
				return Point{}, err
			}
			if survives { // a replica's log may have errant transactions
				point.Position = point.Position.Intersect(p.whole).Union(at.lacks)
			}
			if err == nil && !point.Time.IsZero() {
				return point, nil
			}
		}
	}
	return Point{}, cmp.Or(locked, fmt.Errorf("%w: %s", ErrNoTransaction, transaction))
}

// pointBefore returns the zero Point if the segment lacks the transaction.
func (t *Tree) pointBefore(ctx context.Context, s *backup.Segment, transaction gtid.Set) (point Point, err error) {
	err = Retry(ctx, func() error {
		var earlier binlog.Collector
		return t.read(ctx, s, func(r *binlog.Reader) error {
			tx, err := r.Next()
			if err == nil && tx.MySQL.In(transaction) {
				point = Point{Position: setOf(s.Before).Union(earlier.Set()), Time: tx.Time}
			}
			earlier.Add(tx.MySQL)
			return err
		})
	})
	return point, err
}

func (p *mysqlPath) scan(ctx context.Context, since, until time.Time, decode decoder) (c Covered, err error) {
	r := p.reading(until)
	defer r.source.close()
	if first, ok := p.cursor(never).nearest(c.Position); ok {
		c.Begins, c.Position = first.First, p.needs(first)
	}
	for err == nil {
		c.Position = p.withRewindGTIDs(c.Position)
		switch at, rank, ok := r.next(c.Position); {
		case !ok:
			err = r.jump(&c, since)
			if c.Ended {
				return c, err
			}
		case !until.IsZero() && !at.First.Before(until):
			return c, nil
		case at.Last.Before(since):
			c.Position = c.Position.Union(at.share.Intersect(p.tip))
		case at.in.Folded():
			err = r.unfold(ctx, rank)
		default:
			err = r.search(ctx, &c, rank, since, decode)
		}
	}
	return c, err
}

// nearest returns the part that continues pos after the smallest gap.
func (c *cursor) nearest(pos gtid.Set) (best part, found bool) {
	for rank := range c.left {
		if at, ok := c.head(rank, pos); ok && (!found || c.needs(at).Minus(pos).Count() < c.needs(best).Minus(pos).Count()) {
			best, found = at, true
		}
	}
	return best, found
}

// jump moves a scan over a gap, or ends it.
func (r *reading) jump(c *Covered, since time.Time) error {
	at, ok := r.nearest(c.Position)
	to := c.Position.Union(r.Archived())
	c.Ended = !ok
	if ok {
		to = c.Position.Union(r.needs(at))
	}
	if !to.Equal(c.Position) && !(ok && at.First.Before(since)) {
		if err := r.lockedAfter(c.Position); err != nil {
			return err
		}
		c.Gaps = append(c.Gaps, Hole{c.Position, to})
	}
	c.Position = to
	return to.Err()
}

// search passes on the transactions of a source's first segment, once its checksum has matched.
func (r *reading) search(ctx context.Context, c *Covered, rank int, since time.Time, decode decoder) error {
	var found []func()
	pos, intact, err := r.cross(ctx, rank, c.Position, func(k *picker) (func(*binlog.Reader) error, error) {
		found = nil
		return func(in *binlog.Reader) error {
			tx, pass, err := decode(in)
			if err != nil || !k.picks(tx.MySQL) {
				return err
			}
			k.take(tx.MySQL)
			if !tx.Time.Before(since) && (r.until.IsZero() || tx.Time.Before(r.until)) {
				found = append(found, func() { pass(Scanned{Transaction: tx}) })
			}
			return nil
		}, nil
	})
	if intact {
		c.Position, c.Transactions = pos, c.Transactions+int64(len(found))
		for _, pass := range found {
			pass()
		}
	}
	return err
}
