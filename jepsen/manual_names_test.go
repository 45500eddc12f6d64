package jepsen

import (
	"fmt"
	"go/ast"
	"io/fs"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/transport/conf"
)

// foreignNames look like zero's flags, keys or HTTP paths, but are something else.
var foreignNames = []string{
	// Flags of pt-online-schema-change, gh-ost, mariadb-dump and mariadb-binlog.
	"--recursion-method", "--sleep", "--resume", "--skip-gtid-strict-mode", "--all-databases",
	// A table of Amazon RDS, and a variable of MariaDB.
	"rds_heartbeat2", "tcp_keepalive_time",
	// Flags of Helm and of the database server.
	"--show-only", "--defaults-file",
	// The end of a Discord webhook's URL.
	"/slack",
	// A value of a metric's label, and a metric of mysqld_exporter.
	"not_committed", "mysql_global_variables_read_only",
	// Variables and plugins of the database server.
	"session_track_transaction_info", "metadata_lock_info", "replicate_do_db", "replicate_wild_do_table",
	"validate_password", "simple_password_check", "cracklib_password_check", "password_reuse_check", "strict_password_validation",
	"bind_address", "log_error", "replica_parallel_workers",
	"skip_name_resolve", "secure_file_priv", "replica_parallel_workers", "max_allowed_packet", "innodb_buffer_pool_size",
	"foreign_key_checks", "sql_safe_updates", "innodb_lock_wait_timeout", "auto_increment_increment",
	"caching_sha2_password", "gtid_next", "gtid_owned", "gtid_seq_no", "gtid_slave_pos", "insert_id", "log_bin", "log_slave_updates", "max_connect_errors", "max_user_connections",
	"max_binlog_size", "mysql_native_password", "pseudo_slave_mode", "pseudo_thread_id", "rand_seed1", "rand_seed2", "read_only", "server_id",
	"gtid_domain_id", "gtid_strict_mode", "tx_read_only", "innodb_read_only", "innodb_force_recovery", "slave_skip_errors", "sql_slave_skip_counter",
	"character_set_server", "collation_server", "binlog_format", "relay_log_recovery", "event_scheduler", "slave_net_timeout", "slave_parallel_threads",
	"rpl_semi_sync_slave_enabled", "skip_replication", "sync_binlog", "innodb_flush_log_at_trx_commit", "sql_auto_is_null", "sql_mode", "wait_timeout",
	"net_write_timeout", "sql_warnings", "skip_slave_start", "skip_replica_start", "proxy_protocol_networks",
	"file_key_management", "component_keyring_file", "keyring_file", "character_set_filesystem",
	"binlog_storage_engine", "max_binlog_total_size", "slave_connections_needed_for_purge", "init_file",
	"ib_logfile0", "innodb_log_file_buffering", "innodb_log_write_ahead_size",
	"binlog_expire_logs_seconds", "clone_donor_timeout_after_network_failure", "clone_max_data_bandwidth", "encrypt_binlog", "ignore_db_dirs", "innodb_log_file_size",
	"innodb_page_size", "lower_case_table_names", "aria_block_size", "innodb_data_home_dir", "time_zone", "system_time_zone",
	"default_storage_engine", "div_precision_increment", "explicit_defaults_for_timestamp", "old_mode", "binlog_alter_two_phase",
	"slave_max_allowed_packet", "slave_run_triggers_for_rbr",
	"binlog_annotate_row_events", "log_bin_trust_function_creators", "max_allowed_packet",
	"partial_revokes", "ssl_ca", "ssl_cert", "ssl_key", "require_secure_transport",
	"binlog_do_db", "binlog_ignore_db", "replicate_events_marked_for_skip", "replicate_rewrite_db",
	"binlog_encryption", "binlog_order_commits", "binlog_rows_query_log_events", "gtid_executed", "gtid_mode", "gtid_purged", "log_replica_updates",
	"offline_mode", "performance_schema", "plugin_load_add", "replica_max_allowed_packet", "replica_preserve_commit_order", "replica_skip_errors",
	"replica_net_timeout", "server_uuid", "super_read_only", "transaction_read_only",
	"rpl_semi_sync_master_timeout", "rpl_semi_sync_source_enabled",
	"init_connect", "local_infile", "mandatory_roles", "max_execution_time", "max_statement_time", "optimizer_switch", "optimizer_trace", "secure_timestamp", "sql_log_bin",
	"default_week_format", "group_concat_max_len", "lc_time_names", "sql_select_limit",
	// Fields of gRPC requests.
	"backup_id", "no_wait",
	// Values of metric labels.
	"no_ack", "not_done", "too_large", "unknown_host",
	// Other programs and their flags.
	"--compact", "--events", "--get-server-public-key", "--raw", "--routines", "--set-gtid-purged", "--web", "zabbix_sender",
	// A table in an example.
	"invoices_before",
	// Settings and programs of the tools that people move from.
	"auto_rejoin", "candidate_master", "enforce_read_only_slaves", "enforce_simple_topology", "master_ip_failover_script", "master_ip_online_change_script",
	"masterha_stop", "monitor_interval", "must_not", "mysql_servers", "mysql_users", "no_master", "ping_interval", "report_script",
	"shutdown_script", "switchover_on_low_disk_space",
	// Directories.
	"/mnt", "/proc", "/tmp", "/usr",
}

