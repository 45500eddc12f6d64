package fit

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/zerokeeper/zero/transport/api"
)

// Keys of ClientView.Settings that are not server variables.
const (
	// TimeZone is a new session's UTC offset in January and July. Names are not compared, because one zone has many.
	TimeZone = "time zone"
	// ZoneTables is Loaded or Missing.
	ZoneTables = "time zone tables"
	// Plugins lists the plugins that a MySQL server has loaded from libraries, with commas between them.
	Plugins = "plugins"
)

// Values of ZoneTables.
const (
	Loaded  = "loaded"
	Missing = "missing"
)

const scheduler = "event_scheduler"

// rule is how one setting is compared.
type rule struct {
	name string
	kind kind
	// unlimited: 0 is no limit.
	unlimited bool
	only      string // the one value of a setting of the kind fixed
	refuses   bool
	effect    string
	flavor    string // the one flavor that is asked for the setting; "": both
}

type kind int

const (
	differs kind = iota // any other value counts
	less                // only a smaller number counts
	lacks               // counts if the primary has ON, or Loaded, and the candidate has not
	adds                // counts if the candidate has ON and the primary has not
	fixed               // any value but one counts, whatever the primary has
)

// rules lists the compared settings in output order.
var rules = []rule{
	{name: "sql_mode", refuses: true, effect: "statements are judged otherwise: what the primary refuses may be stored cut short"},
	{name: TimeZone, refuses: true, effect: "NOW() and TIMESTAMP columns give another time"},
	{name: ZoneTables, kind: lacks, refuses: true, effect: "CONVERT_TZ gives NULL and SET time_zone fails: load them on the primary again, which replicates them (mariadb-tzinfo-to-sql, mysql_tzinfo_to_sql)"},
	{name: "character_set_server", refuses: true, effect: "new schemas have another character set"},
	{name: "collation_server", refuses: true, effect: "new schemas sort and compare otherwise"},
	{name: "lower_case_table_names", refuses: true, effect: "names of tables are found otherwise"},
	{name: "tx_isolation", flavor: api.FlavorMariaDB, refuses: true, effect: "transactions see other rows"},
	{name: "transaction_isolation", flavor: api.FlavorMySQL, refuses: true, effect: "transactions see other rows"},
	{name: "autocommit", refuses: true, effect: "statements are committed otherwise"},
	{name: "default_storage_engine", refuses: true, effect: "new tables have another engine"},
	{name: "explicit_defaults_for_timestamp", refuses: true, effect: "TIMESTAMP columns of new tables have other defaults"},
	{name: "max_allowed_packet", kind: less, refuses: true, effect: "long statements and values fail"},
	{name: "max_binlog_cache_size", kind: less, refuses: true, effect: "large transactions fail, and stop its replication"},
	{name: "max_binlog_stmt_cache_size", kind: less, refuses: true, effect: "large statements on non-transactional tables fail, and stop its replication"},
	{name: "group_concat_max_len", kind: less, refuses: true, effect: "GROUP_CONCAT cuts its result short"},
	{name: "local_infile", kind: lacks, refuses: true, effect: "LOAD DATA LOCAL fails"},
	{name: "require_secure_transport", kind: adds, refuses: true, effect: "logins without TLS fail"},
	{name: "tx_read_only", flavor: api.FlavorMariaDB, kind: adds, refuses: true, effect: "new sessions cannot write"},
	{name: "transaction_read_only", flavor: api.FlavorMySQL, kind: adds, refuses: true, effect: "new sessions cannot write"},
	{name: "foreign_key_checks", kind: lacks, refuses: true, effect: "rows without their parent are stored"},
	{name: "unique_checks", kind: lacks, refuses: true, effect: "duplicate keys can be stored"},
	{name: "check_constraint_checks", kind: lacks, refuses: true, effect: "rows that violate a CHECK are stored"},
	{name: "sql_safe_updates", kind: adds, refuses: true, effect: "UPDATE and DELETE without a key fail"},
	{name: "sql_select_limit", kind: less, refuses: true, effect: "results are cut short"},
	{name: "max_join_size", kind: less, refuses: true, effect: "large joins fail"},
	{name: "max_recursive_iterations", kind: less, refuses: true, effect: "recursive queries are cut short"},
	{name: "max_prepared_stmt_count", kind: less, refuses: true, effect: "PREPARE fails sooner"},
	{name: "div_precision_increment", refuses: true, effect: "divisions give other digits"},
	{name: "default_week_format", refuses: true, effect: "WEEK() gives other numbers"},
	{name: "default_regex_flags", refuses: true, effect: "regular expressions match other texts"},
	{name: "lc_time_names", refuses: true, effect: "months and days have other names"},
	{name: "old_mode", refuses: true, effect: "utf8 can mean another character set"},
	{name: "slave_skip_errors", flavor: api.FlavorMariaDB, kind: fixed, only: "OFF", refuses: true, effect: "what its replication skipped is missing on this server"},
	{name: "replica_skip_errors", flavor: api.FlavorMySQL, kind: fixed, only: "OFF", refuses: true, effect: "what its replication skipped is missing on this server"},
	{name: "slave_exec_mode", flavor: api.FlavorMariaDB, kind: fixed, only: "STRICT", refuses: true, effect: "what its replication skipped is missing on this server"},
	{name: "replica_exec_mode", flavor: api.FlavorMySQL, kind: fixed, only: "STRICT", refuses: true, effect: "what its replication skipped is missing on this server"},
	{name: "cte_max_recursion_depth", flavor: api.FlavorMySQL, kind: less, refuses: true, effect: "recursive queries fail sooner"},
	{name: "sql_require_primary_key", flavor: api.FlavorMySQL, kind: adds, refuses: true, effect: "tables without a primary key cannot be created or altered"},
	{name: "sql_generate_invisible_primary_key", flavor: api.FlavorMySQL, refuses: true, effect: "new tables without a primary key get other columns"},
	{name: "default_table_encryption", flavor: api.FlavorMySQL, refuses: true, effect: "new schemas are encrypted otherwise"},
	{name: "log_bin_trust_function_creators", flavor: api.FlavorMySQL, kind: lacks, refuses: true, effect: "CREATE FUNCTION and CREATE TRIGGER can fail"},
	{name: "partial_revokes", flavor: api.FlavorMySQL, refuses: true, effect: "grants on schemas mean something else, and a partial revoke can stop replication"},
	{name: "mandatory_roles", flavor: api.FlavorMySQL, refuses: true, effect: "accounts have other privileges"},
	{name: "activate_all_roles_on_login", flavor: api.FlavorMySQL, kind: lacks, refuses: true, effect: "sessions begin without their roles"},
	{name: "default_password_lifetime", flavor: api.FlavorMySQL, kind: less, unlimited: true, refuses: true, effect: "passwords expire sooner"},
	{name: "disabled_storage_engines", flavor: api.FlavorMySQL, refuses: true, effect: "other engines are refused"},
	{name: "offline_mode", flavor: api.FlavorMySQL, kind: adds, refuses: true, effect: "clients and replicas are locked out"},
	{name: "block_encryption_mode", flavor: api.FlavorMySQL, refuses: true, effect: "AES_ENCRYPT and AES_DECRYPT give other results"},
	{name: "default_collation_for_utf8mb4", flavor: api.FlavorMySQL, refuses: true, effect: "new utf8mb4 tables sort and compare otherwise"},
	{name: "completion_type", flavor: api.FlavorMySQL, refuses: true, effect: "COMMIT can begin a transaction or end the session"},
	{name: "sql_auto_is_null", flavor: api.FlavorMySQL, refuses: true, effect: "IS NULL finds other rows after an insert"},
	{name: "xa_detach_on_prepare", flavor: api.FlavorMySQL, refuses: true, effect: "a session can do other things after XA PREPARE"},
	{name: "max_sp_recursion_depth", flavor: api.FlavorMySQL, kind: less, refuses: true, effect: "recursive procedures fail sooner"},
	{name: "restrict_fk_on_non_standard_key", flavor: api.FlavorMySQL, kind: adds, refuses: true, effect: "foreign keys to keys that are not unique fail"},
	{name: "replica_type_conversions", flavor: api.FlavorMySQL, effect: "its replication may have converted values between column types"},
	{name: "innodb_ft_enable_stopword", flavor: api.FlavorMySQL, effect: "new full-text indexes find other words"},
	{name: "show_gipk_in_create_table_and_information_schema", flavor: api.FlavorMySQL, effect: "SHOW CREATE TABLE shows other columns"},
	{name: Plugins, effect: "a clone fails if its recipient lacks a plugin of the donor"},
	{name: "init_connect", effect: "sessions begin otherwise"},
	{name: "auto_increment_increment", effect: "new ids grow in other steps"},
	{name: "innodb_strict_mode", effect: "CREATE TABLE accepts other options"},
	{name: "max_connections", kind: less, effect: "fewer clients are let in"},
	{name: "max_user_connections", kind: less, unlimited: true, effect: "fewer clients of one account are let in"},
	{name: "max_statement_time", flavor: api.FlavorMariaDB, kind: less, unlimited: true, effect: "long statements are ended sooner"},
	{name: "max_execution_time", flavor: api.FlavorMySQL, kind: less, unlimited: true, effect: "long statements are ended sooner"},
	{name: "wait_timeout", kind: less, effect: "idle connections are closed sooner"},
	{name: "innodb_lock_wait_timeout", kind: less, effect: "statements that wait for a lock fail sooner"},
}

