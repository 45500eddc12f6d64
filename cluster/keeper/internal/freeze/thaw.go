package freeze

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/lease"
	"github.com/zerokeeper/zero/transport/wait"
)

// watchFrozen thaws frozen groups when all their agents have answered, agree on who
// the primary is, and W has passed (R25).
func (f *Freezer) watchFrozen(ctx context.Context, term uint64) {
	for wait.Tick(ctx, max(f.Times.HeartbeatInterval/4, time.Millisecond)) {
		state := f.Env.Store.State()
		for _, g := range state.Groups() {
			if g.IsFrozen() {
				f.thawIfKnown(ctx, term, state, g)
			}
		}
	}
}

func (f *Freezer) thawIfKnown(ctx context.Context, term uint64, state *fsm.State, g *fsm.HostGroup) {
	a, _ := f.adoptionOf(state, g)
	if left := f.Times.Wait - lease.Since(f.frozen.since(g)); len(a.waits) > 0 || left > 0 { // R2
		if len(a.waits) > 0 && left <= 0 && f.frozen.mayLog(g.Name) {
			f.Env.Log.Error("host group frozen: nobody may write to it", "group", g.Name, "why", g.Frozen, "waits", strings.Join(a.waits, "; "))
		}
		return
	}
	history, site := f.history(g), f.siteRole(g)
	err := propose.InTerm(ctx, f.Env, term, &fsm.ThawGroup{
		Group: g.Name, FrozenAt: g.FrozenAt, Primary: a.primary, Committed: a.committed, Generation: a.generation, By: "the keepers", Reason: a.reason,
		Rewound: history.Rewound, Abandoned: strings.Join(history.Abandoned, ","), SiteRole: site.Role, SiteEpoch: site.Epoch,
	})
	switch {
	case err == nil:
		f.Env.Log.Warn("host group thawed", "group", g.Name, "primary", a.primary, "was", g.Primary(), "reason", a.reason)
	case ctx.Err() == nil && !errors.Is(err, api.ErrStaleGeneration):
		f.Env.Log.Warn("a host group cannot be thawed now", "group", g.Name, "error", err)
	}
}

// adoptionOf finds a frozen group's primary from heartbeats. Only heartbeats from W after the freeze count, because they
// reflect every order from before the restore.
func (f *Freezer) adoptionOf(state *fsm.State, g *fsm.HostGroup) (adoption, []agentReport) {
	since := f.frozen.since(g)
	passed := lease.Since(since)
	var reports []agentReport
	for _, address := range g.Datasources {
		w := agentReport{address: address}
		beat := f.Presence.Agent(address)
		row := state.Agent(address)
		if beat.Fresh() {
			w.has = position.OfPrimary(beat.Position, beat.Applied).Union(position.Read(beat.Received))
			if beat.Primary != address {
				w.follows = beat.Source
			}
		}
		switch {
		case row == nil:
			w.missing = "has no agent: an operator decides"
		case !beat.Fresh():
			w.missing = "its agent is silent"
		case beat.HostGroup == "":
			w.missing = "its agent remembers nothing: an operator decides"
		case beat.Age+f.Times.Wait > passed:
			w.missing = "its agent is asked when every lease is over"
		case beat.HostGroup == g.Name:
			w.stamp, w.committed, w.primary = beat.Stamp, beat.Committed, beat.Primary
		}
		reports = append(reports, w)
	}
	var seen []api.Stamp
	for _, p := range state.Proxies(g.Cluster) {
		if beat := f.Presence.Proxy(p); beat.Fresh() {
			if stamp, ok := beat.Stamps[g.Name]; ok {
				seen = append(seen, stamp)
			}
		}
	}
	a := adopt(g, reports, seen)
	if len(a.waits) == 0 && g.History.Newest(f.history(g)).Abandons(a.primary) {
		a.waits = append(a.waits, a.primary+" cannot be the primary, because "+fsm.WhyApart(fsm.ApartAbandoned)+": an operator decides")
	}
	if other, ok := f.foreignClaims.serves(g.Name); ok {
		a.waits = append(a.waits, fmt.Sprintf("the keepers of another group serve it too (cluster %s, at %s): end one of the two groups",
			other.ClusterID, other.Address))
	}
	return a, reports
}

// history returns what a group's agents remember of its rewinds (R31). The restored record may be older than a rewind.
func (f *Freezer) history(g *fsm.HostGroup) (h fsm.History) {
	for _, address := range g.Datasources {
		if beat := f.Presence.Agent(address); beat.HostGroup == g.Name && beat.History != nil {
			h = h.Newest(fsm.History(*beat.History))
		}
	}
	return h
}

// siteRole returns the newest role among sites that a group's agents remember (R48). One agent is enough, because a demotion
// may have reached only the primary's.
func (f *Freezer) siteRole(g *fsm.HostGroup) (newest fsm.Site) {
	for _, address := range g.Datasources {
		if beat := f.Presence.Agent(address); beat.HostGroup == g.Name && beat.Site != nil && newest.Precedes(beat.Site.Role, beat.Site.Epoch) {
			newest.Role, newest.Epoch = beat.Site.Role, beat.Site.Epoch
		}
	}
	return newest
}

// Progress returns what prevents a frozen group's thaw, and what the agent of each datasource says. Only the leader knows.
func (f *Freezer) Progress(state *fsm.State, g *fsm.HostGroup) (waits, says []string) {
	a, reports := f.adoptionOf(state, g)
	for _, w := range reports {
		says = append(says, w.String())
	}
	return a.waits, says
}
