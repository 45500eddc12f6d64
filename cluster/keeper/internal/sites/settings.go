package sites

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/fit"
	"github.com/zerokeeper/zero/transport/site"
	"github.com/zerokeeper/zero/transport/tuning"
)

// followsEdition is the first edition in which a standby keeps following its source's settings and users.
const followsEdition = 4

// ofFirstServer are the settings that setup takes from a group's first server whether or not anybody has chosen them.
var ofFirstServer = []string{"character_set_server", "collation_server"}

// takeSettings adds to a plan the source's settings that the group lacks. A value that the operator has given this group stays.
// With fresh, the group is about to get its first copy.
func (c clients) takeSettings(plan *site.Plan, g *fsm.HostGroup, found site.Inspection, fresh bool) {
	last, taken := c.followed.Settings, map[string]string{}
	next := maps.Collect(maps.All(last))
	for _, name := range slices.Sorted(maps.Keys(found.Settings)) {
		want := found.Settings[name]
		running, known := found.OwnSettings[name]
		own, set := c.configured[name]
		base, followed := last[name]
		chosen := set && (followed && own != base || !followed && !(fresh && slices.Contains(ofFirstServer, name)))
		switch refusal := tuning.Check(g.Flavor, name, want); {
		case set && tuning.Same(name, own, want):
			next[name] = own
		case !known, !set && tuning.Same(name, running, want), !followed && isHarmless(name, running, want):
		case chosen:
			plan.Warnings = append(plan.Warnings, fmt.Sprintf("this group keeps its own %s=%s, and the source has %q: `zeroctl group set %s %[1]s=default` lets it follow", name, own, want, g.Name))
		case refusal != nil:
			plan.Warnings = append(plan.Warnings, fmt.Sprintf("the group does not take this setting over: %v", refusal))
		case fresh && fit.NeedsRestart(name):
			plan.Obstacles = append(plan.Obstacles, restartFor(g, name, want))
		default:
			taken[name], next[name] = want, want
		}
		if fresh && fit.NeedsRestart(name) && set && tuning.Same(name, own, want) && !tuning.Same(name, running, want) {
			plan.Obstacles = append(plan.Obstacles, restartFor(g, name, want))
		}
	}
	if len(taken) > 0 {
		plan.Settings = taken
		plan.Steps = slices.Insert(plan.Steps, 0, "give the servers the source's "+strings.Join(tuning.Pairs(taken), ", "))
	}
	if !maps.Equal(next, last) {
		c.note(plan).Settings = next
	}
}

// isHarmless reports whether the group's value only allows more than the source's.
func isHarmless(name, own, source string) bool {
	ours, _ := tuning.Number(own)
	theirs, _ := tuning.Number(source)
	return name == tuning.TrustCreators && source == "OFF" || name == "max_connections" && ours > theirs
}

func restartFor(g *fsm.HostGroup, name, value string) string {
	return fmt.Sprintf("the source has %s=%s, which a server takes only when it starts: run `zeroctl group set %s %[1]s=%[2]s` and `zeroctl group restart %[3]s`", name, value, g.Name)
}

// note returns the plan's new version of what the standby has followed.
func (c clients) note(plan *site.Plan) *site.Followed {
	if plan.Followed == nil {
		plan.Followed = new(c.followed)
	}
	return plan.Followed
}

// takeUsers adds the users' part of d to a plan.
func (c clients) takeUsers(plan *site.Plan, d Differences) {
	d.addTo(plan)
	if c.follows && d.followed != nil && !reflect.DeepEqual(*d.followed, c.followed.Users) {
		c.note(plan).Users = *d.followed
	}
}

// keepFollowing gives a standby the changes of its source's settings and users.
func (s *Sites) keepFollowing(ctx context.Context, state *fsm.State, g *fsm.HostGroup) (time.Duration, error) {
	live, settled := state.LiveConfig(g.Cluster), !g.AwaitsCopy() && !g.Rewind.IsOpen() && !g.Site.Moves() && !g.Site.Yielded && g.OpenSwitch == ""
	if s.Edit == nil || live == nil || g.Settings.Edition < followsEdition || g.Site.Role != fsm.SiteStandby || !g.Site.Tied() || !settled || g.IsFrozen() {
		return time.Second, nil
	}
	here, err := s.clients(state, g)
	if err != nil {
		return compareEvery, err
	}
	source, err := s.Source(state, g)
	if err != nil {
		return compareEvery, err
	}
	var plan site.Plan
	var main clients
	if g.Site.Paired() { // first, so that the settings are not those of a site that has just become a standby
		r, err := s.ask(ctx, state, g, question{Name: callClients})
		if err != nil || r.Report.Role != fsm.SiteMain || r.result(&main) != nil { // the link reports that
			return compareEvery, nil
		}
		if d := here.differences(main, false); len(d.claims) == 0 { // an operator decides about another group's names
			here.takeUsers(&plan, d)
		}
	}
	found, unread := s.inspect(ctx, g, source, site.InspectOrder{Settings: true, OnlySettings: true})
	here.takeSettings(&plan, g, found, false)
	if len(plan.Steps) == 0 && plan.Followed == nil {
		return compareEvery, unread
	}
	content, err := s.Edit(string(live.Content), g.Name, plan)
	if err != nil || content == string(live.Content) || content == s.recall(g.Name).published && live.Of != "" { // a proxy has refused it, or an operator has rolled it back
		return compareEvery, err
	}
	s.remember(g.Name, func(m *memory) { m.published = content })
	return compareEvery, s.Publish(ctx, content, live.ConfigID, fmt.Sprintf("site: %s follows its source: %.150s", g.Name, strings.Join(plan.Steps, "; ")))
}
