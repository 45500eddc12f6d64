package state

import (
	"errors"
	"slices"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// leftovers tracks the values that statements leave on a server connection, and that no other connection can be given.
// Most sessions never read these values, so such a session moves. The session ends only if it then reads a lost value.
type leftovers struct {
	onServer sqltext.Leftover // the current connection can still answer for these
	lost     sqltext.Leftover // these were overwritten by a query of the proxy, or stayed on an earlier connection

	// These last until the client's next statement. See saved_warnings.go.
	savedWarnings string
	questioned    bool // the connection's warnings may be those of the proxy's own query
}

// made records that the current connection has new values.
func (l *leftovers) made(which sqltext.Leftover) {
	l.onServer |= which
	l.lost &^= which
}

// lose records that the connection's values were overwritten, or left behind.
func (l *leftovers) lose(which sqltext.Leftover) {
	l.questioned = l.questioned || which&sqltext.LeftWarnings != 0
	l.lost |= l.onServer & which
	l.onServer &^= which
}

// recorded notes values that the session state has, and that move with it.
func (l *leftovers) recorded(which sqltext.Leftover) {
	if which&sqltext.LeftWarnings != 0 {
		l.savedWarnings = ""
	}
	l.onServer &^= which
	l.lost &^= which
}

// missed says which lost value a statement reads; "" if it reads none.
func (l *leftovers) missed(x *Statement) string {
	switch missed := l.lost & x.Info.Reads &^ x.Supplied; {
	case missed&sqltext.LeftCounts != 0 && x.Info.Counts.ReadsRowCount:
		return "ROW_COUNT() of its previous statement is lost"
	case missed&sqltext.LeftSequence != 0:
		return "the last values of its sequences are lost"
	case missed&sqltext.LeftWarnings != 0:
		return "the warnings of its previous statement are lost"
	case missed&(sqltext.LeftInsertID|sqltext.LeftReportedID) != 0:
		return "its LAST_INSERT_ID() is lost"
	case missed&sqltext.LeftGTID != 0:
		return gtidLost
	}
	return ""
}

// Has reports whether the current connection has any of these values of the session.
func (s *State) Has(which sqltext.Leftover) bool { return s.left.onServer&which != 0 }

// LoseWarnings records that a statement of the proxy's own clears the client's warnings.
func (s *State) LoseWarnings() { s.left.lose(sqltext.LeftWarnings) }

// SupplyValues runs before a command that may read what earlier statements have left on another connection. It restores
// FOUND_ROWS() on the connection, and returns a replacement for a query that reads @@last_gtid. If the command reads a value that is
// lost, missing says which, and the session must end rather than give a wrong answer.
func (rs Restorer) SupplyValues(x *Statement) (replacement []byte, missing string, err error) {
	if rs.state.unseen == "" {
		rs.state.after.written = rs.conn.Written
	}
	if err := rs.hideOwnWarnings(x); err != nil {
		return nil, "", err
	}
	rs.restoreFoundRows(x)
	if x.Info.Counts.ReadsFoundRows && !x.hasCount && !rs.state.found.on(rs.conn) {
		return nil, "its FOUND_ROWS() is lost", nil
	}
	if missing = rs.state.left.missed(x); missing == "" {
		replacement, missing = rs.supplyGTID(x)
	}
	if missing == "" {
		missing, err = rs.missedUnnamed(x.Info)
	}
	return replacement, missing, err
}

// noteLeftovers records what an answered command has left, or may have left, on the connection.
func (rec Recorder) noteLeftovers(x *Statement) {
	s := rec.state
	info, left := x.Info, &s.left
	left.savedWarnings, left.questioned = "", left.questioned && x.KeepsWarnings
	if !info.Counts.KeepsRowCount || x.Err != nil {
		left.made(info.Leaves)
	}
	rec.noteTables(x)
	s.found.note(x, rec.conn)
	switch {
	case x.Err != nil || x.Last.Warnings > 0:
		left.made(sqltext.LeftWarnings)
	case info.Class > sqltext.ClassSession && info.Reads&sqltext.LeftWarnings == 0:
		left.recorded(sqltext.LeftWarnings)
	}
	for _, key := range info.Variables {
		if !s.knowsVariable(key, info) && x.Err == nil && len(s.records) < maxCaptured {
			s.keep(key, "SET "+userVariable(key)+"=NULL") // verify notices another value
		}
	}
	if info.Class >= sqltext.ClassDML {
		left.onServer |= sqltext.LeftUnnamedSequence
		s.unchecked = s.hasVariables
		if x.Err != nil && rec.conn.Tracks() && left.lost&(sqltext.LeftInsertID|sqltext.LeftReportedID) == 0 {
			left.made(sqltext.LeftReportedID) // a row before the failing one sets LAST_INSERT_ID(), and an ERR packet has no id
		}
		if rec.conn.MariaDB {
			left.made(sqltext.LeftGTID)
		}
	}
	if info.Class >= sqltext.ClassRead {
		left.onServer |= sqltext.LeftUnnamedVariable
	}
	s.unverified = rec.conn.Tracks() && (s.unverified || left.onServer&(sqltext.LeftInsertID|sqltext.LeftReportedID) != 0 ||
		s.hasVariables && left.onServer&sqltext.LeftUnnamedVariable != 0)
}

// knowsVariable reports whether the session or the text has assigned a user variable.
func (s *State) knowsVariable(key string, info *sqltext.Analysis) bool {
	_, recorded := s.records[key]
	return recorded || slices.Contains(s.unread, key) || slices.ContainsFunc(info.Effects, func(effects []sqltext.Effect) bool {
		return slices.ContainsFunc(effects, func(e sqltext.Effect) bool { return e.Key == key })
	})
}

// missedUnnamed says which value a statement reads that a trigger or a default may have left on a
// former connection; "" if it reads none. Such a value is lost unless the current connection has its own.
func (rs Restorer) missedUnnamed(info *sqltext.Analysis) (string, error) {
	s, b := rs.state, rs.conn
	var values []string
	if s.left.lost&sqltext.LeftUnnamedSequence != 0 {
		for _, name := range info.Sequences {
			values = append(values, "LASTVAL("+name+")")
		}
	}
	for _, key := range info.Variables {
		if s.left.lost&sqltext.LeftUnnamedVariable != 0 && !s.knowsVariable(key, info) {
			values = append(values, userVariable(key))
		}
	}
	for _, value := range values {
		key := s.db + "." + value
		if slices.Contains(b.Values, key) || info.Reads&sqltext.LeftCounts != 0 { // the question would change the counts
			continue
		}
		if err := b.ReadWithin(s.cfg.ReadTimeout); err != nil {
			return "", err
		}
		if err := b.Write(packet.AppendQuery(nil, b.Caps, "SELECT LENGTH("+value+"),0,0,0 LIMIT 1")); err != nil {
			return "", err
		}
		_, row, err := b.ReadSingleRow()
		switch _, refused := errors.AsType[*packet.Error](err); {
		case refused: // such as an unknown sequence, for which the statement gets the server's error
		case err != nil:
			return "", err
		case row[0] == nil:
			return sqltext.Abbreviate(value) + " may have had a value on its former server", nil
		case len(b.Values) < maxCaptured:
			b.Values = append(b.Values, key)
		}
	}
	return "", nil
}
