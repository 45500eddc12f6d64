package history

import (
	"slices"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/mysql"
)

// overruled reports whether the group went on with the transactions whose numbers a server used again. That server was
// a replica then, which was reset or restored from an old image. kept is the last number that the group had from that server.
//
// Three things must hold. No log has a copy of the new writes. Another server had kept before those writes.
// And kept was still that server's last number later, in the mark or before a write that the mark has.
func (t *Tree) overruled(w rewind) (kept uint64, ok bool) {
	writer, marked := origin(w.to), parse(t.Mark.State)
	before, after := map[uint64]bool{}, map[uint64]bool{}
	if t.Mark.ServerID != writer.Server && t.Mark.Time.After(w.at) {
		after[marked[writer]] = true
	}
	for _, p := range t.pieces {
		if p.ServerID == writer.Server {
			continue
		}
		if p.Archived.Before(w.at) {
			before[parse(p.After)[writer]] = true
		}
		for _, r := range p.runs {
			if r.last.Server == p.ServerID && r.began.After(w.at) && t.Mark.Time.After(r.written) && marked[origin(r.last)] >= r.last.Seq {
				after[parse(p.Before)[writer]] = true
			}
		}
	}
	for seq := range before {
		if after[seq] {
			kept = max(kept, seq)
		}
	}
	return kept, kept > w.to.Seq && !slices.ContainsFunc(t.pieces, func(p piece) bool {
		return p.ServerID != writer.Server && slices.ContainsFunc(p.runs, errantWrites{w, kept}.has)
	})
}

// errantWrites is the transactions of an overruled rewind that have the GTIDs of surviving ones.
type errantWrites struct {
	rewind
	kept uint64
}

func (e errantWrites) has(r run) bool {
	return origin(r.last) == origin(e.to) && r.last.Seq > e.to.Seq && r.first <= e.kept && !r.began.Before(e.at)
}

// dropErrant takes such writes out of the pieces, so that they neither void nor replace the surviving transactions.
func (t *Tree) dropErrant() {
	var errant []errantWrites
	t.rewinds = slices.DeleteFunc(t.rewinds, func(w rewind) bool {
		kept, ok := t.overruled(w)
		if ok {
			errant = append(errant, errantWrites{w, kept})
		}
		return ok
	})
	for _, e := range errant {
		for i := range t.pieces {
			t.pieces[i].runs = slices.DeleteFunc(t.pieces[i].runs, e.has)
		}
	}
}

// anchor gives a predecessor to a replica's run that begins in the middle of a domain without one. RESET MASTER leaves such a run.
// It would otherwise continue a position without that domain, across any gap.
// A writer outside the group has no log of its own, and may begin with any number.
func (t *Tree) anchor(p *piece) {
	for i, r := range p.runs {
		if r.parent.Seq == 0 && r.first > 1 && r.last.Server != p.ServerID && t.member(r.last.Server) {
			p.runs[i].parent = mysql.GTID{Domain: r.last.Domain, Server: r.last.Server, Seq: r.first - 1}
			p.before = p.before.Merge(mysql.GTIDPos{r.last.Domain: p.runs[i].parent})
		}
	}
}

func (t *Tree) member(server uint32) bool {
	return t.Mark.ServerID == server || slices.ContainsFunc(t.Segments, func(s backup.Segment) bool { return s.ServerID == server })
}
