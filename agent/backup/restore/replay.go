package restore

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"strconv"

	"github.com/zerokeeper/zero/agent/backup/history"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/wait"
)

// ErrReplay means that the private server did not apply exactly the planned transactions.
var ErrReplay = errors.New("the replay failed")

// replay applies the file that w has written, and compares the server's own record with w.
func (s session) replay(ctx context.Context, from mysql.GTIDPos, w history.Walk, file string) error {
	info, err := os.Stat(file)
	if err != nil {
		return err
	}
	if err := s.exec(ctx, "SET GLOBAL gtid_slave_pos='"+from.String()+"'"); err != nil {
		return err
	}
	var applied int64
	if w.Transactions > 0 {
		if applied, err = s.apply(ctx, info.Size()); err != nil {
			return err
		}
	}
	var text string
	if err := s.conn.QueryRowContext(ctx, "SELECT @@gtid_slave_pos").Scan(&text); err != nil {
		return err
	}
	if pos, err := mysql.ParseGTIDPos(text); err != nil || !maps.Equal(pos, w.Position) || applied != w.Transactions {
		return fmt.Errorf("%w: the server is at %q after %d transactions, and not at %q after %d", ErrReplay, text, applied, w.Position, w.Transactions)
	}
	return nil
}

// apply runs the applier to the end of the relay log, and returns the applier's count of transactions.
// The applier needs a source's name. The thread that would connect to a source never starts.
func (s session) apply(ctx context.Context, size int64) (applied int64, err error) {
	err = s.exec(ctx, "CHANGE MASTER TO MASTER_HOST='none.invalid', MASTER_USE_GTID=no, RELAY_LOG_FILE='../"+relayLog+"', RELAY_LOG_POS=4",
		fmt.Sprintf("START SLAVE SQL_THREAD UNTIL RELAY_LOG_FILE='%s', RELAY_LOG_POS=%d", relayLog, size))
	if err != nil {
		return 0, err
	}
	for {
		rows, err := s.query(ctx, "SHOW ALL SLAVES STATUS")
		if err != nil || len(rows) != 1 {
			return 0, errors.Join(fmt.Errorf("%w: the applier has no status", ErrReplay), err)
		}
		status := rows[0]
		if status["Slave_SQL_Running"] == "Yes" {
			done, _ := strconv.ParseInt(status["Relay_Log_Pos"], 10, 64)
			s.meter.set(done, size)
			if !wait.Sleep(ctx, pollInterval) {
				return 0, context.Cause(ctx)
			}
			continue
		}
		if why := status["Last_SQL_Error"]; why != "" {
			return 0, fmt.Errorf("%w after %q: %s", ErrReplay, status["Gtid_Slave_Pos"], why)
		}
		for _, kind := range []string{"DDL", "Non_Transactional", "Transactional"} {
			n, _ := strconv.ParseInt(status["Slave_"+kind+"_Groups"], 10, 64) // a missing count fails the comparison
			applied += n
		}
		return applied, s.exec(ctx, "RESET SLAVE ALL")
	}
}