var (
	helpCommand = regexp.MustCompile(`(?m)^  ([a-z][\w-]*) `)
	helpHidden  = regexp.MustCompile(`(?m)^  (?:(\w+) )?(\w+) +replaced by `)
	helpHeading = regexp.MustCompile(`^[A-Z].*:\n`)
	helpFlag    = regexp.MustCompile(`(?m)^  (?:(-\w), |    )(--[\w-]+)( \S)?`)
	makeName    = regexp.MustCompile(`(?m)^([\w-]+)(?::| *[?:]?=)|\$\(([A-Z]+)\)|\b([A-Z]+)=`)

	shellQuoted  = regexp.MustCompile(`"[^"]*"|'[^']*'`)
	shellComment = regexp.MustCompile(`(^|\s)#.*`)
	shellBreak   = regexp.MustCompile(`\s\|+\s|&&|;|\$\(|\)|\s\d?[<>]`)
	shellPrefix  = regexp.MustCompile(`^(\$|until|while|if|do|then|sudo|!|[A-Z_]+=.*)$`)

	plainWord  = regexp.MustCompile(`^[a-z][a-z0-9-]*$`)
	flagWord   = regexp.MustCompile(`^(--[a-z][\w-]*|-[a-z]\b)`)
	keyWord    = regexp.MustCompile(`^([a-z][a-z0-9]*(?:_[a-z0-9]+)+)(?::|$)`)
	dottedKey  = regexp.MustCompile(`^([a-z_]+)(?:\[\])?(?:\.[a-z_]+)+`)
	yamlKey    = regexp.MustCompile(`^([ -]*)([a-z_]+):(?:\s|$)`)
	httpSpan   = regexp.MustCompile(`^(?:(?:GET|PUT|POST) )?(/[a-z]+|/debug/[\w/]+)(?:\?.*)?$`)
	httpURL    = regexp.MustCompile(`:7[123]01(/[\w/]+)`)
	sourcePath = regexp.MustCompile(`^(?:\./)?((?:agent|cli|cluster|docs|fsm|jepsen|proxy|transport|\.ci)/[\w/*-]*(?:\.[a-z]+)*)`)
)

// commandHelp is what one command accepts.
type commandHelp struct {
	subs  map[string]*commandHelp
	flags map[string]bool // true: the flag takes a value
}

// readHelp reads a command and its subcommands from the program's --help.
func readHelp(t *testing.T, program string, args ...string) *commandHelp {
	t.Helper()
	ask := slices.Concat(args, []string{"--help"})
	if len(args) == 0 && strings.HasSuffix(program, "zeroctl") {
		ask = []string{"help", "all"}
	}
	out, err := exec.CommandContext(t.Context(), program, ask...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s %v --help: %v\n%s", program, args, err, out)
	}
	c := &commandHelp{subs: map[string]*commandHelp{}, flags: map[string]bool{}}
	_, flags, _ := strings.Cut(string(out), "\nFlags:\n")
	for _, m := range helpFlag.FindAllStringSubmatch(flags, -1) {
		c.flags[m[1]], c.flags[m[2]] = m[3] != "", m[3] != ""
	}
	_, parts, _ := strings.Cut(string(out), "\nUsage:\n")
	parts, _, _ = strings.Cut(parts, "\nFlags:\n")
	for _, list := range strings.Split(parts, "\n\n")[1:] { // commands stand under one heading, or under several
		if !helpHeading.MatchString(list) || strings.HasPrefix(list, "Examples:") || strings.HasPrefix(list, "Aliases:") {
			continue
		}
		for _, m := range helpCommand.FindAllStringSubmatch(list, -1) {
			c.subs[m[1]] = readHelp(t, program, slices.Concat(args, m[1:2])...)
		}
	}
	for _, m := range helpHidden.FindAllStringSubmatch(string(out), -1) {
		parent := c
		if m[1] != "" {
			parent = c.subs[m[1]]
		}
		parent.subs[m[2]] = readHelp(t, program, strings.Fields(m[1]+" "+m[2])...)
	}
	return c
}

// hasFlag reports whether the command or any command below it has the flag.
func (c *commandHelp) hasFlag(name string) bool {
	_, found := c.flags[name]
	for _, sub := range c.subs {
		found = found || sub.hasFlag(name)
	}
	return found
}

