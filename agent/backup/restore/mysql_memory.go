package restore

import (
	"context"
	"os"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/transport/sqlquote"
)

// memoryFilter is skippedMemoryTables for MySQL. A filtered transaction still takes its GTID.
type memoryFilter struct {
	db          session
	own, tables []string // quoted; own is the operator's filter
	until       int64    // the offset in the relay log at which the filter ends
}

// serialForMemory turns the workers off if the data has a MEMORY table. After a worker's error, START REPLICA fails with error 1201.
func (s session) serialForMemory(ctx context.Context) error {
	tables, err := s.query(ctx, "SELECT 1 FROM information_schema.tables WHERE engine = 'MEMORY' LIMIT 1")
	if err != nil || len(tables) == 0 {
		return err
	}
	return s.exec(ctx, "SET GLOBAL replica_parallel_workers = 0")
}

// add leaves out the MEMORY table on which the applier has failed, and reports whether there is one. The filter ends before the
// next change of the schema, which it would skip.
func (m *memoryFilter) add(ctx context.Context, status map[string]string, file string, size int64) (bool, error) {
	table, err := m.failedTable(ctx, status["Last_SQL_Error"])
	if err != nil || table == "" || slices.Contains(m.tables, table) {
		return false, err
	}
	if len(m.tables) == 0 {
		m.own = nil
		for name := range strings.SplitSeq(status["Replicate_Ignore_Table"], ",") {
			if database, table, ok := strings.Cut(name, "."); ok {
				m.own = append(m.own, sqlquote.Name(database)+"."+sqlquote.Name(table))
			}
		}
	}
	log, err := os.Open(file)
	if err != nil {
		return false, err
	}
	defer log.Close()
	until, err := nextDDL(log, status, size)
	if err != nil {
		return false, err
	}
	return true, m.set(ctx, append(m.tables, table), until)
}

func (m *memoryFilter) set(ctx context.Context, tables []string, until int64) error {
	m.tables, m.until = tables, until
	return m.db.exec(ctx, "STOP REPLICA", "CHANGE REPLICATION FILTER REPLICATE_IGNORE_TABLE=("+strings.Join(slices.Concat(m.own, m.tables), ",")+")")
}

// failedTable returns the quoted name of a MEMORY table that the applier's error, or a worker's, is about.
func (m *memoryFilter) failedTable(ctx context.Context, why string) (string, error) {
	workers, err := m.db.query(ctx, "SELECT last_error_message AS why FROM performance_schema.replication_applier_status_by_worker WHERE last_error_number <> 0")
	if err != nil {
		return "", err
	}
	for _, w := range workers {
		why += w["why"]
	}
	tables, err := m.db.query(ctx, "SELECT table_schema AS s, table_name AS n FROM information_schema.tables WHERE engine = 'MEMORY'")
	for _, t := range tables {
		if strings.Contains(why, " event on table "+t["s"]+"."+t["n"]+"; ") {
			return sqlquote.Name(t["s"]) + "." + sqlquote.Name(t["n"]), err
		}
	}
	return "", err
}
