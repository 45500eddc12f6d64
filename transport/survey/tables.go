package survey

import (
	"context"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/transport/markers"
)

// notSystem follows the name of a database.
const notSystem = " NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema', 'zero_checks', '" + markers.Database + "')"

// Tables judges engines, keys and views. It asks for no column that opens a table, and joins nothing, which is slow on MariaDB.
func (s Server) Tables(ctx context.Context) ([]Remark, error) {
	const name, ofUsers = "SELECT CONCAT(TABLE_SCHEMA, '.', TABLE_NAME), ", " WHERE TABLE_SCHEMA" + notSystem
	tables, err := s.Query(ctx, name+"UPPER(ENGINE) FROM information_schema.TABLES"+ofUsers+" AND TABLE_TYPE NOT IN ('VIEW', 'SEQUENCE', 'TEMPORARY')")
	if err != nil {
		return nil, err
	}
	keys, err := s.Query(ctx, name+"INDEX_NAME FROM information_schema.STATISTICS"+ofUsers+" AND NON_UNIQUE = 0 AND SEQ_IN_INDEX = 1 AND NULLABLE = ''")
	if err != nil {
		return nil, err
	}
	keyed := map[string]bool{}
	for _, key := range keys {
		keyed[key[0]] = true
	}
	slices.SortFunc(tables, slices.Compare)
	var unreadable, undumped, uncloned, memory, fragile, foreign, keyless []string
	for _, t := range tables {
		table, engine := t[0], t[1]
		switch {
		case engine == "INNODB":
		case engine == "":
			unreadable = append(unreadable, table)
			continue
		case s.Dump && engine != "BLACKHOLE":
			undumped = append(undumped, table)
		case engine == "MEMORY":
			memory = append(memory, table)
		case s.MySQL:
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
	const convert = ": run ALTER TABLE ... ENGINE=InnoDB ROW_FORMAT=DYNAMIC on the primary"
	orAccept := ", or arm with --accept-uncompared"
	if s.Dump {
		orAccept = ""
	}
	found := slices.Concat(
		about(undumped, true, "a dump has no consistent rows of %s: run ALTER TABLE ... ENGINE=InnoDB ROW_FORMAT=DYNAMIC there"),
		about(uncloned, true, "MySQL's clones and backups copy only InnoDB, and would fail for %s"+convert),
		about(unreadable, s.Dump, "the server cannot open %s: repair or drop them"+orAccept),
		about(fragile, false, "a crash can lose rows of %s, whose engine has no transactions"+convert),
		about(memory, false, "a restart empties the MEMORY tables %s, a failover may too, and zero does not compare their rows"+convert+", or arm with --accept-uncompared"),
		about(foreign, false, "zero cannot compare the rows of %s, and backups may lack them"+convert+", or arm with --accept-uncompared"),
		about(keyless, false, "there is no primary key in %s, so a replica may scan the table for each changed row, and a large one cannot be compared: add one"))
	switch {
	case s.Dump:
		broken, err := s.brokenViews(ctx)
		return append(found, about(broken, true, "the views %s name tables, columns or functions that are gone, or that their definers may not use: repair or drop them")...), err
	case s.MySQL:
		outside, err := s.Query(ctx, "SELECT PATH FROM information_schema.INNODB_DATAFILES WHERE PATH LIKE '/%.ibd' ORDER BY 1")
		return append(found, about(slices.Concat(outside...), false, "a full backup cannot copy %s: move their tables into the data directory")...), err
	}
	return found, nil
}

// brokenViews names the views that no server can create. One that only lacks its definer gets another message from CHECK TABLE.
func (s Server) brokenViews(ctx context.Context) (broken []string, _ error) {
	const quoted = "CONCAT('`', REPLACE(TABLE_SCHEMA, '`', '``'), '`.`', REPLACE(TABLE_NAME, '`', '``'), '`')"
	views, err := s.Query(ctx, "SELECT "+quoted+" FROM information_schema.TABLES WHERE TABLE_SCHEMA"+notSystem+" AND TABLE_TYPE = 'VIEW' ORDER BY 1")
	if err != nil {
		return nil, err
	}
	for some := range slices.Chunk(slices.Concat(views...), 100) {
		results, err := s.Query(ctx, "CHECK TABLE "+strings.Join(some, ", "))
		if err != nil {
			return nil, err
		}
		for _, r := range results {
			if name, message := r[0], r[len(r)-1]; strings.Contains(message, "references invalid") {
				broken = append(broken, name)
			}
		}
	}
	return slices.Compact(broken), nil
}
