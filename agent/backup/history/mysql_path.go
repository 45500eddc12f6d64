package history

import (
	"cmp"
	"slices"
	"sort"
	"time"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/transport/gtid"
)

// mysqlPath is the Path through MySQL's GTID sets. It decides which archived transactions a restore takes, from which
// server's binary log, and in which order. Every server archives its own log, so the archive has most transactions several
// times, and also those that a failover lost.
//
// # Example
//
// A and B are the UUIDs of two servers. A is the primary, and a full backup has A:1-2. A commits up to A:7 and dies, when
// B has received only A:1-5. B is promoted, and commits B:1-2.
//
//	A's log   A:1-5  A:6-7
//	B's log   A:1-5         B:1-2      the mark: B is the primary, with A:1-5,B:1-2
//
// The surviving history (whole) is the mark's set, plus what the marked server has written since. A restore thus applies
// A:3-5 and B:1-2 to the backup. A:6-7 is not in whole, and stays out.
//
// B's agent renews the mark soon after the promotion. Until then the restore follows A, and takes A:6-7. If the archive
// already has B:1, nothing tells which branch survived, and the restore fails with ErrBranches, unless its target is a GTID
// or a time up to the mark.
//
// A set is not always enough, because one GTID can name two transactions. Now A is rebuilt from B, keeps its UUID, and
// becomes the primary again. MySQL takes the lowest free number, so A's next three writes are A:6-8. A star marks them.
//
//	rank 0: A's new log                        A:6-8*    the mark: A is the primary, with A:1-8,B:1-2
//	rank 1: B's log      A:1-5         B:1-2   A:6-8*
//	rank 2: A's old log  A:1-5  A:6-7
//
// The GTIDs of the lost A:6-7 are now in whole. Either of two facts shows that the old log's transactions are stale:
//
//   - They are older than the primary's oldest file, yet missing from its gtid_purged (see logs.path).
//   - B's log has a better rank, and B lacked them when it committed the later B:1 (see dropSuperseded).
//
// A cursor then starts at the backup's A:1-2, and always asks the best rank first. Rank 0 cannot go on yet, because its
// server had A:1-5,B:1-2 before A:6*. So rank 1 supplies A:3-5 and B:1-2, and then rank 0 supplies A:6-8*. If that segment
// is gone, B's copy replaces it. If both are gone, the restore cannot pass B:2: it never takes the old A:6-7. A backup
// that has the old A:6-7 is no base for this path either (see Passes).
//
// TestPathExampleOnMySQL in package restore plays this story.
//
// # Other reasons to distrust a log
//
// An empty transaction can stand under the GTID of a real one: see versions. A replica may have applied transactions
// without their predecessors: see usableParts. No other log can make a transaction of the confirmed primary's log stale.
type mysqlPath struct {
	logs     *logs
	tip      gtid.Set // where the path ends: all of whole, or the earlier target of a restore
	whole    gtid.Set // the GTIDs of the surviving history
	mark     Mark
	marked   gtid.Set // the part of whole that the mark names; the primary wrote the rest after the mark
	lost     gtid.Set // archived, and not in whole
	sources  []source // the most trusted first; an index is a rank
	stale    []staleGTIDs
	holes    []hole
	stranded gtid.Set // in the logs of replicas with holes, or missing there; it shows how far the archive goes, and supplies nothing
	versions
}

// source is one server's log, between two resets or rebuilds, reduced to the transactions that are on the path.
type source struct {
	parts    []part
	upToDate []part    // the parts whose parent shows what the whole group had at that time
	primary  bool      // the log of the confirmed primary
	last     time.Time // of its last transaction on the path
}

// part is a stretch of a log with its share of the path. A stretch A:1-7 of the example's old log has the share A:1-5.
type part struct {
	stretch
	share gtid.Set // the transactions of the stretch that a restore may take
	lacks gtid.Set // transactions that come before share on the path, and that this log's server lacked
}

// staleGTIDs records lost transactions whose GTIDs the path uses again, such as the example's old A:6-7. A server that had
// these GTIDs before the time at, or without any of successor, had the lost transactions and not the surviving ones.
type staleGTIDs struct {
	set       gtid.Set
	successor gtid.Set  // the later transactions whose log proved the loss; empty if the mark proved it
	at        time.Time // the surviving history still lacked set at this time
}

