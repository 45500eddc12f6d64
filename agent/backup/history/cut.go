package history

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/binlog"
	"github.com/zerokeeper/zero/agent/backup/internal/clock"
	"github.com/zerokeeper/zero/agent/mysql"
)

const (
	// lookAhead is how many later transactions the cutter sees when it judges a timestamp.
	lookAhead = 64
	// spike is how far a timestamp must stand above its neighbours on both sides to be wild. Statements that waited for
	// a lock commit after the lock's holder, and have earlier timestamps.
	spike = 5 * time.Minute
	// overlap is how close to its upload a timestamp must be for the upload to confirm it.
	overlap = 10 * time.Second
)

// entry is a transaction in the copied file.
type entry struct {
	gtid     mysql.GTID
	time     time.Time
	incident bool
	end      int64 // offset in the file
	in       *backup.Segment
	window   *clock.Window // of the commit on the segment's server; nil if the manifest has none
}

func (e entry) firsthand() bool { return e.gtid.Server == e.in.ServerID }

// disputed reports whether the writer's agent saw the commit at another time than the timestamp says.
func (e entry) disputed() bool {
	return e.window != nil && e.firsthand() && (e.window.Ahead(e.time) || e.window.Behind(e.time))
}

// committedBy returns the latest time at which the transaction can have committed.
func (e entry) committedBy() time.Time {
	if e.window != nil {
		return e.window.By
	}
	return e.in.Archived
}

// tally counts transactions, and remembers the first.
type tally struct {
	count int64
	first entry
}

func (t *tally) add(e entry) {
	if t.count++; t.count == 1 {
		t.first = e
	}
}

func (t tally) String() string {
	text := fmt.Sprintf("%s has the wild timestamp %s", t.first.gtid, t.first.time.Format(time.RFC3339))
	if t.count > 1 {
		text += fmt.Sprintf(", and %d later transactions have wild timestamps too", t.count-1)
	}
	return text
}

// cutter finds the last transaction before a time. The archiver's clock overrules a timestamp. A transaction with a wild
// timestamp precedes that time if the archiver had seen it by then, or if a later transaction precedes it.
type cutter struct {
	Walk
	size int64 // of the file up to Position
	done bool

	until   time.Time
	waiting []entry   // not judged yet
	latest  time.Time // credible timestamp
	undated tally     // the wild transactions between Position and Seen
	kept    tally     // the wild transactions up to Position
	unsure  tally     // the kept transactions with early timestamps that committed at about the target
	err     error
}

func newCutter(from mysql.GTIDPos, until time.Time) *cutter {
	return &cutter{Walk: Walk{Position: from.Merge(nil), Seen: from.Merge(nil)}, until: until}
}

// add takes the next transactions. baseline is a credible timestamp from about their start, or zero.
func (c *cutter) add(entries []entry, baseline time.Time) {
	if c.latest.IsZero() && len(c.waiting) == 0 {
		c.latest = baseline
	}
	c.waiting = append(c.waiting, entries...)
	c.judge(lookAhead)
}

// finish judges the last transactions, and returns the result.
func (c *cutter) finish() (Walk, error) {
	c.judge(0)
	if c.until.IsZero() {
		return c.Walk, c.err
	}
	if c.kept.count > 0 {
		c.doubt("%v: the order of the log or the archiver's clock puts that before the target", c.kept)
	}
	if e := c.unsure.first; c.unsure.count > 0 {
		c.doubt("%s is included for its timestamp %s, but the archiver saw it commit between %s and %s: --before-gtid %[1]s leaves it out",
			e.gtid, e.time.Format(time.RFC3339), e.window.After.Format(time.RFC3339Nano), e.window.By.Format(time.RFC3339Nano))
	}
	if c.undated.count > 0 {
		c.doubt("%v: nothing tells whether that precedes the target, so it is left out; --to-gtid %s includes it", c.undated, c.Seen)
	}
	return c.Walk, c.err
}

func (c *cutter) doubt(format string, args ...any) {
	c.Doubts = append(c.Doubts, fmt.Sprintf(format, args...))
}

