package rebuilds

import (
	"database/sql"
	"fmt"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

// onlyFewKeepers is the status of a scene that is in order, because a scene has one keeper.
const onlyFewKeepers = " 1 thing needs a look"

func TestPair(t *testing.T) { newScene(t).pair() }

func TestMySQLPair(t *testing.T) {
	fleet.Variant(t, "TestPair")
	testkit.NeedMySQL(t)
	newSceneWith(t, fleet.Options{Flavor: testkit.FlavorMySQL}).pair()
}

// A single server's lossless group takes writes until its first replica is there.
func TestFirstReplica(t *testing.T) {
	fleet.Variant(t, "TestPair")
	s := newScene(t)
	a := s.plain()
	s.group(nil)
	b := s.plain()
	b.startAgent()
	a.shows("SELECT @@read_only", "0")
	s.configure()
	s.statusSays("lossless (group-degraded)")
	a.sql("INSERT INTO app.t (v) VALUES ('alone')")
	stop := s.write(a)
	s.must(s.accepted(func() error { return s.zeroctl("clone", "start", b.db.Addr()) }))
	s.settled(a)
	stop()
	a.showsStatus("Rpl_semi_sync_master_status", "ON")
	s.sameRows(a, b)
}

// pair rebuilds the only replica of a lossless group. Nobody changes the policy.
func (s *scene) pair() {
	a, b := s.plain(), s.plain()
	s.group([]string{"hold_timeout: 90s"})
	a.sql("GRANT ALL ON app.* TO app")
	s.sameRows(a, b)
	s.statusSays("The loss of server " + a.name + " or " + b.name + " would stop writes, because no replica would be left")
	s.run("waiting commits get no OK, and do not block the rebuild", func() { s.rebuildsAlone(a, b) })
	s.run("the old data is deleted on request", func() {
		s.sh("ls db2/data.zero-clone/*/old/app/t.ibd")
		s.must(s.accepted(func() error { return s.zeroctl("repair", "old-data", b.db.Addr()) }))
		s.sh("test ! -e db2/data.zero-clone")
	})
	if !*long {
		return
	}
	s.run("unsafe option files stop a restart", func() {
		s.sh(`cp db2/my.cnf safe.cnf; printf '[mysqld]\nread_only=0\nloose_super_read_only=0\n' >>db2/my.cnf`)
		restart := func() error { return s.zeroctl("group", "restart", "orders", "--allow-last-replica") }
		s.fails(restart(), "would be writable")
		s.statusSays("option-files-unsafe")
		s.fails(restart(), "nothing was restarted")
		s.sh("cp safe.cnf db2/my.cnf")
		s.statusSays(onlyFewKeepers)
	})
	s.run("an operator accepts the pause", func() {
		s.fails(s.zeroctl("clone", "start", b.db.Addr(), "--force"), "--hold-writes")
		s.must(s.zeroctl("clone", "start", b.db.Addr(), "--force", "--hold-writes"))
		s.settled(a)
		s.sameRows(a, b)
	})
}

// rebuildsAlone makes the only replica errant while commits wait for it.
func (s *scene) rebuildsAlone(a, b *host) {
	s.must(b.agent.Stop(s.Context()))
	b.sql(b.db.SQL("STOP SLAVE"))
	s.must(b.db.Force(s.Context(), "INSERT INTO app.t VALUES (999999, 'errant')"))
	ctx, answers := s.Context(), make(chan error, 3)
	for range cap(answers) {
		go func() { answers <- a.db.Exec(ctx, "INSERT INTO app.t (v) VALUES ('waits')") }()
	}
	a.shows("SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE INFO LIKE 'INSERT%'", "3")
	a.showsStatus("Rpl_semi_sync_master_wait_sessions", "1")
	s.must(b.agent.Start(ctx))
	s.await(func() error {
		return expect(len(answers) == cap(answers), "the commits still wait: %v", s.zeroctl("status"))
	})
	for range cap(answers) {
		s.must(expect(<-answers != nil, "a client got OK for a commit that no replica has"))
	}
	proxy, err := sql.Open("mysql", fmt.Sprintf("app:app@tcp(%s)/app", s.proxy.MySQL()))
	s.must(err)
	defer proxy.Close()
	_, err = proxy.ExecContext(ctx, "INSERT INTO t (v) VALUES ('held')")
	s.must(err)
	b.ends("done")
	s.settled(a)
	s.sameRows(a, b)
	s.statusSays(onlyFewKeepers)
}

func (s *scene) statusSays(text string) {
	s.Helper()
	s.await(func() error {
		err := s.zeroctl("status")
		return expect(err != nil && strings.Contains(err.Error(), text), "the status lacks %q: %v", text, err)
	})
}

// showsStatus waits for the value of a status variable, whose name is MariaDB's.
func (h *host) showsStatus(name, want string) {
	h.Helper()
	h.await(func() error {
		row, err := h.db.Row(h.Context(), h.db.SQL("SHOW GLOBAL STATUS LIKE '"+name+"'"))
		return expect(err == nil && row["Value"] == want, "%s is %v, %v", name, row, err)
	})
}
