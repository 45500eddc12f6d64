package mariadb

import (
	"context"
	"strconv"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

const variablesQuery = `SHOW GLOBAL VARIABLES WHERE Variable_name IN (
'version','server_id','server_uid','datadir','read_only','log_bin','log_slave_updates','sync_binlog','innodb_flush_log_at_trx_commit',
'gtid_strict_mode','gtid_domain_id','gtid_binlog_pos','gtid_binlog_state','gtid_slave_pos','gtid_current_pos','event_scheduler',
'rpl_semi_sync_master_enabled','rpl_semi_sync_master_wait_point','rpl_semi_sync_master_timeout',
'rpl_semi_sync_master_wait_no_slave','rpl_semi_sync_slave_enabled','relay_log_basename','sync_relay_log','log_bin_index')`

// statusQuery reads the clock with the uptime. Both count to the statement's start, so their difference is exact.
const statusQuery = `SELECT LOWER(VARIABLE_NAME) AS Variable_name, VARIABLE_VALUE AS Value FROM information_schema.GLOBAL_STATUS
WHERE VARIABLE_NAME IN ('Threads_connected','Uptime','Rpl_semi_sync_master_status','Rpl_semi_sync_master_clients',
'Rpl_semi_sync_master_wait_sessions','Rpl_semi_sync_master_yes_tx','Rpl_semi_sync_slave_status','Slave_connections',
'Innodb_lsn_current','Innodb_lsn_flushed','Handler_write','Com_create_table','Com_kill','Rpl_semi_sync_master_no_tx','Rpl_semi_sync_master_no_times')
UNION ALL SELECT 'now', UNIX_TIMESTAMP()`

func (c *session) state(ctx context.Context) (core.State, error) {
	var st core.State
	v, err := c.Settings(ctx, "read variables", variablesQuery)
	if err != nil {
		return st, err
	}
	st.Reachable = true
	st.Version = v["version"]
	if st.Parsed, err = core.ParseVersion(st.Version); err != nil {
		return st, err
	}
	st.Flavor = st.Parsed.Flavor
	if err := st.Parsed.Supported(); err != nil {
		return st, err
	}
	fillState(&st, v)
	status, err := c.Settings(ctx, "read status", statusQuery)
	if err != nil {
		return st, err
	}
	st.Connections, st.Uptime = status.Uint("threads_connected"), status.Uint("uptime")
	st.Started = int64(status.Uint("now") - st.Uptime)
	st.RedoCurrent, st.RedoFlushed = status.Uint("innodb_lsn_current"), status.Uint("innodb_lsn_flushed")
	st.Written = st.RedoCurrent + status.Uint("handler_write") + status.Uint("com_create_table") // other engines leave the redo log alone
	st.SemiSync.Unacknowledged = status.Uint("rpl_semi_sync_master_no_tx")
	st.SemiSync.SwitchOffs = status.Uint("rpl_semi_sync_master_no_times")
	st.Kills, st.ReplicaLogins = status.Uint("com_kill"), status.Uint("slave_connections")
	st.SemiSync.SourceActive = status.On("rpl_semi_sync_master_status")
	st.SemiSync.Clients = status.Uint("rpl_semi_sync_master_clients")
	st.SemiSync.WaitSessions = status.Uint("rpl_semi_sync_master_wait_sessions")
	st.SemiSync.Acknowledged = status.Uint("rpl_semi_sync_master_yes_tx")
	st.SemiSync.ReplicaActive = status.On("rpl_semi_sync_slave_status")

	err = c.ReadConnections(ctx, &st)
	return st, err
}

func fillState(st *core.State, v core.Record) {
	st.ServerID, st.GTIDDomain = uint32(v.Uint("server_id")), uint32(v.Uint("gtid_domain_id"))
	st.Identity = strconv.FormatUint(uint64(st.ServerID), 10)
	st.ServerUID, st.DataDir = v["server_uid"], v["datadir"]
	st.ReadOnly, st.LogBin, st.LogSlaveUpdates = v.ReadOnly(), v.On("log_bin"), v.On("log_slave_updates")
	st.BinlogIndex = v["log_bin_index"]
	st.RelayLogBase, st.SyncRelayLog = v["relay_log_basename"], v.Uint("sync_relay_log")
	st.SyncBinlog, st.RedoPolicy = v.Uint("sync_binlog"), v["innodb_flush_log_at_trx_commit"]
	st.GTIDStrict, st.EventScheduler = v.On("gtid_strict_mode"), v["event_scheduler"]
	st.GTIDBinlogPos, st.GTIDBinlogState = v["gtid_binlog_pos"], v["gtid_binlog_state"]
	st.GTIDSlavePos, st.GTIDCurrentPos = v["gtid_slave_pos"], v["gtid_current_pos"]
	st.SemiSync = core.SemiSync{
		SourceEnabled:  v.On("rpl_semi_sync_master_enabled"),
		WaitPoint:      v["rpl_semi_sync_master_wait_point"],
		TimeoutMS:      v.Uint("rpl_semi_sync_master_timeout"),
		WaitNoReplica:  v.On("rpl_semi_sync_master_wait_no_slave"),
		ReplicaEnabled: v.On("rpl_semi_sync_slave_enabled"),
	}
}
