package events

import (
	"context"
	"time"

	"github.com/zerokeeper/zero/transport/finding"
	"github.com/zerokeeper/zero/transport/wait"
)

// longElection is the time without a leader from which that is recorded as a finding.
const longElection = 5 * time.Second

// noteLeader remembers that the keepers have a leader now.
func (l *Log) noteLeader() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.led = l.env.Now()
}

// recordLeaderless records the time before this leader's election, in which nobody could record anything.
// This keeper may have been down or cut off while another one led, so it also asks for that leader's last trace.
func (l *Log) recordLeaderless(ctx context.Context, elected time.Time) {
	l.mu.Lock()
	last := l.led
	l.mu.Unlock()
	if elected.Sub(last) < longElection || l.LastLed == nil {
		return
	}
	trace, err := l.LastLed(ctx, elected)
	if err != nil {
		l.env.Log.Debug("the last trace of the former leader is unknown", "error", err)
	}
	if trace.Sub(last) > longElection { // otherwise this keeper's own time is more exact
		last = trace
	}
	if last.IsZero() || elected.Sub(last) < longElection {
		return
	}
	f := finding.NoLeader.About(finding.Cluster, "the keepers had no leader, so nothing was recorded, and only host groups in failsafe mode could write")
	raised := l.findingEvent(findingRaised, subjectOf(f), string(f.Severity), f.Text, last)
	cleared := l.findingEvent(findingCleared, subjectOf(f), outcomeCleared, lasted(elected.Sub(last)), elected)
	for wait.Tick(ctx, round) {
		if switching(l.store.State()) {
			continue
		}
		err := l.propose(ctx, raised, cleared)
		if err == nil {
			return
		}
		l.env.Log.Debug("cannot record the time without a leader yet", "error", err)
	}
}
