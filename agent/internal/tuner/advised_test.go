package tuner

import (
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/transport/tuning"
)

// notTuning are the variables in advice that stay with zero or with each host: the role and identity of a server, what a
// failover relies on, paths, logins, TLS, and the state of a session.
var notTuning = regexp.MustCompile(`^(rpl_semi_sync_.*|.*gtid.*|.*read_only|server_id|event_scheduler|log_bin|log_(slave|replica)_updates|` +
	`sync_binlog|innodb_flush_log_at_trx_commit|binlog_format|ignore_db_dirs|ssl_.*|require_secure_transport|` +
	`session_track_.*|sql_log_bin|optimizer_trace|sql_auto_is_null)$`)

var (
	advice   = regexp.MustCompile(`\b([Rr]aise|[Ll]ower|[Ii]ncrease|[Rr]educe|[Ss]et|[Kk]eep|[Tt]urn|[Ee]nable|[Dd]isable) [^.;|\n]{0,80}`)
	variable = regexp.MustCompile(`[a-z]+(_[a-z0-9]+)+`)
)

// advisedNames returns the words that may be variables in the advice of the findings and of the manual, each with one sentence.
func (r *rig) advisedNames() map[string]string {
	tree, names := os.DirFS("../../.."), map[string]string{}
	for _, pattern := range []string{"README.md", "docs/*.md", "docs/*/*.md", "transport/finding/kinds_*.go", "cluster/keeper/internal/health/check_*.go"} {
		files, err := fs.Glob(tree, pattern)
		r.must(err)
		for _, file := range slices.DeleteFunc(files, func(file string) bool { return strings.HasSuffix(file, "_test.go") }) {
			text, err := fs.ReadFile(tree, file)
			r.must(err)
			for _, sentence := range advice.FindAllString(string(text), -1) {
				for _, name := range variable.FindAllString(sentence, -1) {
					names[name] = fmt.Sprintf("%s: %s", file, sentence)
				}
			}
		}
	}
	return names
}

// advised wants the group to take each variable of this server that zero advises to change.
func (r *rig) advised() {
	names := r.advisedNames()
	if names["binlog_expire_logs_seconds"] == "" {
		r.t.Error("the search has missed the advice about the binary logs' expiry")
	}
	for given, where := range names {
		if name, _ := tuning.Name(given); tuning.Allowed(r.Flavor(), name) == nil || notTuning.MatchString(name) {
			continue
		}
		has, err := r.Value(r.t.Context(), "SELECT COUNT(*) FROM "+r.Pick("information_schema", "performance_schema")+".global_variables WHERE VARIABLE_NAME = '"+given+"'")
		r.must(err)
		if has != "0" {
			r.t.Errorf("group set refuses %s; add it to the table of package tuning, or to notTuning (%s)", given, where)
		}
	}

	r.must(r.Exec(r.t.Context(), "SET GLOBAL max_connect_errors = 4294967295")) // as the agent does
	r.calm(r.look())
	before, err := r.Value(r.t.Context(), "SELECT @@global.binlog_expire_logs_seconds")
	r.must(err)
	r.calm(r.order("binlog_expire_logs_seconds=1234567 max_connect_errors=4294967295 sync_relay_log=1 tmp_table_size=1.5MiB " +
		r.Pick("tcp_keepalive_time=20 binlog_annotate_row_events=OFF", "binlog_rows_query_log_events=ON")))
	r.runs("binlog_expire_logs_seconds sync_relay_log tmp_table_size", "1234567 1 1572864")
	r.calm(r.order(""))
	r.runs("binlog_expire_logs_seconds", before)
}
