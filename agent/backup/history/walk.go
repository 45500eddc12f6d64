package history

import (
	"bufio"
	"cmp"
	"context"
	"io"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/zerokeeper/zero/agent/backup/binlog"
	"github.com/zerokeeper/zero/agent/mysql"
)

const magicSize = 4 // of a binary log file

// Walk is the progress along a line.
type Walk struct {
	Position     mysql.GTIDPos
	Time         time.Time // of the latest transaction; zero before the first
	Transactions int64
	Secondhand   bool               // the last transaction came from a replica's log
	Next         binlog.Transaction // the transaction at which Copy stopped for its time; otherwise zero
}

// route yields the pieces that continue a position.
type route struct {
	Line
	ahead, near []piece
	lastResort  map[string]bool // by file
}

func (l Line) route() *route {
	return &route{Line: l, lastResort: l.doubtful(), ahead: slices.SortedStableFunc(slices.Values(l.tree.pieces), func(a, b piece) int {
		return cmp.Compare(l.depth(a.before), l.depth(b.before))
	})}
}

// depth grows along the line.
func (l Line) depth(pos mysql.GTIDPos) (sum uint64) {
	for domain, tip := range l.Tip {
		sum += min(pos[domain].Seq, tip.Seq)
	}
	return sum
}

// follow returns the position after p, and whether p's own server wrote the first transaction after pos.
func (l Line) follow(p piece, pos mysql.GTIDPos) (end mysql.GTIDPos, firsthand bool) {
	end = pos.Merge(nil)
	for _, g := range p.before {
		if l.has(g) && g.Seq > pos[g.Domain].Seq {
			return end, false // one domain must not overtake another
		}
	}
	for _, r := range p.runs {
		if g, at := l.share(r), end[r.last.Domain]; g.Seq > at.Seq && (r.parent == at || r.holds(at)) {
			firsthand = firsthand || g.Server == p.ServerID && maps.Equal(end, pos)
			end[g.Domain] = g
		}
	}
	return end, firsthand
}

// next returns each piece at most once. It prefers the writer's own log, because only that log has the times of the commits.
func (r *route) next(pos mysql.GTIDPos) (p piece, ok bool) {
	for len(r.ahead) > 0 && r.depth(r.ahead[0].before) <= r.depth(pos) {
		r.near, r.ahead = append(r.near, r.ahead[0]), r.ahead[1:]
	}
	r.near = slices.DeleteFunc(r.near, func(p piece) bool {
		return !slices.ContainsFunc(p.runs, func(n run) bool { return r.share(n).Seq > pos[n.last.Domain].Seq })
	})
	best := -1
	for i, p := range r.near {
		end, firsthand := r.follow(p, pos)
		if !maps.Equal(end, pos) && (best < 0 || !r.lastResort[p.Log] && (firsthand || r.lastResort[r.near[best].Log])) {
			best = i
		}
	}
	if best < 0 {
		return piece{}, false
	}
	p = r.near[best]
	// The rest of the piece competes again where the writer changes.
	if cut := r.change(p, pos); cut < len(p.runs) {
		p.runs, r.near[best].runs = p.runs[:cut], p.runs[cut:]
	} else {
		r.near = slices.Delete(r.near, best, best+1)
	}
	return p, true
}

// change returns the index of the second run after pos. Runs of several domains interleave, so they stay together.
func (r *route) change(p piece, pos mysql.GTIDPos) int {
	domain := p.runs[0].last.Domain
	if slices.ContainsFunc(p.runs, func(n run) bool { return n.last.Domain != domain }) {
		return len(p.runs)
	}
	return 1 + slices.IndexFunc(p.runs, func(n run) bool { return r.share(n).Seq > pos[domain].Seq })
}

// Reach tells from the manifests how far the archive continues a position without a gap. It counts no transactions.
func (l Line) Reach(from mysql.GTIDPos) Walk {
	w, route := Walk{Position: from}, l.route()
	for p, ok := route.next(w.Position); ok; p, ok = route.next(w.Position) {
		w.Position, _ = l.follow(p, w.Position)
		for _, r := range p.runs {
			if w.Position[r.last.Domain] == r.last && r.written.After(w.Time) {
				w.Time = r.written
			}
		}
	}
	return w
}

// Copy writes the transactions after from into an empty file, as one binary log. It stops at the tip, at a gap, or at the
// first transaction that is not before until. The zero time is no limit. Another server's copy replaces a damaged segment.
func (l Line) Copy(ctx context.Context, to *os.File, from mysql.GTIDPos, until time.Time) (Walk, error) {
	w, route := Walk{Position: from}, l.route()
	for p, ok := route.next(w.Position); ok && w.Next.Time.IsZero(); p, ok = route.next(w.Position) {
		err := Retry(ctx, func() error { return w.cross(ctx, l, p, to, until) })
		if !l.tree.Survives(err) {
			return w, err
		}
	}
	return w, nil
}

// cross appends a piece's share of the line to a file. An error of the storage changes neither the walk nor the file.
func (w *Walk) cross(ctx context.Context, l Line, p piece, to *os.File, until time.Time) error {
	size, err := to.Seek(0, io.SeekEnd)
	if err != nil {
		return err
	}
	c := copier{Walk: *w, line: l, piece: p, until: until, out: bufio.NewWriterSize(to, 256<<10), previous: maps.Clone(p.before), skip: min(size, magicSize)}
	c.Position = w.Position.Merge(nil)
	if err := l.tree.read(ctx, p.Segment, c.step); err != nil {
		return cmp.Or(to.Truncate(size), err)
	}
	*w = c.Walk
	return c.out.Flush()
}

// copier continues a walk through one piece.
type copier struct {
	Walk
	line     Line
	piece    piece
	until    time.Time
	out      *bufio.Writer
	previous mysql.GTIDPos // in the piece
	skip     int64         // bytes of the header that the file needs only once
	begun    bool
}

func (c *copier) step(r *binlog.Reader) error {
	wanted := false
	tx, err := r.Copy(c.out, func(tx binlog.Transaction) bool {
		if wanted = c.wants(tx); wanted && !c.begun {
			c.begun = true
			_, _ = c.out.Write(r.Header()[c.skip:]) // the next write repeats an error
		}
		return wanted
	})
	switch {
	case err != nil:
		return err
	case tx.Incident && (wanted || tx.GTID == c.Next.GTID):
		return Incident{After: c.Position}.Err()
	case wanted:
		c.Position[tx.GTID.Domain] = tx.GTID
		c.Transactions++
		c.Secondhand = tx.GTID.Server != c.piece.ServerID
		if tx.Time.After(c.Time) {
			c.Time = tx.Time
		}
	}
	c.previous[tx.GTID.Domain] = tx.GTID
	return nil
}

func (c *copier) wants(tx binlog.Transaction) bool {
	g := tx.GTID
	onLine := slices.ContainsFunc(c.piece.runs, func(r run) bool { return r.holds(g) && g.Seq <= c.line.share(r).Seq })
	if !onLine || c.previous[g.Domain] != c.Position[g.Domain] || !c.Next.Time.IsZero() {
		return false
	}
	if !c.until.IsZero() && !tx.Time.Before(c.until) {
		c.Next = tx
		return false
	}
	return true
}
