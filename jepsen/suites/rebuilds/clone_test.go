package rebuilds

import (
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/agent/rpc/agentpb"
	"github.com/zerokeeper/zero/jepsen/fleet"
)

// A crashed primary returns with a transaction that no replica has. Nobody intervenes, and it can be the primary again.
func TestAutoClone(t *testing.T) {
	s := newScene(t)
	old, next := s.mounted(), s.plain()
	s.group([]string{"policy: available"})
	s.fails(s.zeroctl("clone", "start", old.db.Addr(), "--force"), "primary")
	s.fails(old.clone(&agentpb.CloneRequest{Force: true}), "FailedPrecondition")

	s.must(old.db.Kill())
	next.shows("SELECT @@global.read_only + 0", "0")
	stop := s.write(next)
	s.must(os.WriteFile(old.file("errant.sql"), []byte("SET sql_log_bin=1;\nINSERT INTO app.t VALUES (999999, 'errant');\n"), 0o644))
	s.must(old.db.Start(s.Context(), "--init-file="+old.file("errant.sql")))
	old.db.ExpectEnd()

	p := old.ends("done")
	s.sh("test -f %s/app/t.ibd; cd db1; grep -rq errant agent/errant; grep -rq errant logs/.zero-clone; ls logs/other.000001 data/lost+found", p.OldDir)
	old.metric(`zero_clone_outcomes_total{state="done"} 1`)
	s.settled(next)
	s.says("agent/errant/", "status", "-o", "json")
	stop()
	s.switchTo(old)
	old.sql("INSERT INTO app.t (v) VALUES ('after the switch')")
	s.sameRows(old, next)
	s.sh("test ! -e db1/agent/crash.json") // the crash was that of the replaced data
	old.hasOnlyDeclaredFiles()
	next.hasOnlyDeclaredFiles()
}

// An empty server outside every group copies a server that has other accounts and another token.
func TestExternalDonor(t *testing.T) {
	fleet.Variant(t, "TestAutoClone")
	s := newScene(t)
	donor, h := s.plain(), s.plain()
	donor.seed()
	donor.sql("CREATE EVENT app.e ON SCHEDULE EVERY 1 DAY DO DELETE FROM app.t")
	donor.startAgent("--clone-donate-outside", "--clone-token-ref", s.ref("theirs", "their token"), "--clone-rate", "8MiB")
	h.startAgent("--clone-external-donor", donor.ip+":7302", "--clone-external-secret-ref", s.ref("external", secret), "--clone-keep-old", "1s")
	stop := s.write(donor)
	external := &agentpb.CloneRequest{External: true}

	s.must(s.zeroctl("clone", "status"))
	s.fails(h.clone(external), "different tokens") // the donor's peer token opens nothing
	s.ref("external", "their token")
	s.must(h.clone(&agentpb.CloneRequest{External: true, NoWait: true}))
	s.fails(h.clone(external), "ResourceExhausted")
	p := h.until(copying)
	s.must(expect(p.Total >= p.Bytes && p.Rate > 0, "the progress is %v", p))
	h.cancel()
	h.ends("cancelled")
	s.sh("test ! -e db2/data.zero-clone")
	donor.metric("zero_clone_donating 0")

	began := time.Now()
	s.must(h.clone(&agentpb.CloneRequest{External: true, NoWait: true}))
	h.until(func(p *agentpb.CloneProgress) bool { return p.Bytes > 9<<20 }) // less than the InnoDB files
	s.must(expect(time.Since(began) > time.Second*9/10, "the donor ignores its rate"))
	p = h.ends("done")
	stop()
	s.must(expect(h.value("SELECT @@gtid_binlog_state") == p.Gtid, "the binary log does not continue at %s", p.Gtid))
	s.must(expect(h.value("SELECT status FROM mysql.event") == "SLAVESIDE_DISABLED", "the donor's event would run twice"))
	s.fails(h.clone(external), "FailedPrecondition desc = recipient is not empty")
	s.must(h.db.Follow(s.Context(), donor.db, replication))
	s.sameRows(donor, h)

	s.must(h.agent.Restart(s.Context()))
	h.ends("done")
	h.metric("zero_clone_kept_directories 0")
	s.sh("test ! -e db2/data.zero-clone")
}

func TestBrokenRecipients(t *testing.T) {
	onlyLong(t)
	s := newScene(t)
	primary, donor, h := s.plain(), s.mounted(), s.plain()
	s.group(nil)
	rebuild := func(h, from *host) {
		stop := s.write(primary)
		s.must(s.zeroctl("clone", "start", h.db.Addr(), "--force", "--from", from.db.Addr()))
		stop()
		s.sameRows(primary, h)
		s.settled(primary)
	}
	s.run("healthy", func() {
		s.fails(s.zeroctl("clone", "start", donor.db.Addr()), "not empty")
		rebuild(donor, primary)
	})
	s.run("corrupt, from a clone", func() {
		h.killServer()
		s.sh("echo garbage >db3/data/ibdata1")
		s.must(h.agent.Restart(s.Context()))
		s.await(func() error {
			return h.clone(&agentpb.CloneRequest{Force: true, NoWait: true, DonorHost: donor.ip, DonorPort: 3306})
		})
		h.ends("done")
		s.sameRows(primary, h)
		s.settled(primary)
	})
	s.run("hung", func() {
		s.must(mysql.Signal(h.db.DataDir(), syscall.SIGSTOP))
		rebuild(h, donor)
	})
	s.run("wiped", func() {
		h.killServer()
		s.sh("rm -r db3/data/*")
		rebuild(h, donor)
	})
	s.run("the primary purged what the replica lacks", func() {
		s.must(h.agent.Stop(s.Context()))
		h.sql("STOP SLAVE")
		primary.sql("INSERT INTO app.t (v) VALUES ('purged')", "FLUSH BINARY LOGS")
		s.await(func() error {
			primary.sql("PURGE BINARY LOGS BEFORE NOW() + INTERVAL 1 DAY")
			logs, err := primary.db.Rows(s.Context(), "SHOW BINARY LOGS")
			return expect(len(logs) == 1, "the logs are %v, %v", logs, err)
		})
		s.must(h.agent.Start(s.Context()))
		s.await(func() error {
			err := s.zeroctl("status")
			return expect(err != nil && strings.Contains(err.Error(), "zeroctl clone start "+h.db.Addr()), "status names no command: %v", err)
		})
		rebuild(h, primary)
	})
	s.must(s.switchover("--to", h.index))
	h.sql("INSERT INTO app.t (v) VALUES ('after the switch')")
	s.sameRows(h, primary, donor)
}
