package switching

import (
	"context"
	"slices"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/eligibility"
	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// The new primary's first commit waits until a replica has connected, and repointing a replica takes longer than a
// promotion. A planned switch therefore parks one replica before it holds writes: the replica receives from the candidate,
// and applies nothing until the commit. The switch goes on whatever becomes of that order.

// parking is the order to park.
type parking struct {
	address string
	*pendingOrders
}

// parkingTrips bounds the round trips of a parking: the agent's login to the candidate, and then replication's own.
const parkingTrips = 60

// parkingTime is the timeout of the order to park.
func (d *driver) parkingTime(s *fsm.Switch) time.Duration {
	if failover(s) {
		return 0
	}
	return d.Waits.Inform + parkingTrips*d.span(s)
}

// span is the longest round-trip time from a switch's candidate to another server.
func (d *driver) span(s *fsm.Switch) (longest time.Duration) {
	for _, address := range s.Members {
		longest = max(longest, fleet.RoundTrip(d.Presence, address, s.ToAddress))
	}
	return longest
}

// park orders a replica to park at the prepared candidate, and waits for it while clients write. If an election has begun
// the hold already, it waits for at most Waits.Point.
func (d *driver) park(ctx context.Context, s *fsm.Switch) {
	address := d.survey.toPark(s)
	if address == "" || len(d.parked(s)) > 0 {
		return
	}
	meta, body := d.meta(), api.ParkDatasourceRequest{HostGroup: s.Group, Replica: d.member(s, address), Candidate: candidate(s)}
	limit := d.parkingTime(s)
	d.parking = &parking{address, d.begin(func() (int, error) {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), limit)
		defer cancel()
		if _, err := d.orderAgent(ctx, address, api.ParkDatasource, meta, body); err != nil {
			d.Env.Log.Info("no replica is parked, so writes wait longer", "switch", s.ID, "datasource", address, "error", err)
			return 0, err
		}
		return 1, nil
	})}
	var held <-chan time.Time
	if d.hold == nil {
		held = time.After(d.Waits.Point)
	}
	select {
	case <-d.parking.done:
	case <-ctx.Done():
	case <-held:
	}
}

// toPark names the nearest member that may acknowledge under the candidate, or returns "". The candidate must be a member too,
// because it may be the only one left to acknowledge to the old primary. It must also pass on all that it receives.
func (v Survey) toPark(s *fsm.Switch) string {
	state := v.Env.Store.State()
	g := state.Group(s.Group)
	next := v.Presence.Agent(s.ToAddress)
	passesOn := next.Parks && whyNoSource(&next.AgentHeartbeatRequest, next.Heard) == ""
	if g == nil || failover(s) || g.Replica(s.ToAddress) != fsm.ReplicaMember || !passesOn {
		return ""
	}
	able := slices.DeleteFunc(Acknowledgers(state, g, s.ToAddress), func(address string) bool {
		b := v.Presence.Agent(address)
		return g.Replica(address) != fsm.ReplicaMember || !b.Fresh() || !b.Parks
	})
	return eligibility.Nearest(able, func(address string) time.Duration { return fleet.RoundTrip(v.Presence, address, s.ToAddress) })
}

// parked lists the replicas that may be parked: by this leader's order, or as their heartbeats show.
func (d *driver) parked(s *fsm.Switch) []string {
	if failover(s) || s.ChangesRole() {
		return nil
	}
	return slices.DeleteFunc(d.survey.recorded(s), func(address string) bool {
		beat := d.Presence.Agent(address)
		ordered := d.parking != nil && d.parking.address == address
		return !ordered && (beat.Source != s.ToAddress || beat.Parks) // one that offers to park follows the primary that it knows
	})
}

// parkedReceives reports whether a replica has confirmed that it receives from the candidate, and is still heard. A switch
// without the old primary's position has stopped every receiver since (R19).
func (d *driver) parkedReceives(s *fsm.Switch) bool {
	if d.parking == nil || len(s.Replicas) > 0 {
		return false
	}
	return !d.parking.running() && d.parking.err == nil && d.silent(d.parking.address) == nil
}

// unpark orders the parked replica back to the old primary, ahead of its heartbeat. The old primary's commits may wait for
// that replica, but the rollback does not.
func (d *driver) unpark(ctx context.Context, s *fsm.Switch) {
	meta := d.meta()
	for _, address := range d.parked(s) {
		d.work.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, d.Waits.Restore)
			defer cancel()
			d.resume(ctx, s, address, meta)
		})
	}
}