// judge keeps the waiting transactions up to the target time. It leaves the last few undecided, because only a
// transaction's successors show whether its timestamp is wild.
func (c *cutter) judge(few int) {
	for ; len(c.waiting) > few && !c.done; c.waiting = c.waiting[1:] {
		e := c.waiting[0]
		next := successors(e, c.waiting[1:])
		wild := ahead(e.time, e.in.Archived, e.firsthand()) || behind(e.time, c.latest) || c.spikes(e, next)
		switch {
		case e.incident:
			c.done, c.err = true, Incident{After: c.Seen}.Err()
		case !c.until.IsZero() && e.disputed() && !e.window.After.Before(c.until):
			c.stopByClock(e)
		case wild, e.disputed() && e.window.Ahead(e.time):
			c.Seen[e.gtid.Domain] = e.gtid
			c.undated.add(e)
			if c.until.IsZero() || !e.committedBy().After(c.until) {
				c.keep(e, 0)
			}
		case c.until.IsZero() || e.time.Before(c.until):
			c.Seen[e.gtid.Domain] = e.gtid
			c.Time, c.latest = later(c.Time, e.time), later(c.latest, e.time)
			c.keep(e, 1)
			if e.disputed() && e.committedBy().After(c.until) {
				c.unsure.add(e)
			}
		default:
			c.stop(e, next)
		}
	}
}

// keep makes e the last transaction of the result. The transactions with wild timestamps before e are kept too, because a
// restore cannot skip any. dated is 1 if e has a credible timestamp, and 0 if c.undated counts e already.
func (c *cutter) keep(e entry, dated int64) {
	if c.kept.count == 0 {
		c.kept.first = c.undated.first
	}
	c.kept.count += c.undated.count
	c.Transactions += c.undated.count + dated
	c.undated, c.size, c.Secondhand = tally{}, e.end, !e.firsthand()
	maps.Copy(c.Position, c.Seen)
}

// stopByClock ends the result before a transaction that the archiver saw commit after the target.
func (c *cutter) stopByClock(e entry) {
	c.done, c.Next = true, binlog.Transaction{GTID: e.gtid, Time: e.window.After}
	if e.time.Before(c.until) {
		c.doubt("%s has the timestamp %s, but the archiver saw it commit after %s, so it is left out: its statement ran long, or its session used SET timestamp",
			e.gtid, e.time.Format(time.RFC3339), e.window.After.Format(time.RFC3339Nano))
	}
}

func (c *cutter) stop(e entry, next []entry) {
	c.done, c.Next = true, binlog.Transaction{GTID: e.gtid, Time: e.time}
	if len(next) > 0 && next[0].time.Before(c.until) && e.time.Sub(next[0].time) > time.Second && !behind(next[0].time, c.latest) {
		c.doubt("the restore stops before %s of %s, but the later %s is of %s: either that statement ran long, or the first timestamp is wrong and --to-gtid must name the target",
			e.gtid, e.time.Format(time.RFC3339), next[0].gtid, next[0].time.Format(time.RFC3339))
	}
}

// successors returns up to two transactions after e. It skips those with e's timestamp, which one SET timestamp may explain.
func successors(e entry, rest []entry) []entry {
	rest = rest[:min(len(rest), lookAhead)]
	for len(rest) > 0 && rest[0].time.Equal(e.time) {
		rest = rest[1:]
	}
	return rest[:min(len(rest), 2)]
}

// spikes reports whether time jumps ahead for e alone. That shows a wild timestamp in a segment that was uploaded much later.
func (c *cutter) spikes(e entry, next []entry) bool {
	level := e.time.Add(-spike)
	if len(next) < 2 || c.latest.IsZero() || !c.latest.Before(level) || e.in.Archived.Sub(e.time).Abs() <= overlap {
		return false
	}
	return !slices.ContainsFunc(next, func(n entry) bool { return !n.time.Before(level) || n.time.Before(c.latest.Add(-spike)) })
}
