package recenttables

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

// window is how long before the last logged transaction a write counts as recent.
var window = time.Minute

var (
	errPurged   = errors.New("the binary log from before the crash is gone")
	errUnlogged = errors.New("log_slave_updates is off, so the binary log lacks replicated writes")
	errTooMany  = errors.New("too many tables were written recently")
)

// names is a set of tables, each as DATABASE.NAME.
type names map[string]bool

// Tables serves api.RecentTablesFetch.
func Tables(ctx context.Context, db *mysql.Server, r api.RecentTablesRequest) (none api.RecentTables, _ error) {
	ctx, cancel := context.WithTimeout(ctx, api.CompareGraceMS*time.Millisecond)
	defer cancel()
	conn, end, err := mysql.AccountsOf(db).DialAgent(ctx)
	if err != nil {
		return none, err
	}
	defer end()
	var dataDir string
	var logsReplicated bool
	var uptimeS int64
	err = conn.QueryRowContext(ctx, "SELECT @@datadir, @@log_slave_updates, variable_value FROM information_schema.global_status WHERE variable_name='UPTIME'").
		Scan(&dataDir, &logsReplicated, &uptimeS)
	if err != nil {
		return none, fmt.Errorf("read the server's variables: %w", err)
	}
	if !logsReplicated {
		return none, errUnlogged
	}
	crashes, err := uncheckedCrashes(ctx, db, r, time.Duration(uptimeS)*time.Second)
	if err != nil || len(crashes) == 0 {
		return none, err
	}
	found, earliest := names{}, time.Now()
	for _, c := range crashes {
		since, err := c.addLogged(ctx, mysql.KeyFinder(ctx, db), found)
		if err != nil {
			return none, err
		}
		if since.Before(earliest) {
			earliest = since
		}
	}
	d := dictionary{conn}
	if err := d.addCascades(ctx, found); err != nil {
		return none, err
	}
	if err := d.addByFiles(ctx, dataDir, earliest, found); err != nil {
		return none, err
	}
	tables := slices.Sorted(maps.Keys(found))
	text, err := json.Marshal(tables)
	if len(text) > api.MaxRecentBytes {
		return none, fmt.Errorf("%w: %d", errTooMany, len(tables))
	}
	return api.RecentTables{Tables: tables}, err
}

// crash is a start of the server that began with a crash recovery.
type crash struct {
	recovered time.Time
	logs      []string // the binary logs before it, the oldest first
}

// uncheckedCrashes returns none for a primary that a failover has replaced without a crash.
func uncheckedCrashes(ctx context.Context, db *mysql.Server, r api.RecentTablesRequest, uptime time.Duration) (crashes []crash, _ error) {
	failedAgo := time.Duration(r.FailedAgoMS)*time.Millisecond + window // the server may have restarted before the failover began
	restartMissing, crashMissing := r.FailedAgoMS > 0 && uptime < failedAgo, r.Crashed
	err := mysql.EachStart(ctx, db, func(started int64, crashed bool, before []string) bool {
		if crashed && (started >= r.After || crashMissing || restartMissing) {
			crashes = append(crashes, crash{time.Unix(started, 0), before})
		}
		restartMissing, crashMissing = false, crashMissing && !crashed
		return true
	})
	if err != nil {
		return nil, fmt.Errorf("search the binary logs for crashes: %w", err)
	}
	if crashMissing || restartMissing {
		return nil, errPurged
	}
	return crashes, nil
}
