package work

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// refusalPatience is how long a switch may be refused. Most refusals need a person, but a new leader's end by themselves.
const refusalPatience = 15 * time.Second

// switchAway moves the primary with one planned switch.
func (s *step) switchAway(ctx context.Context, server api.RestartServer) string {
	state := s.Env.Store.State()
	switch own := s.ownSwitch(state); {
	case own == nil && (!server.Primary || s.row.Switch != ""):
		return s.goTo(stepChecking)
	case own == nil:
		return s.requestSwitch(ctx, state.Group(s.row.Group), server.Address)
	case s.row.Switch == "":
		s.row.Switch = own.ID
		return s.goTo(stepSwitching)
	case own.IsOpen():
		return s.await(api.Deadline, "switch "+own.ID+" is open")
	case own.State != fsm.StateDone:
		return s.fail(api.Code(own.Code), "switch %s was not done: %s", own.ID, own.Error)
	}
	return s.goTo(stepChecking)
}

// ownSwitch also finds a switch whose id the former leader did not record any more.
func (s *step) ownSwitch(state *fsm.State) *fsm.Switch {
	if s.row.Switch != "" {
		return state.Switch(s.row.Switch)
	}
	for _, sw := range state.Switches() {
		planned := sw.Kind == fsm.KindPlanned && sw.ByOperator
		if planned && sw.Group == s.row.Group && sw.Number > s.row.Version {
			return sw
		}
	}
	return nil
}

func (s *step) requestSwitch(ctx context.Context, g *fsm.HostGroup, primary string) string {
	request := api.SwitchStartRequest{
		HostGroup: g.Name, FromIndex: new(slices.Index(g.Datasources, primary)), ToIndex: api.AnyIndex,
		Reason: s.row.Reason, AcceptDifferences: s.row.AcceptDifferences, CloseLockHolders: s.row.CloseLockHolders,
	}
	dry, err := s.successor(ctx, g, request)
	if err == nil && !dry.Would {
		err = &api.Error{Code: dry.Code, Msg: dry.Error}
	}
	if restartOf(s.Env.Store.State(), g.Name).Version != s.row.Version { // dry runs take time
		return "the rolling restart was cancelled"
	}
	if err == nil {
		request.ToIndex = dry.ToIndex
		err = s.StartSwitch(ctx, s.row.By, request)
	}
	code, why := api.CodeOf(err)
	switch {
	case err == nil:
		return "the switch begins"
	case code == api.TooFrequent: // the group's cooldown bounds this wait
		s.began = time.Now()
		return "the cooldown after the last switch has not ended"
	}
	why = fmt.Sprintf("a switch to %s would be refused: %s", cmp.Or(dry.To, "a replica"), why)
	if time.Since(s.began) > refusalPatience {
		return s.fail(api.PreflightFailed, "%s", why)
	}
	return why
}

// successor returns the dry run of the first replica in the keepers' ranking that passes, or else that of the best one.
func (s *step) successor(ctx context.Context, g *fsm.HostGroup, request api.SwitchStartRequest) (best api.SwitchDryRunAnswer, err error) {
	err = s.ask(ctx, api.SwitchDryRun, request, &best)
	// These refusals are not about the replica. If one ended just now, the next dry run would promote a worse replica.
	ofGroup := best.Code == api.TooFrequent || best.Code == api.SwitchInProgress
	if err != nil || best.Would || ofGroup {
		return best, err
	}
	for _, c := range best.Candidates {
		request.ToIndex = slices.Index(g.Datasources, c.Address)
		if c.Excluded != "" || c.Address == best.To || request.ToIndex < 0 {
			continue
		}
		var next api.SwitchDryRunAnswer
		if err := s.ask(ctx, api.SwitchDryRun, request, &next); err != nil || next.Would {
			return next, err
		}
		best.Error += "; " + c.Address + ": " + next.Error
	}
	return best, nil
}
