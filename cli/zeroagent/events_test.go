package main

import (
	"context"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/transport/api"
)

func TestEventsWaitForTheKeepers(t *testing.T) {
	t.Parallel()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var tries [][]api.Event
	q := newEventQueue(func(_ context.Context, events []api.Event) error {
		if tries = append(tries, events); len(tries) == 1 {
			return api.ErrNoLeader
		}
		stop()
		return nil
	}, hclog.NewNullLogger())
	for range 2 * eventsWaiting {
		q.add(api.Event{Kind: api.EventRefusal})
	}
	q.add(api.Event{Kind: api.EventRoutine})
	if len(q.waiting) != eventsWaiting/2+1 {
		t.Errorf("%d events wait: refusals must leave room for a change", len(q.waiting))
	}
	q.run(ctx)
	if len(tries) != 2 || len(tries[1]) != eventsAtOnce || len(q.waiting) != eventsWaiting/2+1-eventsAtOnce {
		t.Errorf("%d tries, and %d events wait", len(tries), len(q.waiting))
	}
}
