package tablelist

import (
	"strings"

	"github.com/zerokeeper/zero/agent/backup/internal/change"
)

// Trace follows one table, or one database, from a backup through the binary log. In doubt, the name may exist.
type Trace struct {
	Absent    bool
	DroppedBy string // the GTID that made it absent; empty if it has been since the backup

	database, table string
	line            string
	anyCase         bool
}

// Trace begins at the list's backup. The nil list knows no names. anyCase stands for lower_case_table_names.
func (l List) Trace(database, table string, anyCase bool) *Trace {
	t := &Trace{database: database, table: table, anyCase: anyCase}
	t.line = line(t.fold(database), t.fold(table))
	t.Absent = l != nil && !system(t.fold(database)) && !strings.Contains(database+table, "#mysql50#") // that prefix names a file as it is
	for name := range l {
		t.Absent = t.Absent && t.fold(name) != t.line
	}
	return t
}

func (t *Trace) fold(name string) string {
	if t.anyCase {
		return strings.ToLower(name)
	}
	return name
}

// Follow takes the next change in the log.
func (t *Trace) Follow(gtid string, c change.Change) {
	switch {
	case c.Kind.ChangesRows():
	case c.Kind == change.Drop && c.Database == t.database && t.drops(c):
		if !t.Absent {
			t.Absent, t.DroppedBy = true, gtid
		}
	case c.Unknown, line(t.fold(c.Database), t.fold(c.Name)) == t.line:
		t.Absent, t.DroppedBy = false, ""
	}
}

// drops trusts only DROP DATABASE and a plain DROP TABLE. With IF EXISTS, a view of that name stays.
func (t *Trace) drops(c change.Change) bool {
	text := strings.ToUpper(c.Statement)
	if c.Object == change.Database {
		return strings.HasPrefix(text, "DROP ")
	}
	return c.Object == change.Table && c.Name == t.table && strings.HasPrefix(text, "DROP TABLE ") && !strings.HasPrefix(text, "DROP TABLE IF ")
}
