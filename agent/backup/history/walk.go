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

// Walk is the progress along a line.
type Walk struct {
	Position     mysql.GTIDPos
	Time         time.Time // the latest credible timestamp; zero before the first
	Transactions int64
	Secondhand   bool               // the last transaction came from a replica's log
	Next         binlog.Transaction // the transaction at which Copy stopped for its time; otherwise zero
	// Seen is Position, advanced over the transactions that Copy left out because nothing tells their time.
	Seen mysql.GTIDPos
	// Doubts describe the timestamps that Copy did not believe, or that contradict its stop.
	Doubts []string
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
	r.near = slices.DeleteFunc(r.near, func(p piece) bool { return !r.continues(p, pos) })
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
func (l Line) Reach(from mysql.GTIDPos) Walk { return l.route().reach(from) }

func (r *route) reach(from mysql.GTIDPos) Walk {
	w := Walk{Position: from}
	for p, ok := r.next(w.Position); ok; p, ok = r.next(w.Position) {
		w.Position, _ = r.follow(p, w.Position)
		for _, n := range p.runs {
			if w.Position[n.last.Domain] == n.last {
				w.Time = later(w.Time, n.dated)
			}
		}
	}
	return w
}

// Copy writes the transactions after from into an empty file, as one binary log. It stops at the tip, at a gap, or at the
// first transaction that is not before until. The zero time is no limit. A wild timestamp stops nothing.
// Another server's copy replaces a damaged segment.
func (l Line) Copy(ctx context.Context, to *os.File, from mysql.GTIDPos, until time.Time) (Walk, error) {
	cut, route, copied := newCutter(from, until), l.openRoute(), from
	source := readAhead{route: route, until: until}
	defer source.close()
	for !cut.done {
		p, ok, err := route.fetch(ctx, copied)
		if err != nil {
			return cut.Walk, err
		}
		if !ok {
			break
		}
		var c copier
		err = Retry(ctx, func() error {
			c = copier{line: l, piece: p, position: copied.Merge(nil), previous: maps.Clone(p.before)}
			return c.cross(ctx, &source, to)
		})
		if !l.tree.Survives(err) {
			return cut.Walk, err
		}
		if err == nil {
			copied = c.position
			cut.add(c.entries, p.baseline())
		}
	}
	w, err := cut.finish()
	if !cut.done {
		err = cmp.Or(err, l.lockedAfter(copied))
	}
	return w, cmp.Or(err, to.Truncate(cut.size))
}

// copier appends a piece's share of the line to a file.
type copier struct {
	line     Line
	piece    piece
	position mysql.GTIDPos // at the file's end
	previous mysql.GTIDPos // in the piece
	out      *bufio.Writer
	size     int64 // of the file
	entries  []entry
}

// cross leaves the file as it was after an error of the storage.
func (c *copier) cross(ctx context.Context, source *readAhead, to *os.File) error {
	size, err := to.Seek(0, io.SeekEnd)
	if err != nil {
		return err
	}
	c.size, c.out = size, bufio.NewWriterSize(to, 256<<10)
	if err := source.read(ctx, c.piece, c.position, c.step); err != nil {
		return cmp.Or(to.Truncate(size), err)
	}
	return c.out.Flush()
}

func (c *copier) step(r *binlog.Reader) error {
	wanted := false
	tx, err := r.Copy(c.out, func(tx binlog.Transaction) bool {
		if wanted = c.wants(tx.GTID); wanted && len(c.entries) == 0 {
			header := r.RelayHeader(c.size == 0, c.piece.From == 0)
			_, _ = c.out.Write(header) // the next write repeats an error
			c.size += int64(len(header))
		}
		return wanted
	})
	if err != nil {
		return err
	}
	if wanted {
		c.position[tx.GTID.Domain] = tx.GTID
		c.size += tx.To - tx.From
		c.entries = append(c.entries, entry{gtid: tx.GTID, time: tx.Time, incident: tx.Incident, end: c.size, in: c.piece.Segment})
	}
	c.previous[tx.GTID.Domain] = tx.GTID
	return nil
}

func (c *copier) wants(g mysql.GTID) bool {
	onLine := slices.ContainsFunc(c.piece.runs, func(r run) bool { return r.holds(g) && g.Seq <= c.line.share(r).Seq })
	return onLine && c.previous[g.Domain] == c.position[g.Domain]
}
