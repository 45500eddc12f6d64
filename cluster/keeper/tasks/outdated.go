package tasks

import (
	"context"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

const (
	byChange = "backup-outdated" // the author of a backup that a change has started
	// changeSettles lets the other servers get a changed setting too, and lets the replicas of a reopened primary show their errant transactions.
	changeSettles = 30 * time.Second
	// auditedWithin is the time in which the primary's agent finds a new backup.
	auditedWithin = time.Minute
)

// outdated says why a group with a backup policy needs a newer full backup, and since when. A replica whose settings have
// always differed from the primary's is no reason, because the primary would then repeat each of its backups.
func (v view) outdated() (why string, since time.Time) {
	primary := v.servers[v.primary()]
	a := primary.Archive
	if !primary.fresh || a.Policy == "" || a.Policy == api.NoBackupPolicy || a.BaseStartedMS == 0 {
		return "", since
	}
	if drift := v.servers[a.BaseServer].drift; drift != "" && a.BaseServer != v.primary() {
		return "the newest is from " + a.BaseServer + ", where " + drift, time.UnixMilli(a.BaseStartedMS)
	}
	if reopened := time.Unix(0, v.group.Reopened); reopened.UnixMilli() > a.BaseStartedMS {
		return "the group was reopened without some writes", reopened
	}
	changed := max(a.SettingsChangedMS, v.servers[a.BaseServer].Archive.SettingsChangedMS)
	if a.Settings != "" && a.Settings != a.BaseSettings && changed > a.BaseStartedMS {
		return "a setting or a plugin that restores depend on has changed", time.UnixMilli(changed)
	}
	return "", since
}

// renewalSource returns the server of the full backup that replaces an outdated one now, or "".
func (v view) renewalSource() string {
	if why, since := v.outdated(); why == "" || v.now.Sub(since) < changeSettles || !v.mayBackUp(byChange, v.now.Add(-auditedWithin)) || v.settled() != nil {
		return ""
	}
	address, _ := v.source("be backed up", "", "", func(_ string, s server) string { // the finding stays while no server is fit
		if !s.Tasks.CanBackup || s.Archive.Settings != v.servers[v.primary()].Archive.Settings {
			return "lacks the primary's settings"
		}
		return ""
	})
	return address
}

func (f *Feature) renewBackup(ctx context.Context, term uint64, v view) error {
	address := v.renewalSource()
	if address == "" || v.gapSource() != "" {
		return nil
	}
	return f.launch(ctx, term, v, v.startTask(fsm.TaskBackup, address, "", byChange))
}
