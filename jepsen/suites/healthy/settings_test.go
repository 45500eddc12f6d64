package healthy

import (
	"strings"

	"github.com/zerokeeper/zero/jepsen/testkit"
)

var settingEntries = []*entry{
	{name: "statement-format", kinds: kinds("setting-risky"), do: func(_ *site, r *server) effect {
		r.sql(pick("", "STOP REPLICA SQL_THREAD; ") + "SET GLOBAL binlog_format=STATEMENT" + pick("", "; START REPLICA SQL_THREAD"))
		return effect{}
	}},
	only(testkit.FlavorMariaDB, global("gtid-not-strict", kinds("setting-unsafe"), onReplica, "gtid_strict_mode=0")),
	global("read-only-transactions", kinds("setting-unsafe"), onReplica, pick("tx_read_only=1", "transaction_read_only=1")),
	global("idempotent-applier", kinds("setting-unsafe"), onReplica, pick("slave", "replica")+"_exec_mode=IDEMPOTENT"),
	global("lazy-syncs", kinds("setting-risky"), onPrimary, "sync_binlog=0, innodb_flush_log_at_trx_commit=0"),
	only(testkit.FlavorMariaDB, global("other-gtid-domain", kinds("domain-differs"), onReplica, "gtid_domain_id=92")),
	global("few-connections", kinds("connections-full"), onReplica, "max_connections=10"),
	global("other-sql-mode", kinds("replica-differs"), onReplica, "sql_mode='ANSI_QUOTES'"),
	global("other-time-zone", kinds("replica-differs"), onReplica, "time_zone='+09:00'"),
	global("lax-constraints", kinds("replica-differs"), onReplica, "foreign_key_checks=0, unique_checks=0"+pick(", check_constraint_checks=0", "")),
	global("other-results", kinds("replica-differs"), onReplica, "div_precision_increment=0, default_week_format=3, lc_time_names=de_DE, "+
		pick("default_regex_flags=DOTALL, old_mode='', ", "")+"explicit_defaults_for_timestamp=OFF"),
	global("narrow-limits", kinds("replica-differs"), onReplica, "sql_safe_updates=1, sql_select_limit=100000, max_join_size=100000000, "+
		pick("max_recursive_iterations", "cte_max_recursion_depth")+"=10, max_prepared_stmt_count=100"),
	global("small-packets", kinds("replica-differs"), onReplica, "max_allowed_packet=16384"),
	altered("failing-init-connect", kinds("replica-differs"), "SET GLOBAL init_connect='CALL nothing()'", "SET GLOBAL init_connect=''"),
	{name: "twin-server-id", kinds: kinds("server-id-twice"), uses: outage, do: func(s *site, r *server) effect {
		r.whileStopped("SET GLOBAL server_id=" + s.other(r).value("SELECT @@server_id"))
		// MySQL forgets the twin's registration when either replica disconnects.
		return effect{sequel: pick("", "stranger"), undo: func() {
			r.restart(func() {})
			s.other(r).whileStopped("DO 0")
		}}
	}},
	configured("no-log-slave-updates", kinds("setting-unsafe"), pick("log_slave_updates=0", "log_replica_updates=0\nreplica_preserve_commit_order=0")),
	configured("binlog-filter", kinds("replica-differs"), "binlog_ignore_db=shop"),
	configured("starts-writable", kinds("start-unsafe"), pick("read_only=0", "read_only=0\nsuper_read_only=0")),
	configured("skips-errors", kinds("setting-unsafe"), pick("slave", "replica")+"_skip_errors=all"),

	global("mixed-format", nil, onPrimary, "binlog_format=MIXED"),
	global("other-tuning", nil, onReplica, "long_query_time=1, slow_query_log=1, table_open_cache=500, innodb_io_capacity=400"),
	global("replica-made-writable", nil, onReplica, "read_only=0"),
	setBack("semi-sync-times-out", "rpl_semi_sync_master_timeout=100"),
	setBack("semi-sync-after-commit", "rpl_semi_sync_master_wait_point=AFTER_COMMIT"),
	setBack("semi-sync-needs-no-replica", pick("rpl_semi_sync_master_wait_no_slave=0", "rpl_semi_sync_source_wait_no_replica=0")),
	setBack("semi-sync-turned-off", "rpl_semi_sync_master_enabled=0"),
	{name: "one-applier", do: func(s *site, r *server) effect {
		r.whileStopped(pick("SET GLOBAL slave_parallel_threads=0", "SET GLOBAL replica_parallel_workers=1"))
		s.recovers()
		return effect{}
	}},
}

func onPrimary(s *site, _ *server) *server { return s.primary() }
func onReplica(_ *site, r *server) *server { return r }

// global changes variables of a running server. The finding's commands must set them back.
func global(name string, kinds []string, where func(*site, *server) *server, assignments string) *entry {
	return &entry{name: name, kinds: kinds, do: func(s *site, r *server) effect {
		r = where(s, r)
		r.sql("SET GLOBAL " + strings.ReplaceAll(assignments, ", ", ", GLOBAL "))
		return effect{subject: r.Addr()}
	}}
}

// configured restarts a replica with a line in its my.cnf.
func configured(name string, kinds []string, line string) *entry {
	return &entry{name: name, kinds: kinds, uses: outage, do: func(_ *site, r *server) effect {
		return effect{undo: r.reconfigure(line)}
	}}
}

// setBack changes a semi-sync variable of the primary, which its agent sets back. Status may then complain until a replica has
// all that was written meanwhile.
func setBack(name, assignment string) *entry {
	return &entry{name: name, do: func(s *site, _ *server) effect {
		primary := s.primary()
		primary.sql("SET GLOBAL " + assignment)
		s.settle(false)
		s.recovers()
		return effect{subject: primary.Addr()}
	}}
}
