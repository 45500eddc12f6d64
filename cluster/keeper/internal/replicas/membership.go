package replicas

import (
	"slices"

	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/cluster/keeper/internal/stops"
	"github.com/zerokeeper/zero/fsm"
)

// recordView is the input to all decisions about a group's record.
type recordView struct {
	group   *fsm.HostGroup
	epoch   uint64
	primary string
	beats   map[string]fleet.AgentBeat
	lost    map[string]bool           // servers whose agents are lost
	apart   map[string]string         // why servers stay outside the record
	stays   func(address string) bool // see [stops.Group.Stays]

	departures map[string]departure // by address; nil outside Lead
	target     target               // zero outside Lead
	uncopied   bool                 // the restarted primary waits only for a replica to copy it; false outside Lead
}

func (r *Record) viewRecord(state *fsm.State, g *fsm.HostGroup) recordView {
	v := recordView{group: g, epoch: state.Epoch(), primary: g.Primary(), beats: map[string]fleet.AgentBeat{}, lost: map[string]bool{}}
	v.apart = map[string]string{}
	v.stays = func(address string) bool { return stops.Describe(r.Env.Agents, state, g).AtTurn().Stays(address) }
	for _, address := range slices.Concat(g.Datasources, g.ReplicaSet()) {
		v.apart[address] = state.Apart(g, address)
		beat := r.Presence.Agent(address)
		v.beats[address] = beat
		a := state.Agent(address)
		v.lost[address] = a != nil && a.Status == fsm.StatusLost && beat.Age >= r.MinSilence
	}
	return v
}

// acted reports whether an agent has acted on the record as of that log index.
func (v recordView) acted(b fleet.AgentBeat, index uint64) bool {
	return b.Fresh() && b.SemiSync.Acted.Epoch == v.epoch && b.SemiSync.Acted.Index >= index
}

// replica is the state that a replica should have in the record, and why.
func (v recordView) replica(address string) (to, why string) {
	now, b := v.group.Replica(address), v.beats[address]
	i := slices.IndexFunc(v.group.Recorded, func(r fsm.Recorded) bool { return r.Address == address })
	apart := v.apart[address]
	named := slices.Contains(v.group.Datasources, address) && apart == ""
	sound := b.Answers() && !b.Dead && b.ReadOnly && b.Unfit == ""
	mayJoin := sound && named && address != v.primary
	follows := mayJoin && b.Source == v.primary &&
		(b.Receiving || v.lastResort() || v.group.Shortfall.Holds()) // R29: replicas stop receiving from a primary that is behind
	// Record an old primary before it follows. MariaDB takes back events with its own server_id only over an acknowledging
	// connection, and otherwise skips them.
	returns := mayJoin && b.Role == "none" && b.SemiSync.Managed && v.group.Committed != 0 && !v.group.IsMySQL()
	joins := follows && (now == "" || now == fsm.ReplicaLeaving) && v.diskAllows(address) && v.unready(address) == "" // R33
	if why := v.whySkipped(address); why != "" && (now == fsm.ReplicaJoining || now == fsm.ReplicaMember) {
		return fsm.ReplicaLeaving, why
	}
	if apart != "" && now != "" && now != fsm.ReplicaLeaving { // an agent has reported another zone
		return fsm.ReplicaLeaving, fsm.WhyApart(apart)
	}
	if v.stopping(address) {
		joins, returns = false, false
		if (now == fsm.ReplicaJoining || now == fsm.ReplicaMember) && v.relieved(address) {
			return fsm.ReplicaLeaving, "it is being stopped"
		}
	}
	switch now {
	case "":
		switch {
		case joins:
			return fsm.ReplicaJoining, "it follows " + v.primary
		case returns && v.diskAllows(address):
			return fsm.ReplicaJoining, "it is about to follow " + v.primary
		}
	case fsm.ReplicaJoining:
		switch p := v.beats[v.primary]; {
		case b.Fresh() && b.Unfit != "":
			return fsm.ReplicaLeaving, b.Unfit
		case v.mayLeave(address):
			return fsm.ReplicaLeaving, v.whyLost(address) + othersHaveAll
		case follows && p.Fresh() && p.ReplicaVersion >= v.group.Recorded[i].Index && slices.Contains(p.ReplicaSet, address): // R17
			return fsm.ReplicaMember, "the agent of " + v.primary + " has stored the set with it"
		}
	case fsm.ReplicaMember:
		switch {
		case b.Fresh() && b.Unfit != "":
			return fsm.ReplicaLeaving, b.Unfit
		case v.mayLeave(address):
			return fsm.ReplicaLeaving, v.whyLost(address) + othersHaveAll
		}
	case fsm.ReplicaLeaving:
		switch {
		case joins:
			return fsm.ReplicaJoining, "it follows " + v.primary + " again"
		case v.emptied(address):
			if v.stopped(v.group.Recorded[i]) && v.primaryCovers(v.group.Recorded[i]) {
				return "", "it acknowledges nothing, and " + v.primary + " has all that it can have acknowledged"
			}
		case v.stopped(v.group.Recorded[i]) && (!v.mayUnderreport(address) || v.coveredByMember(v.group.Recorded[i])): // R20, R30
			return "", "it confirmed that it acknowledges nothing"
		}
		if holder := v.hasLeft(address, v.group.Recorded[i].Index); holder != "" {
			return "", v.whyLost(address) + ", it is not connected to " + v.primary + ", and " + holder + " has all that it can have acknowledged"
		}
	}
	return now, ""
}

// stopping reports whether a server has announced a clean stop, in a group that acts on it.
func (v recordView) stopping(address string) bool {
	return v.group.Settings.AutoFailover && v.beats[address].Stopping != ""
}

// relieved reports whether the primary is open, and another member that keeps running acknowledges its commits.
func (v recordView) relieved(address string) bool {
	p := v.beats[v.primary]
	return p.Answers() && p.Open(v.group) && slices.ContainsFunc(v.group.Recorded, func(r fsm.Recorded) bool {
		return r.Address != address && v.acknowledges(r) && v.stays(r.Address)
	})
}

const othersHaveAll = ", and others have all that was written"

// NotMember is why a replica that is not a member cannot be the primary (R17).
func NotMember(state string) string {
	switch state {
	case fsm.ReplicaMember:
		return ""
	case fsm.ReplicaJoining:
		return "it is joining the semi-sync set: the primary's agent has not stored the set with it yet"
	case fsm.ReplicaLeaving:
		return "it is leaving the semi-sync set"
	}
	return "it is not a semi-sync replica"
}
