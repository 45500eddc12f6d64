package health

import (
	"regexp"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/cluster/keeper/internal/phrase"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
	"github.com/zerokeeper/zero/transport/fit"
)

// failOver is the command that fails a group over under its own policy.
func failOver(g *fsm.HostGroup, reason string) api.RemedyCommand {
	return finding.Zeroctl("switch", "start", "--group", g.Name, "--failover", "--reason", reason)
}

// stopAcknowledging returns the statements that turn semi-sync off on each session that hosts names. A session that
// has not registered its address is known only as user@host.
func stopAcknowledging(seen *api.Acknowledgers, hosts string) (list []api.RemedyCommand) {
	if seen == nil {
		return nil
	}
	named := strings.Fields(hosts)
	for _, session := range seen.Unrecorded {
		on := session.Address
		again := slices.ContainsFunc(list, func(c api.RemedyCommand) bool { return c.On == on })
		if slices.Contains(named, on) && !strings.Contains(on, "@") && !again {
			list = append(list, finding.SQL(on, "STOP SLAVE IO_THREAD"),
				finding.SQL(on, "SET GLOBAL rpl_semi_sync_slave_enabled=0"), finding.SQL(on, "START SLAVE IO_THREAD"))
		}
	}
	return list
}

var (
	// settable are the variables among the refusing differences that a running server can change.
	settable = []string{
		"sql_mode", "character_set_server", "collation_server", "tx_isolation", "autocommit", "default_storage_engine",
		"max_allowed_packet", "group_concat_max_len", "local_infile", "require_secure_transport", "max_binlog_cache_size", "max_binlog_stmt_cache_size",
		"explicit_defaults_for_timestamp", "foreign_key_checks", "unique_checks", "check_constraint_checks", "sql_safe_updates", "sql_select_limit",
		"max_join_size", "max_recursive_iterations", "max_prepared_stmt_count", "div_precision_increment", "default_week_format", "default_regex_flags",
		"lc_time_names", "old_mode",
		// MySQL's
		"transaction_isolation", "cte_max_recursion_depth", "sql_require_primary_key", "sql_generate_invisible_primary_key", "default_table_encryption",
		"log_bin_trust_function_creators", "activate_all_roles_on_login", "default_password_lifetime", "partial_revokes", "offline_mode",
		"transaction_read_only", "block_encryption_mode", "default_collation_for_utf8mb4", "completion_type", "sql_auto_is_null", "xa_detach_on_prepare",
		"max_sp_recursion_depth", "restrict_fk_on_non_standard_key",
	}
	number    = regexp.MustCompile(`^\d+$`)
	plainText = regexp.MustCompile(`^[\w,-]*$`) // needs no escape in any sql_mode
)

// align adds the remedy to a finding about the differences of the server at address.
func align(f api.Finding, address string, differences []api.Difference) api.Finding {
	if slices.ContainsFunc(differences, func(d api.Difference) bool { return d.Name == fit.PreparedXA }) {
		return f.Advise("It has prepared XA transactions that the primary lacks. If they stay when it has caught up, rebuild it, because they may hold committed rows.").
			With(finding.Zeroctl("clone", "start", address, "--force"))
	}
	if slices.ContainsFunc(differences, func(d api.Difference) bool { return d.Name == fit.DamagedTables }) {
		return f.Advise("Check its disk, and rebuild it.").With(finding.Zeroctl("clone", "start", address, "--force"))
	}
	filtered := func(d api.Difference) bool { return d.Refuses && strings.Contains(d.Name, "replicate_") }
	if !slices.ContainsFunc(differences, filtered) {
		return f.With(alignSettings(address, differences)...)
	}
	// The clone restarts the server, which ends a filter of SET GLOBAL.
	return f.Advise("Take the filter out of my.cnf and rebuild the server, which lacks what the filter left out. To keep the filter, make it a read replica.").
		With(finding.Zeroctl("clone", "start", address, "--force"))
}

// alignSettings returns the statements that give the server at address the primary's values.
func alignSettings(address string, differences []api.Difference) (list []api.RemedyCommand) {
	for _, d := range differences {
		switch {
		case d.Name == fit.TimeZone:
			// Only a zone without summer time equals its offset.
			if january, july, ok := phrase.ParseTimeZone(d.Primary); ok && january == july {
				list = append(list, finding.SQL(address, "SET GLOBAL time_zone='"+strings.Replace("+"+january, "+-", "-", 1)+"'"))
			}
		case !d.Refuses || !slices.Contains(settable, d.Name):
		case number.MatchString(d.Primary):
			list = append(list, finding.SQL(address, "SET GLOBAL "+d.Name+"="+d.Primary))
		case plainText.MatchString(d.Primary):
			list = append(list, finding.SQL(address, "SET GLOBAL "+d.Name+"='"+d.Primary+"'"))
		}
	}
	return list
}
