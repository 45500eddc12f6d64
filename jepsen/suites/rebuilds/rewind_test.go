package rebuilds

import (
	"database/sql"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/transport/api"
)

// accident is a lossless group with auto_failover, whose table app.kept was emptied after the last full backup.
type accident struct {
	*scene
	primary *host
	gtid    string // of the DELETE
}

func newAccident(t *testing.T, servers int) accident {
	onlyLong(t)
	return newAccidentIn(newScene(t, "-tags=faultpoint"), servers)
}

// newAccidentIn takes more lines of the switch section.
func newAccidentIn(s *scene, servers int, settings ...string) accident {
	for range servers {
		s.plain()
	}
	a := accident{scene: s, primary: s.hosts[0]}
	s.sh("mkdir storage")
	s.group(append(settings, "auto_failover: true", "hold_timeout: 60"), "--backup-storage", s.path("storage"), "--backup-continuous")
	a.primary.sql("GRANT ALL ON app.* TO app", "CREATE TABLE app.kept (id INT PRIMARY KEY)")
	s.await(func() error { return s.zeroctl("backup", "create", "orders") }) // a single server may not be admitted yet
	a.primary.sql("INSERT INTO app.kept VALUES (1), (2)", "DELETE FROM app.kept")
	for id := range strings.SplitSeq(a.primary.value("SELECT @@gtid_binlog_pos"), ",") {
		if strings.HasPrefix(id, "0-") {
			a.gtid = id
		}
	}
	a.primary.sql("INSERT INTO app.kept VALUES (3)")
	s.await(func() error { return s.zeroctl("backup", "rewind", "orders", "--before-gtid", a.gtid) })
	return a
}

func (a accident) start() {
	a.Helper()
	a.await(func() error {
		return a.zeroctl("backup", "rewind", "orders", "--before-gtid", a.gtid, "--yes", "--no-wait")
	})
}

// reaches waits for a state of the rewind.
func (a accident) reaches(state string) (r api.Rewind) {
	a.Helper()
	a.await(func() error {
		result, err := a.fleet.Zeroctl(a.Context(), "backup", "rewind", "orders", "--status", "--no-wait", "-o", "json")
		r = (api.Rewind{})
		if err == nil {
			err = json.Unmarshal([]byte(result.Stdout), &r)
		}
		return expect(r.State == state || r.ID != "" && !r.Open, "%s, %v", result.Stdout, err)
	})
	a.must(expect(r.State == state, "want %s: %+v", state, r))
	return r
}

// killAt arms fault points below dir. The returned function waits for each in turn, and calls kill there.
func (a accident) killAt(dir string, kill func(point string), points ...string) (run func()) {
	file := func(kind, point string) string {
		return a.path(dir, "points", kind, strings.ReplaceAll(point, "/", "."))
	}
	a.sh("mkdir -p %[1]s/points/arm; rm -rf %[1]s/points/at", dir)
	for _, point := range points {
		a.must(os.WriteFile(file("arm", point), []byte("wait"), 0o644))
	}
	return func() {
		for _, point := range points {
			a.await(func() error { _, err := os.Stat(file("at", point)); return err })
			a.Log("killed at", point)
			kill(point)
		}
	}
}

func (a accident) disarm(dir, point string) {
	a.must(os.Remove(a.path(dir, "points", "arm", strings.ReplaceAll(point, "/", "."))))
}

// session returns one connection through the proxy.
func (a accident) session() *sql.Conn {
	db, err := sql.Open("mysql", fmt.Sprintf("app:app@tcp(%s)/app", a.proxy.MySQL()))
	a.must(err)
	conn, err := db.Conn(a.Context())
	a.must(err)
	a.Cleanup(func() { conn.Close(); db.Close() })
	return conn
}

// serves writes one more row through the proxy, and checks the table on every server.
func (a accident) serves(id int, want string) {
	a.Helper()
	_, err := a.session().ExecContext(a.Context(), fmt.Sprintf("INSERT INTO kept VALUES (%d)", id))
	a.must(err)
	a.settled(a.primary)
	a.sameRows(a.primary, slices.DeleteFunc(slices.Clone(a.hosts), func(h *host) bool { return h == a.primary })...)
	for _, h := range a.hosts {
		got := h.value("SELECT GROUP_CONCAT(id ORDER BY id) FROM app.kept")
		a.must(expect(got == want, "%s has the rows %s, want %s", h.name, got, want))
		h.hasOnlyDeclaredFiles()
	}
}

