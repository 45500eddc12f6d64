package fit

import (
	"cmp"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/tuning"
)

// This file has the one list of the settings that go with a site's data, because they change what applications are answered or
// whether they log in. It has the names of rules, and those below. Sizes are not among them, because they follow the new host.

// NativePassword is MySQL 8.4's option for that plugin. No variable shows it, so callers add one.
const NativePassword = "mysql_native_password"

var (
	// alsoCarried are the settings of a host group that refuse no switch.
	alsoCarried = strings.Fields(`time_zone interactive_timeout lock_wait_timeout max_sort_length max_sp_recursion_depth innodb_default_row_format
		innodb_snapshot_isolation idle_write_transaction_timeout information_schema_stats_expiry regexp_time_limit windowing_use_high_precision`)
	// atStart are more of those. A server takes them only when it starts.
	atStart = strings.Fields(`innodb_ft_min_token_size innodb_ft_max_token_size ft_min_word_len ft_max_word_len ngram_token_size innodb_rollback_on_timeout`)
	// inherited are the options that no host group can set.
	inherited = strings.Fields(`init_connect local_infile require_secure_transport skip_name_resolve max_user_connections max_connect_errors
		max_password_errors default_password_lifetime disconnect_on_expired_password mandatory_roles activate_all_roles_on_login partial_revokes
		default_authentication_plugin default_storage_engine max_join_size max_binlog_cache_size max_binlog_stmt_cache_size
		completion_type xa_detach_on_prepare restrict_fk_on_non_standard_key secure_file_priv ft_stopword_file innodb_ft_server_stopword_table ` + NativePassword)
	// ofRole belong to a server's role or its replication, and never go to another site.
	ofRole = strings.Fields(`tx_read_only transaction_read_only offline_mode auto_increment_increment replica_type_conversions max_connect_errors
		slave_skip_errors replica_skip_errors slave_exec_mode replica_exec_mode max_binlog_cache_size max_binlog_stmt_cache_size`)
	// paths differ between hosts.
	paths = []string{"secure_file_priv", "ft_stopword_file"}
)

// Inherited names the options that a joining server takes from its primary, because its host group cannot set them.
func Inherited() []string { return slices.Clone(inherited) }

// NeedsRestart reports whether a setting of Carried takes effect only when a server starts.
func NeedsRestart(name string) bool { return slices.Contains(atStart, name) }

func carriedNames() []string {
	names := slices.Concat(alsoCarried, atStart, inherited)
	for _, r := range rules {
		names = append(names, r.name)
	}
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool { return slices.Contains(ofRole, name) })
}

// Carried returns those of a server's global variables that a host group takes over from its source, as settings.
func Carried(flavor string, variables map[string]string) map[string]string {
	settings := map[string]string{}
	for _, variable := range carriedNames() {
		name, _ := tuning.Name(variable)
		if value, known := variables[variable]; known && tuning.Allowed(flavor, name) == nil {
			settings[name] = tuning.Short(name, value)
		}
	}
	return settings
}

// Uncarried returns the other differences between the variables of a source and of the server that is to replace it. Only
// option files can end them. Refuses is false for a path.
func Uncarried(flavor string, source, own map[string]string) (list []api.Difference) {
	for _, variable := range carriedNames() {
		name, _ := tuning.Name(variable)
		was, there := source[variable]
		is, here := own[variable]
		if !there || !here || was == is || tuning.Allowed(flavor, name) == nil {
			continue
		}
		effect := ""
		if i := slices.IndexFunc(rules, func(r rule) bool { return r.name == variable }); i >= 0 {
			effect = rules[i].effect
		}
		list = append(list, api.Difference{
			Name: variable, Primary: was, Candidate: is, Effect: cmp.Or(effect, "logins or statements are judged otherwise"), Refuses: !slices.Contains(paths, variable),
		})
	}
	return list
}
