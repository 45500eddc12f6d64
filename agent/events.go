package agent

import (
	"context"

	"github.com/zerokeeper/zero/transport/api"
)

// RecordEventsWith gives the agent a queue for its own events, whose add must not block. Call it before Run.
func RecordEventsWith(a *Agent, add func(api.Event)) {
	a.reconciler.Record = func(e api.Event) {
		e.Name = a.Hello().ID
		add(e)
	}
}

// ReportEvents hands events to the keepers' event log.
func (a *Agent) ReportEvents(ctx context.Context, events []api.Event) error {
	return a.contact.Ask(ctx, api.EventReport, api.EventReportRequest{Events: events}, nil)
}
