package history

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
)

// ErrBranches means that the storage does not tell which branch has survived.
var ErrBranches = errors.New("the archive has several branches")

// Line is the sequence of transactions that leads to Tip. The archive may lack some of them.
type Line struct {
	Tip mysql.GTIDPos

	tree   *Tree
	reigns []reign
}

func (r reign) covers(g mysql.GTID) bool {
	return origin(g) == origin(r.last) && r.since.Seq < g.Seq && g.Seq <= r.last.Seq
}

// Line returns the line that ends at tip.
func (t *Tree) Line(tip mysql.GTIDPos) Line {
	l := Line{Tip: tip, tree: t}
	for _, g := range tip {
		for g.Seq > 0 {
			r := t.reignOf(g)
			l.reigns = append(l.reigns, r)
			g = r.since
		}
	}
	return l
}

// reignOf returns the latest reign of g's server before g, and ends the reign at g.
func (t *Tree) reignOf(g mysql.GTID) reign {
	var found reign
	for _, r := range t.reigns {
		later := r.since.Seq > found.since.Seq || r.since.Seq == found.since.Seq && r.last.Seq > found.last.Seq
		if origin(r.last) == origin(g) && r.since.Seq < g.Seq && later {
			found = r
		}
	}
	if !found.covers(g) {
		// The storage lacks the way to g. That way may have left this reign at any known fork.
		for _, r := range t.reigns {
			if found.covers(r.since) && r.since.Seq < g.Seq {
				g = r.since
			}
		}
	}
	return reign{since: found.since, last: g}
}

// Surviving returns the line of the confirmed primary, and the tips of the other branches that no rewind gave up.
// With ErrBranches the line is certain only up to the mark, because another branch may belong to a newer primary.
func (t *Tree) Surviving() (l Line, others []string, err error) {
	if t.MySQL() {
		return t.Line(nil), nil, fmt.Errorf("%w: MySQL's has no line, so call Survivor", ErrFlavor)
	}
	marked, tip := t.Mark.Position(), t.Mark.Position()
	for _, r := range t.reigns {
		at := marked[r.last.Domain]
		continues := !r.seen.Before(t.Mark.Time) && t.continuesMark(r, at)
		if (continues || t.Mark.Time.IsZero()) && r.last.Seq > tip[r.last.Domain].Seq {
			tip[r.last.Domain] = r.last
		}
	}
	l = t.Line(tip)
	type branch struct {
		since  mysql.GTID
		writer mysql.Origin
	}
	tips, refuted := map[branch]mysql.GTID{}, map[branch]bool{}
	explained := append(t.abandoned(), l)
	for _, r := range t.reigns {
		if slices.ContainsFunc(explained, func(l Line) bool { return l.has(r.last) }) {
			continue
		}
		b := branch{r.since, origin(r.last)}
		if r.last.Seq > tips[b].Seq {
			tips[b] = r.last
		}
		if r.written.Before(t.Mark.Time.Truncate(time.Second)) {
			refuted[b] = true
		}
	}
	for g := range maps.Values(tips) {
		others = append(others, g.String())
	}
	slices.Sort(others)
	if len(refuted) < len(tips) {
		err = fmt.Errorf("%w, and no primary was confirmed since they parted: choose %s or %s with --to-gtid", ErrBranches, tip, strings.Join(others, " or "))
	}
	return l, others, err
}

// continuesMark reports whether a reign that was archived after the mark goes on from the marked GTID. A standby gets one
// line from its source, whose writer may change at any time.
func (t *Tree) continuesMark(r reign, at mysql.GTID) bool {
	own := r.last.Server == t.Mark.ServerID
	if t.Mark.Follows {
		return own || !t.member(r.last.Server)
	}
	return own && (r.since == at || r.covers(at))
}

func (l Line) has(g mysql.GTID) bool {
	return slices.ContainsFunc(l.reigns, func(r reign) bool { return r.covers(g) })
}

// Passes reports whether the line leads through the position that a server had at the given time.
func (l Line) Passes(pos mysql.GTIDPos, at time.Time) bool {
	for _, g := range pos {
		if !l.has(g) || l.tree.void(g, at) {
			return false
		}
	}
	return true
}

// share returns the last transaction of r that is on the line, or the zero GTID.
func (l Line) share(r run) mysql.GTID {
	g := r.last
	g.Seq = r.first
	for _, own := range l.reigns {
		if own.covers(g) {
			g.Seq = min(r.last.Seq, own.last.Seq)
			return g
		}
	}
	return mysql.GTID{}
}

// Archived returns the last position of the line that segments hold. Gaps may precede that position.
func (l Line) Archived() mysql.GTIDPos {
	end := mysql.GTIDPos{}
	for _, p := range l.tree.pieces {
		for _, r := range p.runs {
			if g := l.share(r); g.Seq > end[g.Domain].Seq {
				end[g.Domain] = g
			}
		}
	}
	return end
}
