package freeze

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/gtid"
	"github.com/zerokeeper/zero/transport/lease"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wait"
)

// groupThaw thaws a group with the primary that an operator names. Without Apply it only reports.
func (f *Freezer) groupThaw(ctx context.Context, c *rpc.Request[api.GroupThawRequest]) (api.GroupThawAnswer, error) {
	var answer api.GroupThawAnswer
	if err := f.Env.Leads(); err != nil {
		return answer, err
	}
	term := f.Term()
	state, err := f.Env.Store.Linearizable(ctx)
	if err != nil {
		return answer, err
	}
	if _, done, err := propose.Replied(state, c.Raw); done || err != nil {
		return api.GroupThawAnswer{Done: done}, err
	}
	g := state.Group(c.Body.HostGroup)
	switch {
	case g == nil || g.Removed:
		return answer, api.Errorf(api.KeyMissing, "no host group %q: `zeroctl group list` shows them", c.Body.HostGroup)
	case !g.IsFrozen():
		return answer, api.Errorf(api.NotFrozen, "host group %s is not frozen", g.Name)
	case !slices.Contains(g.Datasources, c.Body.Primary):
		return answer, api.Errorf(api.BadRequest, "host group %s has no server %q: one of %s", g.Name, c.Body.Primary, strings.Join(g.Datasources, ", "))
	case g.History.Newest(f.history(g)).Abandons(c.Body.Primary):
		return answer, api.Errorf(api.InvalidSwitch, "%s cannot be the primary of host group %s: %s", c.Body.Primary, g.Name, fsm.WhyApart(fsm.ApartAbandoned))
	case c.Body.Apply && c.Body.Reason == "":
		return answer, api.Errorf(api.BadRequest, "a thaw needs a reason: it is what the others will read")
	}
	a, reports := f.adoptionOf(state, g)
	answer.Frozen, answer.Waits, answer.Agents = g.Frozen, a.waits, viewReports(reports)
	answer.Next = f.afterThaw(g, c.Body.Primary, answer.Agents)
	replica := replicates(g, c.Body.Primary, reports)
	if replica != nil {
		if c.Body.Apply {
			return answer, replica
		}
		answer.Warnings = append(answer.Warnings, display.Line(replica))
	}
	for _, w := range reports {
		if w.address == c.Body.Primary && w.missing == "" && w.has.Empty() {
			answer.Warnings = append(answer.Warnings, w.address+": its agent is heard, and its server does not answer: nobody can write before it does")
		}
		switch {
		case w.missing != "":
			answer.Warnings = append(answer.Warnings, fmt.Sprintf("%s: %s. If it was the primary after that, what was written there is lost",
				w.address, w.missing))
		case w.primary != c.Body.Primary && (w.committed > 0 || w.primary != ""):
			answer.Warnings = append(answer.Warnings, fmt.Sprintf("%s knows %s as the primary since generation %d. If that is so, what was written there is lost",
				w.address, cmp.Or(w.primary, "nobody"), w.committed))
		}
	}
	if other, ok := f.foreignClaims.serves(g.Name); ok {
		answer.Warnings = append(answer.Warnings, fmt.Sprintf("the keepers of another group (cluster %s, at %s) serve it too, and freeze it when it is thawed here. What was written there since the two parted may be lost",
			other.ClusterID, other.Address))
	}
	if !c.Body.Apply {
		return answer, nil
	}
	if left := f.Times.Wait - lease.Since(f.frozen.since(g)); left > 0 { // R2: also for an operator
		wait.Sleep(ctx, left)
	}
	if err := ctx.Err(); err != nil {
		return answer, api.Errorf(api.Deadline, "host group %s: leases may still be held: %v", g.Name, err)
	}
	if err := f.checkOwnPrimary(ctx, term, c.Body.Primary); err != nil {
		return answer, err
	}
	h, err := feature.Header(c.Raw)
	if err != nil {
		return answer, err
	}
	history, site := f.history(g), f.siteRole(g)
	_, err = feature.Refused(f.Env.Store.ProposeInTerm(ctx, term, h, &fsm.ThawGroup{
		Group: g.Name, FrozenAt: g.FrozenAt, Primary: c.Body.Primary, Generation: a.generation, By: "operator " + c.Caller.ID, ByOperator: true,
		Reason: c.Body.Reason, Rewound: history.Rewound, Abandoned: strings.Join(history.Abandoned, ","), SiteRole: site.Role, SiteEpoch: site.Epoch,
	}))
	if err == nil {
		answer.Done = true
		f.Env.Log.Warn("host group thawed by an operator", "group", g.Name, "primary", c.Body.Primary, "by", c.Caller.ID, "reason", c.Body.Reason)
	}
	return answer, err
}

// viewReports lists which server each agent takes for the primary, and the position of the agent's own server.
func viewReports(reports []agentReport) []api.GroupWitness {
	var most gtid.Set
	for _, w := range reports {
		if w.has.Count() > most.Count() {
			most = w.has
		}
	}
	list := make([]api.GroupWitness, 0, len(reports))
	for _, w := range reports {
		one := api.GroupWitness{Address: w.address, Says: w.String()}
		if !w.has.Empty() {
			one.Has, one.Most = w.has.String(), w.has.Covers(most)
		}
		list = append(list, one)
	}
	return list
}

// replicates refuses a primary that follows another server of the group. A thaw would not stop its replication.
func replicates(g *fsm.HostGroup, primary string, reports []agentReport) error {
	for _, w := range reports {
		if w.address == primary && w.follows != primary && slices.Contains(g.Datasources, w.follows) {
			return api.Errorf(api.InvalidSwitch, "%s is a replica of %s: thaw the group with --primary %s, though that may be lost. Then %s promotes the replica that has most",
				primary, w.follows, w.follows, display.FailoverCommand(g.Name))
		}
	}
	return nil
}

// afterThaw returns advice for a thaw whose primary has a silent agent, otherwise "".
func (f *Freezer) afterThaw(g *fsm.HostGroup, primary string, agents []api.GroupWitness) string {
	if beat := f.Presence.Agent(primary); !beat.Silent {
		return ""
	}
	if advice := fleet.ObserverAdvice(f.Presence.Agent, f.Env.Store.State(), g); advice != "" {
		return "the agent of " + primary + " is silent" + advice
	}
	var most []string
	for _, w := range agents {
		if w.Most && w.Address != primary {
			most = append(most, w.Address)
		}
	}
	return fmt.Sprintf("the agent of %s is silent, and nobody can write while it is. If its server is lost, %s promotes the replica that has most (now %s)",
		primary, display.FailoverCommand(g.Name), cmp.Or(strings.Join(most, ", "), "nobody is heard"))
}
