package agent

import (
	"context"

	"github.com/zerokeeper/zero/agent/internal/tuner"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

// ServeSettings gives the server its host group's settings. Call it after ServeRestarts and CheckOptionFiles, and before Run.
// With CheckOptionFiles, the agent reports a SET GLOBAL also while the group sets nothing.
func ServeSettings(a *Agent, db mysql.Tuning) {
	a.tuner = tuner.New(tuner.Config{
		Dir: a.cfg.DataDir, Database: db, Server: a.server, Program: &a.program, RoleLock: &a.roleLock, Restart: a.aborted.Restart,
		Watch: a.suspender.MayStart != nil, Every: a.cfg.RehearseEvery, Pace: a.contact.Rests, Switching: a.Switching, Hurry: a.contact.Hurry, Log: a.log,
		Changed: func(ctx context.Context) error {
			_, err := a.clients.ReadView(ctx)
			return err
		},
	})
	Serve(a, api.FollowSettings, a.tuner.Follow)
	Answer(a, api.JudgeSettings, a.tuner.Judge)
	a.loops = append(a.loops, a.tuner.Run)
}

// restartServer carries out an ordered restart.
func (a *Agent) restartServer(ctx context.Context, dataDir string) error {
	if a.tuner == nil {
		return a.aborted.Restart(ctx, dataDir)
	}
	return a.tuner.Restart(ctx, dataDir)
}
