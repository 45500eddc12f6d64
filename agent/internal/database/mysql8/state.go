package mysql8

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/transport/site"
)

const variablesQuery = `SELECT @@global.datadir AS datadir, @@global.read_only AS read_only,
@@global.super_read_only AS super_read_only, @@global.log_bin AS log_bin, @@global.log_bin_index AS log_bin_index,
@@global.log_replica_updates AS log_replica_updates, @@global.sync_binlog AS sync_binlog, @@global.gtid_mode AS gtid_mode,
@@global.innodb_flush_log_at_trx_commit AS redo_policy, @@global.event_scheduler AS event_scheduler,
@@global.relay_log_basename AS relay_log_basename, @@global.sync_relay_log AS sync_relay_log, @@global.binlog_encryption AS encrypted,
IS_USED_LOCK(` + scriptLock + `) AS script,
(SELECT VARIABLE_VALUE FROM performance_schema.global_variables WHERE VARIABLE_NAME = 'group_replication_group_name') AS replication_group`

// statusQuery reads the clock with the uptime. Both count to the statement's start, so their difference is exact.
const statusQuery = `SELECT VARIABLE_NAME AS Variable_name, VARIABLE_VALUE AS Value FROM performance_schema.global_status
WHERE VARIABLE_NAME IN ('Threads_connected','Uptime','Innodb_os_log_written','Innodb_redo_log_current_lsn','Innodb_redo_log_flushed_to_disk_lsn')
UNION ALL SELECT 'now', UNIX_TIMESTAMP()`

// State reads the variables, the status and the replication. It also reads a server that cannot take part in a group, so
// that the caller can name the cause. It avoids SHOW GLOBAL VARIABLES, which takes milliseconds.
func (Dialect) State(ctx context.Context, c *core.Session) (st core.State, err error) {
	if st.Version, err = c.Value(ctx, "read version", "SELECT @@global.version"); err != nil {
		return st, err
	}
	st.Reachable = true
	if st.Parsed, err = core.ParseVersion(st.Version); err != nil {
		return st, err
	}
	st.Flavor = st.Parsed.Flavor
	if err := st.Parsed.Supported(); err != nil { // an older release lacks variables
		return st, err
	}
	if err := readVariables(ctx, c, &st); err != nil {
		return st, err
	}
	status, err := c.Settings(ctx, "read status", statusQuery)
	if err != nil {
		return st, err
	}
	st.Connections, st.Uptime = status.Uint("Threads_connected"), status.Uint("Uptime")
	st.Started = int64(status.Uint("now") - st.Uptime)
	st.Written = status.Uint("Innodb_os_log_written") // the data dictionary is in InnoDB too
	st.RedoCurrent, st.RedoFlushed = status.Uint("Innodb_redo_log_current_lsn"), status.Uint("Innodb_redo_log_flushed_to_disk_lsn")
	p, err := readPlugins(ctx, c)
	if err != nil {
		return st, err
	}
	st.SemiSync = p.SemiSync
	return st, readPositions(ctx, c, &st)
}

func readVariables(ctx context.Context, c *core.Session, st *core.State) error {
	v, err := c.One(ctx, "read variables", variablesQuery)
	if err != nil {
		return err
	}
	st.ReadOnly = fenced(v)
	st.HalfOpen = v.ReadOnly() && !st.ReadOnly
	st.Scripted = st.HalfOpen && v["script"] != ""
	st.DataDir, st.BinlogIndex = v["datadir"], v["log_bin_index"]
	st.LogBin, st.LogSlaveUpdates = v.On("log_bin"), v.On("log_replica_updates")
	st.RelayLogBase, st.SyncRelayLog = v["relay_log_basename"], v.Uint("sync_relay_log")
	st.SyncBinlog, st.RedoPolicy = v.Uint("sync_binlog"), v["redo_policy"]
	st.GTIDStrict, st.EventScheduler = v["gtid_mode"] == "ON", v["event_scheduler"]
	st.GroupReplication = v["replication_group"] != ""
	if !v.On("encrypted") {
		return nil
	}
	keys, err := c.Keys(ctx)
	st.Keyring = keys.File
	return err
}

// readPositions reads the replication last, so that the received set covers the executed one.
func readPositions(ctx context.Context, c *core.Session, st *core.State) error {
	h, err := readHistory(ctx, c)
	if err != nil {
		return err
	}
	id, err := strconv.ParseUint(h.id, 10, 32)
	if err != nil {
		return fmt.Errorf("read server_id: %w", err)
	}
	st.ServerID, st.Identity, st.ServerUUID = uint32(id), h.id, h.uuid
	if err := c.ReadConnections(ctx, st); err != nil {
		return err
	}
	logged := h.logged(st.Replication).String()
	st.GTIDBinlogPos, st.GTIDBinlogState, st.GTIDCurrentPos = logged, logged, logged
	st.GTIDSlavePos, st.GTIDPurged = h.executed.String(), h.purged.String()
	if st.Replication == nil {
		return nil
	}
	count, err := c.Value(ctx, "count heartbeats",
		"SELECT MAX(COUNT_RECEIVED_HEARTBEATS) FROM performance_schema.replication_connection_status WHERE CHANNEL_NAME = ''")
	if err != nil {
		return err
	}
	st.Replication.Heartbeats = core.Record{"n": count}.Uint("n")
	return noteHeartbeat(ctx, c, st.Replication)
}

