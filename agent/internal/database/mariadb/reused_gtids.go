package mariadb

import (
	"context"
	"path/filepath"
	"slices"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// dropReused removes from a source's state the GTIDs that this server has given to other transactions.
//
// A crashed primary may truncate transactions that its successor has. A privileged write then gets one of their GTIDs
// again. The write would not seem errant, and replication would skip the successor's transaction silently.
// No source can have what a server logged after its start, unless a replica has connected since.
func (c *session) dropReused(ctx context.Context, source core.GTIDState) error {
	status, err := c.Settings(ctx, "count the replicas' connections",
		"SHOW GLOBAL STATUS WHERE Variable_name IN ('Slave_connections','Uptime','Uptime_since_flush_status')")
	if err != nil || status["Slave_connections"] != "0" || status["Uptime"] != status["Uptime_since_flush_status"] {
		return err
	}
	if r, err := c.SingleSource(ctx); err != nil || r != nil { // a replica gets its truncated transactions back
		return err
	}
	v, err := c.One(ctx, "read gtid positions",
		"SELECT @@global.server_id AS id, @@global.gtid_binlog_state AS st, @@global.gtid_slave_pos AS s, @@global.log_bin_basename AS base")
	if err != nil {
		return err
	}
	logged, err := core.ParseGTIDState(v["st"])
	if err != nil || len(logged) == 0 {
		return err
	}
	applied, err := core.ParseGTIDPos(v["s"])
	if err != nil {
		return err
	}
	began, err := c.stateAtStart(ctx, filepath.Dir(v["base"]))
	if err != nil {
		return err
	}
	for origin, seq := range logged {
		local := uint64(origin.Server) == v.Uint("id") && seq > max(began[origin], applied[origin.Domain].Seq)
		if local && source[origin] > began[origin] {
			if source[origin] = began[origin]; source[origin] == 0 {
				delete(source, origin)
			}
		}
	}
	return nil
}

// stateAtStart returns the initial state of the oldest binary log that the running server is known to have created.
func (c *session) stateAtStart(ctx context.Context, dir string) (core.GTIDState, error) {
	logs, err := c.Query(ctx, "show binary logs", "SHOW BINARY LOGS")
	if err != nil {
		return nil, err
	}
	var name string
	for _, log := range slices.Backward(logs) {
		if name = log["Log_name"]; !core.RotatedInto(filepath.Join(dir, filepath.Base(name)), nil) {
			break
		}
	}
	return c.initialState(ctx, name)
}
