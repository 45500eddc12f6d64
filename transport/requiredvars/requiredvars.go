package requiredvars

import (
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// Setting is a variable that a failover depends on. The agent sets those of semi-sync itself.
type Setting struct {
	Name    string
	Good    []string // the first is the remedy
	Restart bool     // the server must be restarted for a change
	Kind    finding.Kind
	Effect  string
}

var settings = []Setting{
	{"log_bin", []string{"ON"}, true, finding.SettingUnsafe, "no server can follow this one"},
	{"log_slave_updates", []string{"ON"}, true, finding.SettingUnsafe, "after a failover to this server, the others miss what they had not received"},
	{"gtid_strict_mode", []string{"ON"}, false, finding.SettingUnsafe, "errant transactions hide, and positions cannot be compared"},
	{"innodb_read_only", []string{"OFF"}, true, finding.SettingUnsafe, "this server can write nothing"},
	{"innodb_force_recovery", []string{"0"}, true, finding.SettingUnsafe, "this server may refuse writes"},
	{"tx_read_only", []string{"OFF"}, false, finding.SettingUnsafe, "new sessions cannot write, even on a primary"},
	{"slave_skip_errors", []string{"OFF", ""}, true, finding.SettingUnsafe, "replication skips what fails, so tables can differ unnoticed"},
	{"slave_exec_mode", []string{"STRICT"}, false, finding.SettingUnsafe, "replication skips missing and duplicate rows, so tables can differ unnoticed"},
	{"sql_slave_skip_counter", []string{"0"}, false, finding.SettingUnsafe, "the next start of replication skips transactions"},
	{"binlog_format", []string{"ROW", "MIXED"}, false, finding.SettingRisky, "a statement can change other rows on a replica than on the primary"},
	{"sync_binlog", []string{"1"}, false, finding.SettingRisky, "a power loss cuts the binary log short, and the server then needs a rebuild"},
	{"innodb_flush_log_at_trx_commit", []string{"1", "3"}, false, finding.SettingRisky, "a crash loses committed rows here, and the server then needs a rebuild"},
	{"relay_log_recovery", []string{"OFF"}, false, finding.SettingRisky, "a restart deletes the relay log, with writes that this server acknowledged"},
	{"slave_max_allowed_packet", []string{"1073741824"}, false, finding.SettingRisky, "a larger row stops replication, and writes may then wait"},
	{"slave_run_triggers_for_rbr", []string{"NO"}, false, finding.SettingRisky, "triggers can write rows here that the primary does not have"},
}

// Of returns the settings of a flavor.
func Of(flavor string) []Setting {
	if flavor == api.FlavorMySQL {
		return mysqlSettings
	}
	return settings
}

const severalAcks = "zero keeps only one acknowledging replica certain, so the loss of another stops all writes"

// mysqlSettings are the settings of a MySQL server. gtid_mode rules out the skip counter. MySQL runs no triggers for
// row events.
var mysqlSettings = append([]Setting{
	{"gtid_mode", []string{"ON"}, false, finding.SettingUnsafe, "the agent refuses this server as soon as it is read-only, and never opens it again"},
	{"performance_schema", []string{"ON"}, true, finding.SettingUnsafe, "the agent cannot see sessions and commits that wait"},
	{"offline_mode", []string{"OFF"}, false, finding.SettingUnsafe, "clients and replicas are locked out"},
	{"binlog_error_action", []string{"ABORT_SERVER"}, false, finding.SettingUnsafe, "after a write error the server commits without a binary log, and no replica gets that"},
	{"innodb_flush_log_at_trx_commit", []string{"1"}, false, finding.SettingRisky, "a crash loses committed rows here, and the server then needs a rebuild"},
	{"relay_log_recovery", []string{"OFF"}, true, finding.SettingRisky, "a restart deletes the relay log, with writes that this server acknowledged"},
	{"replica_preserve_commit_order", []string{"ON"}, true, finding.SettingRisky, "readers see transactions in another order than on the primary"},
	{"rpl_semi_sync_source_wait_for_replica_count", []string{"1"}, false, finding.SettingRisky, severalAcks},
	{"rpl_semi_sync_master_wait_for_slave_count", []string{"1"}, false, finding.SettingRisky, severalAcks},
	{"binlog_order_commits", []string{"ON"}, false, finding.SettingRisky, "a clone or a backup can hold a transaction without an earlier one"},
}, renamed(map[string]string{
	"log_bin": "log_bin", "log_slave_updates": "log_replica_updates", "innodb_read_only": "innodb_read_only", "innodb_force_recovery": "innodb_force_recovery",
	"tx_read_only": "transaction_read_only", "slave_skip_errors": "replica_skip_errors", "slave_exec_mode": "replica_exec_mode",
	"binlog_format": "binlog_format", "sync_binlog": "sync_binlog", "slave_max_allowed_packet": "replica_max_allowed_packet",
})...)

// renamed returns those of MariaDB's settings that names maps to a name of MySQL's.
func renamed(names map[string]string) (list []Setting) {
	for _, s := range settings {
		if s.Name = names[s.Name]; s.Name != "" {
			list = append(list, s)
		}
	}
	return list
}
