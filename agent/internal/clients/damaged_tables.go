package clients

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
	"github.com/zerokeeper/zero/transport/wait"
)

// startLook is the pause between two looks at whether the server has a new process.
const startLook = 250 * time.Millisecond

// Tables opens a server's tables. Both methods return the errors of those that do not open, by name.
type Tables interface {
	OpenAll(ctx context.Context) (map[string]string, error)
	// OpenDamaged tries only the tables of the last result.
	OpenDamaged(ctx context.Context) (map[string]string, error)
}

// WatchTables opens all tables once for each process of the server, until ctx ends. It tries damaged ones again, so that a
// repair ends the finding.
func (w *Watcher) WatchTables(ctx context.Context, tables Tables, state func() mysql.State) {
	var (
		process  int64
		complete bool // all tables of that process were tried, and the last result has room for more
		damaged  map[string]string
		due      time.Time
		retries  = wait.Backoff{Min: viewEvery, Max: time.Hour} // each try without the account is a line in the server's error log
	)
	for wait.Tick(ctx, startLook) {
		s := state()
		if !s.Reachable || s.Uptime == 0 {
			continue
		}
		if s.Started != process {
			process, complete, due = s.Started, false, time.Time{}
			retries.Reset()
		}
		if complete && len(damaged) == 0 || time.Now().Before(due) {
			continue
		}
		open := tables.OpenAll
		if complete {
			open = tables.OpenDamaged
		}
		found, err := open(ctx)
		if err != nil {
			pause := retries.Next()
			due = time.Now().Add(pause)
			if ctx.Err() == nil {
				w.cfg.Log.Info("whether all tables open is not known", "error", err, "again_in", pause)
			}
			continue
		}
		// A full list may have hidden further tables, so a repair of one begins the search again.
		complete = !complete || len(damaged) < api.MaxDamaged || len(found) == api.MaxDamaged
		damaged, due = found, time.Now().Add(viewEvery)
		w.noteDamage(found)
	}
}

func (w *Watcher) noteDamage(found map[string]string) {
	w.mu.Lock()
	w.damaged = found
	if w.view != nil {
		view := *w.view // heartbeats read the old one without the lock
		view.Damaged = found
		w.view = &view
	}
	w.mu.Unlock()
	text := ""
	if names := slices.Sorted(maps.Keys(found)); len(names) > 0 {
		text = fmt.Sprintf("the server cannot open %s, so statements that use them fail. The first gives %s", strings.Join(names, ", "), found[names[0]])
	}
	w.cfg.Alarms.SetWarning(finding.TablesDamaged, text)
}
