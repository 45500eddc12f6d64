package keeper

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
)

// operatorRequest turns a SwitchStartRequest into its command.
func (k *Keeper) operatorRequest(state *fsm.State, who string, body api.SwitchStartRequest) *fsm.RequestSwitch {
	from := 0
	if body.FromIndex != nil {
		from = *body.FromIndex
	} else if g := state.Group(body.HostGroup); g != nil {
		from = g.Writable
	}
	return &fsm.RequestSwitch{
		Group: body.HostGroup, From: from, To: body.ToIndex, Kind: cmp.Or(body.Kind, fsm.KindPlanned), Policy: body.Policy,
		Reason: body.Reason, RequestedBy: "operator " + who, ByOperator: true,
	}
}

// choosing fills in the provisional candidate of a failover that names none.
func (k *Keeper) choosing(state *fsm.State, request *fsm.RequestSwitch) error {
	if request.To != api.AnyIndex || request.Kind != fsm.KindFailover {
		return nil
	}
	g := state.Group(request.Group)
	if g == nil || g.Removed {
		return api.Errorf(api.KeyMissing, "no host group %q", request.Group)
	}
	to, err := k.provisional(g, g.TakesJoining(request.ByOperator, request.Policy))
	if err != nil {
		return err
	}
	request.To, request.Any = to, true
	return nil
}

// switchDryRun runs the preflight without side effects. It spends no generation, writes no record, starts no cooldown, and
// only reads from agents.
func (k *Keeper) switchDryRun(ctx context.Context, c *rpc.Request[api.SwitchStartRequest]) (api.SwitchDryRunAnswer, error) {
	if err := k.leads(); err != nil {
		return api.SwitchDryRunAnswer{}, err
	}
	if c.Body.Reason == "" {
		return api.SwitchDryRunAnswer{}, api.Errorf(api.BadRequest, "a switch needs a reason: it is what the others will read")
	}
	state, err := k.cfg.Store.Linearizable(ctx)
	if err != nil {
		return api.SwitchDryRunAnswer{}, err
	}
	request := k.operatorRequest(state, c.Caller.ID, c.Body)
	answer := api.SwitchDryRunAnswer{HostGroup: request.Group, Kind: request.Kind, FromIndex: request.From, ToIndex: request.To, Checks: []api.Check{}}
	g := state.Group(request.Group)
	if g == nil || g.Removed {
		return api.SwitchDryRunAnswer{}, api.Errorf(api.KeyMissing, "no host group %q: `zeroctl group list` shows them", request.Group)
	}
	answer.From = addressAt(g, request.From)
	if request.Kind == fsm.KindFailover {
		answer.Candidates = k.viewCandidates(g, g.TakesJoining(request.ByOperator, request.Policy))
	}
	refuse := func(err error) (api.SwitchDryRunAnswer, error) {
		answer.Code, answer.Error = api.CodeOf(err)
		return answer, nil
	}
	now := k.cfg.Now().UnixNano()
	answer.Automatic = k.wouldRefuse(state, g, now)
	answer.VoteRule, answer.VoteAuto = "skipped: operator", k.votesNeeded(state, g)
	if err := k.choosing(state, request); err != nil {
		return refuse(err)
	}
	answer.ToIndex, answer.To = request.To, addressAt(g, request.To)
	s, refusal := state.Preview(request, now)
	if refusal != nil {
		return refuse(&api.Error{Code: api.Code(refusal.Code), Msg: refusal.Msg})
	}
	answer.Policy, answer.Warnings = s.Policy, s.Warnings
	if names := k.hooks.Vetoes(); len(names) > 0 {
		answer.Warnings = append(answer.Warnings, "not asked in a dry run: the hooks that may say no, "+strings.Join(names, ", "))
	}
	d := k.newDriver(k.term.Load(), s.ID)
	d.accepts = c.Body.AcceptDifferences
	out := d.preflight(ctx, s)
	for _, check := range out.Checks {
		answer.Checks = append(answer.Checks, api.Check(check))
	}
	if answer.Would = out.to == fsm.StateVoting; !answer.Would {
		answer.Code, answer.Error = api.Code(out.Code), out.Error
	}
	return answer, nil
}

func addressAt(g *fsm.HostGroup, index int) string {
	if index < 0 || index >= len(g.Datasources) {
		return ""
	}
	return g.Datasources[index]
}

// wouldRefuse returns why an automatic failover would be refused now.
func (k *Keeper) wouldRefuse(state *fsm.State, g *fsm.HostGroup, now int64) string {
	if len(g.Datasources) < 2 {
		return k.nobody(g)
	}
	var why []string
	to := (g.Writable + 1) % len(g.Datasources) // any target will do; obstacles judges the real one
	if _, refusal := state.Preview(&fsm.RequestSwitch{Group: g.Name, From: g.Writable, To: to, Any: true, Kind: fsm.KindFailover, RequestedBy: "detector"}, now); refusal != nil {
		why = append(why, refusal.Msg)
	}
	return strings.Join(append(why, k.obstacles(state, g)...), "; ")
}

// votesNeeded describes the votes that an automatic switch needs.
func (k *Keeper) votesNeeded(state *fsm.State, g *fsm.HostGroup) string {
	if !g.Settings.NeedVote {
		return "none: need_vote is false"
	}
	return fmt.Sprintf("more than %d%% of %d proxies, or all", g.Settings.VoteRatio, len(k.roster.Active(state, g.Cluster)))
}

// viewCandidates lists the current candidates for a failover.
func (k *Keeper) viewCandidates(g *fsm.HostGroup, joining bool) []api.SwitchCandidate {
	list := k.contenders(g, joining)
	found, err := choose(list, k.replicas.Marks(g), fsm.PolicyAvailable)
	views := make([]api.SwitchCandidate, len(list))
	for i, c := range list {
		views[i] = api.SwitchCandidate{
			Address: c.address, Chosen: err == nil && found.address == c.address, Received: c.received, Applied: c.applied,
			BehindMS: behindMS(c.behind), Zone: c.zone, Excluded: c.excluded,
		}
	}
	return views
}

func behindMS(d time.Duration) int64 {
	if d < 0 {
		return -1
	}
	return d.Milliseconds()
}