// noteHeartbeat completes r.OtherOptions, because SHOW REPLICA STATUS lacks the heartbeat period.
func noteHeartbeat(ctx context.Context, c *core.Session, r *core.Replication) error {
	seconds, err := c.Value(ctx, "read the heartbeat period",
		"SELECT MAX(HEARTBEAT_INTERVAL) FROM performance_schema.replication_connection_configuration WHERE CHANNEL_NAME = ''")
	core.NoteHeartbeat(r, seconds)
	return err
}

// Connections reads all channels.
func (Dialect) Connections(ctx context.Context, c *core.Session) (all core.Connections, _ error) {
	list, err := c.Query(ctx, "show replica status", "SHOW REPLICA STATUS")
	if err != nil {
		return all, err
	}
	for _, row := range list {
		switch name := row["Channel_Name"]; {
		case name == site.Channel:
			all.Channel, err = explained(ctx, c, row)
		case name != "":
			all.Others++
		case row["Source_Host"] != "":
			all.Default, err = explained(ctx, c, row)
		}
		if err != nil {
			return all, err
		}
	}
	return all, nil
}

func explained(ctx context.Context, c *core.Session, row core.Record) (*core.Replication, error) {
	r, err := parseReplication(row)
	if err == nil && r.SQLErrno != 0 {
		explainStop(ctx, c, row["Channel_Name"], r)
	}
	return r, err
}

// numEarlierWorkerFailed is the error of a worker that only stopped to preserve the commit order.
const numEarlierWorkerFailed = 3030

// explainStop puts the cause of an applier's stop into r. The coordinator's own message only points to its workers, and its
// number is that of the last worker to fail. If the workers' errors cannot be read, the coordinator's stands.
func explainStop(ctx context.Context, c *core.Session, channel string, r *core.Replication) {
	workers, err := c.Query(ctx, "read the workers' errors", `SELECT LAST_ERROR_NUMBER AS errno, LAST_ERROR_MESSAGE AS message
FROM performance_schema.replication_applier_status_by_worker
WHERE CHANNEL_NAME = ? AND LAST_ERROR_NUMBER NOT IN (0, ?) ORDER BY LAST_ERROR_TIMESTAMP`, channel, numEarlierWorkerFailed)
	if err != nil {
		return
	}
	for _, w := range workers {
		if errno := uint(w.Uint("errno")); errno == r.SQLErrno || r.SQLErrno == numEarlierWorkerFailed {
			core.SetApplierError(r, errno, w["message"])
			return
		}
	}
}

// preparing holds the first words of the states in which a receiver has not asked for the binary log yet.
var preparing = []string{"Connecting", "Checking", "Registering", "Requesting", "Reconnecting"}

// attempt matches the counter in a receiver's error. It would make a new alarm of one cause every second.
var attempt = regexp.MustCompile(`This was attempt \d+/\d+, with a delay of \d+ seconds between attempts\. `)

func parseReplication(row core.Record) (*core.Replication, error) {
	retrieved, err1 := parseSet(row["Retrieved_Gtid_Set"])
	executed, err2 := parseSet(row["Executed_Gtid_Set"])
	if err := cmp.Or(err1, err2); err != nil {
		return nil, fmt.Errorf("show replica status: %w", err)
	}
	r := &core.Replication{
		SourceHost: row["Source_Host"], SourcePort: uint16(row.Uint("Source_Port")), SourceUser: row["Source_User"],
		SourceServerID: uint32(row.Uint("Source_Server_Id")), SourceUUID: row["Source_UUID"], IgnoredServers: row["Replicate_Ignore_Server_Ids"],
		TLS: row["Source_SSL_Allowed"] == "Yes", TLSSettings: core.ParseTLS(row, "Source"),

		IORunning: row["Replica_IO_Running"], IOErrno: uint(row.Uint("Last_IO_Errno")), IOError: attempt.ReplaceAllString(row["Last_IO_Error"], ""),
		SQLRunning: row["Replica_SQL_Running"], SQLState: row["Replica_SQL_Running_State"], WaitsForSpace: core.WaitsForSpace(row["Replica_IO_State"]),

		SecondsBehind: -1, SQLDelay: int64(row.Uint("SQL_Delay")), ConnectRetry: int64(row.Uint("Connect_Retry")),

		SourceFile: row["Source_Log_File"], ReadSourcePos: row.Uint("Read_Source_Log_Pos"),
		RelaySourceFile: row["Relay_Source_Log_File"], ExecSourcePos: row.Uint("Exec_Source_Log_Pos"),
		RelayFile: row["Relay_Log_File"], RelayPos: row.Uint("Relay_Log_Pos"),

		// The retrieved set survives a restart, omits a half transaction, and is empty after the relay log's deletion.
		UsingGTID: "No", Retrieved: retrieved.String(), GtidIOPos: retrieved.Union(executed).String(),
	}
	core.SetApplierError(r, uint(row.Uint("Last_SQL_Errno")), row["Last_SQL_Error"])
	core.NoteOption(r, "RETRY_COUNT", row["Source_Retry_Count"] == "0")
	core.NoteOption(r, "GET_SOURCE_PUBLIC_KEY", row.On("Get_Source_public_key"))
	if row.On("Auto_Position") {
		r.UsingGTID = core.UsingSlavePos
	}
	if n, err := strconv.ParseInt(row["Seconds_Behind_Source"], 10, 64); err == nil {
		r.SecondsBehind = n
	}
	if doing, _, _ := strings.Cut(row["Replica_IO_State"], " "); r.Receiving() && slices.Contains(preparing, doing) {
		r.IORunning = "Preparing"
	}
	if !r.ReceiverRuns() && strings.Contains(r.IOError, "'"+nobody+"@") { // the refusal was intended
		r.IOErrno, r.IOError = 0, ""
	}
	return r, nil
}
