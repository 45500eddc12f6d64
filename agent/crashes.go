package agent

import (
	"context"

	"github.com/zerokeeper/zero/agent/internal/convert"
	"github.com/zerokeeper/zero/agent/internal/crashes"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

// RecordCrash stores how the server has ended, and the end of its error log, in an agent's data directory. It is for the
// server's parent. unit is the server's systemd service, or empty. An exit that begins with "SIGKILL, by zero" is reported as a kill.
func RecordCrash(ctx context.Context, dataDir, unit, exit string) error {
	return crashes.Dir(dataDir).Record(ctx, unit, exit)
}

// ServerOutputFile is where the server's parent may keep that server's output, which stands in for a missing log_error.
func ServerOutputFile(dataDir string) string { return crashes.Dir(dataDir).Output() }

// ServeDiagnosis reports the recorded crashes, and lets operators read the server's error log and variables.
// Call ServeDiagnosis before Run, and before the link to the keepers starts.
func ServeDiagnosis(a *Agent, db *mysql.Server) {
	dir := crashes.Dir(a.cfg.DataDir)
	watcher := &crashes.Watcher{Dir: dir, Report: a.ReportEvents, Log: a.log, PID: func() int {
		if now := a.server.Status(); now.State.Reachable {
			return now.PID
		}
		return 0
	}}
	a.loops = append(a.loops, watcher.Run)
	Answer(a, api.ServerErrorLog, func(ctx context.Context, _ struct{}) (api.ErrorLogAnswer, error) { return dir.Show(ctx) })
	Answer(a, api.ServerVariables, func(ctx context.Context, _ struct{}) (map[string]string, error) {
		variables, err := mysql.ShownVariables(ctx, db)
		return variables, convert.Error(err)
	})
}
