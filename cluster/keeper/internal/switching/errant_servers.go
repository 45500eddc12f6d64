package switching

import (
	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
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
func outside(c contender, s *fsm.Switch, state api.AgentState) contender {
	c.outside, c.excluded = true, "it is errant"
	if state.Outside {
		c.excluded = "it does not replicate"
	}
	if state.Unfit != "" {
		c.excluded += ": " + state.Unfit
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
