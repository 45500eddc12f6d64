package mariadb

import (
	"strconv"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

func parseReplication(row core.Record) *core.Replication {
	r := &core.Replication{
		SourceHost:     row["Master_Host"],
		SourcePort:     uint16(row.Uint("Master_Port")),
		SourceUser:     row["Master_User"],
		SourceServerID: uint32(row.Uint("Master_Server_Id")),
		TLS:            row["Master_SSL_Allowed"] == "Yes",
		TLSSettings:    core.ParseTLS(row, "Master"),

		IORunning:  row["Slave_IO_Running"],
		SQLRunning: row["Slave_SQL_Running"],
		SQLState:   row["Slave_SQL_Running_State"],
		IOErrno:    uint(row.Uint("Last_IO_Errno")),
		IOError:    row["Last_IO_Error"],

		WaitsForSpace: core.WaitsForSpace(row["Slave_IO_State"]),

		SecondsBehind: -1,
		SQLDelay:      int64(row.Uint("SQL_Delay")),
		ConnectRetry:  int64(row.Uint("Connect_Retry")),

		SourceFile:      row["Master_Log_File"],
		ReadSourcePos:   row.Uint("Read_Master_Log_Pos"),
		RelaySourceFile: row["Relay_Master_Log_File"],
		ExecSourcePos:   row.Uint("Exec_Master_Log_Pos"),
		RelayFile:       row["Relay_Log_File"],
		RelayPos:        row.Uint("Relay_Log_Pos"),

		UsingGTID: row["Using_Gtid"],
		GtidIOPos: row["Gtid_IO_Pos"],

		Heartbeats: row.Uint("Slave_received_heartbeats"),
	}
	if n, err := strconv.ParseInt(row["Seconds_Behind_Master"], 10, 64); err == nil {
		r.SecondsBehind = n
	}
	core.SetApplierError(r, uint(row.Uint("Last_SQL_Errno")), row["Last_SQL_Error"])
	core.NoteHeartbeat(r, row["Slave_heartbeat_period"])
	core.NoteOption(r, "USE_GTID", r.UsingGTID == core.UsingSlavePos)
	return r
}
