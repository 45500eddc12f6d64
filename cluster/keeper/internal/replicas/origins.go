package replicas

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/zerokeeper/zero/cluster/keeper/internal/eligibility"
	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/gtid"
)

// MySQL has no strict mode. A replica with errant or missing transactions follows and acknowledges without an error, so
// the keepers compare its set with the primary's (R33). A transaction's UUID names the server that wrote it.

// UUID returns the recorded server_uuid of a MySQL server, or "".
func UUID(state *fsm.State, address string) string {
	if a := state.Agent(address); a != nil {
		return a.ServerUUID
	}
	return ""
}

// WithoutReplicas removes from a MySQL set what the group's replicas wrote. Such a transaction is either errant, or older
// than the reign and then part of the reign's first mark. A MariaDB position stays as it is.
func WithoutReplicas(state *fsm.State, g *fsm.HostGroup, set gtid.Set) gtid.Set {
	primary := UUID(state, g.Primary())
	for _, address := range g.Datasources {
		if uuid := UUID(state, address); set.IsMySQL() && uuid != "" && uuid != primary {
			set = set.Without(uuid)
		}
	}
	return set
}

// PrimaryHad returns what the primary is known to have had in this reign. The empty set means that nothing is known.
func (r *Record) PrimaryHad(g *fsm.HostGroup) gtid.Set {
	primary, had := g.Primary(), gtid.Set{}
	if i := slices.IndexFunc(g.Received, func(m fsm.Received) bool { return m.Address == primary }); i >= 0 {
		had = position.Read(g.Received[i].Position)
	}
	if last := r.highestPositions.last(primary); last.reign == reignOf(g) {
		had = had.Union(last.position)
	}
	return had
}

// lasting returns a primary's position that only a crash or a deleted history can lower. MySQL's logged set includes
// GTIDs that a session has claimed and may give back.
func lasting(beat api.AgentHeartbeatRequest) gtid.Set {
	if beat.Flavor == api.FlavorMySQL {
		return position.Read(beat.Applied)
	}
	return position.OfPrimary(beat.Position, beat.Applied)
}

// sets returns what a MySQL replica has, and what its primary had committed one heartbeat earlier. The latter is unknown
// unless the primary's agent reports on a running server in this reign. The primary's logged set would not do: it has the GTID
// of a session's gtid_next, which no replica can get before that session commits.
func (v recordView) sets(address string) (has, primary gtid.Set) {
	b, p := v.beats[address], v.beats[v.primary]
	has = position.Read(b.Received).Union(position.Read(b.Applied))
	if !p.Answers() || p.Committed != v.group.Committed {
		return has, gtid.Unknown(fmt.Errorf("the agent of %s gives no position", v.primary))
	}
	return has, position.Read(cmp.Or(p.AppliedBefore, p.Applied))
}

// unready says why a MySQL replica may not join the record yet, or returns "".
func (v recordView) unready(address string) string {
	if !v.group.IsMySQL() {
		return ""
	}
	b, p := v.beats[address], v.beats[v.primary]
	has, primary := v.sets(address)
	if primary.Err() != nil && v.lastResort() {
		return "" // the failover compares the sets
	}
	lacks, own := primary.Minus(has), has.From(b.ServerUUID).Minus(position.Read(p.Position))
	switch {
	case lacks.Err() != nil:
		return "it cannot be compared with the primary: " + lacks.Err().Error()
	case !lacks.Empty():
		return "it lacks the primary's transactions " + position.Text(lacks)
	case !own.Empty() && !v.group.Shortfall.Holds(): // R29: a primary that is behind lacks more than errant transactions
		return "it has written " + position.Text(own) + " itself, which the primary lacks"
	}
	return ""
}

// skipped returns the primary's transactions that a following MySQL replica will never get. A replica drops those that carry
// its own server_id, as after a restore from a copy that is older than its time as the primary. Its own UUID shows that at
// once. Under a new UUID it shows when a later transaction has arrived.
//
// A loaded dump's GTIDs do not count. They bar the replica from promotion, but it must go on acknowledging: to leave the record
// it would reconnect, which the primary refuses, and then no commit would end.
func (v recordView) skipped(address string) gtid.Set {
	b, p := v.beats[address], v.beats[v.primary]
	has, primary := v.sets(address)
	loaded := eligibility.ForeignPurged(v.group, func(address string) api.AgentHeartbeatRequest { return v.beats[address].AgentHeartbeatRequest })
	lacks := primary.Minus(has).Without(p.ServerUUID).Minus(loaded)
	switch {
	case !b.Fresh() || !b.Receiving || b.Source != v.primary || b.Committed != v.group.Committed || lacks.Err() != nil:
		return gtid.Set{}
	case primary.Covers(has.From(p.ServerUUID)):
		return lacks.From(b.ServerUUID)
	}
	return lacks
}

// Unready says why a MySQL replica may not join the record, or returns "". skipped means that waiting does not help.
func (r *Record) Unready(state *fsm.State, g *fsm.HostGroup, address string) (why string, skipped bool) {
	v := r.viewRecord(state, g)
	if why := v.whySkipped(address); why != "" {
		return why, true
	}
	return v.unready(address), false
}

func (v recordView) whySkipped(address string) string {
	if !v.group.IsMySQL() {
		return ""
	}
	if set := v.skipped(address); !set.Empty() {
		return "it has skipped the primary's transactions " + position.Text(set)
	}
	return ""
}