// Variables lists the variables that Compare needs of a MariaDB server.
func Variables() []string { return variables(api.FlavorMariaDB) }

// MySQLVariables lists the variables that Compare needs of a MySQL server.
func MySQLVariables() []string { return variables(api.FlavorMySQL) }

func variables(flavor string) []string {
	names := []string{scheduler}
	for _, r := range rules {
		if r.name != TimeZone && r.name != ZoneTables && r.name != Plugins && cmp.Or(r.flavor, flavor) == flavor {
			names = append(names, r.name)
		}
	}
	return names
}

// Compare lists the differences that clients would see if the candidate became the primary. Differences that block
// a planned switch come first. An unknown value is no difference, and a nil view is entirely unknown.
func Compare(primary, candidate *api.ClientView) []api.Difference {
	if candidate == nil {
		return nil
	}
	if primary == nil {
		primary = &api.ClientView{}
	}
	list := append(compareLogins(primary.Refused, candidate.Refused), compareFilters(primary.Filters, candidate.Filters)...)
	for _, r := range rules {
		was, known := primary.Settings[r.name]
		is, alsoKnown := candidate.Settings[r.name]
		if known && alsoKnown && r.counts(was, is) {
			list = append(list, api.Difference{Name: r.name, Primary: was, Candidate: is, Effect: r.effect, Refuses: r.refuses})
		}
	}
	if len(primary.Events) > 0 && on(primary.Settings[scheduler]) && candidate.NoEvents != "" {
		list = append(list, api.Difference{Name: "events", Primary: strings.Join(primary.Events, ", "), Candidate: "disabled", Refuses: true,
			Effect: "these events run no more: " + candidate.NoEvents})
	}
	list = append(list, compareDamage(primary.Damaged, candidate.Damaged)...)
	list = append(list, compareXA(primary.XA, candidate.XA)...)
	slices.SortStableFunc(list, func(a, b api.Difference) int { return cmp.Compare(order(a), order(b)) })
	return list
}

