package state

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// A pool moves a session far more often than switches do. A session that gives its connection back therefore also saves the
// values that a switch would lose, such as ROW_COUNT().

const (
	// leftoversQuery also finds a lock that a trigger or a view has taken, and releases it by doing so. The session's next
	// statement or ping then fails.
	leftoversQuery     = "SELECT CAST(FOUND_ROWS() AS BINARY),CAST(ROW_COUNT() AS BINARY),CAST(RELEASE_ALL_LOCKS() AS BINARY),CAST(%s AS BINARY) LIMIT 1"
	userVariablesQuery = "SELECT CAST(VARIABLE_NAME AS BINARY) FROM information_schema.USER_VARIABLES LIMIT 1000"
)

// AsksCount matches the usual question for a count.
var AsksCount = regexp.MustCompile("(?i)^\\s*SELECT\\s+((FOUND_ROWS|ROW_COUNT)\\(\\))(\\s+AS\\s+(?:\\w+|`\\w+`))?\\s*;?\\s*$")

// SaveLeftovers reads what the latest statements have left on a connection that is about to go back to its pool. It reports
// false if the server refuses to tell, so that the session must keep the connection. wrote says whether the session has
// written on the connection. After an error the caller closes the connection.
func (in Inspector) SaveLeftovers(wrote bool) (saved bool, err error) {
	in.state.savedCounts, err = in.readLeftovers(wrote)
	if _, refused := errors.AsType[*packet.Error](err); refused || errors.Is(err, packet.ErrMalformed) {
		return false, nil
	}
	if err == nil && in.conn.MySQL8 && in.conn.Caps&packet.CapDeprecateEOF == 0 { // only an OK reports what a view's function has changed
		in.state.reportDue = true
		err = in.state.LearnStatus(in.conn)
	}
	return err == nil, err
}

// readLeftovers reads the counts of the latest statement, and notes the user variables that no text has assigned.
func (in Inspector) readLeftovers(wrote bool) (counts []string, _ error) {
	s := in.state
	left, timeout := &s.left, s.cfg.SetupTimeout
	if s.unseen != "" { // giving up on a busy server would end the session
		timeout = in.questionTimeout()
	}
	if left.onServer&(sqltext.LeftCounts|sqltext.LeftUnnamedVariable|sqltext.LeftGTID) == 0 {
		return s.savedCounts, nil
	}
	gtid, logged := "NULL", left.onServer&sqltext.LeftGTID != 0
	if logged {
		gtid = "@@last_gtid"
	}
	row, err := s.found.read(in.conn, fmt.Sprintf(leftoversQuery, gtid), 4, timeout)
	if err != nil {
		return nil, err
	}
	if logged {
		s.saveGTID(row[3])
	}
	for _, value := range row[:2] {
		count, err := number(value)
		if err != nil || count == "" {
			return nil, fmt.Errorf("%w: count %q", packet.ErrMalformed, value)
		}
		counts = append(counts, count)
	}
	if left.onServer&sqltext.LeftCounts == 0 { // an earlier question has overwritten them
		counts = s.savedCounts
	}
	left.lose(sqltext.LeftCounts | sqltext.LeftWarnings)
	if string(row[2]) != "0" {
		s.pin("a trigger or a view has taken a lock of GET_LOCK")
		return nil, errors.New("the session has lost a lock")
	}
	switch {
	case left.onServer&sqltext.LeftUnnamedVariable == 0:
	case in.conn.MariaDB:
		names, err := in.conn.Query(userVariablesQuery, 1, timeout)
		if err != nil {
			return counts, err
		}
		for _, name := range names {
			key := "@" + sqltext.LowerASCII(name[0])
			if _, known := s.records[key]; !known && !slices.Contains(s.unread, key) {
				s.unread = append(s.unread, key)
			}
		}
		left.onServer &^= sqltext.LeftUnnamedVariable
	case !wrote: // no trigger has run
		left.onServer &^= sqltext.LeftUnnamedVariable
	}
	return counts, nil
}

// SupplyCount reports whether a command is just SELECT FOUND_ROWS() or SELECT ROW_COUNT(). If that count was saved from
// another connection, it also returns a query that selects the saved number under the same column name.
func (s *State) SupplyCount(x *Statement) (replacement []byte, simple bool) {
	if x.Cmd.Code() != packet.ComQuery {
		return nil, false
	}
	m := AsksCount.FindSubmatch(x.Text())
	if m == nil || s.savedCounts == nil {
		return nil, m != nil
	}
	value, alias := strconv.FormatUint(s.found.n, 10), string(m[3])
	if len(m[2]) == len("ROW_COUNT") {
		value = s.savedCounts[1]
	} else if !s.found.cached {
		return nil, true
	} else {
		x.OtherWarnings = 1 // FOUND_ROWS() is deprecated
	}
	if alias == "" {
		alias = " AS " + sqltext.QuoteName(string(m[1]))
	}
	s.left.recorded(sqltext.LeftCounts)
	x.hasCount = true
	return packet.AppendQuery(nil, x.Cmd.Caps, "SELECT "+value+alias), true
}

// startsProfiles reports whether an assignment may turn on profiles or optimizer traces. They stay on their connection,
// where the client can still read them after it has turned them off.
func startsProfiles(e sqltext.Effect) bool {
	if e.Key != "profiling" && e.Key != "optimizer_trace" {
		return false
	}
	_, value, _ := strings.Cut(strings.ToUpper(e.Text), "=")
	return slices.ContainsFunc(strings.Split(strings.Trim(value, "'"), ","), func(part string) bool {
		return !strings.HasPrefix(part, "ONE_LINE=") && !slices.Contains([]string{"0", "OFF", "FALSE", "DEFAULT", "ENABLED=OFF"}, part)
	})
}

// Profiled reports whether the connection may have profiles or optimizer traces of the session.
func (s *State) Profiled() bool { return s.profiled }

// TaintsConnection reports whether the session may have left something that the next owner's login would not clear.
func (s *State) TaintsConnection() bool { return len(s.pins) > 0 || s.profiled }

// MayHavePreparedXA reports whether the client or a routine may have run XA PREPARE for the open transaction.
func (s *State) MayHavePreparedXA() bool { return s.xa || s.unseen != "" && s.InTransaction() }

// HoldsResources reports whether the session has locks, tables or statements on its connection that others may wait for.
func (s *State) HoldsResources() bool {
	return s.InTransaction() || s.countPrepared() > 0 || s.Unmovable() != ""
}
