package restore

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/zerokeeper/zero/agent/internal/atrest"
	"github.com/zerokeeper/zero/agent/internal/mysqld"
	"github.com/zerokeeper/zero/agent/internal/omittedtables"
	"github.com/zerokeeper/zero/transport/gtid"
	"github.com/zerokeeper/zero/transport/wait"
)

// mySQL restores a backup that CLONE LOCAL has taken.
type mySQL struct {
	program mysqld.Program
	keys    *atrest.Keyring // of the private server; may be nil
}

func (mySQL) extract(ctx context.Context, stream io.Reader, dir string) error {
	return mysqld.Unpack(ctx, stream, dir)
}

// prepare has no log to apply, because the backup's copy has been started once.
func (mySQL) prepare(_ context.Context, s *stage, t *settings) error {
	_, memory, err := omittedtables.OtherEngines(s.path(dataDir))
	if err != nil {
		return err
	}
	t.warnOfMemory(omittedtables.Names(memory))
	options := t.options(slices.Collect(maps.Keys(t.Options)))
	return errors.Join(t.writeZone(s), t.writeOptionFile(s.path(dataDir), options, innoDBDirectories))
}

func (f mySQL) serve(ctx context.Context, s *stage, zone string, options []string, work func(context.Context, session) error) error {
	if info, err := os.Stat(s.path(relayLog)); err != nil {
		return err
	} else if info.Size() > 0 { // the server cannot start its relay log after an empty file
		if err := errors.Join(s.indexRelayLog(), withhold(s.path(relayLog))); err != nil {
			return err
		}
	} else if err := os.Remove(s.path(relayLog)); err != nil {
		return err
	}
	private := mysqld.Private{Program: f.program, Data: s.path(dataDir), Defaults: filepath.Join(s.path(dataDir), OptionFile), Zone: zone, Keys: f.keys, Options: options}
	return private.Visit(ctx, func(ctx context.Context, conn *sql.Conn) error { return work(ctx, session{conn: conn}) })
}

func (f mySQL) hostOptions(ctx context.Context) (map[string]string, error) {
	return f.program.HostOptions(ctx)
}

// replay applies the whole file. START REPLICA UNTIL would run past a target with a tag.
func (f mySQL) replay(ctx context.Context, db session, c replayRange) error {
	before, err := mysqld.Executed(ctx, db.conn)
	if err != nil {
		return err
	}
	if !before.Equal(c.from) {
		return fmt.Errorf("%w: the backup's data is at %q, and its manifest says %q", ErrReplay, before, c.from)
	}
	if c.transactions > 0 {
		if err := f.apply(ctx, db, c); err != nil {
			return err
		}
	}
	if err := mysqld.AddPurged(ctx, db.conn, c.unlogged); err != nil {
		return err
	}
	after, err := mysqld.Executed(ctx, db.conn)
	if err != nil {
		return err
	}
	if applied := int64(after.Minus(before).Minus(c.unlogged).Count()); !after.Equal(c.to) || applied != c.transactions {
		return fmt.Errorf("%w: the server is at %q after %d transactions, and not at %q after %d", ErrReplay, after, applied, c.to, c.transactions)
	}
	return nil
}

// workersLag is how long the workers may show no progress after the status has passed the end of the file.
const workersLag = 3 * time.Second

// apply runs the applier until it has the target, or has passed the end of the file.
// The applier needs a source's name. The thread that would connect to a source never starts.
func (f mySQL) apply(ctx context.Context, db session, c replayRange) error {
	if err := db.exec(ctx, "CHANGE REPLICATION SOURCE TO SOURCE_HOST='none.invalid', RELAY_LOG_FILE='../"+relayLog+"', RELAY_LOG_POS=4"); err != nil {
		return err
	}
	if err := release(c.file); err != nil {
		return err
	}
	info, err := os.Stat(c.file)
	if err != nil {
		return err
	}
	if err := db.serialForMemory(ctx); err != nil {
		return err
	}
	size := info.Size()
	for hollow := (memoryFilter{db: db, until: size}); ; {
		stop := c.pauses.next(hollow.until)
		status, err := f.applyUntil(ctx, db, c, stop, size)
		done, _ := strconv.ParseInt(status["Relay_Log_Pos"], 10, 64) // workers may have run past the stop
		switch {
		case err != nil:
			return err
		case hollow.until < size && (status == nil || done > hollow.until):
			return fmt.Errorf("%w: the applier has run past the end of the filter for MEMORY tables", ErrReplay)
		case status == nil:
			return c.pauses.at(ctx, db, size)
		case status["Last_SQL_Error"] != "" || stop == size:
			if added, err := hollow.add(ctx, status, c.file, size); !added || err != nil {
				return errors.Join(applierFailure(ctx, db, status["Last_SQL_Errno"], status["Last_SQL_Error"]), err)
			}
			continue
		case stop == hollow.until:
			if err := hollow.set(ctx, nil, size); err != nil {
				return err
			}
		}
		if err := c.pauses.at(ctx, db, max(stop, done)); err != nil {
			return err
		}
	}
}

// applyUntil returns the status of an applier that has failed or has stopped at an offset, and nil at the end of the file.
func (mySQL) applyUntil(ctx context.Context, db session, c replayRange, until, size int64) (map[string]string, error) {
	start := "START REPLICA SQL_THREAD"
	if until < size {
		start += fmt.Sprintf(" UNTIL RELAY_LOG_FILE='%s', RELAY_LOG_POS=%d", relayLog, until)
	}
	if err := db.exec(ctx, start); err != nil {
		return nil, err
	}
	had, moved := "", time.Now()
	pauses := wait.Backoff{Min: time.Millisecond, Max: pollInterval}
	for {
		rows, err := db.query(ctx, "SHOW REPLICA STATUS")
		if err != nil || len(rows) != 1 {
			return nil, errors.Join(fmt.Errorf("%w: the applier has no status", ErrReplay), err)
		}
		status := rows[0]
		done, _ := strconv.ParseInt(status["Relay_Log_Pos"], 10, 64) // the other conditions stand in for a missing offset
		executed, _ := gtid.Parse(status["Executed_Gtid_Set"])       // an unknown set covers nothing
		passed := done >= size || status["Relay_Log_File"] != relayLog
		if !passed || had != status["Executed_Gtid_Set"] {
			had, moved = status["Executed_Gtid_Set"], time.Now()
		}
		switch {
		case status["Replica_SQL_Running"] != "Yes":
			return status, nil
		case executed.Covers(c.to.Minus(c.unlogged)), time.Since(moved) > workersLag:
			return nil, db.exec(ctx, "STOP REPLICA")
		}
		db.meter.set(done, size)
		if !wait.Sleep(ctx, pauses.Next()) {
			return nil, context.Cause(ctx)
		}
	}
}

// applierFailure asks the workers for the cause, because their coordinator only points to them.
// Error 3030 comes last, because it only says that another worker has failed.
func applierFailure(ctx context.Context, db session, errno, why string) error {
	workers, err := db.query(ctx, "SELECT last_error_number AS errno, last_error_message AS why FROM performance_schema.replication_applier_status_by_worker "+
		"WHERE last_error_number <> 0 ORDER BY last_error_number = 3030")
	if len(workers) > 0 {
		errno, why = workers[0]["errno"], workers[0]["why"]
	}
	reached, readErr := mysqld.Executed(ctx, db.conn)
	return errors.Join(replayFailure(reached.String(), errno, why), err, readErr)
}
