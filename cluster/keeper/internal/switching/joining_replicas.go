package switching

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/cluster/keeper/internal/propose"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// promotable reports whether a switch may promote a replica. The replica must be a member (R17), unless the switch takes
// joining replicas or observers.
func (v Survey) promotable(s *fsm.Switch, address string) bool {
	state := v.membership(s.Group, address)
	return state == fsm.ReplicaMember || state == fsm.ReplicaJoining && v.takesJoining(s) || slices.Contains(s.StandIns, address)
}

// takesJoining reports whether a failover may promote a joining replica.
func (v Survey) takesJoining(s *fsm.Switch) bool {
	g := v.Env.Store.State().Group(s.Group)
	return g != nil && failover(s) && g.TakesJoining(s.ByOperator, s.Policy)
}

// checkMember requires a member as the candidate (R17). A failover that takes a joining replica must prepare every
// recorded replica. Promises of unprepared agents could keep the old primary writable.
func (d *driver) checkMember(s *fsm.Switch) fsm.Check {
	if d.survey.toNeighbour(s) {
		return d.checkNeighbour(s)
	}
	if d.survey.toObserver(s) {
		return d.checkObserver(s)
	}
	state := d.survey.membership(s.Group, s.ToAddress)
	check := fsm.Check{Rule: ruleMember, OK: state == fsm.ReplicaMember, Input: s.ToAddress + " is " + cmp.Or(state, "not in the semi-sync set")}
	check.Detail = d.survey.notMember(s.Group, s.ToAddress)
	if state != fsm.ReplicaJoining {
		return check
	}
	if !d.survey.takesJoining(s) {
		if g := d.Env.Store.State().Group(s.Group); g != nil && failover(s) {
			check.Detail += d.survey.adviceWithoutMembers(g)
		}
		return check
	}
	silent := slices.DeleteFunc(d.survey.recorded(s), d.Connections.HasAgent)
	switch {
	case len(silent) > 0:
		check.Detail = stillPromises(s.Group, silent)
	case !propose.Supported(d.Env, &fsm.AdvanceSwitch{Joining: true}):
		check.Detail += "; an operator's failover may take it when every keeper runs this version"
	default:
		check.OK, check.Detail = true, "an operator takes it though the primary's agent has not stored the set with it: every semi-sync replica is asked to promise that primary nothing"
	}
	return check
}

// stillPromises explains why silent agents prevent the promotion of a joining replica or an observer.
func stillPromises(group string, silent []string) string {
	return fmt.Sprintf("the candidate is no member of the record, and the agent of %s is silent: by its promise the old primary may still be writable. Bring it back, or `zeroctl group drop-replica %s %s --reason lost` if it is permanently gone",
		strings.Join(silent, ", "), group, silent[0])
}

// adviceWithoutMembers returns advice, after a semicolon, when no replica is a member and the primary's agent is silent. A thaw without
// the primary leads there. Otherwise the result is empty.
func (v Survey) adviceWithoutMembers(g *fsm.HostGroup) string {
	if advice := fleet.ObserverAdvice(v.Presence.Agent, v.Env.Store.State(), g); advice != "" {
		return advice
	}
	joining := slices.ContainsFunc(g.Recorded, func(r fsm.Recorded) bool { return r.State == fsm.ReplicaJoining })
	if beat := v.Presence.Agent(g.Primary()); !joining || !beat.Silent || !g.TakesJoining(true, fsm.PolicyAvailable) {
		return ""
	}
	return "; that agent is silent. If its server is lost, this promotes the replica that has most: " + display.FailoverCommand(g.Name)
}

// lostByJoining describes what promoting a joining replica or an observer may lose. It is empty for a member.
func (d *driver) lostByJoining(s *fsm.Switch, address string) string {
	if d.survey.membership(s.Group, address) == fsm.ReplicaMember {
		return ""
	}
	if len(s.StandIns) > 0 {
		return fmt.Sprintf("the last writes of %s, because no commit has waited for the read replica %s", s.FromAddress, address)
	}
	g := d.Env.Store.State().Group(s.Group)
	if g != nil && g.Degraded.Alone {
		return "what " + s.FromAddress + " has written in asynchronous fallback"
	}
	if g != nil && g.ZonesRelaxed.On {
		return fmt.Sprintf("what only %s and the replicas outside its zone have", s.FromAddress)
	}
	return fmt.Sprintf("%s was silent since the host group was thawed: what only that server has, or one that these keepers do not know", s.FromAddress)
}

// whyNoMember explains why a group has no member replica, and what an operator can do.
func (v Survey) whyNoMember(g *fsm.HostGroup) string {
	var why []string
	for i, address := range g.Datasources {
		if i != g.Writable {
			why = append(why, address+": "+v.notMember(g.Name, address))
		}
	}
	return cmp.Or(strings.Join(why, "; "), "the host group has no other server") + v.adviceWithoutMembers(g)
}

// allPrepared fails unless every recorded replica is prepared (R13).
func (d *driver) allPrepared(s *fsm.Switch, prepared []fsm.Prepared) error {
	silent := slices.DeleteFunc(d.survey.recorded(s), func(address string) bool {
		return slices.ContainsFunc(prepared, func(p fsm.Prepared) bool { return p.Address == address })
	})
	if len(silent) == 0 {
		return nil
	}
	return api.Errorf(api.NotPrepared, "%s", stillPromises(s.Group, silent))
}

// recorded lists the replicas that a lossless failover counts (R19), without the old primary, and then the switch's stand-ins.
func (v Survey) recorded(s *fsm.Switch) []string {
	g := v.Env.Store.State().Group(s.Group)
	if g == nil {
		return nil
	}
	others := slices.DeleteFunc(g.ReplicaSet(), func(a string) bool { return a == s.FromAddress || slices.Contains(s.StandIns, a) })
	return append(others, s.StandIns...)
}

// membership is the state of a replica in the record, "" when it has none.
func (v Survey) membership(group, address string) string {
	if g := v.Env.Store.State().Group(group); g != nil {
		return g.Replica(address)
	}
	return ""
}
