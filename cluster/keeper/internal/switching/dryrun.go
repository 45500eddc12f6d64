package switching

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/cluster/keeper/internal/phrase"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
	"github.com/zerokeeper/zero/transport/rpc"
)

// dryRun runs the preflight without side effects. It spends no generation, writes no record, starts no cooldown, and
// only reads from agents.
func (sw *Switches) dryRun(ctx context.Context, c *rpc.Request[api.SwitchStartRequest]) (api.SwitchDryRunAnswer, error) {
	if err := sw.Env.Leads(); err != nil {
		return api.SwitchDryRunAnswer{}, err
	}
	if c.Body.Reason == "" {
		return api.SwitchDryRunAnswer{}, api.Errorf(api.BadRequest, "a switch needs a reason: it is what the others will read")
	}
	looked := sw.lookBefore(ctx, operatorRequest(sw.Env.Store.State(), c.Caller.ID, c.Body))
	state, err := sw.Env.Store.Linearizable(ctx)
	if err != nil {
		return api.SwitchDryRunAnswer{}, err
	}
	request := operatorRequest(state, c.Caller.ID, c.Body)
	answer := api.SwitchDryRunAnswer{HostGroup: request.Group, Kind: request.Kind, FromIndex: request.From, ToIndex: request.To, Checks: []api.Check{}}
	g := state.Group(request.Group)
	if g == nil || g.Removed {
		return api.SwitchDryRunAnswer{}, api.Errorf(api.KeyMissing, "no host group %q: `zeroctl group list` shows them", request.Group)
	}
	answer.From = addressAt(g, request.From)
	if request.Kind == fsm.KindFailover {
		answer.Candidates = sw.Survey.viewCandidates(g, g.TakesJoining(request.ByOperator, request.Policy))
	}
	refuse := func(err error) (api.SwitchDryRunAnswer, error) {
		answer.Code, answer.Error = api.CodeOf(err)
		return answer, nil
	}
	now := sw.Env.Now().UnixNano()
	answer.Automatic = sw.Survey.wouldRefuse(state, g, now)
	answer.VoteRule, answer.VoteAuto = phrase.OperatorSkipsVote, sw.Survey.votesNeeded(state, g)
	if request.Kind == fsm.KindPlanned && request.To == api.AnyIndex {
		answer.Candidates, err = sw.Survey.fillSuccessor(ctx, state, g, request)
	} else {
		err = sw.Survey.fillCandidate(state, request)
	}
	if err != nil {
		return refuse(err)
	}
	answer.ToIndex, answer.To = request.To, addressAt(g, request.To)
	s, refusal := state.Preview(request, now)
	if refusal != nil {
		return refuse(&api.Error{Code: api.Code(refusal.Code), Msg: refusal.Msg})
	}
	answer.Policy, answer.Warnings = s.Policy, s.Warnings
	if !looked {
		answer.Warnings = append(answer.Warnings, "the tables that may have been written with sql_log_bin=0 are still being compared")
	}
	for _, address := range followers(s) {
		if sw.Survey.describe(state, g, address).Reports(finding.ApplierStopped) {
			answer.Warnings = append(answer.Warnings, "the switch starts the SQL thread that somebody has stopped on "+address+", unless that server is in maintenance mode")
		}
	}
	if names := sw.Hooks.Vetoes(); len(names) > 0 {
		answer.Warnings = append(answer.Warnings, "not asked in a dry run: the hooks that may say no, "+strings.Join(names, ", "))
	}
	d := sw.newDriver(0, s.ID) // without a term: a preflight proposes nothing
	d.accepts, d.closes = c.Body.AcceptDifferences, c.Body.CloseLockHolders
	if !failover(s) {
		answer.Warnings = append(answer.Warnings, d.foreseeLockHolders(ctx, s)...)
	}
	out := d.preflight(ctx, s)
	if failover(s) && out.to == fsm.StateVoting {
		out = d.verdict(slices.Concat(out.Checks, sw.Survey.checkCatchUp(g, s), sw.Survey.foreseeShutdown(g, s.Policy)))
	}
	remarks := Remarks(out.Checks)
	answer.Warnings, answer.RowsDoubt = append(answer.Warnings, remarks...), strings.Join(remarks, "; ")
	if drift := fsm.Drift(state, answer.To); failover(s) && drift != "" {
		answer.Warnings = append(answer.Warnings, answer.To+" has drifted ("+drift+"), so clients may miss confirmed writes")
	} else if remark := otherRows(state, answer.From, answer.To); failover(s) && remark != "" {
		answer.Warnings = append(answer.Warnings, remark)
	} else if failover(s) && sw.Survey.crashUncompared(state, answer.To) {
		answer.Warnings = append(answer.Warnings, answer.To+" "+uncomparedCrash)
	}
	for _, check := range out.Checks {
		answer.Checks = append(answer.Checks, api.Check(check))
		if check.Rule == ruleObserver {
			answer.Warnings = append(answer.Warnings, check.Detail)
		}
	}
	if answer.Would = out.to == fsm.StateVoting; !answer.Would {
		answer.Code, answer.Error = api.Code(out.Code), out.Error
	}
	return answer, nil
}

