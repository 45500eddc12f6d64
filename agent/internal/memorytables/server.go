package memorytables

import (
	"context"
	"database/sql"
	"errors"

	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/transport/gtid"
)

var errNotMemory = errors.New("it is no MEMORY table")

// dial logs in with the account of comparisons, because the agent's own sees no table. The server ends the session of an agent that
// hangs, and with it any lock.
func (t *Tables) dial(ctx context.Context, address string) (_ *core.Session, end func(), _ error) {
	conn, end, err := core.DialVerify(ctx, t.shared, address)
	if err != nil {
		return nil, nil, err
	}
	c := session(conn)
	idle := "5"
	if address == t.shared.Address() {
		idle = "120"
	}
	if err := c.Exec(ctx, "prepare the session", "SET SESSION time_zone = '+00:00', lock_wait_timeout = 1, net_write_timeout = 5, wait_timeout = "+idle); err != nil {
		end()
		return nil, nil, err
	}
	return c, end, nil
}

func session(conn *sql.Conn) *core.Session { return &core.Session{Conn: conn, Timeout: workLimit} }

// list returns the server's MEMORY tables. These columns of information_schema open no table.
func (t *Tables) list(ctx context.Context) (names []Name, _ error) {
	c, end, err := t.dial(ctx, t.shared.Address())
	if err != nil {
		return nil, err
	}
	defer end()
	err = c.Each(ctx, "list the MEMORY tables", `SELECT TABLE_SCHEMA AS db, TABLE_NAME AS name FROM information_schema.TABLES
WHERE TABLE_SCHEMA NOT IN ('information_schema', 'performance_schema') AND ENGINE = 'MEMORY'`, func(r core.Record) error {
		names = append(names, Name{r["db"], r["name"]})
		return nil
	})
	return names, err
}

// engineOf returns "" if there is no such table.
func engineOf(ctx context.Context, c *core.Session, name Name) (string, error) {
	found, err := c.Query(ctx, "read its engine", "SELECT ENGINE AS engine FROM information_schema.TABLES WHERE TABLE_SCHEMA = ? AND TABLE_NAME = ?", name.Database, name.Table)
	if err != nil || len(found) == 0 {
		return "", err
	}
	return found[0]["engine"], nil
}

// withTable opens a table. c is the session of an operation that has the server's change lock. The record learns of a table that
// is gone or has another engine, in case the binary log has not shown that.
func (t *Tables) withTable(ctx context.Context, c *core.Session, name Name, use func(table) error) error {
	reader, endReader, err := t.dial(ctx, t.shared.Address())
	if err != nil {
		return err
	}
	defer endReader()
	if engine, err := engineOf(ctx, reader, name); err != nil {
		return err
	} else if engine != "MEMORY" {
		return errors.Join(errNotMemory, t.update(ctx, func(r *record) error {
			r.Doubts.leftMemory(name)
			if engine == "" {
				delete(r.Doubts, name)
			}
			return nil
		}))
	}
	m := table{layout: layout{name: name}, reader: reader}
	err = reader.Each(ctx, "read its columns", columnsQuery, func(r core.Record) error {
		column, err := columnOf(r)
		m.columns = append(m.columns, column)
		return err
	}, name.Database, name.Table)
	if err != nil {
		return err
	}
	writer, endWriter, err := core.DialOwn(ctx, t.shared, t.shared.Cfg.User, t.shared.Cfg.Password)
	if err != nil {
		return err
	}
	defer endWriter()
	m.writer = session(writer)
	if m.unfenced, err = t.unfencing(ctx, c, reader); err != nil {
		return err
	}
	if err := m.open(ctx); err != nil {
		return err
	}
	return use(m)
}

// unfencing returns the function within which the agent may write. MariaDB's read_only does not stop it.
func (t *Tables) unfencing(ctx context.Context, c, reader *core.Session) (func(write func() error) error, error) {
	if t.shared.Flavor() != core.MySQL {
		return func(write func() error) error { return write() }, nil
	}
	enabled, err := reader.Query(ctx, "look for events", "SELECT 1 FROM information_schema.EVENTS WHERE STATUS = 'ENABLED' LIMIT 1")
	unfenced := t.Server.MySQL().Unfenced
	if len(enabled) == 0 {
		unfenced = t.Server.MySQL().UnfencedWithoutEvents
	}
	// Each statement has its timeout, and a lifted fence must return.
	return func(write func() error) error { return unfenced(context.WithoutCancel(ctx), c, write) }, err
}

// openAll opens MariaDB's tables before the applier or a reader does. MySQL logs its TRUNCATE whoever comes first.
func (t *Tables) openAll(ctx context.Context, names []Name) error {
	if len(names) == 0 || t.shared.Flavor() == core.MySQL {
		return nil
	}
	return t.shared.Change(ctx, "opening the MEMORY tables", func(c *core.Session) (failures error) {
		for _, name := range names {
			failures = errors.Join(failures, t.withTable(ctx, c, name, func(table) error { return nil }))
		}
		return failures
	})
}

// positionOf returns the transactions that a server has logged, or those that it has applied.
func (t *Tables) positionOf(ctx context.Context, c *core.Session, onMariaDB string) (gtid.Set, error) {
	variable := onMariaDB
	if t.shared.Flavor() == core.MySQL {
		variable = "gtid_executed"
	}
	text, err := c.Value(ctx, "read the position", "SELECT @@global."+variable)
	if err != nil {
		return gtid.Set{}, err
	}
	return gtid.Parse(text)
}

// startApplier starts a replica's stopped applier, unless the receiver is stopped too: MariaDB would then delete its relay log.
// It leaves a standby's channel alone, whose start needs the lease.
func (t *Tables) startApplier(ctx context.Context) error {
	ctx, cancel := t.shared.Detached(ctx)
	defer cancel()
	c, err := t.shared.WorkSession(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	if r, err := c.SingleSource(ctx); err != nil || !r.ReceiverRuns() {
		return err
	}
	return c.Exec(ctx, "start applying", "START REPLICA SQL_THREAD")
}
