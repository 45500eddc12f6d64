package backup

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/zerokeeper/zero/agent/backup/binlog"
	"github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/transport/gtid"
)

// Run is consecutive MySQL transactions of a segment that one server wrote. A MySQL GTID tells neither its writer nor its place
// in the history, so the manifest lists the runs. A reader then needs neither the data nor its key.
type Run struct {
	Set         gtid.Set
	Writer      uint32    // a server_id
	First, Last time.Time // the earliest and the latest commit
	Incident    bool      // the run is one transaction, and reports that its writer failed to log some changes
}

const incidentWord = "incident"

func (r Run) String() string {
	text := fmt.Sprintf("%s@%d@%d@%d", r.Set, r.Writer, r.First.UnixMicro(), r.Last.UnixMicro())
	if r.Incident {
		text += "@" + incidentWord
	}
	return text
}

// MySQL reports whether the segment is a part of a MySQL server's log.
func (s Segment) MySQL() bool { return s.Format == MySQLFormat }

// Runs returns the runs of a MySQL segment in their order. They must lead from Before to After.
func (s Segment) Runs() (runs []Run, err error) {
	state, _ := gtid.Parse(s.Before) // an unknown set fails the comparison
	for word := range strings.FieldsSeq(s.Outline) {
		r, ok := parseRun(word)
		if !ok {
			return nil, fmt.Errorf("%s of %s: %w: its manifest's outline has the word %.60q", s.File, s.Server, store.ErrCorrupt, word)
		}
		runs, state = append(runs, r), state.Union(r.Set)
	}
	if after, _ := gtid.Parse(s.After); !after.Equal(state) || state.IsMariaDB() {
		return nil, fmt.Errorf("%s of %s: %w: its manifest's outline does not match its GTID sets", s.File, s.Server, store.ErrCorrupt)
	}
	return runs, nil
}

func parseRun(word string) (r Run, ok bool) {
	word, r.Incident = strings.CutSuffix(word, "@"+incidentWord)
	parts := strings.Split(word, "@")
	if len(parts) != 4 {
		return r, false
	}
	r.Set, _ = gtid.Parse(parts[0])
	writer, badWriter := strconv.ParseUint(parts[1], 10, 32)
	first, badFirst := strconv.ParseInt(parts[2], 10, 64)
	last, badLast := strconv.ParseInt(parts[3], 10, 64)
	r.Writer, r.First, r.Last = uint32(writer), time.UnixMicro(first).UTC(), time.UnixMicro(last).UTC()
	return r, r.Set.IsMySQL() && badWriter == nil && badFirst == nil && badLast == nil
}

// runList is the tally of a MySQL segment.
type runList struct {
	before gtid.Set
	runs   []Run
	newest binlog.Collector // of the last run
}

func (l *runList) full() bool { return len(l.runs) >= maxRuns }

func (l *runList) add(t binlog.Transaction) {
	if n := len(l.runs); n == 0 || l.runs[n-1].Writer != t.MySQL.Writer || l.runs[n-1].Incident || t.Incident {
		l.close()
		l.runs, l.newest = append(l.runs, Run{Writer: t.MySQL.Writer, First: t.Time, Last: t.Time, Incident: t.Incident}), binlog.Collector{}
	}
	l.newest.Add(t.MySQL)
	if r := &l.runs[len(l.runs)-1]; t.Time.After(r.Last) {
		r.Last = t.Time
	} else if t.Time.Before(r.First) {
		r.First = t.Time
	}
}

func (l *runList) close() {
	if len(l.runs) > 0 {
		l.runs[len(l.runs)-1].Set = l.newest.Set()
	}
}

func (l *runList) result() (after gtid.Set, outline string) {
	l.close()
	after, words := l.before, make([]string, len(l.runs))
	for i, r := range l.runs {
		after, words[i] = after.Union(r.Set), r.String()
	}
	return after, strings.Join(words, " ")
}
