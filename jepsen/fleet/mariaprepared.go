package fleet

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit"
)

// HoldPrepared brings a replica's parallel workers to a stand behind one slow transaction, as any mix of long and short
// transactions does for a moment. It creates the table app.held on the primary. Until release, the replica has:
//
//   - the committed row 1, and the prepared XA transaction 'early', which inserts row 2
//   - waiting behind the update of row 1: the insert of row 3, and the XA PREPARE of 'late', which inserts row 4
//
// release lets the replica go on, and commits both XA transactions on the primary.
func (m *Maria) HoldPrepared(ctx context.Context, primary *Maria) (release func() error, err error) {
	prepare := func(name string, id int) error { // the transaction outlives its session
		return primary.Exec(ctx, fmt.Sprintf("XA START '%s'; INSERT INTO app.held VALUES (%d, '%[1]s'); XA END '%[1]s'; XA PREPARE '%[1]s'", name, id))
	}
	configuring, cancel := context.WithTimeout(ctx, ReplicationTimeout)
	defer cancel()
	if err := errors.Join(
		testkit.Poll(configuring, 50*time.Millisecond, func(ctx context.Context) error { // an agent may start the thread in between
			return m.Exec(ctx, "STOP SLAVE SQL_THREAD", "SET GLOBAL slave_parallel_threads=8, slave_parallel_mode=optimistic, innodb_lock_wait_timeout=600", "START SLAVE SQL_THREAD")
		}),
		primary.Exec(ctx, "CREATE TABLE app.held (id INT PRIMARY KEY, v TEXT)", "INSERT INTO app.held VALUES (1, 'old')"),
		prepare("early", 2), m.WaitCaughtUp(ctx, primary),
	); err != nil {
		return nil, err
	}
	reader, err := m.DB().BeginTx(ctx, nil)
	if err != nil {
		return nil, err
	}
	_, err = reader.ExecContext(ctx, "SELECT id FROM app.held WHERE id = 1 LOCK IN SHARE MODE")
	err = errors.Join(err, primary.Exec(ctx, "UPDATE app.held SET v = 'slow' WHERE id = 1", "INSERT INTO app.held VALUES (3, 'quick')"), prepare("late", 4))
	if err == nil {
		waiting, cancel := context.WithTimeout(ctx, ReplicationTimeout)
		defer cancel()
		err = testkit.Poll(waiting, 50*time.Millisecond, func(ctx context.Context) error {
			n, err := m.Value(ctx, "SELECT COUNT(*) FROM information_schema.processlist WHERE state LIKE 'Waiting for prior transaction to commit%'")
			if err == nil && n != "2" {
				err = fmt.Errorf("%s workers wait for their turn, want 2", n)
			}
			return err
		})
	}
	if err != nil {
		return nil, errors.Join(err, reader.Rollback())
	}
	return func() error {
		return errors.Join(reader.Rollback(), primary.Exec(ctx, "XA COMMIT 'early'", "XA COMMIT 'late'"))
	}, nil
}
