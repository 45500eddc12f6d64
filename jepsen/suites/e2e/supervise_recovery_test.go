package e2e

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

// The primary crashes with a NEXTVAL logged behind an unacknowledged commit, and refuses to truncate. A clone brings it back.
func TestSuperviseAfterAnAbortedRecovery(t *testing.T) {
	fleet.Variant(t, "TestRealAbortedStart")
	t.Parallel()
	ctx := limit(t, 10*time.Minute)
	s := startSupervised(t, ctx, testkit.FlavorMariaDB)
	s.work.Stop()
	old := s.primary(t, ctx)
	db := s.root(t, old)
	for _, statement := range []string{
		"CREATE TABLE app.tail (id INT PRIMARY KEY)", "CREATE SEQUENCE app.numbers NOCACHE", "INSERT INTO app.tail VALUES (1)",
		"SET STATEMENT sql_log_bin=0 FOR ALTER USER zero_repl ACCOUNT LOCK", "KILL USER zero_repl",
	} {
		_, err := db.ExecContext(ctx, statement)
		succeeds(t, err)
	}
	var log string
	succeeds(t, db.QueryRowContext(ctx, "SHOW STATUS LIKE 'Binlog_snapshot_file'").Scan(new(string), &log))
	logged := func() int64 {
		info, err := os.Stat(filepath.Join(old.file("mysql"), log))
		succeeds(t, err)
		return info.Size()
	}
	var writes sync.WaitGroup
	for _, write := range []string{"INSERT INTO app.tail VALUES (2)", "DO NEXTVAL(app.numbers)"} {
		before := logged()
		writes.Go(func() { _, _ = db.ExecContext(ctx, write) }) // it ends with the server
		eventually(t, ctx, settled, write, func(context.Context) error {
			if logged() == before {
				return errors.New("it is not logged")
			}
			return nil
		})
	}
	signalProcess(t, old.processes()["mariadbd"], syscall.SIGKILL)
	writes.Wait()

	eventually(t, ctx, filled, "the old primary's return", func(ctx context.Context) error {
		var rows string
		err := db.QueryRowContext(ctx, "SELECT GROUP_CONCAT(id) FROM app.tail").Scan(&rows)
		if err == nil && rows != "1" {
			err = errors.New("it has the rows " + rows + ", and only 1 was acknowledged")
		}
		return err
	})
	s.ready(t, ctx)
	if saved, err := filepath.Glob(old.file("agent/errant/errant-*")); len(saved) == 0 {
		t.Errorf("its errant transactions were not saved (%v)", err)
	}
}