// unknown returns the first subcommand or flag in args that does not exist.
func (c *commandHelp) unknown(args []string) string {
	for i := 0; i < len(args); i++ {
		word := strings.Trim(args[i], "[]")
		if name := flagWord.FindString(word); name != "" {
			takesValue, ok := c.flags[name]
			if !ok {
				return name
			}
			if takesValue && word == name && i+1 < len(args) && !flagWord.MatchString(args[i+1]) {
				i++
			}
		} else if len(c.subs) > 0 && plainWord.MatchString(args[i]) {
			if c = c.subs[word]; c == nil {
				return word
			}
		}
	}
	return ""
}

// nameChecker compares the code spans and code blocks of the manual with the code.
type nameChecker struct {
	tree     *tree
	programs *commandHelp    // the programs are its subcommands
	make     map[string]bool // targets and variables
	keys     map[string]bool // full paths, without "[]"
	leaves   map[string]bool // the last part of each path
	routes   map[string]bool
	at       string // page and line
	bad      []string
}

func (c *nameChecker) want(ok bool, kind, name string) {
	if !ok && !slices.Contains(foreignNames, name) {
		c.bad = append(c.bad, fmt.Sprintf("%s: unknown %s %s: fix the page, or add the name to foreignNames", c.at, kind, name))
	}
}

func (c *nameChecker) read(name string) string {
	text, err := fs.ReadFile(c.tree.fsys, name)
	if err != nil {
		c.bad = append(c.bad, err.Error())
	}
	return string(text)
}

// learn collects the make targets, configuration keys and HTTP paths.
func (c *nameChecker) learn() {
	c.make, c.keys, c.leaves, c.routes = map[string]bool{}, map[string]bool{}, map[string]bool{}, map[string]bool{}
	for _, m := range makeName.FindAllStringSubmatch(c.read("Makefile"), -1) {
		c.make[m[1]+m[2]+m[3]] = true
	}
	for _, key := range conf.Schema() {
		p := strings.ReplaceAll(key.Path, "[]", "")
		c.keys[p], c.leaves[p[strings.LastIndex(p, ".")+1:]] = true, true
		if strings.HasPrefix(p, "switch.") {
			c.keys["host_groups."+p] = true
		}
	}
	for _, f := range c.tree.source {
		if f.test || !within(f.dir, "cli") {
			continue
		}
		ast.Inspect(f.ast, func(node ast.Node) bool {
			if m := httpSpan.FindStringSubmatch(wording(node)); m != nil {
				c.routes[m[1]] = true
			}
			return true
		})
	}
}

// shell checks the commands, repository paths and URLs of a command line.
func (c *nameChecker) shell(line string) {
	for _, m := range httpURL.FindAllStringSubmatch(line, -1) {
		c.want(c.routes[m[1]], "HTTP path", m[1])
	}
	line = shellComment.ReplaceAllString(shellQuoted.ReplaceAllString(line, "TEXT"), "")
	for _, command := range shellBreak.Split(line, -1) {
		words := strings.Fields(command)
		for _, word := range words {
			if m := sourcePath.FindStringSubmatch(word); m != nil {
				found, err := fs.Glob(c.tree.fsys, path.Clean(m[1]))
				c.want(err == nil && len(found) > 0, "path", m[1])
			}
		}
		for len(words) > 0 && shellPrefix.MatchString(words[0]) {
			words = words[1:]
		}
		if len(words) == 0 {
			continue
		}
		name := path.Base(words[0])
		if program := c.programs.subs[name]; program != nil {
			word := program.unknown(words[1:])
			c.want(word == "", "argument of "+name, word)
		}
		if name == "make" {
			for _, word := range words[1:] {
				word, _, _ = strings.Cut(word, "=")
				c.want(c.make[word] || flagWord.MatchString(word), "make target or variable", word)
			}
		}
	}
}

// span checks inline code, which may also be a lone flag, key or HTTP path.
func (c *nameChecker) span(text string) {
	c.shell(text)
	if strings.HasPrefix(text, "--") {
		for word := range strings.FieldsSeq(text) {
			if name := flagWord.FindString(word); name != "" {
				c.want(c.programs.hasFlag(name), "flag", name)
			}
		}
	}
	if m := httpSpan.FindStringSubmatch(text); m != nil {
		c.want(c.routes[m[1]], "HTTP path", m[1])
	}
	if m := keyWord.FindStringSubmatch(text); m != nil && !strings.HasPrefix(text, "zero_") { // metrics and accounts
		c.want(c.leaves[m[1]], "key", m[1])
	}
	if m := dottedKey.FindStringSubmatch(text); m != nil && c.keys[m[1]] && path.Ext(m[0]) != ".go" {
		c.want(c.keys[strings.ReplaceAll(m[0], "[]", "")], "key", m[0])
	}
}

