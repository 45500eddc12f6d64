package health

import (
	"slices"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/cluster/keeper/internal/phrase"
	"github.com/zerokeeper/zero/cluster/keeper/internal/switching"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// viewSwitch converts a switch record for display.
func (r *Reporter) viewSwitch(state *fsm.State, s *fsm.Switch) api.Switch {
	view := api.Switch{
		ID: s.ID, HostGroup: s.Group, Cluster: s.Cluster, Kind: s.Kind, FromIndex: s.From, ToIndex: s.To, From: s.FromAddress, To: s.ToAddress,
		Reason: s.Reason, RequestedBy: s.RequestedBy, State: s.State, Generation: s.Generation, VoteRule: s.VoteRule,
		Open: s.IsOpen(), Code: api.Code(s.Code), Error: s.Error,
	}
	var stopped, recovered int64
	for i, step := range s.Steps {
		v := api.SwitchStep{State: step.State, Time: display.Time(step.Time), Term: step.Term, Note: step.Note}
		if i+1 < len(s.Steps) {
			v.TookMS = milliseconds(s.Steps[i+1].Time - step.Time)
		}
		view.Steps = append(view.Steps, v)
		switch step.State {
		case fsm.StateStopping:
			stopped = step.Time + int64(phrase.ParseWroteFor(step.Note))
		case fsm.StateRecovering:
			view.CommitsWaited = phrase.IsCommitsWaited(step.Note)
		case fsm.StateRepointing, fsm.StateRolledBack: // clients commit again
			recovered = step.Time
		}
	}
	if stopped != 0 && recovered != 0 {
		view.BlackoutMS = milliseconds(recovered - stopped)
	}
	if since, dated := switching.DownSince(state, s); !since.IsZero() && recovered != 0 && s.Committed() {
		view.OutageMS, view.OutageAtLeast = max(milliseconds(recovered-since.UnixNano()), view.BlackoutMS), !dated || view.CommitsWaited
	}
	if s.Any {
		view.Provisional, view.Choice = s.IsOpen() && !s.Committed(), switching.Choice(s)
	}
	view.TotalMS = milliseconds(s.Steps[len(s.Steps)-1].Time - s.Steps[0].Time)
	for _, c := range s.Checks {
		view.Checks = append(view.Checks, api.Check(c))
	}
	if s.Position != (fsm.Position{}) {
		view.Position = &api.Binlog{File: s.Position.File, Position: s.Position.Pos, GTIDBinlogPos: s.Position.GTIDPos, GTIDBinlogState: s.Position.GTIDState}
	}
	view.Policy, view.Fenced, view.MayBeLost, view.Supersedes = s.Policy, s.Fenced, s.MayBeLost, s.Supersedes
	for _, p := range s.Stopped {
		view.Proxies = append(view.Proxies, api.SwitchProxy(p))
	}
	for _, r := range s.Replicas {
		view.Replicas = append(view.Replicas, api.SwitchReplica(r))
	}
	for _, v := range state.Votes(s.ID) {
		vote := api.SwitchVote{Proxy: v.Proxy, NoAnswer: v.NoAnswer, ProxyVote: api.ProxyVote{
			Vote: v.Vote, HostGroup: s.Group, FromIndex: v.FromIndex, ToIndex: v.ToIndex, Failures: v.Failures, Error: v.Error,
			TargetReachable: v.TargetReachable,
		}}
		if v.LastSuccess != 0 {
			at := display.Time(v.LastSuccess)
			vote.LastSuccess = &at
		}
		view.Votes = append(view.Votes, vote)
	}
	if view.Open {
		view.Progress = r.Switches.Progress(s.ID)
	}
	view.Warnings = slices.Concat(s.Warnings, switching.Remarks(s.Checks))
	if s.Acked.By != "" {
		view.Ack = &api.Ack{By: s.Acked.By, Reason: s.Acked.Reason, Time: display.Time(s.Acked.Time)}
	}
	if g := state.Group(s.Group); g != nil && g.Pending.Switch == s.ID {
		view.AckPending = viewPending(g, r.Env.Now())
	}
	for _, h := range s.Hooks {
		view.Hooks = append(view.Hooks, api.SwitchHook{
			Hook: h.Hook, Event: h.Event, OK: h.OK, Note: h.Note, Keeper: h.Keeper, Time: display.Time(h.Time), TookMS: milliseconds(h.Took), Tries: h.Tries,
		})
	}
	return view
}

func milliseconds(nanos int64) float64 { return float64(nanos/1000) / 1000 }
