package recenttables

import (
	"context"
	"database/sql"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// dictionary reads InnoDB's own lists, which need only the PROCESS privilege and open no table. They name a table as its
// files do: DIRECTORY/FILE.
type dictionary struct{ conn *sql.Conn }

// addCascades adds the tables that foreign keys change with those found, because the binary log does not name them.
func (d dictionary) addCascades(ctx context.Context, found names) error {
	const cascadesOrSetsNull = "type & 15"
	pairs, err := d.column(ctx, "SELECT DISTINCT BINARY CONCAT(ref_name, ' ', for_name) FROM information_schema.innodb_sys_foreign WHERE "+cascadesOrSetsNull)
	if err != nil {
		return fmt.Errorf("list the foreign keys: %w", err)
	}
	children := map[string][]string{}
	for _, pair := range pairs {
		parent, child, _ := strings.Cut(pair, " ")
		if parent, err = d.decode(ctx, parent); err != nil {
			return err
		}
		if child, err = d.decode(ctx, child); err != nil {
			return err
		}
		children[parent] = append(children[parent], child)
	}
	for queue := slices.Collect(maps.Keys(found)); len(queue) > 0; queue = queue[1:] {
		for _, child := range children[queue[0]] {
			if !found[child] {
				found[child], queue = true, append(queue, child)
			}
		}
	}
	return nil
}

// addByFiles adds the tables whose files have changed since a time, and those whose files cannot show that.
func (d dictionary) addByFiles(ctx context.Context, dataDir string, since time.Time, found names) error {
	files, err := changedFiles(ctx, dataDir, since)
	if err != nil {
		return err
	}
	shared, err := d.column(ctx, "SELECT name FROM information_schema.innodb_sys_tables WHERE space=0 AND name LIKE '%/%'")
	if err != nil {
		return fmt.Errorf("list the tables in the system tablespace: %w", err)
	}
	for _, stored := range append(files, shared...) {
		name, err := d.decode(ctx, stored)
		if err != nil {
			return err
		}
		found[name] = true
	}
	return nil
}

// decode turns DIRECTORY/FILE into DATABASE.NAME. A # begins the name of a partition, and an @ an encoded character.
func (d dictionary) decode(ctx context.Context, stored string) (name string, _ error) {
	stored, _, _ = strings.Cut(stored, "#")
	database, table, _ := strings.Cut(stored, "/")
	if !strings.Contains(stored, "@") {
		return database + "." + table, nil
	}
	plain := func(part string) string { // @@@ follows a name that Windows reserves, such as aux
		return fmt.Sprintf("CONVERT(CONVERT(x'%x' USING filename) USING utf8mb4)", strings.TrimSuffix(part, "@@@"))
	}
	if err := d.conn.QueryRowContext(ctx, "SELECT BINARY CONCAT("+plain(database)+", '.', "+plain(table)+")").Scan(&name); err != nil {
		return "", fmt.Errorf("decode the file name %s: %w", stored, err)
	}
	return name, nil
}

func (d dictionary) column(ctx context.Context, query string) (values []string, _ error) {
	rows, err := d.conn.QueryContext(ctx, query)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	for rows.Next() {
		var value string
		if err := rows.Scan(&value); err != nil {
			return nil, err
		}
		values = append(values, value)
	}
	return values, rows.Err()
}