// checkCatchUp foresees a failover's catch-up, or the refusal for want of one. Only a dry run has this check: a real
// failover does not trust heartbeats, and decides once the replicas have stopped receiving.
func (v Survey) checkCatchUp(g *fsm.HostGroup, s *fsm.Switch) []fsm.Check {
	if beat := v.Presence.Agent(s.FromAddress); beat.Answers() {
		return nil // the positions still move
	}
	list := v.contenders(g, v.takesJoining(s))
	for i := range list {
		switch c := &list[i]; {
		case c.outside:
		case s.Any || c.address == s.ToAddress:
			c.excluded = c.verdict.Without(waivedBy(s)...).Bar()
		default:
			c.excluded = cmp.Or(c.excluded, anotherAsked)
		}
	}
	if plan, ok := planCatchUp(list, nil, s.Policy, nil); ok {
		return []fsm.Check{{Rule: ruleCatchUp, OK: true, Input: list[plan.candidate].address + " would first catch up from " + list[plan.source].address}}
	}
	if why := noSources(list); why != "" {
		return []fsm.Check{{Rule: ruleCatchUp, OK: s.Policy == fsm.PolicyAvailable, Input: why}}
	}
	return nil
}

func addressAt(g *fsm.HostGroup, index int) string {
	if index < 0 || index >= len(g.Datasources) {
		return ""
	}
	return g.Datasources[index]
}

// wouldRefuse returns why an automatic failover would be refused now.
func (v Survey) wouldRefuse(state *fsm.State, g *fsm.HostGroup, now int64) string {
	if len(g.Datasources) < 2 {
		return v.whyNoMember(g)
	}
	var why []string
	to := (g.Writable + 1) % len(g.Datasources) // any target will do; Obstacles judges the real one
	if _, refusal := state.Preview(&fsm.RequestSwitch{Group: g.Name, From: g.Writable, To: to, Any: true, Kind: fsm.KindFailover, RequestedBy: "detector"}, now); refusal != nil {
		why = append(why, refusal.Msg)
	}
	if v.noneApplies(g) {
		why = append(why, "the SQL thread of every semi-sync replica has failed")
	}
	return strings.Join(append(why, v.Obstacles(state, g)...), "; ")
}

// noneApplies reports whether replication is broken on each recorded replica, although it receives. A failover would begin,
// and roll back. It is not among the Obstacles, because status already has a finding for each replica.
func (v Survey) noneApplies(g *fsm.HostGroup) bool {
	broken := func(f api.Finding) bool { return f.Kind == string(finding.ReplicationBroken) }
	list := v.contenders(g, false)
	return len(list) > 0 && !slices.ContainsFunc(list, func(c contender) bool {
		beat := v.Presence.Agent(c.address)
		return !beat.Receiving || !slices.ContainsFunc(beat.Findings, broken)
	})
}

// votesNeeded describes the votes that an automatic switch needs.
func (v Survey) votesNeeded(state *fsm.State, g *fsm.HostGroup) string {
	if !g.Settings.NeedVote {
		return "none: need_vote is false"
	}
	return fmt.Sprintf("more than %d%% of %d proxies, or all", g.Settings.VoteRatio, len(v.Voters.Named(state, g.Cluster)))
}
