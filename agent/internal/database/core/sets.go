package core

import (
	"errors"
	"strconv"

	"github.com/zerokeeper/zero/transport/gtid"
)

var errPurgedUnknown = errors.New("MariaDB does not report its purged transactions")

// Sets holds a server's transactions. A set whose text is unreadable is unknown: check its Err.
type Sets struct {
	// Executed is what the server has committed. On MariaDB it is a state, which merges gtid_binlog_state and gtid_slave_pos.
	Executed gtid.Set
	// Logged is what the binary log has or had, with the commits that wait for an acknowledgement. On MariaDB it is a state.
	Logged gtid.Set
	// Received is what replication has received or applied. On MariaDB it is a position. On MySQL it covers Executed.
	Received gtid.Set
	// Purged is what the server has and cannot send to a replica. On MariaDB it is unknown.
	Purged gtid.Set
}

// Sets reads the state's GTID texts.
func (s State) Sets() Sets {
	// A parse error is kept in the unknown set.
	applied, _ := gtid.Parse(s.GTIDSlavePos)
	logged, _ := gtid.ParseState(s.GTIDBinlogState)
	sets := Sets{Executed: logged.Union(applied.State()), Logged: logged, Received: applied, Purged: gtid.Unknown(errPurgedUnknown)}
	if s.Replication != nil {
		received, _ := gtid.Parse(s.Replication.GtidIOPos)
		sets.Received = received.Union(applied)
	}
	if s.Flavor == MySQL {
		sets.Executed = applied
		sets.Purged, _ = gtid.Parse(s.GTIDPurged)
	}
	return sets
}

// Origin names the server as a writer, for [gtid.Set.From]: the server_id in decimal on MariaDB, and the UUID on MySQL.
func (s State) Origin() string {
	if s.Flavor == MySQL {
		return s.ServerUUID
	}
	return strconv.FormatUint(uint64(s.ServerID), 10)
}
