package restore

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/zerokeeper/zero/agent/internal/redact"
	"github.com/zerokeeper/zero/transport/sqlquote"
)

// ErrTable means that a restored table fails CHECK TABLE.
var ErrTable = errors.New("a restored table is damaged")

// Table is a table that has passed CHECK TABLE.
type Table struct {
	Schema string `json:"schema"`
	Name   string `json:"name"`
	Rows   int64  `json:"rows"`
}

// checkTables checks and counts the tables outside the server's own schemas.
func (s session) checkTables(ctx context.Context) (tables []Table, err error) {
	names, err := s.query(ctx, "SELECT table_schema AS s, table_name AS n FROM information_schema.tables WHERE table_type <> 'VIEW' "+
		"AND table_schema NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema') ORDER BY 1, 2")
	if err != nil {
		return nil, err
	}
	for i, row := range names {
		s.meter.set(int64(i), int64(len(names)))
		t := Table{Schema: row["s"], Name: row["n"]}
		name := sqlquote.Name(t.Schema) + "." + sqlquote.Name(t.Name)
		messages, err := s.query(ctx, "CHECK TABLE "+name)
		if err != nil {
			return nil, err
		}
		for _, m := range messages {
			if strings.EqualFold(m["Msg_type"], "error") {
				return nil, fmt.Errorf("%w: %s: %s", ErrTable, name, redact.Text(m["Msg_text"]))
			}
		}
		if err := s.conn.QueryRowContext(ctx, "SELECT COUNT(*) FROM "+name).Scan(&t.Rows); err != nil {
			return nil, fmt.Errorf("count the rows of %s: %w", name, err)
		}
		tables = append(tables, t)
	}
	return tables, nil
}
