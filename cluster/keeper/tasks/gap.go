package tasks

import (
	"context"
	"slices"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

const (
	byGap    = "archive-gap"    // the author of a backup that a gap has started
	gapPause = 15 * time.Minute // after such a backup; each other recent one makes the pause four times longer
	// retryPause follows the first such backup that goes wrong, because a reboot or a clone of its server is the usual cause.
	retryPause = 20 * time.Second
)

// gapSource returns the server of the full backup that a gap in the archive needs now, or "".
func (v view) gapSource() string {
	primary := v.servers[v.primary()]
	if !primary.fresh || primary.Archive.Gap == "" || !v.mayBackUp(byGap, v.now.Add(-time.Duration(primary.Archive.GapAgeMS)*time.Millisecond)) {
		return ""
	}
	address, _ := v.backupSource("") // the finding stays while no server is fit
	return address
}

// mayBackUp reports whether the leader may start a full backup as the author by, for a need that an audit saw at seen.
func (v view) mayBackUp(by string, seen time.Time) bool {
	now := v.now.UnixNano()
	if v.group.Maintenance.Active(now) || v.brake.Active(now) || v.group.Rewind.IsOpen() {
		return false
	}
	for _, address := range v.group.Datasources {
		if v.running(address, api.TaskBackup) != "" {
			return false
		}
	}
	pause := time.Duration(0)
	var last, failed time.Time
	for _, t := range slices.Backward(v.tasks) {
		ended := time.Unix(0, t.Ended)
		switch {
		case t.Key.Kind != fsm.TaskBackup:
		case t.Running(), t.Outcome.State == fsm.TaskDone && ended.Add(heardWithin).After(seen): // the audit does not know that backup yet
			return false
		case t.By != by || v.now.Sub(ended) >= remembered:
		case wentWrong(t.Outcome) && failed.IsZero():
			failed = ended
		default:
			pause = min(max(4*pause, gapPause), longestPause)
			if ended.After(last) {
				last = ended
			}
		}
	}
	return !v.now.Before(last.Add(pause)) && !v.now.Before(failed.Add(retryPause))
}

// heardWithin allows for the age of a heartbeat.
const heardWithin = 5 * time.Second

// closeGap starts a full backup if a restore from the newest one would stop at a gap.
func (f *Feature) closeGap(ctx context.Context, term uint64, v view) error {
	address := v.gapSource()
	if address == "" {
		return nil
	}
	return f.launch(ctx, term, v, v.startTask(fsm.TaskBackup, address, "", byGap))
}
