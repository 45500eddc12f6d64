package main

import (
	"context"
	"errors"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	eventsWaiting = 256 // refusals may take half
	eventsAtOnce  = 16
	eventsEvery   = time.Second
)

// eventQueue takes the gRPC port's events to the keepers. A call never waits for them, because the port must work without keepers.
type eventQueue struct {
	waiting chan api.Event
	send    func(context.Context, []api.Event) error
	log     hclog.Logger
}

func newEventQueue(send func(context.Context, []api.Event) error, log hclog.Logger) *eventQueue {
	return &eventQueue{waiting: make(chan api.Event, eventsWaiting), send: send, log: log}
}

func (q *eventQueue) add(e api.Event) {
	if e.Kind == api.EventRefusal && len(q.waiting) >= eventsWaiting/2 {
		return
	}
	select {
	case q.waiting <- e:
	default:
		q.log.Warn("a call is missing from the audit log, because too many wait for the keepers", "request", e.Request, "from", e.From)
	}
}

// run sends the events until ctx ends. It gives up only on keepers that are too old for them.
func (q *eventQueue) run(ctx context.Context) {
	for {
		var batch []api.Event
		select {
		case <-ctx.Done():
			return
		case e := <-q.waiting:
			batch = append(batch, e)
		}
		for len(batch) < eventsAtOnce && len(q.waiting) > 0 {
			batch = append(batch, <-q.waiting)
		}
		for sent := false; !sent; {
			err := q.send(ctx, batch)
			if sent = err == nil || errors.Is(err, &api.Error{Code: api.UnknownRequest}); !sent {
				q.log.Debug("cannot report calls to the audit log yet", "error", err)
			}
			if !wait.Sleep(ctx, eventsEvery) {
				return
			}
		}
	}
}
