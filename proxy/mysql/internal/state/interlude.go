package state

import (
	"strconv"

	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// Interlude holds what a client's previous statement has left, while the proxy runs reads of its own on that connection.
type Interlude struct {
	found   uint64
	changed int64
	saved   []string // State.savedCounts
	lost    sqltext.Leftover
}

// MayNoticeReads reports whether x, or a statement after it, may see counts or warnings that reads before x would overwrite.
func MayNoticeReads(s *State, x *Statement) bool {
	return s.Has(sqltext.LeftCounts) && (x.Info.Class != sqltext.ClassRead || x.Info.Reads != 0 || x.Info.Unseen != "")
}

// BeginInterlude precedes such reads. It returns only errors of the connection.
func (rs Restorer) BeginInterlude(x *Statement) (i Interlude, _ error) {
	if rs.conn.MariaDB || x.Info.Reads&sqltext.LeftWarnings != 0 { // on MySQL, x clears them
		i.lost = rs.state.left.onServer & sqltext.LeftWarnings
	}
	i.saved = rs.state.savedCounts
	row, err := rs.state.found.read(rs.conn, countsQuery, 2, rs.state.cfg.ReadTimeout)
	if err != nil && !isRefusal(err) {
		return i, err
	}
	if err == nil {
		i.found, err = strconv.ParseUint(string(row[0]), 10, 64)
	}
	if err == nil {
		i.changed, err = strconv.ParseInt(string(row[1]), 10, 64)
	}
	if err != nil || i.found > MaxFoundRows {
		i.lost |= sqltext.LeftCounts
	}
	return i, nil
}

// EndInterlude puts the counts back. No statement sets the warnings, so a client that asks for them gets an error. EndInterlude
// returns only errors of the connection.
func (rs Restorer) EndInterlude(i Interlude) error {
	s := rs.state
	if i.lost&sqltext.LeftCounts == 0 {
		if err := rs.setCounts(i.found, i.changed); isRefusal(err) {
			i.lost |= sqltext.LeftCounts
		} else if err != nil {
			return err
		}
	}
	s.changedRows, s.savedCounts = i.changed > 0, i.saved
	s.left.recorded(sqltext.LeftWarnings) // those of the proxy's reads
	s.left.made(i.lost)
	s.left.lose(i.lost | sqltext.LeftWarnings)
	return nil
}
