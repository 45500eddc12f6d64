package health

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/agent/internal/rolestate"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// noticedLag is the least lag that is more than the rounding of the server's seconds.
	noticedLag = 2 * time.Second
	// The pause between two looks at the applier grows with the time that a look takes, within these bounds.
	backlogLook, slowBacklogLook = time.Second, 20 * time.Second
	// causeKept is how long a cause is reported while later looks fail, or meet the applier between two events.
	causeKept = 10 * time.Second
	// The applier's pace is measured over a time within these bounds.
	shortestPace, longestPace = 10 * time.Second, time.Minute
)

// Backlog watches why a replica is behind. It asks nothing of a server that keeps up.
type Backlog struct {
	last atomic.Pointer[api.Backlog]

	cause  api.Backlog
	seenAt time.Time
	pace   pace
}

// Report is zero while the server keeps up.
func (b *Backlog) Report() api.Backlog { return *cmp.Or(b.last.Load(), &api.Backlog{}) }

// Watch calls look while the server is behind, until ctx ends. It raises an alarm while replication waits for disk space,
// because a volume's free space shows neither a quota nor the server's pause after a failed write.
func (b *Backlog) Watch(ctx context.Context, status func() Status, look func(context.Context) (api.Backlog, error), alarms *Alarms) {
	for pause := backlogLook; wait.Sleep(ctx, pause); {
		began := time.Now()
		lag, behind := status().behind()
		if !behind {
			b.cause = api.Backlog{}
		} else if err := b.findCause(ctx, look); err != nil {
			alarms.log.Debug("cannot see what the applier works on", "error", err)
		}
		pause = min(max(20*time.Since(began), backlogLook), slowBacklogLook)
		report := b.cause
		report.ApplyMS = b.pace.needs(began, lag).Milliseconds()
		b.last.Store(&report)
		if report.WaitsForSpace {
			alarms.Raise(finding.ServerDisk.New("%s", report.Cause).Advise("%s", report.Remedy))
		} else {
			alarms.Clear(finding.ServerDisk)
		}
	}
}

func (b *Backlog) findCause(ctx context.Context, look func(context.Context) (api.Backlog, error)) error {
	seen, err := look(ctx)
	hasSpaceAgain := err == nil && b.cause.WaitsForSpace
	if seen.Cause != "" || hasSpaceAgain || time.Since(b.seenAt) > causeKept {
		b.cause, b.seenAt = seen, time.Now()
	}
	return err
}

// behind returns the known lag beyond a chosen delay, and whether replication may be held up. A receiver that waits for
// disk space causes no lag that the server would report, and on MariaDB it blocks SHOW SLAVE STATUS.
func (s Status) behind() (time.Duration, bool) {
	r := cmp.Or(s.State.Replication, s.State.Channel)
	switch {
	case s.Dead, s.Unsupported, s.Clone.Suspended:
		return 0, false
	case !s.State.Reachable:
		return 0, s.Memory.Role != rolestate.RolePrimary && errors.Is(s.Trouble, context.DeadlineExceeded)
	case r == nil:
		return 0, false
	}
	lag := time.Duration(r.SecondsBehind-r.SQLDelay) * time.Second
	return lag, lag >= noticedLag || r.WaitsForSpace
}

// pace holds the recent lags. An applier whose lag stays the same applies one second of the source's writes each second.
type pace []lagSample

type lagSample struct {
	at  time.Time
	lag time.Duration
}

// needs records a lag, and returns the time to apply it. That is 0 if unknown, as it is within one long transaction.
func (p *pace) needs(now time.Time, lag time.Duration) time.Duration {
	if lag < noticedLag {
		*p = nil
		return 0
	}
	*p = slices.DeleteFunc(append(*p, lagSample{now, lag}), func(s lagSample) bool { return now.Sub(s.at) > longestPace })
	first := (*p)[0]
	spent := now.Sub(first.at)
	applied := spent - (lag - first.lag)
	if spent < shortestPace || applied <= noticedLag {
		return 0
	}
	return time.Duration(float64(lag) * float64(spent) / float64(applied))
}
