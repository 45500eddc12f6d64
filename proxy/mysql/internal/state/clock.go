package state

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// A statement that may be replayed is stamped with its time (backend.Clock). The stamp is undone before the next statement, and
// not behind its own, because a SET replaces ROW_COUNT() and MySQL's warnings.

var (
	clockWords = strings.Fields(`NOW CURRENT_TIMESTAMP CURRENT_DATE CURRENT_TIME CURDATE CURTIME LOCALTIME LOCALTIMESTAMP SYSDATE UNIX_TIMESTAMP
		UTC_DATE UTC_TIME UTC_TIMESTAMP @@timestamp @@session.timestamp @@local.timestamp`)
	writeWords = []string{"INSERT", "UPDATE", "DELETE", "REPLACE"}
	readWords  = []string{"SELECT", "WITH", "DO", "("}

	errStillStamped = errors.New("the server has refused SET timestamp=DEFAULT")
)

// ClockFor returns what must precede a command that runs with these trackers.
func (rs Restorer) ClockFor(x *Statement, trackers packet.Trackers) backend.ClockChange {
	s, b := rs.state, rs.conn
	if !x.KeepsTime && !b.Tracking.Clock.Stamped || s.leavesClock(x) {
		return backend.ClockChange{}
	}
	change := b.Unstamp(trackers)
	if x.KeepsTime && trackers&packet.TrackState != 0 && rs.mayStamp(x) && rs.needsStamp(x) {
		change = b.Stamp(x.Time)
	}
	if !change.Empty() && x.Info.Unseen != "" && s.rowCount > 0 {
		change.Then = rs.rowCountForRoutine()
	}
	return change
}

// ClockHidesCounts reports whether x asks for a ROW_COUNT() or for warnings that the end of a stamp will replace. It returns that count.
func (rs Restorer) ClockHidesCounts(x *Statement) (rowCount int64, hides bool) {
	s := rs.state
	hides = rs.conn.Tracking.Clock.Stamped && x.looksBack() && !s.leavesClock(x) && s.left.missed(x) == ""
	return s.rowCount, hides
}

func (x *Statement) looksBack() bool {
	return x.Info.Counts.ReadsRowCount || x.Info.Reads&sqltext.LeftWarnings != 0
}

// leavesClock reports whether a command runs under the previous statement's stamp, if there is one.
func (s *State) leavesClock(x *Statement) bool {
	info := x.Info
	switch {
	case x.Cmd.Code() != packet.ComQuery && !x.Cmd.Executes():
		return info.Class == sqltext.ClassSession && x.Cmd.Code() != packet.ComStatistics
	case !x.looksBack():
		return false
	case x.Replayed: // nothing supplies the counts in a replay, and the previous statement's time is the nearest
		return true
	}
	plain := info.Count == 1 && info.Class <= sqltext.ClassRead && info.Unseen == "" && !info.SeesTrackers && x.Cmd.Complete
	return plain && setsOnlyUserVariables(info) && !s.hasWord(x, "FROM") && !s.hasWord(x, clockWords...) // a view may read the clock
}

// mayStamp reports whether the client would notice no stamp.
func (rs Restorer) mayStamp(x *Statement) bool {
	s, b, info := rs.state, rs.conn, x.Info
	own := strings.ToUpper(strings.ReplaceAll(s.records["timestamp"].text, " ", ""))
	setByClient := own != "" && !strings.HasSuffix(own, "=DEFAULT") && !strings.HasSuffix(own, "=0") || slices.Contains(s.unread, "timestamp")
	setUnseen := s.clockUnknown && s.unseen != "" || b.Tracking.Clock.Taken
	oneInstant := info.Count == 1 && !info.Opaque && !info.Dynamic // the time goes on within a procedure
	watched := s.profiled || s.reportDue || b.Tracking.Client&backend.TrackTransactions != 0 || x.looksBack() || s.NeedsCounts(x)
	inTransaction := x.InTx || !s.Autocommit() && !s.nextTransaction && len(s.once) == 0
	return inTransaction && oneInstant && x.Cmd.Complete && !setByClient && !setUnseen && !watched && setsOnlyUserVariables(info)
}

