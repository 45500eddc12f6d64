package tuning

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/literal"
)

// BufferPool is the option that also takes Auto.
const BufferPool = "innodb_buffer_pool_size"

// TrustCreators is the option without which only SUPER creates triggers and functions on a server with a binary log.
const TrustCreators = "log_bin_trust_function_creators"

// ProxyHosts lists the hosts from which MariaDB takes a client's address. Only the keepers set it, for client_address: auto.
const ProxyHosts = "proxy_protocol_networks"

type kind int

const (
	number   kind = iota // whole, with an optional K, M, G or T
	memory               // a number of bytes that the server allocates, or a percentage
	fraction             // decimal
	boolean
	words // the server judges them
)

// row has options of one kind. A row without a flavor is for both.
type row struct {
	flavor string
	kind   kind
	names  string
}

// rows are the options for tuning and SQL behaviour.
var rows = []row{
	{"", memory, `innodb_buffer_pool_size innodb_log_buffer_size innodb_sort_buffer_size innodb_ft_cache_size innodb_ft_total_cache_size
		key_buffer_size sort_buffer_size join_buffer_size read_buffer_size read_rnd_buffer_size bulk_insert_buffer_size myisam_sort_buffer_size
		tmp_table_size max_heap_table_size binlog_cache_size binlog_stmt_cache_size`},
	{"", number, `max_connections back_log thread_cache_size thread_stack table_open_cache table_open_cache_instances table_definition_cache
		max_allowed_packet max_prepared_stmt_count wait_timeout interactive_timeout net_read_timeout net_write_timeout lock_wait_timeout
		innodb_lock_wait_timeout innodb_io_capacity innodb_io_capacity_max innodb_read_io_threads innodb_write_io_threads innodb_purge_threads
		innodb_purge_batch_size innodb_max_purge_lag innodb_max_purge_lag_delay innodb_lru_scan_depth innodb_flush_neighbors innodb_flushing_avg_loops
		innodb_old_blocks_pct innodb_old_blocks_time innodb_read_ahead_threshold innodb_open_files innodb_autoextend_increment innodb_autoinc_lock_mode
		innodb_buffer_pool_dump_pct innodb_online_alter_log_max_size innodb_stats_persistent_sample_pages innodb_stats_transient_sample_pages
		innodb_spin_wait_delay innodb_sync_spin_loops innodb_compression_level innodb_fill_factor innodb_max_undo_log_size innodb_log_file_size
		innodb_ft_min_token_size innodb_ft_max_token_size innodb_ft_result_cache_limit ft_min_word_len ft_max_word_len
		max_binlog_size group_concat_max_len div_precision_increment default_week_format max_sp_recursion_depth
		max_sort_length max_error_count max_digest_length max_seeks_for_key eq_range_index_dive_limit optimizer_search_depth optimizer_prune_level
		min_examined_row_limit stored_program_cache auto_increment_increment`},
	{"", fraction, `long_query_time innodb_max_dirty_pages_pct innodb_max_dirty_pages_pct_lwm`},
	{"", boolean, `autocommit explicit_defaults_for_timestamp slow_query_log log_queries_not_using_indexes log_slow_admin_statements
		innodb_adaptive_hash_index innodb_adaptive_flushing innodb_random_read_ahead innodb_strict_mode innodb_file_per_table innodb_print_all_deadlocks
		innodb_rollback_on_timeout innodb_stats_persistent innodb_stats_auto_recalc innodb_stats_on_metadata innodb_undo_log_truncate
		innodb_buffer_pool_dump_at_shutdown innodb_buffer_pool_load_at_startup innodb_ft_enable_stopword log_bin_trust_function_creators`},
	{"", words, `sql_mode time_zone character_set_server collation_server transaction_isolation lc_time_names optimizer_switch
		innodb_default_row_format innodb_stats_method`},

	{api.FlavorMariaDB, memory, `aria_pagecache_buffer_size aria_sort_buffer_size query_cache_size join_buffer_space_limit mrr_buffer_size slave_parallel_max_queued`},
	{api.FlavorMariaDB, number, `slave_parallel_threads query_cache_limit join_cache_level max_recursive_iterations optimizer_use_condition_selectivity
		in_predicate_conversion_threshold histogram_size log_slow_rate_limit log_warnings thread_pool_size thread_pool_max_threads thread_pool_idle_timeout
		idle_write_transaction_timeout`},
	{api.FlavorMariaDB, fraction, `max_statement_time`},
	{api.FlavorMariaDB, boolean, `performance_schema userstat innodb_snapshot_isolation`},
	{api.FlavorMariaDB, words, `old_mode default_regex_flags query_cache_type use_stat_tables histogram_type log_slow_verbosity log_slow_filter thread_handling`},

	{api.FlavorMySQL, memory, `temptable_max_ram innodb_ddl_buffer_size range_optimizer_max_mem_size`},
	{api.FlavorMySQL, number, `replica_parallel_workers innodb_redo_log_capacity innodb_buffer_pool_instances innodb_page_cleaners innodb_ddl_threads
		innodb_parallel_read_threads innodb_change_buffer_max_size temptable_max_mmap max_execution_time cte_max_recursion_depth
		information_schema_stats_expiry regexp_time_limit ngram_token_size`},
	{api.FlavorMySQL, boolean, `sql_require_primary_key sql_generate_invisible_primary_key log_slow_extra innodb_log_writer_threads windowing_use_high_precision`},
	{api.FlavorMySQL, words, `internal_tmp_mem_storage_engine innodb_change_buffering block_encryption_mode`},
}

