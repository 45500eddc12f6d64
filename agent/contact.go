package agent

import (
	"sync"
	"time"

	"github.com/zerokeeper/zero/transport/api"
)

// contact is the agent's contact with the keepers: their last answer, and the pace of heartbeats. The components see it through
// their own interfaces.
type contact struct {
	hurry chan struct{} // triggers a heartbeat

	mu sync.Mutex // a leaf
	keeperAnswer
}

// keeperAnswer is the keepers' last answer.
type keeperAnswer struct {
	grants   []api.Grant
	moment   api.Moment
	voters   []api.Voter   // the keepers that could lead next
	interval time.Duration // between heartbeats
	heard    bool          // a keeper answered since the start
	answered time.Time     // initially the start
	since    time.Time     // start of the unbroken contact
	conflict string        // why the keepers refuse this agent; empty: they do not
}

func newContact() *contact {
	return &contact{hurry: make(chan struct{}, 1), keeperAnswer: keeperAnswer{interval: defaultBeat, answered: time.Now()}}
}

func (c *contact) last() keeperAnswer {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.keeperAnswer
}

// record stores a heartbeat's answer.
func (c *contact) record(answer api.HeartbeatAnswer) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	if !c.heard || now.Sub(c.answered) > silence {
		c.since = now
	}
	c.heard, c.answered, c.grants, c.moment = true, now, answer.Grants, answer.Moment
	c.conflict, c.voters = "", answer.Voters
	if answer.IntervalMS > 0 {
		c.interval = max(time.Duration(min(answer.IntervalMS, maxBeat.Milliseconds()))*time.Millisecond, minBeat)
	}
}

// refuse records that the datasource has another agent, and reports whether that is news. The grants are now that agent's.
func (c *contact) refuse(why string) (news bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	news, c.conflict, c.grants, c.moment = c.conflict == "", why, nil, api.Moment{}
	return news
}

// standIn takes a grant that no keeper gave, unless a keeper has answered since the start.
func (c *contact) standIn(grant api.Grant) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.heard {
		c.grants = []api.Grant{grant}
	}
}

// Hurry requests a heartbeat at once.
func (c *contact) Hurry() { poke(c.hurry) }

// Grants returns the newest grants.
func (c *contact) Grants() []api.Grant { return c.last().grants }

// Interval returns the time between two heartbeats.
func (c *contact) Interval() time.Duration { return c.last().interval }

// Silence returns the time since a keeper answered.
func (c *contact) Silence() time.Duration { return time.Since(c.last().answered) }
