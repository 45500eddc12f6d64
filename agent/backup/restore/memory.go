package restore

import (
	"context"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/agent/internal/omittedtables"
)

// skippedMemoryTables are the MEMORY tables whose changes the applier leaves out. A backup has none of their rows, so the change of
// an older row fails. A table that the log fills by itself never fails, and stays complete for statements that read it.
type skippedMemoryTables struct {
	db     session
	own    string // the operator's filter
	tables []string
}

// add leaves out the MEMORY table that an error of the applier is about. It reports whether there is such a table.
func (h *skippedMemoryTables) add(ctx context.Context, failure string) (bool, error) {
	if !strings.Contains(failure, " event on table ") {
		return false, nil
	}
	tables, err := h.db.query(ctx, "SELECT CONCAT(table_schema, '.', table_name) AS name FROM information_schema.tables "+
		"WHERE engine = 'MEMORY' AND table_type = 'BASE TABLE'")
	if err != nil {
		return false, err
	}
	for _, table := range tables {
		name := table["name"]
		spellable := strings.Count(name, ".") == 1 && !strings.Contains(name, ",") // in a filter
		if spellable && strings.Contains(failure, " event on table "+name+"; ") && !slices.Contains(h.tables, name) {
			return true, h.set(ctx, append(h.tables, name))
		}
	}
	return false, nil
}

func (h *skippedMemoryTables) set(ctx context.Context, tables []string) error {
	h.tables = tables
	filter := strings.Trim(strings.Join(tables, ",")+","+h.own, ",")
	_, err := h.db.conn.ExecContext(ctx, "SET GLOBAL replicate_ignore_table = ?", filter)
	return err
}

func (t *settings) warnOfMemory(tables []string) {
	if len(tables) > 0 {
		t.warn("the backup has no rows of its MEMORY tables (%s), and a table that took rows from one of them can lack those rows", omittedtables.List(tables))
	}
}