// DamagedTables names the difference of a server that cannot open tables which the primary can.
const DamagedTables = "damaged tables"

func compareDamage(primary, candidate map[string]string) []api.Difference {
	only := slices.DeleteFunc(slices.Sorted(maps.Keys(candidate)), func(table string) bool { return primary[table] != "" })
	if len(only) == 0 {
		return nil
	}
	return []api.Difference{{Name: DamagedTables, Primary: "none of these", Candidate: strings.Join(only, ", "), Refuses: true,
		Effect: "statements that use them fail"}}
}

// PreparedXA names the difference of a server that has prepared XA transactions of its own.
const PreparedXA = "XA RECOVER"

func compareXA(primary, candidate *api.PreparedXA) []api.Difference {
	if primary == nil || candidate == nil {
		return nil
	}
	own := slices.DeleteFunc(slices.Clone(candidate.Old), func(id uint32) bool { return slices.Contains(primary.All, id) })
	if len(own) == 0 {
		return nil
	}
	return []api.Difference{{Name: PreparedXA, Primary: "none of them", Candidate: strconv.Itoa(len(own)) + " prepared", Refuses: true,
		Effect: "their rows stay locked, and their XA COMMIT would stop the replicas"}}
}

func order(d api.Difference) int {
	if d.Refuses {
		return 0
	}
	return 1
}

