package keeper

import (
	"strings"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// isOutside reports whether a server takes no part in its group's replication. Either the server has no source, or it is
// errant and its received position includes its own transaction.
func isOutside(state api.AgentState) bool {
	return state.Outside || state.Unfit != "" && state.ServerID != "" && ofServer(receivedOf(state), state.ServerID) != ""
}

// outside describes such a server for a failover (R19), for example a former primary that awaits a rebuild. Its agent
// keeps the server from receiving. Two things count: transactions received from others, and binary log entries with the
// old primary's server_id. The server's own writes are errant and do not count. If that server_id is unknown, the server
// counts as unreachable.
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
	c.own = ofServer(state.Binlog.GTIDBinlogState, state.ServerID)
	var has []string
	for part := range strings.SplitSeq(receivedOf(state), ",") {
		if part = strings.TrimSpace(part); part != "" && ofServer(part, state.ServerID) == "" {
			has = append(has, part)
		}
	}
	if own := ofServer(state.Binlog.GTIDBinlogState, s.FromServer); own != "" {
		has = append(has, own)
	}
	c.received = strings.Join(has, ",")
	return c
}

// ofServer filters a GTID state by server_id.
func ofServer(state, server string) string {
	var own []string
	for part := range strings.SplitSeq(state, ",") {
		part = strings.TrimSpace(part)
		if fields := strings.Split(part, "-"); len(fields) == 3 && fields[1] == server {
			own = append(own, part)
		}
	}
	return strings.Join(own, ",")
}
