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
	"github.com/zerokeeper/zero/agent/backup/internal/clock"
	"github.com/zerokeeper/zero/agent/mysql"
)

// Walk is how far a reader has come along a line of MariaDB's transactions.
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

// route chooses the archived segments (pieces) from which a restore reads a line, one after the other.
//
// # Example
//
// Server 1 is the primary, and a full backup ends at 0-1-2. The server commits up to 0-1-7 and dies, when server 2 has
// received only 0-1-5. Server 2 is promoted, and goes on with the next sequence number. Each has archived one piece:
//
//	server 1   0-1-1..5  0-1-6..7
//	server 2   0-1-1..5            0-2-6..8     the mark: server 2 is the primary, with 0-1-5,0-2-8
//
// The line ends at the mark's 0-2-8. It has two reigns: server 1 up to 0-1-5, and server 2 from there. The restore goes:
//
//  1. At 0-1-2, both pieces can go on. next prefers that of server 1, which wrote 0-1-3. The copier takes 0-1-3..5, and
//     skips 0-1-6..7, which no reign of the line covers.
//  2. At 0-1-5, only server 2's piece can go on, because 0-2-6 directly follows 0-1-5 there. The copier takes 0-2-6..8.
//
// If server 1's piece is gone, server 2's supplies 0-1-3..5 too. If no piece has them, the walk ends at 0-1-2: it never
// jumps a gap. If the archive has 0-2-6 while the mark still names server 1, nothing tells which branch survived, and the
// restore fails with ErrBranches, unless its target is a GTID or a time up to the mark.
//
// TestWalkExample in package restore plays this story. mysqlPath has the same example for MySQL.
type route struct {
	Line
	ahead      []piece         // begin beyond the position; sorted by depth
	near       []piece         // begin at or before the position, and may continue it
	lastResort map[string]bool // files that may have other transactions under the GTIDs of the line: see doubtful
}

func (l Line) route() *route {
	return &route{Line: l, lastResort: l.doubtful(), ahead: slices.SortedStableFunc(slices.Values(l.tree.pieces), func(a, b piece) int {
		return cmp.Compare(l.depth(a.before), l.depth(b.before))
	})}
}

// depth sums a position's sequence numbers, each capped at the tip's. The sum grows along the line, so it orders positions
// that have several domains.
func (l Line) depth(pos mysql.GTIDPos) (sum uint64) {
	for domain, tip := range l.Tip {
		sum += min(pos[domain].Seq, tip.Seq)
	}
	return sum
}

// follow returns the position after applying p's share of the line to pos. That is pos itself if p does not directly
// continue it. firsthand says that p's own server wrote the first of those transactions.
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

// next returns a piece that directly continues pos; ok is false at the tip and at a gap. It prefers the writer's own log,
// because only that log has the times of the commits. No run is returned twice, so after a damaged piece the same pos
// yields another server's copy.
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
	if cut := r.writerChange(p, pos); cut < len(p.runs) {
		p.runs, r.near[best].runs = p.runs[:cut], p.runs[cut:]
	} else {
		r.near = slices.Delete(r.near, best, best+1)
	}
	return p, true
}

// writerChange returns the index in p.runs at which the writer next changes after pos. A piece with several domains is never
// cut, because their runs interleave in the file.
func (r *route) writerChange(p piece, pos mysql.GTIDPos) int {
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
// first transaction that is not before until. The zero time is no limit. A wild timestamp stops nothing (see cutter).
// Another server's copy replaces a damaged segment.
func (l Line) Copy(ctx context.Context, to *os.File, from mysql.GTIDPos, until time.Time) (Walk, error) {
	return l.walk(ctx, to, from, until, false)
}

// walk is Copy, or Forecast.
func (l Line) walk(ctx context.Context, to *os.File, from mysql.GTIDPos, until time.Time, forecast bool) (Walk, error) {
	cut, route, copied := newCutter(from, until), l.openRoute(), from
	source := readAhead{route: route, until: until, off: forecast}
	defer source.close()
	for !cut.done {
		p, ok := route.next(copied)
		if !ok {
			break
		}
		if forecast {
			if end, ok := cut.pass(l, p, copied); ok {
				copied = end
				continue
			}
		}
		if p.Folded() {
			if err := route.unfold(ctx, p); err != nil {
				return cut.Walk, err
			}
			continue
		}
		var c copier
		err := Retry(ctx, func() error {
			c = copier{line: l, piece: p, position: copied.Merge(nil), previous: maps.Clone(p.before)}
			return c.appendPiece(ctx, &source, to)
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
	windows  clock.Windows
}

// appendPiece appends the piece's wanted transactions. After a failed read it truncates the file to its former size, so that a
// retry or another server's copy can take over.
func (c *copier) appendPiece(ctx context.Context, source *readAhead, to *os.File) error {
	size, err := to.Seek(0, io.SeekEnd)
	if err != nil {
		return err
	}
	c.size, c.out, c.windows = size, bufio.NewWriterSize(to, 256<<10), clock.Parse(c.piece.Clock)
	if err := source.read(ctx, c.piece, c.position, c.step); err != nil {
		return cmp.Or(to.Truncate(size), err)
	}
	return c.out.Flush()
}

// step reads one transaction, and copies it if it is wanted.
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
		window := c.windows.Of(tx.To + c.piece.To - c.piece.Size) // a segment repeats its file's header
		c.entries = append(c.entries, entry{gtid: tx.GTID, time: tx.Time, incident: tx.Incident, end: c.size, in: c.piece.Segment, window: window})
	}
	c.previous[tx.GTID.Domain] = tx.GTID
	return nil
}

// wants reports whether g is on the line, and follows in this log the very transaction that was copied last in its domain.
// That skips what the backup already has, and never leaves a gap.
func (c *copier) wants(g mysql.GTID) bool {
	onLine := slices.ContainsFunc(c.piece.runs, func(r run) bool { return r.holds(g) && g.Seq <= c.line.share(r).Seq })
	return onLine && c.previous[g.Domain] == c.position[g.Domain]
}
