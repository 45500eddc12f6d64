package sites

import (
	"context"
	"sync"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/wait"
)

// outageAfter is longer than an election, and shorter than a person needs to promote the other site.
const outageAfter = 10 * time.Second

// outage tracks when this keeper last came back from a long time without a leader. The time before its start counts as one.
type outage struct {
	mu         sync.Mutex
	led, ended time.Time
}

// noteLeader records that the keepers have a leader now, and returns the end of the last outage.
func (o *outage) noteLeader() time.Time {
	o.mu.Lock()
	defer o.mu.Unlock()
	now := time.Now()
	if now.Sub(o.led) > outageAfter {
		o.ended = now
	}
	o.led = now
	return o.ended
}

// Run watches for outages on every keeper, until ctx ends.
func (s *Sites) Run(ctx context.Context) {
	for wait.Tick(ctx, time.Second) {
		if s.Env.Leader().ID != "" {
			s.outage.noteLeader()
		}
	}
}

// Withholds reports whether a read-only primary must wait for the first call after an outage, because the other site may have
// been promoted meanwhile (R50). The wait ends after callTime.
func (s *Sites) Withholds(g *fsm.HostGroup) bool {
	if !g.Site.Paired() || !g.Site.Writes() {
		return false
	}
	ended := s.outage.noteLeader()
	if beat := s.primary(g); time.Since(ended) > callTime || beat.Answers() && !beat.ReadOnly {
		return false
	}
	// The call may have frozen the site since g was read.
	return s.recall(g.Name).tried.Before(ended) || !s.Env.Store.State().Group(g.Name).Site.Writes()
}