// needsStamp reports whether a statement may use the time. After one that does, a stamp is cheaper than its end and a new start.
func (rs Restorer) needsStamp(x *Statement) bool {
	s, b := rs.state, rs.conn
	switch {
	case s.beginsWith(x, writeWords...):
		return true
	case x.Info.Unseen != "" && b.Caps&packet.CapDeprecateEOF == 0:
		return false // an EOF packet would not report the function's own SET timestamp
	case s.beginsWith(x, readWords...), x.Info.Effects != nil && x.Info.Class <= sqltext.ClassRead:
		return b.Tracking.Clock.Stamped || x.Time != "" || x.Info.Unseen != "" || x.Info.Class >= sqltext.ClassDML || s.hasWord(x, clockWords...)
	}
	return false
}

func setsOnlyUserVariables(info *sqltext.Analysis) bool {
	return !hasEffect(info, func(e sqltext.Effect) bool { return !strings.HasPrefix(e.Key, "@") })
}

// sql is Text, also for COM_STMT_BULK_EXECUTE.
func (x *Statement) sql() []byte {
	if x.Stmt != nil {
		return x.Stmt.Text
	}
	return x.Text()
}

func (s *State) beginsWith(x *Statement, words ...string) bool {
	text := x.sql()
	for token := range s.Mode().FirstStatement(text) {
		return !token.Conditional && isOneOf(text[token.Start:token.End], words)
	}
	return false
}

func (s *State) hasWord(x *Statement, words ...string) bool {
	text := x.sql()
	for token := range s.Mode().FirstStatement(text) {
		if isOneOf(text[token.Start:token.End], words) {
			return true
		}
	}
	return false
}

func isOneOf(token []byte, words []string) bool {
	return slices.ContainsFunc(words, func(word string) bool { return len(word) == len(token) && bytes.EqualFold(token, []byte(word)) })
}

// rowCountForRoutine returns a statement that leaves the previous ROW_COUNT() again, within the limits of setCounts, or "".
func (rs Restorer) rowCountForRoutine() string {
	s, b, f := rs.state, rs.conn, &rs.state.found
	if s.rowCount > maxRoutineCount || !b.MariaDB && s.rowCount > 1 || f.unread() {
		return ""
	}
	b.Recounted = true
	if !b.MariaDB {
		return countOneRow
	}
	var found uint64
	if f.cached && f.n <= maxRoutineCount {
		found = f.n
	}
	block := countingBlocks[0]
	if strings.Contains(strings.ToUpper(s.records["sql_mode"].text), "ORACLE") {
		block = countingBlocks[1]
	}
	return countingBlock(block, found, s.rowCount)
}

// countingBlock fills one of countingBlocks in.
func countingBlock(block string, found uint64, changed int64) string {
	return fmt.Sprintf(block, changed-int64(min(found, 1)), strings.Replace(CountingQuery(found), " FROM ", " INTO i FROM ", 1))
}

// noteTime records a reported value of timestamp, which may be "".
func (rec Recorder) noteTime(reported string) {
	if clock := &rec.conn.Tracking.Clock; clock.Stamped && clock.Time != "" && reported != "" && reported != clock.Time {
		clock.Taken, rec.state.clockUnknown = true, true
	}
}

// runClock ends a stamp that a deadlock has left behind, before an inspection takes it for the session's own.
func (in Inspector) runClock() error {
	b := in.conn
	if !b.Tracking.Clock.Stamped {
		return nil
	}
	if err := b.ReadWithin(in.questionTimeout()); err != nil {
		return err
	}
	if err := b.RunClock(); err != nil || !b.Tracking.Clock.Stamped {
		return err
	}
	return errStillStamped
}