// yaml checks a key below a section of the configuration. parents holds the
// enclosing keys at their columns; yaml returns the parents of the next line.
func (c *nameChecker) yaml(line string, parents []string) []string {
	m := yamlKey.FindStringSubmatch(line)
	if m == nil {
		return parents
	}
	keys := make([]string, len(m[1]))
	copy(keys, parents)
	keys = append(keys, m[2])
	if c.keys[keys[0]] {
		key := strings.Join(strings.Fields(strings.Join(keys, " ")), ".")
		c.want(c.keys[key], "key", key)
	}
	return keys
}

func (c *nameChecker) page(name string) {
	var (
		inBlock   bool
		continued string
		parents   []string
	)
	for n, line := range strings.Split(c.read(name), "\n") {
		c.at = fmt.Sprintf("%s:%d", name, n+1)
		switch {
		case strings.HasPrefix(strings.TrimSpace(line), "```"):
			inBlock, parents = !inBlock, nil
		case !inBlock:
			for _, m := range codeSpan.FindAllStringSubmatch(line, -1) {
				c.span(m[1])
			}
		case strings.ContainsAny(line, "─│"): // a diagram
		case strings.HasSuffix(line, `\`):
			continued += strings.TrimSuffix(line, `\`)
		default:
			c.shell(continued + line)
			continued, parents = "", c.yaml(line, parents)
		}
	}
}

// unknownNames finds commands, flags, make targets, repository paths, HTTP paths
// and configuration keys that the manual mentions and the code lacks.
func unknownNames(programs *commandHelp) check {
	return func(t *tree) []string {
		c := &nameChecker{tree: t, programs: programs}
		c.learn()
		for _, name := range t.files {
			if name == "README.md" || name == "SECURITY.md" || within(name, "docs") && path.Ext(name) == ".md" {
				c.page(name)
			}
		}
		return c.bad
	}
}

// TestManualNames builds the programs, because a test cannot import the commands of a main package.
func TestManualNames(t *testing.T) {
	bin := t.TempDir()
	programs := &commandHelp{subs: map[string]*commandHelp{}}
	names := []string{"zerokeeper", "zeroproxy", "zeroagent", "zeroctl"}
	build := exec.CommandContext(t.Context(), "go", "build", "-buildvcs=false", "-ldflags=-s -w", "-o", bin)
	for _, name := range names {
		build.Args = append(build.Args, module+"/cli/"+name)
	}
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %v\n%s", build, err, out)
	}
	for _, name := range names {
		programs.subs[name] = readHelp(t, filepath.Join(bin, name))
	}
	obey(t, unknownNames(programs))

	with := func(text string) map[string]string {
		return map[string]string{"docs/a.md": text, "Makefile": "ONCE ?=\ndemo: build\n", "cli/a.go": `package a; const p = "GET /livez"`}
	}
	block := func(text string) map[string]string { return with("```sh\n" + text + "\n```\n") }
	canFail(t, unknownNames(programs), []badCase{
		{name: "good spans", files: with("`zeroctl -o json group show orders` `--lease` `make demo ONCE=1` `cli/a.go` `/livez?verbose` `safe_lag` `users[].name`")},
		{name: "good block", files: block("zeroctl brake on --reason 'a --b' | grep --color x # --c\nhost_groups:\n  - name: a\n    switch:\n      policy: lossless\nhooks:\n  - url: x")},
		{name: "command", files: with("\n`zeroctl group melt`"), want: "docs/a.md:2: unknown argument of zeroctl melt"},
		{name: "command in a loop", files: block("until zeroctl --verbose state; do sleep 1; done"), want: "zeroctl state"},
		{name: "command in a unit", files: block("ExecStartPre=+/usr/bin/zeroagent await"), want: "zeroagent await"},
		{name: "flag of another command", files: with("`zeroctl status --dry-run`"), want: "--dry-run"},
		{name: "flag on the next line", files: block("zeroproxy --name p1 \\\n  --lease 2s"), want: "zeroproxy --lease"},
		{name: "lone flag", files: with("`--leash 2s`"), want: "flag --leash"},
		{name: "make target", files: with("`make demos`"), want: "demos"},
		{name: "make variable", files: block("make demo TWICE=1"), want: "TWICE"},
		{name: "path", files: with("`cli/b.go`"), want: "path cli/b.go"},
		{name: "HTTP path", files: with("`/healthz`"), want: "HTTP path /healthz"},
		{name: "URL", files: block("curl k1:7101/healthz"), want: "HTTP path /healthz"},
		{name: "key", files: with("`auto_switch: true`"), want: "key auto_switch"},
		{name: "key with its path", files: with("`basic.policy`"), want: "key basic.policy"},
		{name: "key in the wrong section", files: block("users:\n  - name: a\n    policy: lossless"), want: "key users.policy"},
	})
}
