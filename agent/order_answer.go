package agent

import (
	"fmt"

	"github.com/zerokeeper/zero/agent/internal/convert"
	"github.com/zerokeeper/zero/agent/internal/standby"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

// answer builds the reply to a keeper's request.
func (a *Agent) answer(s mysql.State, binlog *api.Binlog) api.AgentState {
	now := a.server.Status()
	answer := api.AgentState{
		Address: a.db.Address(), Incarnation: a.incarnation, ServerID: now.ServerID(), Version: s.Version, ReadOnly: s.ReadOnly, Role: convert.Role(s),
		LagSeconds: -1, Prepared: now.Memory.Prepared, Stamp: now.Memory.Stamp, Alarm: now.Alarm, Unfit: now.Unfit,
		SemiSync: semiSyncInWords(s.SemiSync), Binlog: binlog, Alive: s.Reachable && !now.Dead,
		Applied: s.GTIDSlavePos, HighWater: now.HighWater.String(), Forgot: now.Memory.MayLackReceived(), HostCrashed: now.Memory.Host.Crashed,
		Flavor: string(now.Seen.Flavor), ServerUUID: now.Seen.UUID, GTIDPurged: s.GTIDPurged, Empty: now.Empty,
	}
	answer.Commits = &api.Commits{
		NeedReplica: s.SemiSync.SourceEnabled && s.SemiSync.SourceActive,
		Replicas:    s.SemiSync.Clients, Waiting: s.SemiSync.WaitSessions, Acknowledged: s.SemiSync.Acknowledged,
	}
	answer.Following = standby.Following(now.Memory.Site, s)
	answer.Dead, answer.ClosedLog = a.death(now)
	if r := s.Replication; r != nil {
		answer.Receiving, answer.Received = r.ReceiverRuns(), r.GtidIOPos
		answer.Source, answer.IORunning, answer.SQLRunning, answer.LagSeconds = r.Source(), r.IORunning, r.SQLRunning, r.SecondsBehind
		if err := r.Err(); err != nil {
			answer.Error = err.Error()
		}
	}
	return answer
}

func semiSyncInWords(s mysql.SemiSync) string {
	switch {
	case s.SourceEnabled && s.SourceActive:
		return fmt.Sprintf("source, %d replicas acknowledge", s.Clients)
	case s.SourceEnabled:
		return "source, waiting for no acknowledgement"
	case s.ReplicaActive:
		return "replica, acknowledging"
	case s.ReplicaEnabled:
		return "replica, not acknowledging"
	}
	return "off"
}

// executed merges gtid_slave_pos into a position's state, because a clone's binary log lacks the cloned transactions.
func executed(b mysql.Binlog) (api.Binlog, error) {
	all := convert.Executed(mysql.State{GTIDBinlogState: b.GTIDBinlogState, GTIDSlavePos: b.GTIDSlavePos})
	if err := all.Err(); err != nil {
		return api.Binlog{}, api.Errorf(api.DataRead, "what this server has executed: %v", err)
	}
	b.GTIDBinlogState = all.String()
	return api.Binlog(b), nil
}

// binlogOf returns a state's positions.
func binlogOf(s mysql.State) mysql.Binlog {
	return mysql.Binlog{
		File: s.BinlogFile, Position: s.BinlogPosition, GTIDBinlogPos: s.GTIDBinlogPos, GTIDBinlogState: s.GTIDBinlogState, GTIDSlavePos: s.GTIDSlavePos,
	}
}
