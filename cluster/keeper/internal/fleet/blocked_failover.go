package fleet

import (
	"slices"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/eligibility"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// A replica that needs longer than this does not hold back the start of a dead primary. A crashed one waits longer, because it needs
// a rebuild if its recovery commits an unacknowledged transaction, and the replica is then ready first.
const readySoonAfterCrash, readySoonAfterStop = 5 * time.Second, 2 * time.Second

// noFailoverSoon reports whether a dead primary should start without waiting for a failover: it has written alone (R44), the last
// failover blocks the next, every replica lacks its rows, or none is ready soon (R52). That block does not apply to a clean stop.
func (s *Server) noFailoverSoon(state *fsm.State, primary api.AgentHeartbeatRequest) bool {
	g, i := state.GroupOf(primary.Address)
	if !primary.Dead || g == nil || i != g.Writable || g.Rewind.Holds() || g.IsFrozen() {
		return false
	}
	soon := readySoonAfterCrash
	if primary.Stopping != "" {
		soon = readySoonAfterStop
	}
	if open := state.Switch(g.OpenSwitch); open != nil {
		return !open.Committed() && s.leastLag(g)+catchingUpFor(open, s.env.Now()) >= soon
	}
	mayLose := g.Settings.Policy == fsm.PolicyAvailable && primary.Stopping == ""
	members := slices.DeleteFunc(g.ReplicaSet(), func(address string) bool {
		return address == g.Primary() || slices.Contains(g.Settings.Never, address)
	})
	if !mayLose && eligibility.AllLackRows(fsm.VerificationOf(state, g), g.Primary(), members) {
		return true
	}
	blocking, _ := g.AckPending(s.env.Now().Add(s.times.Lease).UnixNano())
	return g.Degraded.Alone || blocking != "" && primary.Stopping == "" || s.leastLag(g) >= soon
}

// leastLag returns the last known lag of the semi-sync replica that lags least. An unknown lag counts as none, and so does a
// MASTER_DELAY, which a failover lifts.
func (s *Server) leastLag(g *fsm.HostGroup) time.Duration {
	var lags []time.Duration
	for _, address := range g.ReplicaSet() {
		beat := s.fleet.Presence.Agent(address)
		lags = append(lags, time.Duration(beat.LastLagMS)*time.Millisecond-time.Duration(beat.DelayS)*time.Second)
	}
	if len(lags) == 0 {
		return 0
	}
	return max(0, slices.Min(lags))
}

// catchingUpFor returns how long a switch has waited for its candidate, or 0.
func catchingUpFor(s *fsm.Switch, now time.Time) time.Duration {
	if s.State != fsm.StateCatchingUp {
		return 0
	}
	return now.Sub(time.Unix(0, s.Steps[len(s.Steps)-1].Time)).Abs() // an earlier leader's clock may be ahead
}
