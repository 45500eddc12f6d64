package healthy

import (
	"cmp"
	"errors"
	"os"
	"path/filepath"
	"strings"

	"github.com/zerokeeper/zero/jepsen/testkit"
)

func onlyMySQL(entries []*entry) []*entry {
	for _, e := range entries {
		only(testkit.FlavorMySQL, e)
	}
	return entries
}

// mysqlHarms are the harmful actions that only MySQL knows. The comments name the rows of agent/internal/database/mysql8/DESIGN.md.
var mysqlHarms = []*entry{
	revoked("SYSTEM_USER", "SYSTEM_USER"),
	{name: "revoked-performance-schema", kinds: kinds("agent-privileges"), do: func(_ *site, r *server) effect {
		r.local("REVOKE SELECT ON performance_schema.* FROM " + agentUsers)
		return effect{}
	}},
	{name: "persisted-writable", kinds: kinds("setting-unsafe"), do: func(_ *site, r *server) effect { // L5
		r.sql("SET PERSIST_ONLY super_read_only=0", "SET PERSIST_ONLY read_only=0")
		return effect{}
	}},
	global("offline-replica", kinds("setting-unsafe"), onReplica, "offline_mode=1"), // H7
	global("binlog-errors-ignored", kinds("setting-unsafe"), onPrimary, "binlog_error_action=IGNORE_ERROR"),
	global("two-acknowledgements", kinds("setting-risky"), onPrimary, "rpl_semi_sync_source_wait_for_replica_count=2"),
	global("other-table-rules", kinds("replica-differs"), onReplica,
		"sql_require_primary_key=1, sql_generate_invisible_primary_key=1, default_password_lifetime=90"),
	configured("recovers-relay-log", kinds("setting-risky"), "relay_log_recovery=ON"),             // L2
	configured("commits-out-of-order", kinds("setting-risky"), "replica_preserve_commit_order=0"), // L10
	configured("no-performance-schema", kinds("setting-unsafe"), "performance_schema=OFF"),
	altered("permissive-gtids", kinds("server-unsupported"), "SET GLOBAL gtid_mode=ON_PERMISSIVE", "SET GLOBAL gtid_mode=ON"),
	{name: "semi-sync-plugin-missing", kinds: kinds("setting-unsafe"), uses: sound, do: func(s *site, r *server) effect {
		r.local("UNINSTALL PLUGIN rpl_semi_sync_source")
		return effect{undo: func() { s.must(s.fleet.InitAccounts(s.Context(), r.Maria, s.agentAccount, s.replicationAccount)) }}
	}},
	{name: "applier-with-privilege-checks", kinds: kinds("setting-unsafe"), do: func(_ *site, r *server) effect {
		check := func(user string) {
			r.sql("STOP REPLICA SQL_THREAD; CHANGE REPLICATION SOURCE TO PRIVILEGE_CHECKS_USER=" + user + "; START REPLICA SQL_THREAD")
		}
		check("root@localhost")
		return effect{undo: func() { check("NULL") }}
	}},
	{name: "replica-chooses-its-source", kinds: kinds("setting-unsafe"), uses: outage | choice, do: func(s *site, r *server) effect {
		r.whileStopped("CHANGE REPLICATION SOURCE TO SOURCE_CONNECTION_AUTO_FAILOVER=1")
		return effect{undo: func() {
			s.ctl("group", "hands-off", group, r.Addr(), "on", "--reason", "change an option")
			r.sql("STOP REPLICA", "CHANGE REPLICATION SOURCE TO SOURCE_CONNECTION_AUTO_FAILOVER=0")
			s.ctl("group", "hands-off", group, r.Addr(), "off")
		}}
	}},
	{name: "twin-server-uuid", kinds: kinds("server-uuid-twice"), uses: outage, do: func(s *site, r *server) effect {
		file := filepath.Join(r.DataDir(), "auto.cnf")
		twin := "[auto]\nserver-uuid=" + s.primary().value("SELECT @@server_uuid") + "\n"
		r.restart(func() { s.must(os.WriteFile(file, []byte(twin), 0o600)) })
		return effect{undo: func() { r.restart(func() { s.must(os.Remove(file)) }) }}
	}},
	{name: "claimed-gtid", kinds: kinds("rebuild-needed"), uses: outage, do: func(s *site, r *server) effect { // L4
		r.sql("SET gtid_next='"+s.primary().value("SELECT @@server_uuid")+":100000'", "UPDATE shop.stock SET amount = 99 WHERE id = 9")
		return effect{}
	}},
	{name: "xa-commit-on-replica", kinds: kinds("rebuild-needed"), uses: outage, do: func(s *site, r *server) effect { // L8
		s.primary().sql("XA START 'stock'", "UPDATE shop.stock SET amount = 3 WHERE id = 3", "XA END 'stock'", "XA PREPARE 'stock'")
		s.must(r.WaitCaughtUp(s.Context(), s.primary().Maria))
		r.sql("XA COMMIT 'stock'")
		s.primary().sql("XA ROLLBACK 'stock'")
		return effect{}
	}},
	{name: "replica-forgets-its-gtids", kinds: kinds("transactions-skipped"), uses: outage, do: func(_ *site, r *server) effect {
		reset := "RESET BINARY LOGS AND GTIDS"
		if strings.HasPrefix(r.value("SELECT @@version"), "8.0.") {
			reset = "RESET MASTER"
		}
		r.whileStopped(reset)
		return effect{}
	}},
	{name: "myisam-table", kinds: kinds("clone-unready"), uses: sound, do: func(s *site, _ *server) effect { // L12
		s.primary().sql(createMyISAM, fillMyISAM)
		return effect{undo: func() { s.primary().sql("ALTER TABLE shop.isam ENGINE=InnoDB") }}
	}},
}

