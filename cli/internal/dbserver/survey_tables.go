package dbserver

import (
	"context"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/cli/internal/sqlload"
)

// tables reads the dictionary twice. It asks for no column that opens a table, and joins nothing, which is slow on MariaDB.
func (s *Survey) tables(ctx context.Context, a Admin, f Facts) error {
	const name = "SELECT CONCAT(TABLE_SCHEMA, '.', TABLE_NAME), "
	ofUsers := " WHERE TABLE_SCHEMA NOT IN ('" + strings.Join(sqlload.SystemDatabases, "', '") + "')"
	tables, err := a.table(ctx, name+"UPPER(ENGINE) FROM information_schema.TABLES"+ofUsers+" AND TABLE_TYPE NOT IN ('VIEW', 'SEQUENCE')")
	if err != nil {
		return err
	}
	keys, err := a.table(ctx, name+"INDEX_NAME FROM information_schema.STATISTICS"+ofUsers+" AND NON_UNIQUE = 0 AND SEQ_IN_INDEX = 1 AND NULLABLE = ''")
	if err != nil {
		return err
	}
	keyed := map[string]bool{}
	for _, key := range keys {
		keyed[key[0]] = true
	}
	slices.SortFunc(tables, slices.Compare)
	var unreadable, uncloned, memory, fragile, foreign, keyless []string
	for _, t := range tables {
		table, engine := t[0], t[1]
		switch {
		case engine == "INNODB":
		case engine == "":
			unreadable = append(unreadable, table)
			continue
		case engine == "MEMORY":
			memory = append(memory, table)
		case f.Flavor() == mysql.MySQL:
			uncloned = append(uncloned, table)
		case slices.Contains([]string{"MYISAM", "ARIA", "ARCHIVE", "CSV"}, engine):
			fragile = append(fragile, table)
		case engine == "BLACKHOLE" || engine == "MRG_MYISAM": // they have no rows of their own
			continue
		default:
			foreign = append(foreign, table)
		}
		if !keyed[table] {
			keyless = append(keyless, table)
		}
	}
	const convert = ": run ALTER TABLE ... ENGINE=InnoDB on the primary"
	s.Obstacles = append(s.Obstacles, about(OfTables, uncloned, "MySQL's clones and backups copy only InnoDB, and would fail for %s"+convert)...)
	s.Advice = slices.Concat(s.Advice,
		about(OfTables, unreadable, "the server cannot open %s: repair or drop them, or arm with --accept-uncompared"),
		about(OfTables, fragile, "a crash can lose rows of %s, whose engine has no transactions"+convert),
		about(OfTables, memory, "a restart or a clone empties the MEMORY tables %s, and a change of a lost row then stops that replica"+convert+", or arm with --accept-uncompared"),
		about(OfTables, foreign, "zero cannot compare the rows of %s, and backups may lack them"+convert+", or arm with --accept-uncompared"),
		about(OfTables, keyless, "there is no primary key in %s, so a replica may scan the table for each changed row, and a large one cannot be compared: add one"))
	if f.Flavor() != mysql.MySQL {
		return nil
	}
	outside, err := a.table(ctx, "SELECT PATH FROM information_schema.INNODB_DATAFILES WHERE PATH LIKE '/%.ibd' ORDER BY 1")
	s.Advice = append(s.Advice, about(OfTables, slices.Concat(outside...), "a full backup cannot copy %s: move their tables into the data directory")...)
	return err
}
