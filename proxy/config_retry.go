package proxy

import (
	"time"

	"github.com/zerokeeper/zero/transport/wait"
)

const (
	firstConfigRetry = 50 * time.Millisecond
	// idleConfigRetry is the longest pause of a proxy without any configuration, which neither serves nor votes.
	idleConfigRetry = time.Second
)

// configRetry says when to fetch a configuration again that could not be applied.
type configRetry struct {
	version string
	pause   time.Duration
	at      time.Time
}

// failed schedules the next try. Only a fault in the text is sure to recur: the keepers may not have answered for a secret, or the
// disk may have been full. The pause still doubles, because a try delays the heartbeat that renews the lease.
func (r *configRetry) failed(cfg *Config, v version, configured bool) {
	if r.version != v.ConfigID {
		*r = configRetry{version: v.ConfigID}
	}
	pauses := wait.Backoff{Min: firstConfigRetry, Max: cfg.RetryRefused}
	if _, err := v.parse(cfg); err != nil {
		pauses.Min = pauses.Max
	} else if !configured {
		pauses.Max = min(pauses.Max, idleConfigRetry)
	}
	r.pause = pauses.After(r.pause)
	r.at = time.Now().Add(r.pause)
}

func (r *configRetry) due(version string) bool {
	return version != r.version || !time.Now().Before(r.at)
}
