package mariadb

import (
	"context"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// shapingVariables decide how a server stores data, or what a replicated statement does, and are not in the binary log.
// Each is also the name of an option, except time_zone.
var shapingVariables = strings.Fields(`
	time_zone character_set_server collation_server character_set_collations old_mode lower_case_table_names
	default_storage_engine default_tmp_storage_engine enforce_storage_engine explicit_defaults_for_timestamp mysql56_temporal_format
	div_precision_increment default_week_format default_regex_flags group_concat_max_len block_encryption_mode
	max_heap_table_size max_recursive_iterations max_sp_recursion_depth max_sort_length standard_compliant_cte
	use_stat_tables histogram_size histogram_type analyze_sample_percentage analyze_max_length mhnsw_default_m mhnsw_default_distance
	old_passwords automatic_sp_privileges slave_type_conversions system_versioning_alter_history
	column_compression_threshold column_compression_zlib_level column_compression_zlib_strategy column_compression_zlib_wrap
	ft_min_word_len ft_max_word_len ft_stopword_file ft_boolean_syntax ft_query_expansion_limit
	innodb_ft_min_token_size innodb_ft_max_token_size innodb_ft_enable_stopword innodb_ft_server_stopword_table innodb_ft_user_stopword_table
	innodb_page_size innodb_checksum_algorithm innodb_default_row_format innodb_file_per_table innodb_autoinc_lock_mode
	innodb_compression_algorithm innodb_compression_default innodb_compression_level innodb_instant_alter_column_allowed
	innodb_encrypt_tables innodb_encrypt_log innodb_encrypt_temporary_tables innodb_default_encryption_key_id
	encrypt_tmp_files encrypt_tmp_disk_tables aria_encrypt_tables
	file_key_management_filename file_key_management_filekey file_key_management_encryption_algorithm
	file_key_management_digest file_key_management_use_pbkdf2
	aria_block_size aria_page_checksum myisam_block_size myisam_data_pointer_size`)

// shapingPlugins are the plugins that tables and logged statements can depend on. The others audit, listen or report.
const shapingPlugins = "plugin_type IN ('STORAGE ENGINE', 'ENCRYPTION', 'FTPARSER', 'DATA TYPE', 'FUNCTION', 'AUTHENTICATION') OR plugin_name LIKE 'provider%'"

// DataSettings reads the present values. Only LogFilters needs a privilege, and is empty without it.
func (s *Server) DataSettings(ctx context.Context) (core.DataSettings, error) {
	filters := s.binlogFilters(ctx)
	c, err := s.workSession(ctx)
	if err != nil {
		return core.DataSettings{}, err
	}
	defer c.Close()
	variables, err := c.Query(ctx, "read the settings",
		"SELECT LOWER(variable_name) AS name, global_value AS value, default_value AS fallback FROM information_schema.system_variables")
	if err != nil {
		return core.DataSettings{}, err
	}
	d := dataSettingsOf(variables)
	d.LogFilters = filters
	plugins, err := c.Query(ctx, "read the plugins", "SELECT DISTINCT plugin_library AS library FROM information_schema.plugins "+
		"WHERE plugin_status = 'ACTIVE' AND plugin_library IS NOT NULL AND ("+shapingPlugins+") ORDER BY 1")
	if err != nil {
		return d, err
	}
	for _, p := range plugins {
		d.Plugins = append(d.Plugins, p["library"])
	}
	d.Zone.Offsets, err = c.ZoneOffsets(ctx, "SET STATEMENT time_zone='SYSTEM', sql_select_limit=100000, sql_big_selects=1 FOR SELECT")
	return d, err
}

func dataSettingsOf(variables []core.Record) core.DataSettings {
	d, all := core.DataSettings{Options: map[string]string{}, Directories: map[string]string{}}, core.Record{}
	for _, v := range variables {
		name, value, changed := v["name"], v["value"], v["value"] != v["fallback"]
		all[name] = value
		switch {
		case !slices.Contains(shapingVariables, name):
			continue
		case name == "ft_stopword_file": // an empty name turns the stopwords off, and no value of the option selects the built-in ones
			changed = true
			if value == "(built-in)" {
				continue
			}
		case value == "" && !changed: // unset, which some options cannot spell
			continue
		case name == "file_key_management_filekey" && !strings.HasPrefix(value, "FILE:"): // a password
			continue
		case name == "time_zone":
			name = "default_time_zone"
		}
		d.Options[name] = value
		if changed {
			d.Changed = append(d.Changed, name)
		}
	}
	slices.Sort(d.Changed)
	for _, name := range core.LayoutOf(all).Scattered {
		d.Directories[name] = all[name]
	}
	d.Zone.Name = all["system_time_zone"]
	return d
}
