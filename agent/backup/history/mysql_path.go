package history

import (
	"cmp"
	"slices"
	"sort"
	"time"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/transport/gtid"
)

// setPath is MySQL's Path. A set names its transactions, but one GTID may name two of them: a rebuilt server keeps its UUID, and
// gives the numbers of its lost writes to new ones. An empty transaction can take an errant GTID too.
// So the logs have a rank. The confirmed primary's log comes first, and then the log that has followed the path longest.
// A log voids a lower log's transaction if it lacked that transaction when it logged a later one.
// A lower log also loses a transaction that another server has written than in the higher log: see versions.
//
// A log speaks for the path only where its server had all that came before. Each stretch is compared with its copies in the
// other logs to find the holes: see sound and witnesses. No log voids a transaction that the primary's log has.
type setPath struct {
	logs     *logs
	tip      gtid.Set
	whole    gtid.Set // the history of which tip is a beginning
	mark     Mark
	marked   gtid.Set // the part of whole that a primary has confirmed
	lost     gtid.Set // archived, and not in whole
	sources  []source // by rank
	voids    []void
	holes    []hole
	stranded gtid.Set // what the replicas' logs with holes have, and what they lack
	versions
}

// source is what a series contributes to a path.
type source struct {
	parts    []part
	upToDate []part
	primary  bool      // the log of the confirmed primary
	last     time.Time // of its last transaction on the path
}

// part is a stretch with its transactions on the path.
type part struct {
	stretch
	share gtid.Set
	lacks gtid.Set // precedes the share on the path, and is not in parent
}

// void is lost transactions whose GTIDs are on the path. A server that had them, and not yet witness, had the lost ones.
type void struct {
	set, successor gtid.Set
	at             time.Time
}

func (l *logs) path(whole gtid.Set, m Mark) *setPath {
	p := &setPath{logs: l, tip: whole, whole: whole, marked: m.Set(), mark: m}
	purged, settled := setOf(m.Purged), l.settled(m)
	for _, series := range l.series {
		var src source
		for _, at := range p.sound(series) {
			if at.Last.Before(m.Began) { // the primary knows all that it wrote before its oldest file
				at.share = p.strike(at.share, void{at.share.From(m.ServerUUID).Minus(purged), gtid.Set{}, m.Began})
			} else if at.First.After(m.Began) {
				at.share = at.share.Minus(at.uncopied.Intersect(settled))
			}
			if at.share.Err() == nil && !at.share.Empty() {
				src.parts, src.last = append(src.parts, at), later(src.last, at.Last)
				src.primary = src.primary || at.in.ServerUUID == m.ServerUUID && !m.Began.IsZero() && !at.in.Archived.Before(m.Began)
			}
		}
		if len(src.parts) > 0 {
			p.sources = append(p.sources, src)
		}
	}
	first := func(yes bool) int {
		if yes {
			return -1
		}
		return 0
	}
	slices.SortStableFunc(p.sources, func(a, b source) int {
		return cmp.Or(first(a.primary)-first(b.primary), b.last.Compare(a.last), first(a.ownsEnd())-first(b.ownsEnd()))
	})
	for rank := range p.sources {
		p.refute(rank)
	}
	p.sources = slices.DeleteFunc(p.sources, func(src source) bool { return len(src.parts) == 0 })
	return p
}

func (src source) ownsEnd() bool { return src.parts[len(src.parts)-1].firsthand() }

// after returns the first witness that begins after a time.
func (src source) after(at time.Time) (_ part, found bool) {
	n := sort.Search(len(src.upToDate), func(n int) bool { return src.upToDate[n].First.After(at) })
	if n == len(src.upToDate) {
		return part{}, false
	}
	return src.upToDate[n], true
}

// strike takes a void out of a share.
func (p *setPath) strike(share gtid.Set, v void) gtid.Set {
	if v.set.Empty() {
		return share
	}
	p.voids = append(p.voids, v)
	return share.Minus(v.set)
}