// advisedRows are the further options that findings and the manual advise to change.
var advisedRows = []row{
	{"", number, `binlog_expire_logs_seconds max_connect_errors sync_relay_log`},
	{api.FlavorMariaDB, number, `tcp_keepalive_time tcp_keepalive_interval tcp_keepalive_probes`},
	{api.FlavorMariaDB, boolean, `binlog_annotate_row_events`},
	{api.FlavorMySQL, boolean, `binlog_rows_query_log_events`},
}

// Advised reports whether a name is one of the options that zero advises to change, and that programs below feature level 23 do not know.
// Packages, zero's own files and a server's role give them values, so servers may differ in them until the group sets them.
func Advised(name string) bool { return table[name].advised }

// floors keep zero's own sessions, its replicas and its backups working. off means that 0 is no limit.
var floors = map[string]struct {
	least float64
	off   bool
}{
	"max_connections": {least: 30}, "thread_pool_max_threads": {least: 100}, "max_allowed_packet": {least: 1 << 20}, "max_prepared_stmt_count": {least: 100},
	"wait_timeout": {least: 10}, "net_read_timeout": {least: 5}, "net_write_timeout": {least: 5}, "lock_wait_timeout": {least: 5},
	"thread_stack": {least: 192 << 10}, "sort_buffer_size": {least: 64 << 10}, BufferPool: {least: 16 << 20}, "max_binlog_size": {least: 1 << 20},
	"max_error_count": {least: 10}, "replica_parallel_workers": {least: 1},
	"max_statement_time": {5, true}, "max_execution_time": {1000, true}, "binlog_expire_logs_seconds": {3600, true},
	"max_connect_errors": {least: 1<<32 - 1}, // the agent raises any lower value
}

// aliases are other names of options.
var aliases = map[string]string{
	"default_time_zone": "time_zone", "tx_isolation": "transaction_isolation", "slave_parallel_workers": "slave_parallel_threads",
	"log_slow_query": "slow_query_log", "log_slow_query_time": "long_query_time", "log_slow_min_examined_row_limit": "min_examined_row_limit",
}

type option struct {
	flavor  string
	kind    kind
	advised bool
}

var table = func() map[string]option {
	all := map[string]option{}
	for i, row := range slices.Concat(rows, advisedRows) {
		for name := range strings.FieldsSeq(row.names) {
			all[name] = option{row.flavor, row.kind, i >= len(rows)}
		}
	}
	all[ProxyHosts] = option{flavor: api.FlavorMariaDB, kind: words}
	return all
}()

func (o option) of(flavor string) bool {
	return o.flavor == "" || o.flavor == cmp.Or(flavor, api.FlavorMariaDB)
}

// Names returns a flavor's options, sorted. The empty flavor is MariaDB.
func Names(flavor string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(table)), func(name string) bool { return !table[name].of(flavor) || name == ProxyHosts })
}

// Name returns the table's spelling of a variable or an option, and whether the table has it for any flavor.
func Name(given string) (name string, listed bool) {
	name = strings.TrimPrefix(strings.ReplaceAll(strings.ToLower(given), "-", "_"), "loose_")
	name = cmp.Or(aliases[name], name)
	_, listed = table[name]
	return name, listed
}

// Allowed refuses a name that is not among a flavor's Names.
func Allowed(flavor, name string) error {
	o, listed := table[name]
	listed = listed && name != ProxyHosts
	if listed && o.of(flavor) {
		return nil
	}
	if listed {
		return fmt.Errorf("%s is a setting only of %s groups", name, o.flavor)
	}
	if name == "expire_logs_days" {
		return fmt.Errorf("a host group has binlog_expire_logs_seconds in place of %s: give it 86400 for each day", name)
	}
	if meant := literal.Closest(name, Names(flavor)); meant != "" {
		return fmt.Errorf("there is no setting %q; did you mean %s?", name, meant)
	}
	return fmt.Errorf("a host group cannot set %.64q: it sets tuning and SQL behaviour, and nothing that names a path, runs code, "+
		"or affects logins, TLS, durability or replication's safety; `zeroctl group set GROUP --list` has the names", name)
}