// mysqlOddities are the harmless actions that only MySQL knows.
var mysqlOddities = []*entry{
	{name: "scheduled-event", do: func(s *site, r *server) effect { // MySQL's scheduler is on by default
		s.primary().sql("CREATE EVENT shop.nightly ON SCHEDULE EVERY 1 DAY STARTS NOW() + INTERVAL 1 DAY DO DELETE FROM shop.stock WHERE id = 0")
		s.must(s.poll(lookEvery, func() error { // the primary's agent reads the events every 5 s
			known, err := os.ReadFile(filepath.Join(s.volumeOf(r.agent), "events.json"))
			return errors.Join(err, expect(strings.Contains(string(known), "nightly"), "the replica's agent does not know the event"))
		}))
		return effect{afterFailover: func(promoted *server) {
			s.must(s.poll(lookEvery, func() error {
				state := promoted.value("SELECT STATUS FROM information_schema.EVENTS WHERE EVENT_NAME = 'nightly'")
				return expect(state == "ENABLED", "the event is %s on the new primary", state)
			}))
		}}
	}},
	global("replica-without-super-read-only", nil, onReplica, "super_read_only=0"),
	routine("administrator-account", "CREATE USER batch IDENTIFIED BY 'batch'", "GRANT INSERT, SUPER, CONNECTION_ADMIN ON *.* TO batch"), // L6
	routine("compressed-transaction", "SET SESSION binlog_transaction_compression=1", "UPDATE shop.stock SET amount = 2 WHERE id <= 2"),
	routine("tagged-gtid", "/*!80300 SET gtid_next='AUTOMATIC:batch' */", "UPDATE shop.stock SET amount = 6 WHERE id = 6"),
	{name: "persisted-tuning", do: func(_ *site, r *server) effect {
		r.sql("SET PERSIST innodb_io_capacity=400, PERSIST sync_binlog=1")
		return effect{}
	}},
	{name: "cold-password-cache", do: func(s *site, _ *server) effect { // H5
		return effect{beforeDeath: func() {
			for _, r := range s.servers {
				if r.Running() {
					r.sql("FLUSH LOCAL PRIVILEGES")
				}
			}
		}}
	}},
	{name: "flush-on-replica", uses: outage, do: func(s *site, r *server) effect { // P4
		r.sql("FLUSH PRIVILEGES")
		own := r.value("SELECT @@global.gtid_executed")
		s.await(func() error {
			has, err := s.primary().Value(s.Context(), "SELECT GTID_SUBSET(?, @@global.gtid_executed)", own)
			return cmp.Or(err, expect(has == "1", "the primary lacks the GTID of the FLUSH"))
		})
		s.recovers()
		return effect{}
	}},
	{name: "no-auto-position", uses: outage, do: func(s *site, r *server) effect {
		r.whileStopped("CHANGE REPLICATION SOURCE TO SOURCE_AUTO_POSITION=0")
		s.recovers()
		return effect{}
	}},
}
