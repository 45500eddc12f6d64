package prepared

import (
	"slices"

	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// Scope decides what the text of a statement means. A prepared statement keeps the scope of its preparation: after a USE, the
// statement still names the tables of the former database.
type Scope struct {
	Database string
	Settings []string // the session's SETs of sql_mode and the character sets, in order
}

// Equal reports whether a text means the same in both scopes.
func (sc Scope) Equal(o Scope) bool {
	return sc.Database == o.Database && slices.Equal(sc.Settings, o.Settings)
}

// Visit returns the statements that go from the current database to the scope's database, and those that go back.
// A statement that was prepared without a database needs neither.
func (sc Scope) Visit(current string) (there, back []string) {
	if sc.Database == "" || sc.Database == current {
		return nil, nil
	}
	// A session whose database was dropped has no way back. The server refuses the empty name, which ends the session.
	return []string{"USE " + sqltext.QuoteName(sc.Database)}, []string{"USE " + sqltext.QuoteName(current)}
}
