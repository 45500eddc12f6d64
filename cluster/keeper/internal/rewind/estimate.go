package rewind

import (
	"fmt"
	"time"

	"github.com/zerokeeper/zero/fsm"
)

const (
	// assumedSwap stands for the fence and the restart on the restored data, of which the keepers have no measurement.
	assumedSwap = 30 * time.Second
	assumedRate = 100 << 20 // bytes a second
	// telling is the size in bytes from which a copy's duration is mostly copying, and so says something about a larger copy.
	telling = 10 << 30
)

// closedFor estimates how long a rewind to so many bytes closes writes, and says from what. tasks are the group's, newest first.
func closedFor(tasks []*fsm.Task, bytes int64, rebuilds bool) (_ time.Duration, basis string) {
	basis = fmt.Sprintf("an assumed %s for the restart", assumedSwap)
	if !rebuilds {
		return assumedSwap, basis
	}
	rate, source := copyRate(tasks, bytes)
	return assumedSwap + time.Duration(float64(bytes)/rate)*time.Second, fmt.Sprintf("%s, and one rebuild at %.1f MiB/s, %s", basis, rate/(1<<20), source)
}

// copyRate returns the bytes a second of the last clone, or else of the last full backup, from its start to its end.
func copyRate(tasks []*fsm.Task, bytes int64) (_ float64, source string) {
	for _, kind := range []string{fsm.TaskClone, fsm.TaskBackup} {
		for _, t := range tasks {
			took := time.Duration(t.Ended - t.Started) // 0 if the keepers heard only of the end
			if t.Key.Kind == kind && t.Outcome.State == fsm.TaskDone && took > 0 && t.Outcome.Bytes > min(bytes/4, telling) {
				return float64(t.Outcome.Bytes) / took.Seconds(),
					fmt.Sprintf("as measured in the %s of %s on %s", kind, t.Key.Address, time.Unix(0, t.Ended).UTC().Format(time.DateOnly))
			}
		}
	}
	return assumedRate, "which is assumed too: no clone or backup of this size is on record"
}
