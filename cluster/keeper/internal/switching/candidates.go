package switching

import (
	"cmp"
	"slices"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/cluster/keeper/internal/eligibility"
	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/cluster/keeper/internal/replicas"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// contenders lists a group's member replicas as their heartbeats describe them. With joining it includes joining replicas.
func (v Survey) contenders(g *fsm.HostGroup, joining bool) []contender {
	var list []contender
	state, primary := v.Env.Store.State(), g.Primary()
	for _, address := range g.Datasources {
		if r := g.Replica(address); address == primary || r != fsm.ReplicaMember && !(joining && r == fsm.ReplicaJoining) { // R17
			continue
		}
		beat := v.Presence.Agent(address)
		c := contender{address: address, stopped: beat.Fresh(), received: beat.Received, applied: beat.Applied}
		if g.IsMySQL() {
			c.highWater = beat.HighWater // for screenErrants
		} else if c.received == "" && beat.Source != "" {
			c.received = beat.Applied // Gtid_IO_Pos is empty after a restart; the failover reads the relay log before it chooses
		}
		c.judge(state, v.describe(state, g, address))
		c.verdict = c.verdict.Without(eligibility.NotMember)  // a joining replica is here only if it may be promoted
		c.verdict = c.verdict.Without(eligibility.LeftBehind) // checkDegraded decides, because it knows the failover's policy
		c.excluded = c.verdict.Without(incomplete...).Bar()   // see screenIncomplete
		c.noSource = cmp.Or(c.verdict.Broken().Text, c.noSource)
		list = append(list, c)
	}
	v.screenErrants(g, list)
	screenIncomplete(list, g.Settings.Policy)
	return list
}

// provisional chooses a new primary from heartbeats. The final choice follows when all replicas have stopped receiving.
func (v Survey) provisional(g *fsm.HostGroup, joining bool) (int, error) {
	list := v.contenders(g, joining)
	if len(list) == 0 {
		return 0, api.Errorf(api.NoCandidate, "no replica can become the primary: %s", v.whyNoMember(g))
	}
	found, err := foresee(list, v.Replicas.Marks(g), fsm.PolicyAvailable)
	if err != nil {
		code, why := api.CodeOf(err)
		return 0, api.Errorf(code, "%s%s", why, fleet.ObserverAdvice(v.Presence.Agent, v.Env.Store.State(), g))
	}
	return slices.Index(g.Datasources, found.address), nil
}

// choiceSoFar records the provisional choice.
func (v Survey) choiceSoFar(g *fsm.HostGroup, joining bool) fsm.Check {
	list := v.contenders(g, joining)
	found, err := foresee(list, v.Replicas.Marks(g), fsm.PolicyAvailable)
	check := choiceCheck(list, found)
	check.Rule += " (as it stands)"
	if err != nil {
		check.OK, check.Detail = false, display.Line(err)
	}
	return check
}

// describe gathers the facts by which the table of eligibility judges a server.
func (v Survey) describe(state *fsm.State, g *fsm.HostGroup, address string) *eligibility.Server {
	return fleet.Describe(v.Presence, v.Times, state, g, address)
}

// judge fills in the verdict on a replica as a failover's candidate, and its part in a catch-up.
func (c *contender) judge(state *fsm.State, server *eligibility.Server) {
	c.verdict = eligibility.Judge(eligibility.Failover, server)
	c.zone = state.Zone(c.address)
	c.delayed = server.DelayS > 0
	c.cannotFetch = server.Heard && !server.CatchesUp
	c.noSource = whyNoSource(&server.AgentHeartbeatRequest, server.Heard)
	if server.Flavor == api.FlavorMySQL {
		c.purged = cmp.Or(c.purged, server.GTIDPurged)
	}
	if !position.OlderSeries(server.ServerVersion, server.Primary.ServerVersion) {
		c.version = server.ServerVersion
	}
}

// exclusion says why a replica that has stopped receiving cannot become the primary in this switch.
func (d *driver) exclusion(s *fsm.Switch, c contender, incarnation string) eligibility.Reason {
	bar := c.verdict.Without(waivedBy(s)...).Bar()
	switch prepared := incarnationOf(s, c.address); {
	case !d.survey.promotable(s, c.address): // R17
		return because(cmp.Or(replicas.NotMember(d.survey.membership(s.Group, c.address)), "it has only just become a member"))
	case !s.Any && c.address != s.ToAddress:
		return anotherAsked
	case bar.Holds():
		return bar
	case prepared == "":
		return because("it was not prepared")
	case prepared != incarnation: // R13
		return because("its agent was restarted since it was prepared")
	}
	return because(d.barredForRows(s, c.address))
}

// checkNamed refuses a barred candidate that the keepers did not choose. It follows the checks that ask the servers, which
// have better words, and adds nothing to the record of a sound candidate.
func (v Survey) checkNamed(s *fsm.Switch) []fsm.Check {
	state := v.Env.Store.State()
	g := state.Group(s.Group)
	if g == nil || s.Any || s.ChangesRole() || !v.Presence.Agent(s.ToAddress).Fresh() { // without a heartbeat nothing is known against it
		return nil
	}
	duty := eligibility.Switchover
	if failover(s) {
		duty = eligibility.Failover
	}
	if bar := eligibility.Judge(duty, v.describe(state, g, s.ToAddress)).Without(waivedBy(s)...).Bar(); bar.Holds() {
		return []fsm.Check{{Rule: "the candidate may be promoted", Input: s.ToAddress, Detail: bar.Text}}
	}
	return nil
}

// waivedBy lists the bars that do not count in a switch.
func waivedBy(s *fsm.Switch) []*eligibility.Condition {
	waived := []*eligibility.Condition{eligibility.NotMember} // promotable decides, because an operator may take a joining replica
	if !s.Any {                                               // an operator has named the candidate
		waived = append(waived, eligibility.InNever, eligibility.Stalled)
	}
	if s.Policy == fsm.PolicyAvailable {
		waived = append(waived, eligibility.LeftBehind, eligibility.LacksRows)
	}
	if len(s.StandIns) > 0 {
		waived = append(waived, eligibility.Observer)
	}
	if !refusesFiltered(s) {
		waived = append(waived, eligibility.OwnFilters)
	}
	if !failover(s) { // its preflight has asked the agent, and knows whether differences are accepted
		waived = append(waived, eligibility.Stopping, eligibility.LacksRows)
	}
	return waived
}

// viewCandidates lists the current candidates for a failover.
func (v Survey) viewCandidates(g *fsm.HostGroup, joining bool) []api.SwitchCandidate {
	list := v.contenders(g, joining)
	found, err := foresee(list, v.Replicas.Marks(g), fsm.PolicyAvailable)
	if err != nil { // the dry run reports it
		return viewOf(list, "")
	}
	return viewOf(list, found.address)
}

func viewOf(list []contender, chosen string) []api.SwitchCandidate {
	views := make([]api.SwitchCandidate, len(list))
	for i, c := range list {
		views[i] = api.SwitchCandidate{
			Address: c.address, Chosen: c.address == chosen, Received: c.received, Applied: c.applied,
			BehindMS: behindMS(c.verdict.Lag), Zone: c.zone, Excluded: c.excluded.Text, Drawback: cmp.Or(c.among(list).Drawbacks()...).Text,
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
