package agent

import (
	"context"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

// Serve adds an order of the keepers that has an empty answer. Call Serve before the link to the keepers starts.
func Serve[B any](a *Agent, order string, f func(context.Context, B) error, required ...string) {
	a.handlers[order] = handle(a, func(ctx context.Context, _ *wire.Request, body B) (struct{}, error) {
		return struct{}{}, f(ctx, body)
	}, required...)
}

// BinlogNeeds asks the keepers which transactions the group's other servers still need.
func (a *Agent) BinlogNeeds(ctx context.Context) ([]api.BinlogNeed, error) {
	var answer api.BinlogNeedsAnswer
	err := a.contact.Ask(ctx, api.BinlogNeeds, api.BinlogNeedsRequest{}, &answer)
	return answer.Needs, err
}

// Answer adds a request of the keepers that has an answer. Call Answer before the link to the keepers starts.
func Answer[B, A any](a *Agent, request string, f func(context.Context, B) (A, error), required ...string) {
	a.handlers[request] = handle(a, func(ctx context.Context, _ *wire.Request, body B) (A, error) { return f(ctx, body) }, required...)
}

// Report puts a task's state into the next heartbeats. It never blocks. Heartbeats repeat the newest
// api.ReportedOutcomes tasks of each kind.
func (a *Agent) Report(r api.TaskReport) {
	if r.Kind == api.TaskClone && r.State == api.TaskRunning {
		errant, release := a.follower.Hold()
		release()
		r.Saved = errant.OwnWrites()
	}
	a.reports.Add(r)
}

// ReportNow is Report for a state that the keepers wait for.
func (a *Agent) ReportNow(r api.TaskReport) {
	a.Report(r)
	a.contact.Hurry()
}
