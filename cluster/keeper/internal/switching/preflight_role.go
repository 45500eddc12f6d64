package switching

import (
	"context"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/cluster/keeper/internal/eligibility"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	ruleKnowSites = "every proxy and agent knows sites"
	ruleSecond    = "a second server can get the last transaction"
)

// examineRole is the preflight of a demotion or promotion. No site takes writes when a promotion begins, so what would only delay
// it refuses nothing but the dry run before a planned move.
func (d *driver) examineRole(ctx context.Context, s *fsm.Switch) []fsm.Check {
	state := d.Env.Store.State()
	g := state.Group(s.Group)
	if g == nil {
		return []fsm.Check{{Rule: "the host group exists", Input: s.Group}}
	}
	for d.Presence.Age() < d.Times.Lease && !d.heardEnough(g, s) && wait.Sleep(ctx, orderPauseMin) {
	}
	checks := []fsm.Check{identityCheck("primary identity", source(s), state), d.checkPrimaryWorks(g, s), d.checkSecond(g)}
	if dryRun := d.term == 0; s.Kind == fsm.KindDemote || dryRun && !sourceLost(s) {
		checks = append(checks, d.checkProxies(s), d.checkInFlight(s))
	}
	if g.IsMySQL() {
		checks = append(checks, d.survey.checkLength(g))
	}
	if s.Kind == fsm.KindPromote {
		return append(checks, d.checkPromotable(state, g, s))
	}
	checks = append(checks, d.checkKnowSites(state, g))
	body := api.PreflightDatasourceRequest{HostGroup: s.Group, Role: api.BinlogMaster, Primary: source(s), Peers: d.identities(s)}
	examined, err := d.examine(ctx, s.FromAddress, body)
	if err != nil {
		return append(checks, fsm.Check{Rule: "the primary's agent answers", Input: display.Line(err), Detail: "it must be up and reach its server"})
	}
	rules := slices.DeleteFunc(examined.Checks, func(c api.Check) bool { return c.Rule == "semi_sync" && d.survey.mayTurnAlone(g) })
	return append(checks, named("primary", rules)...)
}

// heardEnough reports whether a new leader has the heartbeats by which it judges a change of the role.
func (d *driver) heardEnough(g *fsm.HostGroup, s *fsm.Switch) bool {
	unheard := func(address string) bool { return !d.Presence.Agent(address).Heard }
	return !unheard(s.FromAddress) && (len(d.survey.seconds(g)) > 0 || !slices.ContainsFunc(g.ReplicaSet(), unheard))
}

// checkPrimaryWorks does not ask for an open primary, because its last heartbeat may be from within the previous switch.
func (d *driver) checkPrimaryWorks(g *fsm.HostGroup, s *fsm.Switch) fsm.Check {
	check := fsm.Check{Rule: "the primary works", Input: s.FromAddress}
	switch beat := d.Presence.Agent(s.FromAddress); {
	case !beat.Answers():
		check.Detail = "it or its agent does not answer: repair it, or fail over first"
	case beat.Restart != nil || d.Replicas.Shortfall(g) != "":
		check.Detail = "it was restarted, and may lack what its replicas have: see `zeroctl status`"
	}
	check.OK = check.Detail == ""
	return check
}

func (d *driver) checkPromotable(state *fsm.State, g *fsm.HostGroup, s *fsm.Switch) fsm.Check {
	check := fsm.Check{Rule: "the primary may take over from its source", OK: true, Input: s.FromAddress}
	if bar := eligibility.PromotionBar(d.survey.describe(state, g, s.FromAddress), sourceLost(s)); bar.Holds() {
		check.OK = false
		check.Detail = bar.Text + ": switch over to a sound server, or copy the standby again with `zeroctl site follow " + g.Name + "`"
	}
	return check
}

// checkKnowSites refuses a demotion that would leave a running proxy or agent without grants.
func (d *driver) checkKnowSites(state *fsm.State, g *fsm.HostGroup) fsm.Check {
	var old []string
	for _, p := range d.Voters.Holders(state, g.Cluster) {
		if beat := d.Presence.Proxy(p); beat.Fresh() && !beat.KnowsSites {
			old = append(old, "proxy "+p.ID)
		}
	}
	for _, address := range g.Datasources {
		if beat := d.Presence.Agent(address); beat.Fresh() && beat.Site == nil {
			old = append(old, "the agent of "+address)
		}
	}
	if len(old) > 0 {
		return fsm.Check{Rule: ruleKnowSites, Input: strings.Join(old, ", "), Detail: "upgrade these first"}
	}
	return fsm.Check{Rule: ruleKnowSites, OK: true, Input: "all do"}
}

func (d *driver) checkSecond(g *fsm.HostGroup) fsm.Check {
	if d.survey.mayTurnAlone(g) {
		return fsm.Check{Rule: ruleSecond, OK: true, Input: "skipped: the primary may use asynchronous fallback"}
	}
	if seconds := d.survey.seconds(g); len(seconds) > 0 {
		return fsm.Check{Rule: ruleSecond, OK: true, Input: strings.Join(seconds, ", ")}
	}
	return fsm.Check{Rule: ruleSecond, Input: "no member of the semi-sync set receives from the primary", Detail: secondRemedy}
}

const secondRemedy = "repair a replica, or run `zeroctl group write-alone`"

// seconds lists the members that receive from the primary.
func (v Survey) seconds(g *fsm.HostGroup) []string {
	return slices.DeleteFunc(g.ReplicaSet(), func(address string) bool {
		beat := v.Presence.Agent(address)
		receives := beat.Answers() && beat.Receiving && beat.Source == g.Primary()
		return !receives || g.Replica(address) != fsm.ReplicaMember
	})
}

// mayTurnAlone reports whether the role may change at a position that only the primary has, because a commit would not wait for a
// replica either.
func (v Survey) mayTurnAlone(g *fsm.HostGroup) bool {
	return len(g.Datasources) == 1 || g.MayDegrade() && (g.Degraded.On() || len(v.seconds(g)) == 0)
}
