package state

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// A write with sql_log_bin off reaches no replica and no backup. Most attempts show in the text. For the others the proxy asks
// the session's server, but so rarely that a session which lives on CALL pays no round trip for each.

const (
	maxCalled   = 64          // routines that a session remembers
	logBinEvery = time.Second // between two questions that follow such routines
)

// logBin is what a session knows about its sql_log_bin.
type logBin struct {
	named   bool      // a text has named the variable, so a user variable may hold a statement that sets it
	doubted bool      // hidden statements may have left it off
	called  []string  // the routines that have been in doubt before
	asked   time.Time // of the latest question; zero if the doubt allows no delay
}

// LogBinUse reads the text of a command for assignments to sql_log_bin.
func (s *State) LogBinUse(x *Statement, text []byte) sqltext.LogBinUse {
	named := sqltext.NamesLogBin(text)
	s.logBin.named = s.logBin.named || named
	x.namesLogBin = named
	if named || s.logBin.named && (x.Info.Dynamic || x.Info.Effects != nil) {
		return s.Mode().LogBin(text)
	}
	return sqltext.LogBinUse{}
}

// doubtLogBin follows each answer.
func (rec Recorder) doubtLogBin(x *Statement) {
	s, l, info := rec.state, &rec.state.logBin, x.Info
	switch {
	case info.Dynamic && (l.named || !x.Cmd.Complete), x.namesLogBin && info.Class == sqltext.ClassWrite:
		l.doubted, l.asked = true, time.Time{}
	case !info.Opaque, info.Unseen == "": // no function or trigger can set it
	case s.changedUnseen, s.reportDue, x.Err != nil, rec.conn.Tracking.Proxy&packet.TrackState == 0:
		l.doubted = true
		if !slices.Contains(l.called, info.Unseen) {
			l.asked, l.called = time.Time{}, append(l.called[max(0, len(l.called)-maxCalled+1):], info.Unseen)
		}
	}
}

// LogBinLeftOff reports whether a command may write after hidden statements have left sql_log_bin off. An error is the
// connection's. The question would change the counts and the warnings, so it waits while a command may read those.
func (in Inspector) LogBinLeftOff(x *Statement) (bool, error) {
	s, info := in.state, x.Info
	notices := info.Reads&(sqltext.LeftCounts|sqltext.LeftWarnings) != 0 || info.Unseen != "" && s.changedRows
	if !s.logBin.doubted || info.Class < sqltext.ClassDML || notices || time.Since(s.logBin.asked) < logBinEvery {
		return false, nil
	}
	on, err := in.holds("@@sql_log_bin")
	if on {
		s.logBin.doubted, s.logBin.asked = false, time.Now()
	}
	return !on, err
}

// TurnsLogBinOff reports whether the user variables of use make a command turn sql_log_bin off. An error is the connection's.
func (in Inspector) TurnsLogBinOff(use sqltext.LogBinUse) (bool, error) {
	if use.Value != "" {
		on, err := in.holds("UPPER(CONVERT(" + use.Value + " USING ascii)) IN (_ascii'1',_ascii'ON',_ascii'TRUE')")
		if !on || err != nil {
			return true, err
		}
	}
	if use.Source == "" {
		return false, nil
	}
	if err := errors.Join(in.takeDueReport(), in.saveFoundRows()); err != nil {
		return true, err
	}
	in.state.left.lose(sqltext.LeftCounts | sqltext.LeftWarnings)
	named := "LOCATE(_ascii'sql_log_bin',LOWER(CONVERT(" + use.Source + " USING ascii)))"
	row, err := in.conn.QueryRow("SELECT CAST(IF("+named+",CONVERT("+use.Source+" USING utf8mb4),NULL) AS BINARY) v LIMIT 1", 1, in.questionTimeout())
	if isRefusal(err) {
		return true, nil
	}
	return err != nil || in.state.Mode().TurnsLogBinOff(row[0]), err
}

// holds asks whether a condition is true, by a SET that changes nothing if it is and fails otherwise. A query would replace FOUND_ROWS().
func (in Inspector) holds(condition string) (bool, error) {
	const codeWrongValue = 1231 // ER_WRONG_VALUE_FOR_VAR
	err := in.takeDueReport()
	if err == nil {
		err = in.conn.Exec("SET SESSION sql_notes=CASE WHEN "+condition+" THEN @@session.sql_notes ELSE 2 END", in.questionTimeout())
	}
	switch e, refused := errors.AsType[*packet.Error](err); {
	case refused && e.Code == codeWrongValue:
		return false, nil
	case err != nil:
		return false, fmt.Errorf("ask about sql_log_bin: %w", err)
	}
	return true, nil
}

// takeDueReport fetches the report that MySQL would send with the answer to the proxy's own statement.
func (in Inspector) takeDueReport() error {
	if !in.state.reportDue {
		return nil
	}
	return in.state.PingForStatus(in.conn)
}
