package switching

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/cluster/keeper/internal/replicas"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/gtid"
)

// takeFromApart lets the chosen replica fetch the dead primary's last transactions from a replica that is apart. No client saw
// them confirmed, but a replica that alone has applied them would need a rebuild. The attempt is short, and the failover goes
// on without it. An error means that the chosen replica is not ready any more.
func (d *driver) takeFromApart(ctx context.Context, s *fsm.Switch, g *stoppedReplicas, address string) error {
	i := indexOf(g.list, address)
	chosen := &g.list[i]
	if chosen.cannotFetch {
		return nil
	}
	source, ahead := d.aheadApart(ctx, s, chosen.received)
	if !ahead {
		return nil
	}
	t := transfer{candidate: address, source: source.address, position: source.received, deadline: time.Now().Add(d.Waits.Grace)}
	check := fsm.Check{Rule: ruleCatchUp, Input: t.input(chosen.received)}
	err := d.supply(ctx, s, t)
	supplied := err == nil
	if supplied {
		err = d.fetch(ctx, s, t)
	}
	if check.OK = err == nil; check.OK {
		chosen.received, chosen.applied = t.position, t.position
		check.Detail = fmt.Sprintf("%s caught up from %s, which is outside the record", address, t.source)
	} else {
		check.Detail = fmt.Sprintf("%s did not catch up from %s, which may need a rebuild: %s", address, t.source, display.Line(err))
	}
	g.tell(check, check.Detail)
	if check.OK || !supplied {
		return nil
	}
	needed := *chosen
	d.stopFetching(ctx, s, g, i)
	if !chosen.eligible() || !position.Required(chosen.received).Covers(position.Required(needed.received)) {
		return api.Errorf(api.NotDrained, "%s", check.Detail)
	}
	_, err = d.applyRelayLog(ctx, s, *chosen)
	return err
}

// aheadApart stops the replicas outside the record that could supply transactions. It returns the one that is furthest ahead of the
// given position.
func (d *driver) aheadApart(ctx context.Context, s *fsm.Switch, has string) (best contender, ahead bool) {
	addresses := slices.DeleteFunc(slices.Clone(s.Members), func(address string) bool { return !d.survey.suppliesApart(s, address) })
	ctx, cancel := context.WithTimeout(ctx, d.Waits.Point+2*d.span(s))
	defer cancel()
	list := make([]contender, len(addresses))
	var all sync.WaitGroup
	for i, address := range addresses {
		all.Go(func() { _, list[i] = d.stopReceivingOne(ctx, s, fsm.PolicyAvailable, address) })
	}
	all.Wait()
	most := position.Required(has)
	for _, c := range list {
		received := position.Required(c.received)
		if received.IsMySQL() && (!most.Covers(d.survey.notOfReign(s, received)) || !position.Read(has).Covers(position.Read(c.purged))) {
			continue // it may be errant, or cannot supply the rest
		}
		if c.supplies() && received.Covers(most) && !most.Covers(received) {
			best, ahead, most = c, true, received
		}
	}
	return best, ahead
}

// notOfReign returns the part of a MySQL set that the old primary cannot have added. At a standby, new transactions carry the UUIDs
// of the source's servers.
func (v Survey) notOfReign(s *fsm.Switch, set gtid.Set) gtid.Set {
	state := v.Env.Store.State()
	if g := state.Group(s.Group); g != nil && g.Site.Role == fsm.SiteStandby {
		return set.Minus(replicas.WithoutReplicas(state, g, set))
	}
	return set.Without(replicas.UUID(state, s.FromAddress))
}

// suppliesApart reports whether an unrecorded replica's binary log is a prompt and true copy of the old primary's.
func (v Survey) suppliesApart(s *fsm.Switch, address string) bool {
	state, b := v.Env.Store.State(), v.Presence.Agent(address)
	g := state.Group(s.Group)
	if g == nil || g.Replica(address) != "" || !slices.Contains([]string{fsm.ApartObserver, fsm.ApartZone}, state.Apart(g, address)) {
		return false
	}
	follows := b.Answers() && b.Source == s.FromAddress && b.Unfit == ""
	ownWrites := !position.Read(b.Received).Covers(position.Read(b.Position).From(b.ServerID))
	return follows && b.DelayS == 0 && !ownWrites && whyNoSource(&b.AgentHeartbeatRequest, b.Heard) == ""
}
