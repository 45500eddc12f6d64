package switching

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/cluster/keeper/internal/phrase"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/fit"
)

// ruleFit names the check that compares candidate and primary as clients see them.
const ruleFit = "fit for clients"

// Differences compares a replica with its primary, using their last heartbeats.
func (v Survey) Differences(state *fsm.State, g *fsm.HostGroup, address string) []api.Difference {
	server := v.describe(state, g, address)
	return server.Differences(server.Primary.Clients, server.Clients)
}

// Misfit is [eligibility.Server.Misfit].
func (v Survey) Misfit(state *fsm.State, g *fsm.HostGroup, address string) string {
	return v.describe(state, g, address).Misfit()
}

// checkFit compares a planned switch's candidate with the primary. It returns one check per difference, or one passing check.
func (d *driver) checkFit(s *fsm.Switch, primary, candidate *api.ClientView) []fsm.Check {
	state := d.Env.Store.State()
	g := state.Group(s.Group)
	if g == nil {
		return nil
	}
	list := d.survey.describe(state, g, s.ToAddress).Differences(primary, candidate)
	list = append(list, d.survey.driftAsDifference(s.FromAddress, s.ToAddress)...)
	_, accepted := d.memory.accepted.Load(s.ID)
	checks := make([]fsm.Check, 0, len(list)+1)
	for _, one := range list {
		check := fsm.Check{Rule: ruleFit + ": " + one.Name, Input: fmt.Sprintf("%s; on the primary %s", cmp.Or(one.Candidate, "empty"), cmp.Or(one.Primary, "empty")), Detail: one.Effect}
		switch {
		case !one.Refuses:
			check.OK = true
		case accepted || d.accepts || s.AcceptDifferences:
			check.OK, check.Detail = true, one.Effect+"; accepted by "+s.RequestedBy
		case phrase.IsCleanStop(s.RequestedBy) && d.survey.rolledOut(g, one):
			check.OK, check.Detail = true, one.Effect+"; accepted, because the primary is being stopped and every replica has this value"
		default:
			check.Detail += "; --accept-differences goes on all the same"
		}
		checks = append(checks, check)
	}
	if len(checks) == 0 {
		checks = append(checks, fsm.Check{Rule: ruleFit, OK: true, Input: d.survey.compared(state, g, primary, candidate)})
	}
	return checks
}

// rolledOut reports whether every semi-sync replica has a changed setting. To refuse the hand-over for it would only turn the
// primary's stop into a failover to the same servers.
func (v Survey) rolledOut(g *fsm.HostGroup, change api.Difference) bool {
	return fit.Rolls(change) && !slices.ContainsFunc(g.ReplicaSet(), func(address string) bool {
		view := v.Presence.Agent(address).Clients
		return view == nil || view.Settings[change.Name] != change.Candidate
	})
}

// checkFitFailover records the differences and never fails. The ranking prefers a fit replica.
func (d *driver) checkFitFailover(s *fsm.Switch) fsm.Check {
	state := d.Env.Store.State()
	check := fsm.Check{Rule: ruleFit, OK: true, Input: "the host group is gone"}
	if g := state.Group(s.Group); g != nil {
		primary := d.Presence.Agent(s.FromAddress)
		candidate := d.Presence.Agent(s.ToAddress)
		check.Input = d.survey.compared(state, g, primary.Clients, candidate.Clients)
		if list := d.survey.Differences(state, g, s.ToAddress); len(list) > 0 {
			check.Input, check.Detail = differencesText(list), "no failover is refused for it"
		}
	}
	return check
}

// compared describes a comparison that found no difference.
func (v Survey) compared(state *fsm.State, g *fsm.HostGroup, primary, candidate *api.ClientView) string {
	settings := "settings, filters and events are the same"
	if primary == nil || candidate == nil {
		settings = "settings, filters and events are not known: an agent is older, or has not said yet"
	}
	users, proxies := 0, 0
	list := v.Voters.Active(state, g.Cluster)
	for _, p := range list {
		beat := v.Presence.Proxy(p)
		if u := beat.Probes[g.Name].Users; u != nil && u.Users > 0 {
			users, proxies = max(users, u.Users), proxies+1
		}
	}
	return fmt.Sprintf("%s; %s tried by %d of %d proxies", settings, display.Count(users, "user", "users"), proxies, len(list))
}

func differencesText(list []api.Difference) string {
	texts := make([]string, len(list))
	for i, d := range list {
		texts[i] = fit.Text(d)
	}
	return strings.Join(texts, "; ")
}
