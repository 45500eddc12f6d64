package mysql

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// gateFiles run without -long. Each has one client and no pauses, so the machine's speed does not decide its output.
const gateFiles = `alias ansi bool case empty_string_literal empty_table errors except fetch_first fulltext func_concat func_date_add
	func_default func_op func_str join_nested limit sp-cursor table_options temporal_literal truncate type_binary type_bit
	type_date_round type_datetime_round type_decimal type_enum type_json type_year`

// statusCounter matches a row of SHOW STATUS. A server counts for each connection, and counts the proxy's statements too.
var statusCounter = regexp.MustCompile(`(?im)^((?:Handler|Column|Sort|Created_tmp|Select|Qcache|Com|Feature|Key|Rows|Subquery_cache|Open|Opened|Empty|Last_query|Slow|Table_locks|Table_open_cache|Optimizer_join)_\w+)\t[\d.]+$`)

// inherent lists the other differences, which TESTING.md explains. A file is excused only if sign matches its first
// difference, with the lines before it.
var inherent = []struct{ cause, sign, files string }{
	{"status counters", `(?i)_STATUS|SHOW .*STATUS|should be true|_PASSES|_statistics|key reads|Handler_reads`, "greedy_optimizer information_schema_parameters information_schema_routines " +
		"information_schema_stats partition_key_cache aborted_clients memory_used myisam_mrr status status2 win_big win_big-mdev-11697"},
	{"a read on a replica", `Timeout in wait_condition|\.par file|t1\.MYI`, "myisam-system partition_myisam query_cache_28249"},
	{"a closed server connection", `the server closed the connection`, "transaction_timeout"},
	{"SET GLOBAL", `(?i)in boolean mode|globally disabled|SHOW PROFILES|repeat\(`, "packet cache_innodb fulltext_var nested_profiling query_cache_innodb"},
	{"a later login", `(?i)Access denied|mysql_old_password`, "change_user change_user_notembedded grant5 invisible_field_grant_system"},
	{"the server's threads", `(?i)kill .*user|information_schema\.processlist|Too many connections`, "kill grant_kill mdev375 public_privileges"},
	{"a read-only primary", `--read-only option`, "read_only"},
	{"a value of the former connection", `FOUND_ROWS\(\) is lost`, "olap"},
	{"a replica's column", `AS SELECT @a:=1e0`, "metadata"},
	{"a warning's row number", `at row 0`, "sp"},
	{"InnoDB statistics", `force index|LATERAL DERIVED`, "derived_split_innodb rowid_order_innodb"},
	{"the check's replica", `SHOW SLAVE HOSTS`, "grant_master_admin"},
	{"an unreported temporary table", `tmp' doesn't exist`, "events_2"},
}

// unlisted shows the first difference between a file's two outputs, unless that has a listed cause.
func unlisted(name, want, got string) string {
	difference := firstDifference(statusCounter.ReplaceAllString(want, "$1"), statusCounter.ReplaceAllString(got, "$1"))
	for _, known := range inherent {
		if slices.Contains(strings.Fields(known.files), name) && regexp.MustCompile(known.sign).MatchString(difference) {
			return ""
		}
	}
	return difference
}

func TestOnlyListedDifferencesAreExcused(t *testing.T) {
	for _, c := range []struct {
		file, want, got string
		excused         bool
	}{
		{"alias", "Sort_rows\t1\na", "Sort_rows\t0\na", true},
		{"alias", "Sort_rows\t1\na", "Sort_rows\t0\nb", false},
		{"alias", "a\nb", "a", false},
		{"alias", "a", "the server closed the connection", false},
		{"transaction_timeout", "a", "the server closed the connection", true},
		{"transaction_timeout", "a", "b", false},
	} {
		if d := unlisted(c.file, c.want, c.got); (d == "") != c.excused {
			t.Errorf("%+v: %q", c, d)
		}
	}
}

// firstDifference shows the first line in which two texts differ, after the lines before it. It returns "" for equal texts.
func firstDifference(want, got string) string {
	w, g := strings.Split(want+"\n(end)", "\n"), strings.Split(got+"\n(end)", "\n")
	for i := range min(len(w), len(g)) {
		if w[i] != g[i] {
			return fmt.Sprintf("%s\nline %d, want: %.500q\nline %d, got:  %.500q", strings.Join(w[max(i-4, 0):i], "\n"), i+1, w[i], i+1, g[i])
		}
	}
	return ""
}
