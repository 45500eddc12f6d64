package mysql8

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/transport/gtid"
)

// LoggedAt always fails, because a GTIDPos cannot hold a MySQL set. A copy of MySQL knows its own set.
func (s *Server) LoggedAt(context.Context, string, uint64) (core.GTIDPos, error) {
	return nil, fmt.Errorf("%w: %s is MySQL, whose positions are sets", core.ErrBadGTID, s.Cfg.Address)
}

// WriterExecuted returns the gtid_executed of this server if it is writable, and otherwise that of its writable source.
// A server that is read-only may have committed unacknowledged transactions in its crash recovery.
func (s *Server) WriterExecuted(ctx context.Context) (gtid.Set, error) {
	c, err := s.WorkSession(ctx)
	if err != nil {
		return gtid.Unknown(err), err
	}
	defer c.Close()
	own, err := writableExecuted(ctx, c)
	if !errors.Is(err, errNoWriter) {
		return own, err
	}
	r, _, err := c.Replication(ctx)
	if err == nil && r == nil {
		err = fmt.Errorf("%s %w, and has no source", s.Cfg.Address, errNoWriter)
	}
	if err != nil {
		return gtid.Unknown(err), err
	}
	source, err := s.DialSource(ctx, r.SourceHost, r.SourcePort)
	if err != nil {
		return gtid.Unknown(err), err
	}
	defer source.End()
	set, err := writableExecuted(ctx, source.Session)
	if err != nil {
		err = fmt.Errorf("the source %s: %w", core.Source{Host: r.SourceHost, Port: r.SourcePort}.Address(), err)
	}
	return set, err
}

var errNoWriter = errors.New("is read-only")

func writableExecuted(ctx context.Context, c *core.Session) (gtid.Set, error) {
	r, err := c.One(ctx, "read gtid_executed", "SELECT @@global.gtid_executed AS executed, @@global.read_only AS read_only")
	if err == nil && r.ReadOnly() {
		err = errNoWriter
	}
	if err != nil {
		return gtid.Unknown(err), err
	}
	return gtid.Parse(r["executed"])
}

// TemporaryTables reads the server's counters. MySQL logs a temporary table only with binlog_format=STATEMENT.
func (s *Server) TemporaryTables(ctx context.Context) (t core.TemporaryTables, err error) {
	c, err := s.WorkSession(ctx)
	if err != nil {
		return t, err
	}
	defer c.Close()
	v, err := c.Settings(ctx, "count temporary tables", "SHOW GLOBAL STATUS WHERE Variable_name IN ('Replica_open_temp_tables', 'Slave_open_temp_tables')")
	if err != nil {
		return t, err
	}
	t.Open = max(v.Uint("Replica_open_temp_tables"), v.Uint("Slave_open_temp_tables"))
	r, err := c.One(ctx, "read binlog_format", "SELECT @@global.binlog_format AS format, @@global.read_only AS read_only")
	if r["format"] == "STATEMENT" && !r.ReadOnly() {
		t.Format = r["format"]
	}
	return t, err
}

// shapingVariables decide how a server stores data, or what a replicated statement does, and are not in the binary log.
// Each is also the name of an option, except time_zone.
var shapingVariables = strings.Fields(`
	time_zone character_set_server collation_server lower_case_table_names partial_revokes automatic_sp_privileges
	default_storage_engine default_tmp_storage_engine explicit_defaults_for_timestamp replica_type_conversions
	div_precision_increment default_week_format group_concat_max_len block_encryption_mode windowing_use_high_precision
	max_heap_table_size cte_max_recursion_depth max_sp_recursion_depth max_sort_length restrict_fk_on_non_standard_key
	innodb_ft_min_token_size innodb_ft_max_token_size innodb_ft_enable_stopword innodb_ft_server_stopword_table innodb_ft_user_stopword_table
	ngram_token_size innodb_page_size innodb_data_file_path innodb_checksum_algorithm innodb_default_row_format innodb_file_per_table
	innodb_autoinc_lock_mode innodb_compression_level`)

// encryptingVariables are recorded only when they are on, so that a restore never turns a host's encryption off.
var encryptingVariables = []string{"default_table_encryption", "innodb_redo_log_encrypt", "innodb_undo_log_encrypt"}

// DataSettings reads the present values. An option counts as changed if anything has set it.
func (s *Server) DataSettings(ctx context.Context) (d core.DataSettings, err error) {
	filters, err := s.Filters(ctx)
	if err != nil {
		return d, err
	}
	c, err := s.WorkSession(ctx)
	if err != nil {
		return d, err
	}
	defer c.Close()
	variables, err := c.Query(ctx, "read the settings", "SELECT LOWER(variable_name) AS name, variable_value AS value, variable_source <> 'COMPILED' AS changed "+
		"FROM performance_schema.global_variables JOIN performance_schema.variables_info USING (variable_name)")
	if err != nil {
		return d, err
	}
	if len(variables) == 0 {
		return d, errors.New("read the settings: the performance schema is off")
	}
	d = dataSettingsOf(variables)
	for _, name := range []string{"binlog_do_db", "binlog_ignore_db"} {
		if filters[name] != "" {
			d.LogFilters[name] = filters[name]
		}
	}
	plugins, err := c.Query(ctx, "read the plugins", "SELECT plugin_name AS name, plugin_library AS lib FROM information_schema.plugins "+
		"WHERE plugin_status = 'ACTIVE' AND plugin_type IN ('STORAGE ENGINE', 'FTPARSER', 'AUTHENTICATION') ORDER BY 2")
	if err != nil {
		return d, err
	}
	for _, p := range plugins {
		if p["lib"] != "" && !slices.Contains(d.Plugins, p["lib"]) {
			d.Plugins = append(d.Plugins, p["lib"])
		} else if p["name"] == "mysql_native_password" { // MySQL 8.4 has it off, and its accounts could not log in
			d.Options["loose_mysql_native_password"] = "ON"
		}
	}
	d.Zone.Offsets, err = c.ZoneOffsets(ctx, "SELECT /*+ SET_VAR(time_zone='SYSTEM') SET_VAR(sql_select_limit=100000) SET_VAR(sql_big_selects=1) */")
	return d, err
}

func dataSettingsOf(variables []core.Record) core.DataSettings {
	d, all := core.DataSettings{Options: map[string]string{}, Directories: map[string]string{}, LogFilters: map[string]string{}}, core.Record{}
	for _, v := range variables {
		name, value := v["name"], v["value"]
		all[name] = value
		switch {
		case slices.Contains(encryptingVariables, name) && value == "ON":
		case !slices.Contains(shapingVariables, name) || value == "":
			continue
		case name == "time_zone":
			name = "default_time_zone"
		case name == "innodb_data_file_path": // a copy has these files at its top
			files := strings.Split(value, ";")
			for i, file := range files {
				files[i] = filepath.Base(file)
			}
			value = strings.Join(files, ";")
		}
		d.Options[name] = value
		if v.On("changed") && value != "SYSTEM" {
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
