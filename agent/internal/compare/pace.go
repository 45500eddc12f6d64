package compare

import (
	"context"
	"time"

	"github.com/zerokeeper/zero/transport/wait"
)

const (
	defaultPercent = 10
	longestPause   = 10 * time.Second
)

// pace pauses in proportion to the work, so a loaded server, whose chunks take longer, also gets longer pauses.
type pace struct {
	percent int
	since   time.Time // the end of the last pause
}

func (p *pace) pause(ctx context.Context) error {
	if worked := time.Since(p.since); worked >= chunkTime/2 && p.percent < 100 {
		wait.Sleep(ctx, min(worked*time.Duration(100-p.percent)/time.Duration(p.percent), longestPause))
		p.since = time.Now()
	}
	return ctx.Err()
}

// span returns how long some work takes with its pauses.
func (p *pace) span(work time.Duration) time.Duration { return work * 100 / time.Duration(p.percent) }

// discount takes a time in which no server worked out of the work since the last pause.
func (p *pace) discount(idle time.Duration) { p.since = p.since.Add(min(idle, time.Since(p.since))) }

// networkTime returns how long statements have been on their way to and from the farthest replica since the last call. The
// primary, which is servers[0], is on the agent's host.
func networkTime(servers []*server) (longest time.Duration) {
	for _, s := range servers {
		longest = max(longest, time.Duration(s.statements)*(s.fastest-servers[0].fastest))
		s.statements = 0
	}
	return longest
}