// refute removes from a source what the higher sources void, or have in another version.
func (p *setPath) refute(rank int) {
	parts := p.sources[rank].parts
	for i := range parts {
		low := &parts[i]
		rivals := p.rivals(*low)
		for _, higher := range p.sources[:rank] {
			if successor, found := higher.after(low.Last); found {
				lacked := low.share.Minus(successor.parent)
				if !lacked.Empty() && !higher.primary {
					lacked = lacked.Minus(p.vouched(*low))
				}
				low.share = p.strike(low.share, void{lacked, successor.share, successor.First})
			}
			low.share = low.share.Minus(higher.reused(*low))
		}
		low.share = low.share.Minus(rivals)
	}
	for _, at := range parts {
		p.choose(at)
	}
	p.sources[rank].parts = slices.DeleteFunc(parts, func(low part) bool { return low.share.Empty() })
	p.sources[rank].upToDate = upToDate(p.sources[rank].parts)
}

// needs returns what must precede a part. Beyond the mark, only a transaction that is known to be errant may be missing.
func (p *setPath) needs(at part) gtid.Set {
	needs := at.parent.Intersect(p.whole).Union(at.lacks)
	if !p.marked.Covers(at.share) {
		needs = needs.Union(at.parent.Minus(p.lost).Without(at.in.ServerUUID))
	}
	return needs
}

// opened adds the opening of each rewind that the path takes, once pos has reached that rewind's target.
func (p *setPath) opened(pos gtid.Set) gtid.Set {
	for _, r := range p.logs.tree.recorded {
		if opening := r.Opening(); p.tip.Covers(opening) && pos.Covers(setOf(r.To)) {
			pos = pos.Union(opening)
		}
	}
	return pos
}

func (p *setPath) Tip() gtid.Set { return p.tip }

func (p *setPath) Passes(pos gtid.Set, at time.Time) bool {
	return p.tip.Covers(pos) && !p.holed(pos) && !p.committedAfter(pos, at.Add(hostSkew)) && !slices.ContainsFunc(p.voids, func(v void) bool {
		return !pos.Intersect(v.set).Empty() && (at.Before(v.at) || !v.successor.Empty() && pos.Intersect(v.successor).Empty())
	})
}

// committedAfter reports whether a GTID of pos names a transaction on the path that was committed after a time. Data from before
// that time has another transaction under this GTID. A void shows the same only while the archive has that other transaction.
func (p *setPath) committedAfter(pos gtid.Set, at time.Time) bool {
	if m := p.mark; m.Began.After(at) && !pos.From(m.ServerUUID).Minus(setOf(m.Purged)).Empty() {
		return true
	}
	return slices.ContainsFunc(p.sources, func(src source) bool {
		next, found := src.after(at)
		return found && !pos.Minus(next.parent).Intersect(src.parts[len(src.parts)-1].after()).Empty()
	})
}

// Archived includes what precedes the last archived transactions, as a MariaDB position does.
func (p *setPath) Archived() (end gtid.Set) {
	end = p.stranded.Intersect(p.tip)
	for _, src := range p.sources {
		for _, at := range slices.Backward(src.parts) {
			if share := at.share.Intersect(p.tip); !share.Empty() && !p.logs.absent[at.in] {
				end = end.Union(share).Union(at.parent.Union(at.lacks).Intersect(p.tip).Minus(p.voided(at)))
				break
			}
		}
	}
	return end
}

// voided returns the GTIDs that name lost transactions in the log of a part.
func (p *setPath) voided(at part) (set gtid.Set) {
	for _, v := range p.voids {
		if at.Last.Before(v.at) {
			set = set.Union(v.set)
		}
	}
	return set
}

func (p *setPath) End() gtid.Set {
	end, mark := p.Archived(), p.logs.tree.Mark
	if stored := setOf(mark.Stored); p.Passes(stored, mark.Time) {
		return end.Union(stored)
	}
	return end
}

