package events

import (
	"context"
	"slices"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/clip"
)

const (
	serverCrashed = "ServerCrashed"
	// An agent reports zero's own kill with this outcome. It has the kind of a crash, because it has an error log too.
	serverKilled, outcomeKilled = "ServerKilled", "killed"
	// crashesPerSecond bounds the log entries that agents can cause.
	crashesPerSecond = 5
)

// crashed stores an agent's report before it answers, so that the agent can repeat the report until one leader has it.
// The event keeps the agent's time, by which that agent finds the error log.
func (l *Log) crashed(ctx context.Context, address string, reported api.Event) error {
	state := l.store.State()
	subject := pair("address", address)
	for _, g := range state.Groups() {
		if slices.Contains(g.Datasources, address) {
			subject = pair("hostGroup", g.Name) + " " + subject
		}
	}
	yields := switching(state) && l.env.Now().Sub(reported.Time).Abs() < yieldFor
	if yields || !l.admitCrash() {
		return api.Errorf(api.Busy, "the keepers cannot record a crash now: try again")
	}
	e := fsm.Event{Time: reported.Time.UnixNano(), Outcome: "crashed", Count: 1, Cause: fsm.Cause{
		Kind: l.storedKind(fsm.EventCrash), Role: fsm.RoleZero, Proved: true, From: address, Request: serverCrashed, Subject: subject,
		Detail: clip.Marked(reported.Detail, maxValue),
	}}
	if reported.Outcome == outcomeKilled {
		e.Cause.Request, e.Outcome, e.Cause.Detail = serverKilled, outcomeKilled, clip.Marked(reported.Detail, fsm.MaxEventText)
	}
	past, _ := state.EventsAfter(0, 0)
	if slices.ContainsFunc(past, func(o *fsm.Event) bool { return o.Time == e.Time && o.Cause.From == address }) {
		return nil
	}
	if l.OnCrash != nil {
		l.OnCrash(address)
	}
	return l.propose(ctx, e)
}

func (l *Log) admitCrash() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.crashes.Allow(time.Now(), crashesPerSecond, time.Second)
}
