package rehearsal

import (
	"slices"
	"strings"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

const severalAcks = "zero keeps only one acknowledging replica certain, so the loss of another stops all writes"

// mysqlSettings are the settings of a MySQL server. gtid_mode rules out the skip counter. MySQL runs no triggers for
// row events.
var mysqlSettings = append([]setting{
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
func renamed(names map[string]string) (list []setting) {
	for _, s := range settings {
		if s.name = names[s.name]; s.name != "" {
			list = append(list, s)
		}
	}
	return list
}

// withHazards merges hazards into the finding about unsafe settings, if there is one.
func withHazards(unsafe []api.Finding, hazards []mysql.Hazard) []api.Finding {
	if len(hazards) == 0 {
		return unsafe
	}
	var texts, remedies []string
	var commands []api.RemedyCommand
	for _, f := range unsafe {
		texts, remedies, commands = append(texts, f.Text), append(remedies, f.Remedy), slices.Concat(commands, f.Commands)
	}
	for _, h := range hazards {
		texts, remedies = append(texts, h.Name+" is "+h.Value+": "+h.Effect), append(remedies, h.Remedy)
		if h.SQL != "" {
			commands = append(commands, finding.SQL("", h.SQL))
		}
	}
	return []api.Finding{finding.SettingUnsafe.New("%s", strings.Join(texts, "; ")).Advise("%s", strings.Join(remedies, " ")).With(commands...)}
}

// withKeyFault merges an unreadable keyring into the finding about risky settings, if there is one.
func withKeyFault(risky []api.Finding, fault string) []api.Finding {
	if fault == "" {
		return risky
	}
	f := finding.SettingRisky.New("binlog_encryption is ON, and the agent cannot read the binary log for the archive, after a shutdown, or to save errant transactions: %s", fault).
		Advise("Let the agent read the file of component_keyring_file, or set binlog_encryption=OFF.")
	for _, other := range risky {
		f = finding.SettingRisky.New("%s; %s", other.Text, f.Text).Advise("%s %s", other.Remedy, f.Remedy).With(other.Commands...)
	}
	return []api.Finding{f}
}
