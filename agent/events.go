package agent

import (
	"context"

	"github.com/zerokeeper/zero/transport/api"
)

// ReportEvents hands events to the keepers' event log.
func (a *Agent) ReportEvents(ctx context.Context, events []api.Event) error {
	return a.contact.Ask(ctx, api.EventReport, api.EventReportRequest{Events: events}, nil)
}
