package mariadb

import (
	"fmt"
	"strings"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// Settings returns the lines for a server's configuration file, and ignores p's accounts. A primary or replica may be
// restarted with these settings at any time, even before its agent runs.
func Settings(p core.InitParams) (string, error) {
	if err := core.ValidateSettings(p); err != nil {
		return "", fmt.Errorf("settings: %w", err)
	}
	return settingsText(p), nil
}

// settingsText leaves semi-sync off on both sides. As a semi-sync source, a replica's applier would block, and so would a
// primary without replicas. The agent turns semi-sync on before making a server writable.
func settingsText(p core.InitParams) string {
	list := append(core.IdentitySettings(p), []core.Setting{
		{Name: "read_only", Value: "1", Why: "only zero makes a server writable"},
		{Name: "log_bin", Value: p.LogBin, Why: "never change the name that it has: the server would forget its GTIDs"},
		{Name: "log_slave_updates", Value: "1"},
		{Name: "binlog_format", Value: "ROW"},
		{Name: "gtid_strict_mode", Value: "1"},
		{Name: "sync_binlog", Value: "1"},
		{Name: "innodb_flush_log_at_trx_commit", Value: "1"},
		{Name: "skip_slave_start", Value: "1", Why: "the agent starts replication: a start in GTID mode deletes the relay log"},
		{Name: "relay_log_recovery", Value: "0", Why: "so does this"},
		{Name: "slave_parallel_threads", Value: "4"},
		{Name: "slave_parallel_mode", Value: "optimistic"},
		{Name: "slave_net_timeout", Value: "2"},
		{Name: "max_connect_errors", Value: core.MaxConnectErrors, Why: "otherwise a server that was slow for a moment blocks its proxies"},
		{Name: "ignore_db_dirs", Value: ".zero-clone", Why: "a clone's work directory is no database"},
	}...)
	list = append(list, LockSettings...)
	if p.SemiSync {
		list = append(list,
			core.Setting{Name: "rpl_semi_sync_master_enabled", Value: "0", Why: "the agent turns it on where the primary is"},
			core.Setting{Name: "rpl_semi_sync_master_wait_point", Value: "AFTER_SYNC"},
			core.Setting{Name: "rpl_semi_sync_master_timeout", Value: core.AckTimeoutMS},
			core.Setting{Name: "rpl_semi_sync_master_wait_no_slave", Value: "1"},
			core.Setting{Name: "rpl_semi_sync_slave_enabled", Value: "0", Why: "the agent turns it on once the record names the replica"},
			core.Setting{Name: "rpl_semi_sync_slave_kill_conn_timeout", Value: killConnSeconds, Why: "for a source that is silent; never 0"},
			core.SyncRelayLog)
	}
	if p.ManageEvents {
		list = append(list, core.Setting{Name: "event_scheduler", Value: "OFF", Why: "the agent turns it on where the primary is"})
	}
	var b strings.Builder
	b.WriteString("# Settings for the server's configuration file; a restart applies them.\n[mariadb]\n")
	for _, s := range list {
		b.WriteString(s.String() + "\n")
	}
	b.WriteString("# At the end. The agent writes it: an old primary that is started again drops what nobody acknowledged.\n")
	if p.ServerConf == "" {
		b.WriteString("# ")
		p.ServerConf = "<the file of zeroagent --server-conf>"
	}
	await := "zeroagent await-start"
	if p.HTTP != "" && p.HTTP != defaultHTTP {
		await += " --http " + p.HTTP
	}
	b.WriteString("!include " + p.ServerConf + `
# Settings for the server's service (systemctl edit mariadb): a primary that crashed is not started before that is decided.
# [Service]
# ExecStartPre=-+/usr/bin/` + await + `
` + core.AgentService)
	return b.String()
}
