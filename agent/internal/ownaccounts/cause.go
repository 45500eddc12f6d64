package ownaccounts

import (
	"context"
	"database/sql"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/zerokeeper/zero/agent/internal/child"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/gtid"
)

// maxEvents bounds a search of the binary log.
const maxEvents = 500_000

// mark is a place in the server's binary log. The zero value is unknown.
type mark struct {
	File   string `json:"file"`
	Offset uint64 `json:"offset"`
}

// cause is what may have changed the rows.
type cause int

const (
	local       cause = iota // nothing in the binary log
	tableWrites              // as in a dump of the database mysql; the server still enforces the former accounts
	statement
)

var (
	accountStatement = regexp.MustCompile(`(?is)\b((CREATE|REPLACE|ALTER|DROP|RENAME)(\s|/\*.*?\*/)+USER|SET\s+PASSWORD|GRANT|REVOKE|DEFAULT\s+ROLE|FLUSH\b.*\bPRIVILEGES)\b`)
	grantTable       = regexp.MustCompile(`(?is)\bmysql\b.*\b(user|db|global_grants|\w+_priv)\b`)
)

func (k *Restorer) query(ctx context.Context, query string) ([]map[string]string, error) {
	return child.Query(ctx, k.admin.Conn, query)
}

// logEnd is the binary log's end, with MySQL's transactions that may lie before it and still wait for their commit.
type logEnd struct {
	mark
	committing gtid.Set
}

// owner is the thread's id after each GTID of gtid_owned.
var owner = regexp.MustCompile(`#\d+`)

func (k *Restorer) logEnd(ctx context.Context) (end logEnd, _ error) {
	show := "SHOW MASTER STATUS"
	if k.admin.Flavor == mysql.MySQL && k.admin.Version.AtLeast(8, 2) {
		show = "SHOW BINARY LOG STATUS"
	}
	status, err := k.query(ctx, show)
	if err != nil || len(status) == 0 {
		return end, err
	}
	end.File = status[0]["File"]
	if end.Offset, err = strconv.ParseUint(status[0]["Position"], 10, 64); err != nil || k.admin.Flavor != mysql.MySQL {
		return end, err
	}
	var owned string
	if err := k.admin.Conn.QueryRowContext(ctx, "SELECT @@global.gtid_owned").Scan(&owned); err != nil {
		return end, err
	}
	end.committing, err = gtid.Parse(owner.ReplaceAllString(owned, ""))
	return end, err
}

// advance moves the mark as far as the rows, which were read after end, show the binary log's effects.
func (k *Restorer) advance(end logEnd) {
	switch {
	case end.committing.Empty():
		k.kept.Mark = end.mark
	case !k.earlier.committing.Intersect(end.committing).Empty():
		return
	case k.earlier.File != "":
		k.kept.Mark = k.earlier.mark
	}
	k.earlier = end
}

// causeSince searches the binary log. What it cannot search counts as a statement.
func (k *Restorer) causeSince(ctx context.Context, from mark) (cause, error) {
	logs, err := k.query(ctx, "SHOW BINARY LOGS")
	first := slices.IndexFunc(logs, func(log map[string]string) bool { return log["Log_name"] == from.File })
	if err != nil || first < 0 {
		return statement, err
	}
	if size, err := strconv.ParseUint(logs[first]["File_size"], 10, 64); err != nil || size < from.Offset {
		return statement, err
	}
	s := search{left: maxEvents}
	for _, log := range logs[first:] {
		err := s.read(ctx, k, mark{log["Log_name"], from.Offset})
		if mysql.Answered(err) || s.left <= 0 || s.found == statement { // the server refuses an offset of a former log
			return statement, nil
		}
		if err != nil {
			return statement, fmt.Errorf("search %s for changes of accounts: %w", log["Log_name"], err)
		}
		from.Offset = 4
	}
	return s.found, nil
}

// scanEvent reads a row of SHOW BINLOG EVENTS or SHOW RELAYLOG EVENTS.
func scanEvent(rows *sql.Rows) (kind string, info []byte, err error) {
	var other []byte
	err = rows.Scan(&other, &other, &kind, &other, &other, &info)
	return kind, info, err
}

type search struct {
	found cause
	left  int // events
}

func (s *search) read(ctx context.Context, k *Restorer, from mark) error {
	rows, err := k.admin.Conn.QueryContext(ctx, "SHOW BINLOG EVENTS IN ? FROM ? LIMIT ?", from.File, from.Offset, s.left)
	if err != nil {
		return err
	}
	defer rows.Close()
	for ; rows.Next(); s.left-- {
		kind, info, err := scanEvent(rows)
		if err != nil {
			return err
		}
		switch query := strings.HasPrefix(kind, "Query"); {
		case query && accountStatement.Match(info):
			s.found = statement
		case (query || kind == "Table_map") && grantTable.Match(info):
			s.found = max(s.found, tableWrites)
		}
	}
	return rows.Err()
}
