package switching

import (
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
)

const (
	// handOverWait is how long a stop waits by default.
	handOverWait = 30 * time.Second
	// lagTrendAfter is how long a lag is watched before its trend counts. Servers report it in whole seconds.
	lagTrendAfter = 1500 * time.Millisecond
	// lagShowsAfter is when a long statement shows as lag, which the servers count from that statement's end on the primary.
	lagShowsAfter = 3 * time.Second
)

// lagTrends holds the highest lag that one clean stop has seen of each candidate.
type lagTrends map[string]lagPeak

type lagPeak struct {
	lag   time.Duration
	since time.Time // of the first reading
}

// judge says whether a switchover to a candidate would hold writes in vain now, and whether that will last beyond the stop's wait.
// limit is binlog_wait_time.
func (t lagTrends) judge(beat fleet.AgentBeat, limit time.Duration) (behind, hopeless bool) {
	lag := time.Duration(beat.LagMS) * time.Millisecond
	peak, known := t[beat.Address]
	if !known {
		peak.since = time.Now()
	}
	peak.lag = max(peak.lag, lag)
	t[beat.Address] = peak
	watched := time.Since(peak.since)
	if lag <= limit {
		mayLag := watched < lagShowsAfter && !position.Read(beat.Applied).Covers(position.Read(beat.Received))
		inLongTransaction := (lag > time.Second || mayLag) && beat.Applied == beat.AppliedBefore
		return inLongTransaction, false
	}
	if watched < lagTrendAfter {
		return true, false
	}
	gain := (peak.lag - lag).Seconds() / watched.Seconds()
	return true, gain*(handOverWait-watched).Seconds() < (lag - limit).Seconds()
}