func (p *setPath) Incidents() (list []Incident) {
	var seen gtid.Set
	for _, src := range p.sources {
		for _, at := range src.parts {
			if at.Incident && p.tip.Covers(at.share) && !seen.Covers(at.share) {
				seen = seen.Union(at.share)
				list = append(list, Incident{ServerID: at.Writer, Time: at.First.Truncate(time.Second), Archived: at.in.Archived, set: at.parent.Intersect(p.whole)})
			}
		}
	}
	for _, s := range p.logs.tree.Segments { // an incident without a GTID, at a file's end
		if before := setOf(s.Before); s.Incident && p.tip.Covers(before) {
			list = append(list, Incident{ServerID: s.ServerID, Time: s.FirstTime, Archived: s.Archived, set: before})
		}
	}
	slices.SortFunc(list, func(a, b Incident) int { return cmp.Compare(a.set.Count(), b.set.Count()) })
	return list
}

// cursor yields the parts that continue a position.
type cursor struct {
	*setPath
	left [][]part // of each source
	skip func(*backup.Segment) bool
	dead map[*backup.Segment]bool // found unreadable
}

func (p *setPath) cursor(skip func(*backup.Segment) bool) *cursor {
	c := &cursor{setPath: p, skip: skip, dead: map[*backup.Segment]bool{}}
	for _, src := range p.sources {
		c.left = append(c.left, src.parts)
	}
	return c
}

func never(*backup.Segment) bool { return false }

func (p *setPath) locked(s *backup.Segment) bool {
	return p.logs.tree.archive.Keys.Reads(s.Recipients) != nil
}

func (c *cursor) usable(s *backup.Segment) bool { return !c.dead[s] && !c.logs.absent[s] && !c.skip(s) }

// head returns the first part of a source that has a transaction beyond pos.
func (c *cursor) head(rank int, pos gtid.Set) (part, bool) {
	for ; len(c.left[rank]) > 0; c.left[rank] = c.left[rank][1:] {
		if at := c.left[rank][0]; !pos.Covers(at.share.Intersect(c.tip)) && c.usable(at.in) {
			return at, true
		}
	}
	return part{}, false
}

// next returns the highest source's part that directly continues pos.
func (c *cursor) next(pos gtid.Set) (at part, rank int, ok bool) {
	for rank := range c.left {
		if at, ok := c.head(rank, pos); ok && pos.Covers(c.needs(at)) {
			return at, rank, true
		}
	}
	return part{}, 0, false
}

// follow goes from the manifests as far as it can, or until visit returns false.
func (c *cursor) follow(from gtid.Set, visit func(part) bool) Progress {
	w := Progress{Position: c.opened(from)}
	for at, _, ok := c.next(w.Position); ok && visit(at); at, _, ok = c.next(w.Position) {
		if w.Position = c.opened(w.Position.Union(at.share.Intersect(c.tip))); w.Position.Covers(at.Set) {
			w.Time = later(w.Time, at.Last)
		}
	}
	return w
}

func always(part) bool { return true }

func (p *setPath) Reach(from gtid.Set) Progress { return p.cursor(never).follow(from, always) }

func (p *setPath) Size(from gtid.Set, until time.Time) (bytes int64) {
	var last *backup.Segment
	p.cursor(never).follow(from, func(at part) bool {
		wanted := until.IsZero() || at.First.Before(until)
		if wanted && at.in != last {
			bytes, last = bytes+at.in.To-at.in.From, at.in
		}
		return wanted
	})
	return bytes
}

func (p *setPath) Reads(from gtid.Set, until time.Time) error {
	w := p.cursor(p.locked).follow(from, always)
	if !until.IsZero() && !w.Time.Before(until) {
		return nil
	}
	return p.lockedAfter(w.Position)
}

// lockedAfter returns the error of a locked part that continues pos, or nil.
func (p *setPath) lockedAfter(pos gtid.Set) error {
	if at, _, ok := p.cursor(func(s *backup.Segment) bool { return !p.locked(s) }).next(pos); ok {
		return p.logs.tree.archive.Reads(*at.in)
	}
	return nil
}
