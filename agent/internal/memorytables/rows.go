package memorytables

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/agent/internal/redact"
	"github.com/zerokeeper/zero/transport/binlogevent"
	"github.com/zerokeeper/zero/transport/sqlconn"
)

const (
	// maxBytes bounds a table's rows, and the changes to undo. The servers' default for a MEMORY table is 16 MiB.
	maxBytes      = 128 << 20
	rowOverhead   = 48 // what the agent needs for a row besides its bytes
	statementSize = 256 << 10

	numDuplicate, numNoRow, numNeedsPrivilege = 1062, 1032, 1227
)

var (
	errTooLarge  = fmt.Errorf("it has more than %d MiB of rows", maxBytes>>20)
	errDuplicate = errors.New("two of its rows have the same key")
	errPrivilege = errors.New("the agent's account lacks BINLOG REPLAY: run again what zeroagent init --print-sql prints")
)

// rows counts the copies of each row, because a table needs no key.
type rows map[string]int

func (r rows) remove(row string) (found bool) {
	found = r[row] > 0
	if r[row] > 1 {
		r[row]--
	} else {
		delete(r, row)
	}
	return found
}

// undo takes changes back, the last one first. It reports whether every row was as the changes have left it.
func (r rows) undo(changes []change) (exact bool) {
	exact = true
	for _, c := range slices.Backward(changes) {
		if c.after != "" && !r.remove(c.after) {
			exact = false
		}
		if c.before != "" {
			r[c.before]++
		}
	}
	return exact
}

// read returns a table's rows. The session's time zone is UTC.
func (l layout) read(ctx context.Context, c *core.Session) (rows, error) {
	selected := make([]string, len(l.columns))
	for i, column := range l.columns {
		selected[i] = column.selected
	}
	answer, err := c.Conn.QueryContext(ctx, "SELECT "+strings.Join(selected, ", ")+" FROM "+l.name.quoted())
	if err != nil {
		return nil, fmt.Errorf("read its rows: %w", redact.Statement(err))
	}
	all, size := rows{}, 0
	err = sqlconn.Each(answer, func(_ []string, values []sql.RawBytes) error {
		row := l.bitmap()
		for i, column := range l.columns {
			if values[i] == nil {
				row[i/8] |= 1 << (i % 8)
				continue
			}
			value, err := column.encode(string(values[i]))
			if err != nil {
				return err
			}
			row = column.put(row, value)
		}
		if size += len(row) + rowOverhead; size > maxBytes {
			return errTooLarge
		}
		all[string(row)]++
		return nil
	})
	return all, redact.Statement(err)
}

// table is a MEMORY table of the agent's server, whose applier changes nothing meanwhile.
type table struct {
	layout
	reader, writer *core.Session
	unfenced       func(write func() error) error
}

// exec names only the number of a refusal, whose text can quote a row.
func (t table) exec(ctx context.Context, statement string) error {
	_, err := t.writer.Conn.ExecContext(ctx, statement)
	switch n := core.ErrNumber(err); n {
	case 0:
		return err
	case numDuplicate:
		return errDuplicate
	case numNeedsPrivilege:
		return errPrivilege
	default:
		return fmt.Errorf("the server refuses a BINLOG statement with error %d", n)
	}
}

// open must come before any SELECT. A server logs a TRUNCATE when it first opens a MEMORY table after its start, which is an errant
// transaction. MariaDB omits it in a session without the binary log. On MySQL the primary adopts its GTID.
func (t table) open(ctx context.Context) error {
	// MySQL takes the format description for that of a log without GTIDs.
	for _, statement := range []string{formatStatement(), "SET SESSION sql_log_bin = 0, lock_wait_timeout = 2 /*!80000 , gtid_next = 'AUTOMATIC' */"} {
		if err := t.exec(ctx, statement); err != nil {
			return err
		}
	}
	return t.unfenced(func() error { return t.exec(ctx, t.statement(binlogevent.WriteRows, nil)) })
}

// replace turns the table's rows from have into want, and reads them back.
func (t table) replace(ctx context.Context, have, want rows) error {
	if maps.Equal(have, want) {
		return nil
	}
	err := t.unfenced(func() error {
		if err := t.write(ctx, binlogevent.DeleteRows, have, want); err != nil {
			return err
		}
		return t.write(ctx, binlogevent.WriteRows, want, have)
	})
	if err != nil {
		return err
	}
	if have, err = t.read(ctx, t.reader); err == nil && !maps.Equal(have, want) {
		err = errors.New("the server has stored other values than the agent has sent")
	}
	return err
}

// write inserts or deletes the rows of these that exceed those of others.
func (t table) write(ctx context.Context, kind byte, these, others rows) error {
	var batch []byte
	for row, copies := range these {
		for range copies - others[row] {
			if batch = append(batch, row...); len(batch) < statementSize {
				continue
			}
			if err := t.exec(ctx, t.statement(kind, batch)); err != nil {
				return err
			}
			batch = batch[:0]
		}
	}
	if len(batch) == 0 {
		return nil
	}
	return t.exec(ctx, t.statement(kind, batch))
}
