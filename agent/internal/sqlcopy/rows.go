package sqlcopy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	driver "github.com/go-sql-driver/mysql"

	"github.com/zerokeeper/zero/agent/internal/child"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	watchPause = 500 * time.Millisecond
	watchLimit = time.Minute // for the source's answer; it also bounds the reader's wait for a source that is gone

	errDatabaseDenied    = 1044
	errNoTable           = 1146
	errDefinitionChanged = 1412
)

func isError(err error, numbers ...uint16) bool {
	refusal, ok := errors.AsType[*driver.MySQLError](err)
	return ok && slices.Contains(numbers, refusal.Number)
}

// copySnapshot copies the rows of one moment, at which the source must have had the catalog.
func (l *loader) copySnapshot(ctx context.Context, c catalog) error {
	ids, err := l.side.tableIDs(ctx)
	if err != nil {
		return err
	}
	if l.Position, err = l.reader.snapshot(ctx); err != nil {
		return err
	}
	if !l.reader.mysql {
		if l.State, err = l.reader.value(ctx, "SELECT @@global.gtid_binlog_state"); err != nil {
			return err
		}
	}
	later, err := l.readCatalog(ctx)
	if err := cmp.Or(err, c.equals(later)); err != nil {
		return err
	}
	if err := l.copyTables(ctx, c.of("SEQUENCE", "TABLE")); err != nil {
		return err
	}
	now, err := l.side.tableIDs(ctx)
	for name, id := range now {
		if before, ok := ids[name]; ok && before != id {
			return changed("the table " + name)
		}
	}
	return err
}

// tableIDs returns InnoDB's numbers of the tables and partitions. Only they show that two alike tables have swapped their names.
func (s session) tableIDs(ctx context.Context) (map[string]string, error) {
	rows, err := s.query(ctx, "SELECT name AS name, table_id AS id FROM information_schema."+s.pick("innodb_sys_tables", "innodb_tables")+
		" WHERE name NOT LIKE '%#sql%'")
	ids := map[string]string{}
	for _, row := range rows {
		ids[row["name"]] = row["id"]
	}
	return ids, err
}

// copyTables ends the reader's transaction in any case.
func (l *loader) copyTables(ctx context.Context, tables []object) error {
	id, err := l.reader.value(ctx, "SELECT CONNECTION_ID()")
	if err := cmp.Or(err, l.reader.exec(ctx, "SAVEPOINT unlocked")); err != nil {
		return err
	}
	copying, stop := context.WithCancelCause(ctx)
	var current atomic.Pointer[object]
	var watcher sync.WaitGroup
	defer watcher.Wait()
	defer stop(nil)
	watcher.Go(func() {
		stop(l.side.watch(copying, &current))
		if current.Load() == nil {
			return
		}
		// A checksum runs on without its client, and keeps its lock.
		ending, cancel := context.WithTimeout(context.WithoutCancel(ctx), watchLimit)
		defer cancel()
		_ = l.side.exec(ending, "KILL "+id) // fails for a session that has ended
	})
	for _, t := range tables {
		current.Store(&t)
		if err := l.copyTable(copying, t); isError(err, errNoTable, errDefinitionChanged) {
			return changed(t.String())
		} else if err != nil {
			return fmt.Errorf("copy %s: %w", t, cmp.Or(context.Cause(copying), err))
		}
	}
	current.Store(nil)
	return l.reader.exec(ctx, "ROLLBACK")
}

func (l *loader) copyTable(ctx context.Context, t object) error {
	if err := l.reader.exec(ctx, "SELECT 1 FROM "+t.quoted()+" LIMIT 0"); err != nil { // takes the metadata lock
		return err
	}
	now, err := l.reader.show(ctx, t)
	if err != nil {
		return err
	}
	if now.definition() != t.definition() {
		return changed(t.String())
	}
	if m := counter.FindStringSubmatch(now.text); m != nil && now.text != t.text {
		if err := child.Exec(ctx, l.to, "ALTER TABLE "+t.quoted()+m[2]); err != nil {
			return err
		}
	}
	if err := l.mirror.Fill(ctx, t.Name, t.tableType); err != nil {
		return err
	}
	return l.reader.exec(ctx, "ROLLBACK TO SAVEPOINT unlocked") // releases the lock, and fails if the transaction was lost
}

// watch fails when two looks in a row find a statement that waits for the table being read. All writes to a table queue behind
// a waiting ALTER TABLE or FLUSH TABLES. It returns nil when ctx ends, and leaves the session usable.
func (s session) watch(ctx context.Context, current *atomic.Pointer[object]) error {
	var awaited *object
	for wait.Sleep(ctx, watchPause) {
		asking, cancel := context.WithTimeout(context.WithoutCancel(ctx), watchLimit)
		waiting, err := s.query(asking, "SELECT state AS state, LEFT(info, 2000) AS info FROM information_schema.processlist "+
			"WHERE state IN ('Waiting for table metadata lock', 'Waiting for table flush') AND info NOT LIKE 'SELECT %'") // the dump's own may wait
		cancel()
		switch t := current.Load(); {
		case err != nil:
			return fmt.Errorf("watch the source: %w", err)
		case t == nil || !slices.ContainsFunc(waiting, t.mayBlock):
			awaited = nil
		case t == awaited:
			return errors.New("the dump gave way to a statement that waited for this table at the source: repeat the copy while no schema change, LOCK TABLES or FLUSH TABLES runs there")
		default:
			awaited = t
		}
	}
	return nil
}

// mayBlock reports whether a reader of the table may be why a statement of the process list waits.
func (o object) mayBlock(waiter record) bool {
	name := regexp.QuoteMeta(strings.ToValidUTF8(strings.ReplaceAll(o.Table, "`", "``"), ""))
	return waiter["state"] == "Waiting for table flush" || regexp.MustCompile(`(?i)\W`+name+`(\W|$)`).MatchString(waiter["info"])
}
