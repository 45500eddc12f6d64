package agent

import (
	"context"
	"fmt"
	"slices"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/clip"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wire"
)

// maxReportText bounds a report's texts, in bytes, so that heartbeats stay small.
const maxReportText = 1024

// Serve adds an order of the keepers that has an empty answer. Call Serve before the link to the keepers starts.
func Serve[B any](a *Agent, order string, f func(context.Context, B) error, required ...string) {
	a.handlers[order] = handle(a, func(ctx context.Context, _ *wire.Request, body B) (struct{}, error) {
		return struct{}{}, f(ctx, body)
	}, required...)
}

// Report puts a task's state into the next heartbeats. It never blocks. Heartbeats repeat the newest
// api.ReportedOutcomes tasks of each kind.
func (a *Agent) Report(r api.TaskReport) {
	r.Error = clip.Valid(r.Error, maxReportText)
	a.mu.Lock()
	defer a.mu.Unlock()
	var kept []api.TaskReport // a new slice, because a heartbeat in flight reads the old slice
	room := api.ReportedOutcomes - 1
	for _, old := range slices.Backward(a.reports) {
		if old.Kind == r.Kind {
			if old.ID == r.ID || old.State == api.TaskRunning || room == 0 { // one task of a kind runs at a time
				continue
			}
			room--
		}
		kept = append(kept, old)
	}
	slices.Reverse(kept)
	a.reports = append(kept, r)
}

// BinlogNeeds asks the keepers which transactions the group's other servers still need.
func (a *Agent) BinlogNeeds(ctx context.Context) ([]api.BinlogNeed, error) {
	var answer api.BinlogNeedsAnswer
	err := a.askLeader(ctx, api.BinlogNeeds, api.BinlogNeedsRequest{}, &answer)
	return answer.Needs, err
}

// askLeader sends a request to the keepers' leader.
func (a *Agent) askLeader(ctx context.Context, name string, body, answer any) error {
	a.mu.Lock()
	link := a.link
	a.mu.Unlock()
	if link == nil {
		return api.Errorf(api.NotReady, "this agent was just started, and has no link to the keepers yet")
	}
	ctx, cancel := context.WithTimeout(ctx, a.cfg.CallTimeout)
	defer cancel()
	if err := rpc.Call(ctx, link.Call, name, nil, body, answer); err != nil {
		return fmt.Errorf("ask the keepers: %w", err)
	}
	return nil
}
