package switching

import (
	"cmp"

	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/cluster/keeper/internal/replicas"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// isOutside reports whether a server takes no part in its group's replication. Either the server has no source, or it is
// errant and its received position includes its own transaction.
func isOutside(state api.AgentState) bool {
	return state.Outside || state.Unfit != "" && position.State(receivedOf(state)).From(state.ServerID).Count() > 0
}

// outside describes such a server for a failover (R19), for example a former primary that awaits a rebuild. Its agent
// keeps the server from receiving. Two things count: transactions received from others, and binary log entries with the
// old primary's server_id. The server's own writes are errant and do not count. If that server_id is unknown, the server
// counts as unreachable. An unreadable position or state gives an unreadable result, which choose refuses.
//
// At a standby, what only such a server has logged is the source's, which sends it again.
func outside(c contender, s *fsm.Switch, state api.AgentState) contender {
	c.outside, c.excluded = true, because("it is errant")
	if state.Outside {
		c.excluded = because("it does not replicate")
	}
	if state.Unfit != "" {
		c.excluded.Text += ": " + state.Unfit
	}
	if s.FromServer == "" || state.Binlog == nil {
		c.stopped, c.received = false, ""
		return c
	}
	logged, received := position.State(state.Binlog.GTIDBinlogState), position.State(receivedOf(state))
	c.own = logged.From(state.ServerID).Position().String()
	c.received = received.Without(state.ServerID).Union(logged.From(s.FromServer)).Position().String()
	return c
}

// outsideMySQL is outside for a MySQL server that is unfit or does not replicate. Only the transactions under the old
// primary's UUID count. If that UUID is unknown, the server counts as unreachable.
func outsideMySQL(c contender, primaryUUID string, state api.AgentState) contender {
	c.outside, c.excluded = true, because(cmp.Or(state.Unfit, "it does not replicate"))
	if primaryUUID == "" || c.received == "" && c.applied == "" {
		c.stopped, c.received = false, ""
		return c
	}
	has := position.Read(c.received).Union(position.Read(c.applied))
	c.own, c.received = has.From(state.ServerUUID).String(), has.From(primaryUUID).String()
	return c
}

// screenErrants excludes the MySQL replicas that have transactions which a replica wrote and the primary never had (R33). Such a
// replica acknowledges without an error, and its agent may not have noticed yet. It would otherwise seem to have received most. A
// transaction is not errant if it is in the primary's known set or in another replica's set. The replica's high-water mark counts too,
// because a new leader has not seen what the primary adopted.
func (v Survey) screenErrants(g *fsm.HostGroup, list []contender) {
	if g == nil || !g.IsMySQL() {
		return
	}
	if g.Degraded.Alone && len(list) == 1 {
		return // only a forced failover promotes it, and a former primary with unacknowledged commits may be all that is left
	}
	known := v.Replicas.PrimaryHad(g)
	if !known.IsMySQL() {
		return // only the agents can tell
	}
	for i := range list {
		c, has := &list[i], position.Read(list[i].received)
		errant := has.Minus(replicas.WithoutReplicas(v.Env.Store.State(), g, has)).Minus(known).Minus(position.Read(c.highWater))
		for j, other := range list {
			if j != i {
				errant = errant.Minus(position.Read(other.received))
			}
		}
		if errant.IsMySQL() && !c.outside {
			c.outside, c.excluded = true, because("it is errant: the primary lacked "+position.Text(errant))
			c.own, c.received, c.noSource = errant.String(), has.Minus(errant).String(), c.excluded.Text
		}
	}
}