// path builds the path through whole. It reduces each log to its share of whole, ranks the logs, and then drops from each
// log what a better one contradicts. It reads only manifests.
func (l *logs) path(whole gtid.Set, m Mark) *mysqlPath {
	p := &mysqlPath{logs: l, tip: whole, whole: whole, marked: m.Set(), mark: m}
	purged, settled := setOf(m.Purged), l.settled(m)
	for _, series := range l.series {
		var src source
		for _, at := range p.usableParts(series) {
			if at.Last.Before(m.Began) {
				// Every surviving transaction that is older than the primary's oldest binary log is in its gtid_purged. So an
				// older transaction with the primary's UUID that is missing there was lost, and its GTID was used again.
				at.share = p.dropStale(at.share, staleGTIDs{at.share.From(m.ServerUUID).Minus(purged), gtid.Set{}, m.Began})
			} else if at.First.After(m.Began) {
				// A server that was reset gives its own writes GTIDs that the group had used long before.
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
	// The primary's log comes first, then the log that followed the path longest, then the writer's log before a copy.
	slices.SortStableFunc(p.sources, func(a, b source) int {
		return cmp.Or(first(a.primary)-first(b.primary), b.last.Compare(a.last), first(a.wroteLast())-first(b.wroteLast()))
	})
	for rank := range p.sources {
		p.dropSuperseded(rank)
	}
	p.sources = slices.DeleteFunc(p.sources, func(src source) bool { return len(src.parts) == 0 })
	return p
}

// wroteLast reports whether the log's own server wrote its last part.
func (src source) wroteLast() bool { return src.parts[len(src.parts)-1].firsthand() }

// firstAfter returns the first up-to-date part that begins after a time. Its parent has every surviving transaction that
// was committed by then.
func (src source) firstAfter(at time.Time) (_ part, found bool) {
	n := sort.Search(len(src.upToDate), func(n int) bool { return src.upToDate[n].First.After(at) })
	if n == len(src.upToDate) {
		return part{}, false
	}
	return src.upToDate[n], true
}

// dropStale returns share without the stale transactions, and records them for Passes.
func (p *mysqlPath) dropStale(share gtid.Set, v staleGTIDs) gtid.Set {
	if v.set.Empty() {
		return share
	}
	p.stale = append(p.stale, v)
	return share.Minus(v.set)
}

// dropSuperseded removes from one source what the sources of better rank contradict:
//
//   - a transaction that the better log's server lacked when it logged a later one, because the group went on without it;
//   - a write that nobody replicated, under a GTID that the better log had before;
//   - a transaction whose GTID the better log has from another writer.
func (p *mysqlPath) dropSuperseded(rank int) {
	parts := p.sources[rank].parts
	for i := range parts {
		lessTrusted := &parts[i]
		fromOtherWriters := p.fromOtherWriters(*lessTrusted)
		for _, higher := range p.sources[:rank] {
			if successor, found := higher.firstAfter(lessTrusted.Last); found {
				lacked := lessTrusted.share.Minus(successor.parent)
				if !lacked.Empty() && !higher.primary {
					lacked = lacked.Minus(p.inPrimaryLog(*lessTrusted))
				}
				lessTrusted.share = p.dropStale(lessTrusted.share, staleGTIDs{lacked, successor.share, successor.First})
			}
			lessTrusted.share = lessTrusted.share.Minus(higher.reused(*lessTrusted))
		}
		lessTrusted.share = lessTrusted.share.Minus(fromOtherWriters)
	}
	for _, at := range parts {
		p.choose(at)
	}
	p.sources[rank].parts = slices.DeleteFunc(parts, func(lessTrusted part) bool { return lessTrusted.share.Empty() })
	p.sources[rank].upToDate = upToDate(p.sources[rank].parts)
}

// needs returns what a restore must have applied before a part: the surviving transactions that precede it. The mark
// cannot tell what survived after it was written. So a later part also needs the rest of what its server had, except
// transactions known to be lost and that server's own writes, which may be errant.
func (p *mysqlPath) needs(at part) gtid.Set {
	needs := at.parent.Intersect(p.whole).Union(at.lacks)
	if !p.marked.Covers(at.share) {
		needs = needs.Union(at.parent.Minus(p.lost).Without(at.in.ServerUUID))
	}
	return needs
}

// withRewindGTIDs adds to pos the GTID with which a rewind begins its new history, once pos has reached that rewind's target. No
// binary log has that transaction, so a restore would otherwise see a gap.
func (p *mysqlPath) withRewindGTIDs(pos gtid.Set) gtid.Set {
	for _, r := range p.logs.tree.recorded {
		if opening := r.Opening(); p.tip.Covers(opening) && pos.Covers(setOf(r.To)) {
			pos = pos.Union(opening)
		}
	}
	return pos
}

func (p *mysqlPath) Tip() gtid.Set { return p.tip }

// Passes reports whether a server that had pos at a time, such as the donor of a backup, had only transactions of this
// path. The time tells the lost A:6-7 of the example from the surviving ones.
func (p *mysqlPath) Passes(pos gtid.Set, at time.Time) bool {
	return p.tip.Covers(pos) && !p.hasHole(pos) && !p.committedAfter(pos, at.Add(hostSkew)) && !slices.ContainsFunc(p.stale, func(v staleGTIDs) bool {
		return !pos.Intersect(v.set).Empty() && (at.Before(v.at) || !v.successor.Empty() && pos.Intersect(v.successor).Empty())
	})
}

// committedAfter reports whether a GTID of pos names a transaction on the path that was committed after a time. Data from
// before that time must have another transaction under this GTID. p.stale shows the same, but only until the log with the
// lost transaction expires.
func (p *mysqlPath) committedAfter(pos gtid.Set, at time.Time) bool {
	if m := p.mark; m.Began.After(at) && !pos.From(m.ServerUUID).Minus(setOf(m.Purged)).Empty() {
		return true
	}
	return slices.ContainsFunc(p.sources, func(src source) bool {
		next, found := src.firstAfter(at)
		return found && !pos.Minus(next.parent).Intersect(src.parts[len(src.parts)-1].after()).Empty()
	})
}

// Archived returns how far the segments reach. Like a MariaDB position, the set includes all that precedes the last
// archived transactions, even if the archive has a gap there.
func (p *mysqlPath) Archived() (end gtid.Set) {
	end = p.stranded.Intersect(p.tip)
	for _, src := range p.sources {
		for _, at := range slices.Backward(src.parts) {
			if share := at.share.Intersect(p.tip); !share.Empty() && !p.logs.absent[at.in] {
				end = end.Union(share).Union(at.parent.Union(at.lacks).Intersect(p.tip).Minus(p.staleIn(at)))
				break
			}
		}
	}
	return end
}

// staleIn returns the GTIDs that name lost transactions in the log of a part.
func (p *mysqlPath) staleIn(at part) (set gtid.Set) {
	for _, v := range p.stale {
		if at.Last.Before(v.at) {
			set = set.Union(v.set)
		}
	}
	return set
}

func (p *mysqlPath) End() gtid.Set {
	end, mark := p.Archived(), p.logs.tree.Mark
	if stored := setOf(mark.Stored); p.Passes(stored, mark.Time) {
		return end.Union(stored)
	}
	return end
}

func (p *mysqlPath) Incidents() (list []Incident) {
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

// cursor yields the parts in the order in which a restore applies them.
type cursor struct {
	*mysqlPath
	left [][]part // the parts not yet passed, by the source's rank
	skip func(*backup.Segment) bool
	dead map[*backup.Segment]bool // found unreadable
}

func (p *mysqlPath) cursor(skip func(*backup.Segment) bool) *cursor {
	c := &cursor{mysqlPath: p, skip: skip, dead: map[*backup.Segment]bool{}}
	for _, src := range p.sources {
		c.left = append(c.left, src.parts)
	}
	return c
}

func never(*backup.Segment) bool { return false }

// locked reports whether a segment is encrypted for keys that this reader lacks.
func (p *mysqlPath) locked(s *backup.Segment) bool {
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

// next returns a part that adds to pos and needs nothing beyond it, from the best source that has one. ok is false at the
// tip and at a gap.
func (c *cursor) next(pos gtid.Set) (at part, rank int, ok bool) {
	for rank := range c.left {
		if at, ok := c.head(rank, pos); ok && pos.Covers(c.needs(at)) {
			return at, rank, true
		}
	}
	return part{}, 0, false
}

// follow advances from a position, part by part, until the tip, a gap, or until visit returns false. It downloads no
// segment.
func (c *cursor) follow(from gtid.Set, visit func(part) bool) Progress {
	w := Progress{Position: c.withRewindGTIDs(from)}
	for at, _, ok := c.next(w.Position); ok && visit(at); at, _, ok = c.next(w.Position) {
		if w.Position = c.withRewindGTIDs(w.Position.Union(at.share.Intersect(c.tip))); w.Position.Covers(at.Set) {
			w.Time = later(w.Time, at.Last)
		}
	}
	return w
}

func always(part) bool { return true }

func (p *mysqlPath) Reach(from gtid.Set) Progress { return p.cursor(never).follow(from, always) }

func (p *mysqlPath) Size(from gtid.Set, until time.Time) (bytes int64) {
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

func (p *mysqlPath) Reads(from gtid.Set, until time.Time) error {
	w := p.cursor(p.locked).follow(from, always)
	if !until.IsZero() && !w.Time.Before(until) {
		return nil
	}
	return p.lockedAfter(w.Position)
}

// lockedAfter returns the error of a locked part that continues pos, or nil.
func (p *mysqlPath) lockedAfter(pos gtid.Set) error {
	if at, _, ok := p.cursor(func(s *backup.Segment) bool { return !p.locked(s) }).next(pos); ok {
		return p.logs.tree.archive.Reads(*at.in)
	}
	return nil
}
