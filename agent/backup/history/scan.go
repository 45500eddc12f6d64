package history

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/zerokeeper/zero/agent/backup/binlog"
	"github.com/zerokeeper/zero/agent/mysql"
)

// Scanned is a transaction that Scan has read.
type Scanned struct {
	binlog.Transaction
	Wild bool // the timestamp is not credible, so only the neighbours put the transaction near the times asked for
}

// Gap is a part of a line that no readable segment holds.
type Gap struct{ After, Through mysql.GTIDPos }

// Coverage says what a scan has seen.
type Coverage struct {
	Begins       time.Time     // of the line's first archived transaction; zero if there is none
	Position     mysql.GTIDPos // where the scan ended
	Ended        bool          // the scan went on to the archive's end
	Transactions int64         // between the times asked for
	Gaps         []Gap         // that may lie between those times
}

// Scan passes a line's transactions from since up to until to visit, in their order. A zero time is no limit.
// decode reads one transaction, and its result reaches visit only after the segment's checksum has matched.
// Scan continues behind a gap, and another server's copy replaces a damaged segment.
func Scan[T any](ctx context.Context, l Line, since, until time.Time, decode func(*binlog.Reader) (binlog.Transaction, T, error), visit func(Scanned, T)) (Coverage, error) {
	s := scanner[T]{route: l.openRoute(), since: since, until: until, decode: decode, visit: visit}
	s.Position, s.source = mysql.GTIDPos{}, readAhead{route: s.route, until: until}
	defer s.source.close()
	for _, p := range l.tree.pieces {
		if l.continues(p, nil) && (s.Begins.IsZero() || p.began().Before(s.Begins)) {
			s.Begins = p.began()
		}
	}
	err := s.run(ctx)
	return s.Coverage, err
}

type scanner[T any] struct {
	Coverage
	route        *route
	source       readAhead
	since, until time.Time
	decode       func(*binlog.Reader) (binlog.Transaction, T, error)
	visit        func(Scanned, T)
}

func (s *scanner[T]) run(ctx context.Context) (err error) {
	// This route has the locked pieces too, whose transactions must not go unnoticed.
	if start, _, ok := s.route.Line.route().resume(s.Position); ok {
		s.Position = start
	}
	for err == nil {
		p, ok := s.route.next(s.Position)
		switch {
		case !ok:
			if s.Ended, err = s.jump(); s.Ended {
				return err
			}
		case !s.until.IsZero() && p.floor.After(s.until.Add(longest)):
			return nil
		case s.early(p), (!p.Folded() || p.Summary()) && !p.wild() && (p.LastTime.Before(s.since) || !s.until.IsZero() && !p.FirstTime.Before(s.until)):
			s.Position, _ = s.route.follow(p, s.Position)
		case p.Folded():
			err = s.route.unfold(ctx, p)
		default:
			err = s.read(ctx, p)
		}
	}
	return err
}

// early reports whether p and all before it precede since, whatever their timestamps say.
func (s *scanner[T]) early(p piece) bool {
	return p.Archived.Add(hostSkew).Before(s.since) || !p.wild() && p.LastTime.Add(longest).Before(s.since)
}

// jump moves over a gap, and reports whether the archive has ended.
func (s *scanner[T]) jump() (ended bool, err error) {
	to, p, ok := s.route.resume(s.Position)
	if !ok {
		to = s.route.Archived().Merge(s.Position)
	}
	if !maps.Equal(to, s.Position) && !(ok && s.early(p)) {
		if err := s.route.lockedAfter(s.Position); err != nil {
			return false, err
		}
		s.Gaps = append(s.Gaps, Gap{s.Position, to})
	}
	s.Position = to
	return !ok, nil
}

func (s *scanner[T]) read(ctx context.Context, p piece) error {
	type result struct {
		binlog.Transaction
		decoded T
	}
	var c copier
	var results []result
	err := Retry(ctx, func() error {
		c, results = copier{line: s.route.Line, piece: p, position: s.Position.Merge(nil), previous: maps.Clone(p.before)}, nil
		return s.source.read(ctx, p, s.Position, func(r *binlog.Reader) error {
			tx, decoded, err := s.decode(r)
			if err != nil {
				return err
			}
			if c.wants(tx.GTID) {
				c.position[tx.GTID.Domain], results = tx.GTID, append(results, result{tx, decoded})
			}
			c.previous[tx.GTID.Domain] = tx.GTID
			return nil
		})
	})
	if err != nil {
		if s.route.tree.Survives(err) {
			return nil
		}
		return err
	}
	s.Position = c.position
	latest := p.baseline()
	for _, r := range results {
		wild := ahead(r.Time, p.Archived, r.GTID.Server == p.ServerID) || behind(r.Time, latest)
		from, to := latest, p.Archived // the commit lies between these times
		if !wild {
			from, to, latest = r.Time, r.Time, later(latest, r.Time)
		}
		if !to.Before(s.since) && (s.until.IsZero() || from.Before(s.until)) {
			s.Transactions++
			s.visit(Scanned{r.Transaction, wild}, r.decoded)
		}
	}
	return nil
}

// continues reports whether p has a transaction of the line after pos.
func (l Line) continues(p piece, pos mysql.GTIDPos) bool {
	return slices.ContainsFunc(p.runs, func(r run) bool { return l.share(r).Seq > pos[r.last.Domain].Seq })
}

// resume returns the nearest later position at which a piece continues the line, and that piece.
func (r *route) resume(pos mysql.GTIDPos) (best mysql.GTIDPos, at piece, ok bool) {
	consider := func(p piece) bool {
		if !r.continues(p, pos) {
			return false
		}
		start := pos.Merge(r.without(p.before))
		if end, _ := r.follow(p, start); maps.Equal(end, start) {
			return false
		}
		if !ok || r.depth(start) < r.depth(best) {
			best, at, ok = start, p, true
		}
		return true
	}
	for _, p := range r.near {
		consider(p)
	}
	for _, p := range r.ahead { // sorted by depth
		if consider(p) {
			break
		}
	}
	if ok && r.depth(at.before) > r.depth(best) { // a replica's own writes hide the piece from next
		r.ahead = slices.DeleteFunc(r.ahead, func(p piece) bool { return p.Segment == at.Segment })
		r.near = append(r.near, at)
	}
	return best, at, ok
}
