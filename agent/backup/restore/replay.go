package restore

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"strconv"
	"time"

	driver "github.com/go-sql-driver/mysql"

	"github.com/zerokeeper/zero/agent/backup/binlog"
	"github.com/zerokeeper/zero/agent/internal/redact"
	"github.com/zerokeeper/zero/agent/mariabackup"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/wait"
)

// ErrReplay means that the private server did not apply exactly the planned transactions.
var ErrReplay = errors.New("applying the binary logs failed")

var errPreparedLock = errors.New("a prepared XA transaction locks such a table: choose a target after that transaction's end")

// replay applies a file on MariaDB, and compares the server's own record with the position and the count that the file should give.
func (s session) replay(ctx context.Context, from, to mysql.GTIDPos, c replayRange) error {
	if err := s.exec(ctx, "SET GLOBAL gtid_slave_pos='"+from.String()+"'"); err != nil {
		return err
	}
	locked := s.adoptRemoteTables(ctx)
	if locked != nil && !errors.Is(locked, errPreparedLock) {
		return locked
	}
	var applied int64
	if c.transactions > 0 {
		var err error
		if applied, err = s.apply(ctx, c.file, c.pauses); err != nil {
			return err
		}
	}
	if locked != nil { // the log may have ended the XA transaction
		if err := s.adoptRemoteTables(ctx); err != nil {
			return err
		}
	}
	var text string
	if err := s.conn.QueryRowContext(ctx, "SELECT @@gtid_slave_pos").Scan(&text); err != nil {
		return err
	}
	if pos, err := mysql.ParseGTIDPos(text); err != nil || !maps.Equal(pos, to) || applied != c.transactions {
		return fmt.Errorf("%w: the server is at %q after %d transactions, and not at %q after %d", ErrReplay, text, applied, to, c.transactions)
	}
	return nil
}

func (s session) adoptRemoteTables(ctx context.Context) error {
	const lockWaitTimeout = 1205
	_, err := s.conn.ExecContext(ctx, mariabackup.AdoptRemoteTables)
	if refusal, ok := errors.AsType[*driver.MySQLError](err); ok && refusal.Number == lockWaitTimeout {
		err = errPreparedLock
	}
	if err != nil {
		return fmt.Errorf("rebuild the tables that had a DATA DIRECTORY: %w", err)
	}
	return nil
}

// apply runs the applier to the end of the relay log, and returns the applier's count of transactions.
// The applier needs a source's name. The thread that would connect to a source never starts.
func (s session) apply(ctx context.Context, file string, pauses *liveCheck) (applied int64, err error) {
	log, err := os.Open(file)
	if err != nil {
		return 0, err
	}
	defer log.Close()
	info, err := log.Stat()
	if err != nil {
		return 0, err
	}
	hollow := skippedMemoryTables{db: s}
	if err := errors.Join(
		s.conn.QueryRowContext(ctx, "SELECT IFNULL(@@replicate_ignore_table, '')").Scan(&hollow.own),
		s.exec(ctx, "CHANGE MASTER TO MASTER_HOST='none.invalid', MASTER_USE_GTID=no, RELAY_LOG_FILE='../"+relayLog+"', RELAY_LOG_POS=4"),
	); err != nil {
		return 0, err
	}
	for size, until := info.Size(), info.Size(); ; {
		stop := pauses.next(until)
		status, err := s.applyUntil(ctx, stop, size)
		if err == nil && status["Last_SQL_Error"] == "" {
			err = pauses.at(ctx, s, stop)
		}
		if err != nil {
			return 0, err
		}
		switch why := status["Last_SQL_Error"]; {
		case why != "":
			if added, err := hollow.add(ctx, why); !added || err != nil {
				return 0, errors.Join(replayFailure(status["Gtid_Slave_Pos"], status["Last_SQL_Errno"], why), err)
			}
			applied-- // the applier counts the failed transaction again
			// The filter ends before the next change of the schema. It would skip that change, and the name may then be another table's.
			until, err = nextDDL(log, status, size)
		case stop < until:
		case until < size:
			until, err = size, hollow.set(ctx, nil)
		default:
			for _, kind := range []string{"DDL", "Non_Transactional", "Transactional"} {
				n, _ := strconv.ParseInt(status["Slave_"+kind+"_Groups"], 10, 64) // a missing count fails the comparison
				applied += n
			}
			return applied, s.exec(ctx, "RESET SLAVE ALL")
		}
		if err != nil {
			return 0, err
		}
	}
}

// replayFailure words an applier's error without the server's text, because a restore test reports it to the keepers.
func replayFailure(reached, errno, message string) error {
	return fmt.Errorf("%w after %q: %s (the server's text can quote rows; `zeroctl backup find` lists the next transaction)",
		ErrReplay, reached, redact.Numbered(errno, message))
}

// nextDDL returns where the schema next changes after the transaction at which the applier stands.
func nextDDL(log *os.File, status map[string]string, size int64) (int64, error) {
	at, err := strconv.ParseInt(status["Relay_Log_Pos"], 10, 64)
	if err != nil {
		return 0, fmt.Errorf("%w: the applier's position: %w", ErrReplay, err)
	}
	return binlog.NextDDL(log, at, size)
}

// applyUntil runs the applier until it reaches an offset or fails, and returns its status.
func (s session) applyUntil(ctx context.Context, until, size int64) (map[string]string, error) {
	if err := s.exec(ctx, fmt.Sprintf("START SLAVE SQL_THREAD UNTIL RELAY_LOG_FILE='%s', RELAY_LOG_POS=%d", relayLog, until)); err != nil {
		return nil, err
	}
	pauses := wait.Backoff{Min: time.Millisecond, Max: pollInterval}
	for {
		rows, err := s.query(ctx, "SHOW ALL SLAVES STATUS")
		if err != nil || len(rows) != 1 {
			return nil, errors.Join(fmt.Errorf("%w: the applier has no status", ErrReplay), err)
		}
		if rows[0]["Slave_SQL_Running"] != "Yes" {
			return rows[0], nil
		}
		done, _ := strconv.ParseInt(rows[0]["Relay_Log_Pos"], 10, 64)
		s.meter.set(done, size)
		if !wait.Sleep(ctx, pauses.Next()) {
			return nil, context.Cause(ctx)
		}
	}
}
