package healthy

import (
	"fmt"
	"strings"

	"github.com/zerokeeper/zero/jepsen/testkit"
)

// ignoreWrites filters the client's table out of replication.
var ignoreWrites = pick("SET GLOBAL replicate_wild_ignore_table='shop.writes'", "CHANGE REPLICATION FILTER REPLICATE_WILD_IGNORE_TABLE=('shop.writes')")

var replicaEntries = []*entry{
	{name: "replication-filter", kinds: kinds("replica-differs"), do: func(s *site, r *server) effect {
		r.whileStopped(ignoreWrites)
		s.writes(4) // which the replica misses for good
		return effect{}
	}},
	lasting("lasting-table-lock", "LOCK TABLES shop.writes READ"),
	lasting("lasting-global-lock", "FLUSH TABLES WITH READ LOCK"),
	{name: "errant-transaction", kinds: kinds("rebuild-needed", "errant-transactions"), uses: outage, do: func(_ *site, r *server) effect {
		r.sql("UPDATE shop.stock SET amount = 99 WHERE id = 9")
		return effect{}
	}},
	{name: "errant-in-another-domain", kinds: kinds("errant-transactions"), uses: outage, do: func(_ *site, r *server) effect {
		r.sql(pick("SET SESSION gtid_domain_id=9", "SET gtid_next='99999999-9999-9999-9999-999999999999:1'"), "UPDATE shop.stock SET amount = 99 WHERE id = 9")
		return effect{}
	}},
	{name: "applier-misses-a-table", kinds: kinds("replication-broken"), uses: outage, do: func(s *site, r *server) effect {
		r.local("DROP TABLE shop.stock")
		s.primary().sql("UPDATE shop.stock SET amount = 1 WHERE id = 8")
		s.must(s.until(func(st status) error {
			return expect(strings.Contains(st.String(), "missing table (table shop.stock)"), "status does not name the applier's error")
		}))
		return effect{}
	}},
	{name: "replica-behind-purge", kinds: kinds("rebuild-needed"), uses: outage | history | choice, do: func(s *site, r *server) effect {
		s.must(r.Stop(s.Context()))
		s.writes(4)
		s.primary().purge()
		s.must(r.boot(s.Context()))
		return effect{}
	}},
	{name: "primary-from-old-image", kinds: kinds("primary-restarted"), uses: outage | choice | sound, do: func(s *site, _ *server) effect {
		s.set("auto_failover", "false")
		p := s.primary()
		var restore func()
		p.restart(func() { restore = p.image() })
		s.recovers()
		s.writes(4)
		p.restart(restore)
		return effect{subject: group, afterDeath: s.failOverByHand}
	}},
	{name: "stranger-acknowledges", kinds: kinds("stranger"), uses: spare | history | lastMoment, do: func(s *site, _ *server) effect {
		stranger := s.spareServer()
		stranger.sql("STOP SLAVE IO_THREAD", "SET GLOBAL rpl_semi_sync_slave_enabled=1", "START SLAVE IO_THREAD")
		return effect{subject: group, beforeDeath: func() {
			// If the stranger still acknowledges, it gets writes that no other replica has.
			if stranger.value("SELECT @@rpl_semi_sync_slave_enabled") != "0" {
				s.cut(s.other(nil).host, s.primary().host)
				s.cut(s.other(s.other(nil)).host, s.primary().host)
				s.writes(4)
			}
		}}
	}},
	{name: "second-source", kinds: kinds("second-source", "server-unsupported"), do: func(s *site, r *server) effect {
		change := pick("CHANGE MASTER 'old' TO MASTER_HOST='%s', MASTER_USER='gone'; START SLAVE 'old'",
			"CHANGE MASTER TO MASTER_HOST='%s', MASTER_USER='gone' FOR CHANNEL 'old'; START SLAVE FOR CHANNEL 'old'")
		r.sql(fmt.Sprintf(change, s.fleet.Host(spareHost).IP()))
		return effect{undo: func() {
			r.sql(pick("STOP SLAVE 'old'; RESET SLAVE 'old' ALL", "STOP SLAVE FOR CHANNEL 'old'; RESET SLAVE ALL FOR CHANNEL 'old'"))
		}}
	}},

	{name: "foreign-replica", uses: spare | history, do: func(s *site, _ *server) effect {
		s.spareServer()
		return effect{}
	}},
	{name: "replica-from-old-image", uses: outage | history, do: func(s *site, r *server) effect {
		var restore func()
		r.restart(func() { restore = r.image() })
		s.recovers()
		s.writes(4)
		r.restart(restore)
		s.recovers()
		return effect{}
	}},
	{name: "replication-delay", uses: outage | choice, do: func(s *site, r *server) effect {
		r.whileStopped("CHANGE MASTER TO MASTER_DELAY=3600")
		s.recovers()
		return effect{afterFailover: func(promoted *server) {
			if promoted != r { // the failover lifts only its candidate's delay
				r.whileStopped("CHANGE MASTER TO MASTER_DELAY=0")
			}
		}}
	}},
	{name: "stop-slave", do: func(s *site, r *server) effect {
		r.sql("STOP SLAVE IO_THREAD")
		s.must(r.WaitCaughtUp(s.Context(), s.primary().Maria))
		s.recovers()
		return effect{}
	}},
	{name: "long-read-on-replica", do: func(_ *site, r *server) effect {
		r.hold("START TRANSACTION WITH CONSISTENT SNAPSHOT; SELECT COUNT(*) FROM shop.writes")
		return effect{}
	}},
	late("late-table-lock", "LOCK TABLES shop.writes READ"),
	late("late-global-lock", "FLUSH TABLES WITH READ LOCK"),
	late("late-backup-lock", pick("BACKUP STAGE START; BACKUP STAGE BLOCK_COMMIT", "LOCK INSTANCE FOR BACKUP")),
	late("late-row-lock", "BEGIN; SELECT COUNT(*) FROM shop.writes LOCK IN SHARE MODE"),
}

// lasting holds a lock on a replica until the replica lags.
func lasting(name, lock string) *entry {
	return &entry{name: name, kinds: kinds("replica-lag", "lock-queue"), uses: outage, do: func(_ *site, r *server) effect {
		return effect{undo: r.hold(lock)}
	}}
}

// late takes a lock on every replica when status has no time to see it. The failover must clear the way.
func late(name, lock string) *entry {
	return &entry{name: name, uses: lastMoment, do: func(s *site, _ *server) effect {
		held := map[*server]func(){}
		return effect{beforeDeath: func() {
			for _, r := range s.servers[:3] {
				if r != s.primary() {
					held[r] = r.hold(lock)
				}
			}
			s.writes(4)
		}, afterFailover: func(promoted *server) {
			for r, release := range held {
				if r != promoted && flavor == testkit.FlavorMySQL { // it follows and acknowledges without its applier, so the lock may stay
					release()
				}
			}
		}}
	}}
}