// One rewind outlives a kill of the leader in each state. One replica's agent is down throughout, while its server keeps connecting.
func TestRewindLeaderKilled(t *testing.T) {
	a := newAccident(t, 3)
	keeper, away := a.fleet.Keepers()[0], a.hosts[2]
	a.must(away.db.WaitCaughtUp(a.Context(), a.primary.db))
	a.must(away.agent.Kill())
	idle, writer, held := a.session(), a.session(), make(chan error, 1)
	var points []string
	for _, state := range []string{"restoring", "stopping", "fencing", "archiving", "swapping", "committing", "rebuilding", "reopening", "finishing"} {
		points = append(points, "keeper/rewind/"+state)
	}
	kills := a.killAt(".", func(point string) {
		if point == "keeper/rewind/swapping" {
			go func() { _, err := writer.ExecContext(t.Context(), "INSERT INTO kept VALUES (99)"); held <- err }()
		}
		a.must(keeper.Kill())
		a.disarm(".", point)
		a.must(keeper.Start(a.Context()))
	}, points...)
	a.start()
	kills()
	done := a.reaches("done")
	a.fails(<-held, "was restored")
	a.must(expect(idle.PingContext(a.Context()) != nil, "a session has outlived the commit point"))
	a.must(expect(len(done.Replicas) == 1 && done.Replicas[0].Address == away.db.Addr(), "not rebuilt: %+v", done.Replicas))
	a.sh("test -d %s/app", done.OldData)

	for id := 4; id < 8; id++ { // past the old history's length
		a.primary.sql(fmt.Sprintf("INSERT INTO app.kept VALUES (%d)", id))
	}
	a.fails(a.zeroctl("status"), "")
	a.fails(a.switchover("--to", away.index, "--failover", "--policy", "available"), "")
	a.must(expect(away.value("SELECT GROUP_CONCAT(id) FROM app.kept") == "3", "the abandoned server has followed the new history"))
	a.must(away.agent.Start(a.Context()))
	a.await(func() error { r := a.reaches("done"); return expect(len(r.Replicas) == 0, "%+v", r.Replicas) })
	a.serves(8, "1,2,4,5,6,7,8")
}

// A kill of the agent before its server runs on the restored data undoes the rewind, and loses nothing.
func TestRewindAgentKilledAndUndone(t *testing.T) {
	a, want := newAccident(t, 2), "3"
	for i, point := range []string{"rewind/restore", "rewind/stop", "rewind/swap", "clone/vacated", "rewind/start", "rewind/check"} {
		a.run(point, func() {
			kills := a.killAt("db1", a.restartAgent, point)
			a.start()
			kills()
			a.Log(a.reaches("undone").Error)
			want += fmt.Sprint(",", 10+i)
			a.serves(10+i, want)
		})
	}
}

// A kill of the agent at any other point only delays the rewind. A second rewind then brings the abandoned history back.
func TestRewindAgentKilledAndResumed(t *testing.T) {
	a := newAccident(t, 2)
	kills := a.killAt("db1", a.restartAgent, "rewind/archive", "rewind/swapped", "rewind/commit", "rewind/begun")
	a.start()
	kills()
	done := a.reaches("done")
	a.serves(4, "1,2,4")
	a.must(a.zeroctl("backup", "rewind", "orders", "--to-gtid", done.Abandoned, "--yes"))
	a.serves(5, "3,5")
}

// The primary's host dies just after the commit point. Another server takes its place, and the host is rebuilt when it returns.
func TestRewindPrimaryLost(t *testing.T) {
	a := newAccident(t, 3)
	lost := a.primary
	kills := a.killAt("db1", func(point string) {
		a.must(lost.agent.Kill())
		lost.killServer()
		a.disarm("db1", point)
	}, "rewind/commit")
	a.start()
	kills()
	a.primary = a.hosts[1]
	a.must(a.zeroctl("backup", "rewind", "orders", "--before-gtid", a.gtid, "--on", a.primary.db.Addr(), "--yes"))
	a.primary.sql("INSERT INTO app.kept VALUES (4)")
	a.must(lost.agent.Start(a.Context()))
	a.await(func() error { r := a.reaches("done"); return expect(len(r.Replicas) == 0, "%+v", r.Replicas) })
	a.serves(5, "1,2,4,5")
	a.await(func() error { return a.zeroctl("backup", "verify", "orders", "--storage", a.path("storage")) })
	list, err := a.fleet.Zeroctl(a.Context(), "backup", "list", "orders", "--storage", a.path("storage"))
	a.must(expect(err == nil && strings.Contains(list.Stdout, "--to-gtid "+a.reaches("done").Abandoned), "no way back, %v: %s", err, list.Stdout))
}

// A single server reopens without a replica.
func TestRewindSingleServer(t *testing.T) {
	onlyLong(t)
	a := newAccidentIn(newScene(t), 1)
	a.must(a.zeroctl("backup", "rewind", "orders", "--before-gtid", a.gtid, "--yes"))
	a.serves(4, "1,2,4")
	a.await(func() error { return a.zeroctl("backup", "verify", "orders", "--storage", a.path("storage")) })
}

// Under the policy available, the new history takes writes while the replica is still abandoned. Failsafe holds after the rebuild.
func TestRewindAvailableWithFailsafe(t *testing.T) {
	onlyLong(t)
	a := newAccidentIn(newScene(t), 2, "policy: available", "failsafe: true")
	away := a.hosts[1].agent
	a.must(away.Kill())
	a.must(a.zeroctl("backup", "rewind", "orders", "--before-gtid", a.gtid, "--yes"))
	_, err := a.session().ExecContext(a.Context(), "INSERT INTO kept VALUES (4)")
	a.must(err)
	a.must(away.Start(a.Context()))
	a.await(func() error { r := a.reaches("done"); return expect(len(r.Replicas) == 0, "%+v", r.Replicas) })
	a.serves(5, "1,2,4,5")

	a.must(a.fleet.Keepers()[0].Kill())
	a.await(func() error {
		return expect(strings.Contains(a.proxy.LogTail(50), "leases that the primary's agent lends"), "the proxy borrows no lease: %s", a.proxy.LogTail(8))
	})
	_, err = a.session().ExecContext(a.Context(), "INSERT INTO kept VALUES (6)")
	a.must(err)
}

func (a accident) restartAgent(point string) {
	a.must(a.primary.agent.Kill())
	a.disarm("db1", point)
	a.must(a.primary.agent.Start(a.Context()))
}
