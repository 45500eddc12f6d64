package chaos

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/lease"
)

// whom is the victim of a strike.
type whom string

// The victims. Without a role the agent is that of the candidate or of the old primary, as the seed says.
const (
	hitLeader   whom = "leader"
	hitFollower whom = "follower"
	hitAgent    whom = "agent"
	hitProxy    whom = "proxy"
	hitPrimary  whom = "primary"
	hitServer   whom = "server" // of a replica, by its role
)

var victims5 = []whom{hitLeader, hitFollower, hitAgent, hitProxy, hitPrimary}

// path is the course that a switch is forced to take.
type path string

// The paths.
const (
	planned    path = "planned"
	rolledBack path = "rolled back" // planned, and aborted when it has stopped the proxies
	failedOver path = "failover"    // the primary was killed before
)

// plannedStates, undoingStates and failoverStates list each path's states in order. They cover all states except superseded, in which no
// driver runs.
var (
	plannedStates = []string{
		fsm.StateRequested, fsm.StatePreflight, fsm.StateVoting, fsm.StateStopping, fsm.StateFencing, fsm.StateCatchingUp,
		fsm.StatePromoting, fsm.StateSwitching, fsm.StateRecovering, fsm.StateRepointing, fsm.StateDone,
	}
	undoingStates  = []string{fsm.StateRollingBack, fsm.StateRolledBack}
	failoverStates = plannedStates
)

// strike is one case of the matrix. The victim is killed or paused when a process reaches the point.
type strike struct {
	path   path
	victim whom
	act    act
	// point is the leader's fault point or the victim's own.
	point string
	// role chooses the agent or the server.
	role role
}

// role is the part that an agent's server has in a switch.
type role string

// The roles.
const (
	ofCandidate role = "candidate"
	ofPrimary   role = "primary"
	ofParked    role = "parked replica"
)

// name is the kind of fault; the case is in the text of the timeline.
func (s strike) name() string { return fmt.Sprintf("%s %s", s.victim, past(s.act)) }

func past(a act) string {
	if a == actStop {
		return "stopped"
	}
	return "killed"
}

// String is the case.
func (s strike) String() string {
	victim := string(s.victim)
	if s.role != "" {
		victim = fmt.Sprintf("%s's %s", s.role, s.victim)
	}
	return fmt.Sprintf("%s %s at %s, %s", victim, past(s.act), s.point, s.path)
}

// own reports whether the point is in the victim's process.
func (s strike) own() bool { return s.victim == hitLeader || !strings.HasPrefix(s.point, "keeper/") }

// limit is the time from the strike to the switch's end. During an election the replicas give failsafe promises. A switch that has
// not prepared its candidate yet waits for their end (R13), while clients still write.
func (s strike) limit() time.Duration {
	prepared := slices.Index(moments(plannedStates), "keeper/"+fsm.StateStopping+"/after")
	if s.victim == hitLeader && slices.Contains(moments(plannedStates)[:prepared], s.point) {
		return strikeTime + lease.For(defaultLease).Promise
	}
	return strikeTime
}

// moments are the points of states: before and after each.
func moments(states []string) []string {
	var points []string
	for _, s := range states {
		points = append(points, "keeper/"+s+"/before", "keeper/"+s+"/after")
	}
	return points
}

// The orders that agents and proxies get in a planned switch.
var (
	candidateOrders = []string{api.PreflightDatasource, api.PrepareDatasource, api.WaitPosition, api.PromoteDatasource}
	primaryOrders   = []string{api.PreflightDatasource, api.FenceDatasource, api.FollowDatasource}
	parkedOrders    = []string{api.ParkDatasource, api.FollowDatasource}
	proxyOrders     = []string{api.StopWritingProxyDatasource, api.SwitchProxyDatasource, api.RecoverWritingProxyDatasource}
)

// matrix lists all cases: each victim, killed and paused, before and after every step of every path. It adds agents and proxies inside
// each order, and the cases of the parked replica.
func matrix() []strike {
	var all []strike
	for _, v := range victims5 {
		for _, a := range []act{actKill, actStop} {
			for _, p := range moments(plannedStates) {
				all = append(all, strike{path: planned, victim: v, act: a, point: p})
			}
			for _, p := range moments(undoingStates) {
				all = append(all, strike{path: rolledBack, victim: v, act: a, point: p})
			}
			if v == hitPrimary {
				continue // already dead in a failover
			}
			for _, p := range moments(failoverStates) {
				all = append(all, strike{path: failedOver, victim: v, act: a, point: p})
			}
		}
	}
	for _, a := range []act{actKill, actStop} {
		all = slices.Concat(all, inOrders(planned, a, ofCandidate, candidateOrders), inOrders(planned, a, ofPrimary, primaryOrders))
		for _, o := range proxyOrders {
			for _, when := range []string{"before", "after"} {
				all = append(all, strike{path: planned, victim: hitProxy, act: a, point: "proxy/" + o + "/" + when})
			}
		}
	}
	return slices.Concat(all, whileParked(actKill), whileParked(actStop))
}

// whileParked lists the cases that hit the parked replica, or the candidate while it alone acknowledges.
func whileParked(a act) []strike {
	stopped, promoted := "keeper/"+fsm.StateStopping+"/after", "keeper/"+fsm.StatePromoting+"/after"
	return slices.Concat(inOrders(planned, a, ofParked, parkedOrders), inOrders(rolledBack, a, ofParked, []string{api.ResumeDatasource}), []strike{
		{path: planned, victim: hitServer, act: a, point: stopped, role: ofCandidate},
		{path: planned, victim: hitServer, act: a, point: stopped, role: ofParked},
		{path: planned, victim: hitServer, act: a, point: promoted, role: ofParked},
	})
}

// inOrders lists the cases that hit an agent inside its orders.
func inOrders(way path, a act, r role, orders []string) (all []strike) {
	for _, o := range orders {
		for _, when := range []string{"before", "durable", "after"} {
			if o != api.PreflightDatasource || when != "durable" { // preflight stores nothing
				all = append(all, strike{path: way, victim: hitAgent, act: a, point: "agent/" + o + "/" + when, role: r})
			}
		}
	}
	return all
}

// others is how many cases of the smoke run are drawn by the seed.
const others = 12

// smoke kills the leader before and after every step of a planned switch and a rollback. The seed adds some other victims, but
// no case of whileParked.
func smoke(draw *rand.Rand) []strike {
	var picked, rest []strike
	for _, s := range matrix() {
		switch {
		case s.victim == hitLeader && s.act == actKill && s.path != failedOver:
			picked = append(picked, s)
		case s.victim != hitLeader && s.path != failedOver && s.victim != hitServer && s.role != ofParked:
			rest = append(rest, s)
		}
	}
	for _, i := range draw.Perm(len(rest))[:others] {
		picked = append(picked, rest[i])
	}
	draw.Shuffle(len(picked), func(i, j int) { picked[i], picked[j] = picked[j], picked[i] })
	return picked
}
