package mysql8

import (
	"fmt"
	"strings"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// Settings returns the lines of mysql.Settings.
func Settings(p core.InitParams) (string, error) {
	if err := core.ValidateSettings(p); err != nil {
		return "", fmt.Errorf("settings: %w", err)
	}
	return settingsText(p), nil
}

// semiSyncSettings leave semi-sync off on both sides, as the agent expects at a start.
var semiSyncSettings = []core.Setting{
	{Name: "rpl_semi_sync_source_enabled", Value: "OFF", Why: "the agent turns it on where the primary is"},
	{Name: "rpl_semi_sync_source_wait_point", Value: "AFTER_SYNC"},
	{Name: "rpl_semi_sync_source_timeout", Value: core.AckTimeoutMS},
	{Name: "rpl_semi_sync_source_wait_no_replica", Value: "ON"},
	{Name: "rpl_semi_sync_source_wait_for_replica_count", Value: "1"},
	{Name: "rpl_semi_sync_replica_enabled", Value: "OFF", Why: "the agent turns it on once the record names the replica"},
}

// formerName gives a variable the name that it had before 8.0.26. The old semi-sync plugins know only those names.
var formerName = strings.NewReplacer("source", "master", "replica", "slave").Replace

func settingsText(p core.InitParams) string {
	relayLog := ""
	if p.LogBin != "" {
		relayLog = p.LogBin + "-relay"
	}
	list := append(core.IdentitySettings(p), []core.Setting{
		{Name: "read_only", Value: "ON", Why: "only zero makes a server writable"},
		{Name: "super_read_only", Value: "ON"},
		{Name: "log_bin", Value: p.LogBin, Why: "on by default; keep the name that it has"},
		{Name: "relay_log", Value: relayLog, Why: "state the name that it has: the default changes with the host's name"},
		{Name: "log_replica_updates", Value: "ON"},
		{Name: "gtid_mode", Value: "ON"},
		{Name: "enforce_gtid_consistency", Value: "ON"},
		{Name: "loose_binlog_format", Value: "ROW"},
		{Name: "sync_binlog", Value: "1"},
		{Name: "innodb_flush_log_at_trx_commit", Value: "1"},
		{Name: "skip_replica_start", Value: "ON", Why: "the agent starts replication, after it has looked for errant transactions"},
		{Name: "relay_log_recovery", Value: "OFF", Why: "it would delete the relay log, with acknowledged writes"},
		{Name: "replica_preserve_commit_order", Value: "ON"},
		{Name: "replica_net_timeout", Value: "2"},
		{Name: "performance_schema", Value: "ON", Why: "the agent reads sessions and replication there"},
		{Name: "max_connect_errors", Value: core.MaxConnectErrors, Why: "otherwise a server that was slow for a moment blocks its proxies"},
	}...)
	var b strings.Builder
	b.WriteString("# Settings for the server's configuration file; a restart applies them. SET PERSIST overrides them.\n[mysqld]\n")
	for _, s := range list {
		b.WriteString(s.String() + "\n")
	}
	if p.SemiSync {
		b.WriteString("# Semi-sync under both of its names. The SQL of zeroagent init installs the plugins.\n")
		for _, s := range semiSyncSettings {
			b.WriteString(core.Setting{Name: "loose_" + s.Name, Value: s.Value, Why: s.Why}.String() + "\n")
			b.WriteString(core.Setting{Name: "loose_" + formerName(s.Name), Value: s.Value}.String() + "\n")
		}
		b.WriteString(core.SyncRelayLog.String() + "\n")
	}
	b.WriteString("# The server's service needs the drop-in mysql-zero.conf: it lets the agent fence the server before a shutdown.\n")
	return b.String() + core.AgentService
}
