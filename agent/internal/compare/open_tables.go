package compare

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	driver "github.com/go-sql-driver/mysql"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/clip"
	"github.com/zerokeeper/zero/transport/sqlquote"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	maxOpenError = 150 // bytes
	// discarded is the error of a table whose tablespace an operator is replacing.
	discarded                   = 1814
	noSuchTable, noSuchDatabase = 1146, 1049
)

// Opener finds the InnoDB tables of one server that do not open, as when a file is missing or its first pages are corrupt.
// Such a replica replicates well until a transaction touches the table. Opener reads no rows, so only a comparison finds the
// damage of a later page. It leaves other engines out, because opening their tables can repair them, or connect elsewhere.
type Opener struct {
	Logins  Logins
	Address string

	damaged map[object]string
	// MySQL aborts when it reads a corrupt page. The next start must not end the same way, so the table at which a session
	// has ended is left out until one pass is complete.
	cutOff map[object]bool
}

// OpenAll tries every table. It returns the errors of at most api.MaxDamaged tables, by schema.name. If it finds no
// damage but could not try a table, as behind a lock, it fails.
func (o *Opener) OpenAll(ctx context.Context) (map[string]string, error) {
	return o.open(ctx, func(s *server) (tables []object, _ error) {
		schemas, err := s.schemas(ctx)
		if err != nil {
			return nil, err
		}
		for _, schema := range schemas { // one statement for all could exceed statementLimit
			rows, err := s.rows(ctx, "SELECT table_name"+usersTables+" AND engine='InnoDB' AND table_schema="+quote(schema))
			if err != nil {
				return nil, err
			}
			for _, r := range rows {
				tables = append(tables, object{schema, r[0], kindTable})
			}
		}
		return tables, nil
	})
}

// OpenDamaged tries the tables of the last result again.
func (o *Opener) OpenDamaged(ctx context.Context) (map[string]string, error) {
	return o.open(ctx, func(*server) ([]object, error) { return slices.Collect(maps.Keys(o.damaged)), nil })
}

func (o *Opener) open(ctx context.Context, list func(*server) ([]object, error)) (map[string]string, error) {
	s := &server{address: o.Address}
	defer s.close(ctx, o.Logins)
	if err := s.open(ctx, o.Logins); err != nil {
		return nil, err
	}
	tables, err := list(s)
	if err != nil {
		return nil, err
	}
	slices.SortFunc(tables, object.compare) // servers with the same damage then name the same tables
	found, byName := map[object]string{}, map[string]string{}
	var unknown error // the first answer that shows neither damage nor a sound table
	for _, table := range tables {
		fault, err := o.fault(ctx, s, table)
		if _, answered := errors.AsType[*driver.MySQLError](err); answered {
			fault, unknown = o.damaged[table], cmp.Or(unknown, fmt.Errorf("open %s: %w", table, err))
		} else if err != nil {
			return nil, err
		}
		if fault != "" {
			found[table], byName[table.String()] = fault, fault
		}
		if len(found) == api.MaxDamaged {
			break
		}
	}
	o.damaged, o.cutOff = found, nil
	if s.mysql {
		files, err := o.missingFiles(ctx)
		unknown = cmp.Or(unknown, err)
		for _, name := range files {
			if len(byName) < api.MaxDamaged && byName[name] == "" {
				byName[name] = "a tablespace without a file"
			}
		}
	}
	if len(byName) > 0 { // known damage must not wait for the rest
		return byName, nil
	}
	return nil, unknown
}

// missingFiles lists MySQL's tablespaces that have no file, as schema.name. The dictionary alone shows them for a FULLTEXT index,
// whose table opens and whose first search aborts the server, and for a partition, whose table seems not to exist.
func (o *Opener) missingFiles(ctx context.Context) (names []string, _ error) {
	conn, end, err := o.Logins.DialAgent(ctx) // the dictionary needs PROCESS
	if err != nil {
		return nil, err
	}
	defer end()
	s := &server{address: o.Address, conn: conn, mysql: true}
	query := s.within(statementLimit, "SELECT REPLACE(name, '/', '.') FROM information_schema.innodb_tablespaces "+
		"WHERE space_type='Single' AND state='normal' AND file_size=0 AND name NOT LIKE '%/#sql%' ORDER BY 1")
	first, err := s.rows(ctx, query)
	if err != nil || len(first) == 0 {
		return nil, err
	}
	if !wait.Sleep(ctx, time.Second) { // DDL lists a tablespace for a moment without its file
		return nil, ctx.Err()
	}
	lacked := map[string]bool{}
	for _, row := range first {
		lacked[row[0]] = true
	}
	err = s.each(ctx, query, func(_, row []string) {
		if lacked[row[0]] {
			names = append(names, row[0])
		}
	})
	return names, err
}

// fault returns why a table does not open, or "". It then pauses for as long as the server has worked.
func (o *Opener) fault(ctx context.Context, s *server, table object) (string, error) {
	if o.cutOff[table] {
		return o.damaged[table], nil
	}
	begin := time.Now()
	err := s.exec(ctx, "SELECT 1 FROM "+sqlquote.Name(table.Schema)+"."+sqlquote.Name(table.Name)+" LIMIT 0")
	if !wait.Sleep(ctx, time.Since(begin)) {
		return "", ctx.Err()
	}
	answer, answered := errors.AsType[*driver.MySQLError](err)
	switch {
	case err != nil && !answered:
		if o.cutOff == nil {
			o.cutOff = map[object]bool{}
		}
		o.cutOff[table] = true
		return "", err
	case err != nil && damaged(err) && answer.Number != discarded:
		return clip.Marked(answer.Error(), maxOpenError), nil
	case isOneOf(err, []uint16{discarded, noSuchTable, noSuchDatabase}):
		return "", nil
	}
	return "", err
}