func (r rule) counts(primary, candidate string) bool {
	switch r.kind {
	case less:
		was, err := strconv.ParseFloat(primary, 64)
		is, err2 := strconv.ParseFloat(candidate, 64)
		if err != nil || err2 != nil || r.unlimited && is == 0 {
			return false
		}
		return is < was || r.unlimited && was == 0
	case lacks:
		return on(primary) && !on(candidate)
	case fixed:
		return cmp.Or(candidate, r.only) != r.only
	case adds:
		return !on(primary) && on(candidate)
	default:
		return primary != candidate
	}
}

func on(value string) bool { return value == "ON" || value == "1" || value == Loaded }

// compareLogins lists the users that the candidate refuses. A user that both servers refuse does not block a
// switch.
func compareLogins(primary, candidate map[string]string) []api.Difference {
	var list []api.Difference
	for _, user := range slices.Sorted(maps.Keys(candidate)) {
		d := api.Difference{Name: "login of " + user, Primary: "works", Candidate: candidate[user], Effect: "clients of this user are refused, or their statements", Refuses: true}
		if why := primary[user]; why != "" {
			d.Primary, d.Refuses, d.Effect = why, false, "clients of this user are refused as they are now"
		}
		list = append(list, d)
	}
	return list
}

// compareFilters counts every filter of the candidate. The same filter on the primary is no excuse: only the
// candidate has applied it.
func compareFilters(primary, candidate map[string]string) []api.Difference {
	var list []api.Difference
	for _, name := range slices.Sorted(maps.Keys(candidate)) {
		effect := "what it leaves out is missing on this server: clone it without the filter"
		if strings.HasPrefix(name, "binlog_") {
			effect = "what it leaves out would not reach the replicas of this server"
		}
		if primary[name] == candidate[name] {
			effect = "a filter counts although the primary has it too: " + effect
		}
		list = append(list, api.Difference{Name: name, Primary: cmp.Or(primary[name], "none"), Candidate: candidate[name], Effect: effect, Refuses: true})
	}
	for _, name := range slices.Sorted(maps.Keys(primary)) {
		if candidate[name] == "" && !strings.HasPrefix(name, "binlog_") {
			list = append(list, api.Difference{Name: name, Primary: primary[name], Candidate: "none", Effect: "it is at work once the old primary is a replica, which then lacks what it leaves out"})
		}
	}
	return list
}

// Text describes a difference for operators.
func Text(d api.Difference) string {
	return d.Name + " is " + cmp.Or(d.Candidate, "empty") + ", on the primary " + cmp.Or(d.Primary, "empty") + " (" + d.Effect + ")"
}

// Rolls reports whether a difference is in a setting that an operator changes by restarting the servers in turn, such as sql_mode.
// It is false for those that lose rows, hide tables or lock clients out.
func Rolls(d api.Difference) bool {
	harmful := []string{ZoneTables, "lower_case_table_names", "require_secure_transport", "tx_read_only", "transaction_read_only", "offline_mode"}
	return !slices.Contains(harmful, d.Name) && slices.ContainsFunc(rules, func(r rule) bool { return r.name == d.Name && r.kind != fixed })
}

// Refusing returns the differences that block a planned switch.
func Refusing(list []api.Difference) []api.Difference {
	return slices.DeleteFunc(slices.Clone(list), func(d api.Difference) bool { return !d.Refuses })
}
