package keepers

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wire"
)

const (
	// defaultBeat is the heartbeat interval until a keeper sets one.
	defaultBeat = 400 * time.Millisecond
	// MinBeat is the shortest interval that a keeper can set.
	MinBeat = 50 * time.Millisecond
	// MaxBeat is the longest.
	MaxBeat = 10 * time.Second
	// MaxSilence is how long the keepers may be silent before the contact counts as broken. An election or a start takes less.
	MaxSilence = time.Second
)

// Link calls the keepers' leader.
type Link interface {
	Call(ctx context.Context, name string, meta wire.Meta, body []byte) (*wire.Response, error)
}

// Contact is the agent's link to the keepers, their last answer, and the pace of heartbeats.
type Contact struct {
	hurry   chan struct{} // triggers a heartbeat
	timeout time.Duration // bounds each call of Ask

	mu   sync.Mutex // no other lock is taken under it
	link Link
	last Answer
	stop string // see SetStopping
	turn string // see AwaitTurn
}

// Answer is the keepers' last answer.
type Answer struct {
	Grants   []api.Grant
	Moment   api.Moment
	Voters   []api.Voter   // the keepers that could lead next
	Interval time.Duration // between heartbeats
	Heard    bool          // a keeper answered since the start
	Answered time.Time     // when the answer came; before the first, when the agent started
	Since    time.Time     // start of the unbroken contact
	Conflict string        // why the keepers refuse this agent; empty: they do not

	NoFailover, Rest bool // see api.HeartbeatAnswer
}

// NewContact returns a contact without a link. timeout bounds each call of Ask.
func NewContact(timeout time.Duration) *Contact {
	return &Contact{hurry: make(chan struct{}, 1), timeout: timeout, last: Answer{Interval: defaultBeat, Answered: time.Now()}}
}

// Last returns the newest answer.
func (c *Contact) Last() Answer {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.last
}

// Record stores a heartbeat's answer.
func (c *Contact) Record(answer api.HeartbeatAnswer) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	if !c.last.Heard || now.Sub(c.last.Answered) > MaxSilence {
		c.last.Since = now
	}
	c.last.Heard, c.last.Answered, c.last.Grants, c.last.Moment = true, now, answer.Grants, answer.Moment
	c.last.Conflict, c.last.Voters, c.last.NoFailover = "", answer.Voters, answer.NoFailover
	c.last.Rest = answer.Rest
	if answer.IntervalMS > 0 {
		c.last.Interval = max(time.Duration(min(answer.IntervalMS, MaxBeat.Milliseconds()))*time.Millisecond, MinBeat)
	}
}

// Refuse records that the datasource has another agent, and reports whether that is news. The grants are now that agent's.
func (c *Contact) Refuse(why string) (news bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	news, c.last.Conflict, c.last.Grants, c.last.Moment = c.last.Conflict == "", why, nil, api.Moment{}
	return news
}

// StandIn sets a grant that was built from the memory, so that an agent that starts without keepers can open its server
// under failsafe. It does nothing once a keeper has answered.
func (c *Contact) StandIn(grant api.Grant) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.last.Heard {
		c.last.Grants = []api.Grant{grant}
	}
}

// SetStopping makes the heartbeats announce a clean stop of the server under that id. An empty id ends the announcement.
func (c *Contact) SetStopping(id string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.stop, c.turn = id, ""
	c.Hurry()
}

// AwaitTurn makes the heartbeats ask for a stop's turn under that id, until SetStopping. An empty id ends the question.
func (c *Contact) AwaitTurn(id string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.turn = id
	c.Hurry()
}

// Stop returns the ids of AwaitTurn and SetStopping from one moment, because a heartbeat with neither ends a turn.
func (c *Contact) Stop() (awaitsTurn, stopping string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.turn, c.stop
}

// Stopping returns the id of the announced stop, or "".
func (c *Contact) Stopping() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.stop
}

// Hurry requests a heartbeat at once.
func (c *Contact) Hurry() {
	select {
	case c.hurry <- struct{}{}:
	default:
	}
}

// Hurried delivers the requests of Hurry to the heartbeat loop.
func (c *Contact) Hurried() <-chan struct{} { return c.hurry }

// Grants returns the newest grants.
func (c *Contact) Grants() []api.Grant { return c.Last().Grants }

// Interval returns the time between two heartbeats.
func (c *Contact) Interval() time.Duration { return c.Last().Interval }

// Silence returns the time since a keeper answered.
func (c *Contact) Silence() time.Duration { return time.Since(c.Last().Answered) }

// Refusal returns why the keepers refuse this agent, or nil.
func (a Answer) Refusal() error {
	if a.Conflict == "" {
		return nil
	}
	return api.Errorf(api.TaskRefused, "the keepers refuse this agent: %s", a.Conflict)
}

// Ask sends a request to the keepers' leader.
func (c *Contact) Ask(ctx context.Context, name string, body, answer any) error {
	link := c.Link()
	if link == nil {
		return api.Errorf(api.NotReady, "this agent was just started, and has no link to the keepers yet")
	}
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	if err := rpc.Call(ctx, link.Call, name, nil, body, answer); err != nil {
		return fmt.Errorf("ask the keepers: %w", err)
	}
	return nil
}

// SetLink sets the link that Ask uses.
func (c *Contact) SetLink(link Link) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.link = link
}

// Link returns nil before SetLink.
func (c *Contact) Link() Link {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.link
}

// Rests reports whether the keepers' last answer lets the readiness checks rest.
func (c *Contact) Rests() bool { return c.Last().Rest }
