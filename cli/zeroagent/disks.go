package main

import (
	"context"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/agent"
	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/cli/internal/disks"
	"github.com/zerokeeper/zero/cli/internal/view"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

// pathsLife is how long the paths of a running server are trusted. Only those of its slow and general logs can change.
const pathsLife = 10 * time.Minute

// policyReturns is ample time for the leader to send a backup policy that the agent has lost.
const policyReturns = 10 * time.Minute

// diskWatch connects the measuring of volumes with the server, its binary logs and the keepers.
type diskWatch struct {
	*host
	backups *policyFollower
	meter   *disks.Meter
	files   *mysql.BinlogFiles
	events  *eventQueue
}

func (h *host) openDisks(backups *policyFollower) {
	w := &diskWatch{host: h, backups: backups, files: h.db.BinlogFiles(), events: newEventQueue(h.agent.ReportEvents, h.Log)}
	w.meter = disks.NewMeter(disks.Layout{}, backups.flags.unwatched)
	purger := &disks.Purger{
		Meter: w.meter, Allowed: func() bool { return agent.MayPurgeForSpace(h.agent) }, Purge: w.purge, RotateRelayLog: w.rotateRelayLog,
	}
	agent.RecordEventsWith(h.agent, w.events.add)
	agent.ReportDisks(h.agent, purger.Report)
	h.loops = append(h.loops, w.followPaths, w.meter.Run, abandonable(purger.Run), w.events.run)
}

// followPaths keeps the last known paths of a server that does not answer, because a full volume can be the cause.
func (w *diskWatch) followPaths(ctx context.Context) {
	o := w.backups.flags
	paths := map[string]string{"datadir": w.agent.DataDir()}
	var readAt time.Time
	var readOf int
	for wait.Tick(ctx, time.Second) {
		pid, answers := agent.ServerProcess(w.agent)
		if answers && (pid != readOf || time.Since(readAt) > pathsLife) {
			now, err := mysql.ReadPaths(ctx, w.db)
			if err != nil {
				w.Log.Debug("cannot read the server's paths", "error", err) // the readiness checks report that
				continue
			}
			paths, readAt, readOf = now, time.Now(), pid
		}
		l := disks.OfServer(paths, pid).With(api.VolumeAgent, o.data)
		w.meter.SetLayout(l.With(api.VolumeBackup, o.backup.scratch).With(api.VolumeBackup, o.backup.drills.dir))
	}
}

func (w *diskWatch) purge(ctx context.Context, want disks.Shortage) (int64, *api.LogHold) {
	run := w.backups.current.Load()
	awaited := !run.options.canBackup() && time.Since(w.backups.lostAt) < policyReturns
	if awaited || run.options.backup.policyFails {
		return 0, &api.LogHold{By: api.HeldByArchive, Why: "the agent cannot follow the backup policy"}
	}
	room := run.binlogs.MakeRoom(ctx, backup.Shortage(want))
	if room.Files > 0 {
		detail := fmt.Sprintf("space was short: purged %s with %s, through %s",
			view.Count(room.Files, "binary log", "binary logs"), view.Size(uint64(room.Bytes)), room.Last)
		w.Log.Info("purged binary logs, because space was short", "files", room.Files, "bytes", room.Bytes, "through", room.Last)
		w.events.add(api.Event{
			Kind: api.EventRoutine, Role: api.RoleAgent, Name: w.agent.Hello().ID, Proved: true, Request: "BinlogPurge", Outcome: "ok", Detail: detail, Count: 1,
		})
	}
	return room.Bytes, room.Hold
}

func (w *diskWatch) rotateRelayLog(ctx context.Context) {
	_, primary, err := w.agent.Group()
	if err != nil || primary || w.agent.Switching() {
		return
	}
	if err := w.files.FlushRelay(ctx); err != nil {
		w.Log.Warn("cannot close the relay log to free space", "error", err)
	}
}
