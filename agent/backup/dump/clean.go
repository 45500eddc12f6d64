package dump

import (
	"context"
	"database/sql"
	"fmt"
	"regexp"
	"strings"

	"github.com/zerokeeper/zero/transport/series"
)

const incompleteMark = "incomplete restore "

// partialName matches the names of dumper.partial.
var partialName = regexp.MustCompile(`^zero_partial_[a-z2-7]{8}_\d+$`)

// Clean drops what failed loads under a name have left, and returns the statements that it ran, or with dryRun would run.
// It drops the partial tables of the name's database. If the name is a database that a load created and that holds nothing
// else, it drops that too. A load that still runs there fails, and names no table.
func Clean(ctx context.Context, to *sql.Conn, as Name, dryRun bool) (statements []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, statementTimeout)
	defer cancel()
	out := &script{sink: loadInto(to)}
	out.mysql, out.err = isMySQL(ctx, to)
	out.send(ctx, "SET NAMES utf8mb4, foreign_key_checks=0, lock_wait_timeout=60, "+sessionMode)
	out.sendIf(ctx, series.WritableSQL, "DO 0", readOnly)
	if out.err != nil {
		return nil, fmt.Errorf("clean up %s: %w", as, out.err)
	}
	if statements, err = leftovers(ctx, source{to}, as, out.mysql); err != nil || dryRun {
		return statements, err
	}
	for i, text := range statements {
		out.send(ctx, text)
		if out.err != nil {
			return statements[:i], fmt.Errorf("%s: %w", text, out.err)
		}
	}
	return statements, nil
}

func leftovers(ctx context.Context, server source, as Name, mysql bool) (statements []string, err error) {
	objects, err := server.all(ctx, fmt.Sprintf("SELECT table_name AS name, table_type AS type FROM information_schema.tables WHERE table_schema = %s ORDER BY 1", literal(as.Database)))
	if err != nil {
		return nil, err
	}
	others := 0
	for _, o := range objects {
		switch {
		case partialName.MatchString(o["name"]) && o["type"] != "VIEW":
			statements = append(statements, "DROP TABLE "+Name{as.Database, o["name"]}.sql())
		case o["type"] != "SEQUENCE": // a load names its sequences before its tables
			others++
		}
	}
	if as.Table != "" || others > 0 {
		return statements, nil
	}
	comment := "schema_comment"
	if mysql {
		comment = "''"
	}
	bare, err := server.all(ctx, fmt.Sprintf("SELECT %s AS comment FROM information_schema.schemata WHERE schema_name = %s"+
		" AND NOT EXISTS (SELECT 1 FROM information_schema.routines WHERE routine_schema = %[2]s)"+
		" AND NOT EXISTS (SELECT 1 FROM information_schema.events WHERE event_schema = %[2]s)", comment, literal(as.Database)))
	if err != nil {
		return nil, err
	}
	// MySQL's databases have no comment, so there the operator's word must do.
	if len(bare) == 1 && (mysql || strings.HasPrefix(bare[0]["comment"], incompleteMark)) {
		statements = append(statements, "DROP DATABASE "+as.sql())
	}
	return statements, nil
}
