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

// BaseDoubt returns the reason to doubt the newest full backup of an audit, or "". It does not wait for the repository's record.
func BaseDoubt(a api.Archive, compared fsm.Verification) string {
	if a.BaseDoubt == "" && compared.Doubted(a.BaseServer, time.UnixMilli(a.BaseStartedMS).UnixNano()) {
		return api.DoubtDrift
	}
	return a.BaseDoubt
}

func hasPolicy(a api.Archive) bool { return a.Policy != "" && a.Policy != api.NoBackupPolicy }

// outdated says why a group needs a newer full backup, and since when. Without a backup policy only a doubt counts.
// A replica whose settings have always differed from the primary's is no reason, because the primary would then repeat each of its backups.
func (v view) outdated() (why string, since time.Time) {
	primary := v.servers[v.primary()]
	a := primary.Archive
	if doubt := BaseDoubt(a, v.compared); primary.fresh && doubt != "" {
		return "the newest may lack rows or have wrong ones: " + api.DoubtText(doubt, a.BaseServer), since
	}
	if !primary.fresh || !hasPolicy(a) || a.BaseStartedMS == 0 {
		return "", since
	}
	if drift := v.servers[a.BaseServer].drift; drift != "" && a.BaseServer != v.primary() {
		return "the newest is from " + a.BaseServer + ", where " + drift, time.UnixMilli(a.BaseStartedMS)
	}
	if unlogged := time.Unix(0, v.compared.UnloggedUntil()); unlogged.UnixMilli() > a.BaseStartedMS {
		return "the primary has rows that are in no binary log, and a restore fails once one of them changes", unlogged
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
	audit := v.servers[v.primary()].Archive
	if !hasPolicy(audit) {
		return ""
	}
	if why, since := v.outdated(); why == "" || v.now.Sub(since) < changeSettles || !v.mayBackUp(byChange, v.now.Add(-auditedWithin)) || v.settled() != nil {
		return ""
	}
	address, _ := v.source("be backed up", "", "", func(address string, s server) string { // the finding stays while no server is fit
		// After a restore test with other rows, no replica is known to have the primary's.
		if v.compared.Doubted(address, v.now.UnixNano()) || audit.BaseDoubt == api.DoubtDrill && address != v.primary() {
			return "may have other rows than the group"
		}
		if !s.Tasks.CanBackup || s.Archive.Settings != audit.Settings {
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
