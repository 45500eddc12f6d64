package compare

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/site"
)

func TestCompare(t *testing.T) {
	simnet.RealTime(t, "MariaDB servers")
	testkit.NeedMaria(t)
	scenarios(t, testkit.MariaDB())
}

func TestMySQLCompare(t *testing.T) {
	if testing.Short() {
		t.Skip("a variant of TestCompare: runs without -short")
	}
	simnet.RealTime(t, "MySQL servers")
	testkit.NeedMySQL(t)
	scenarios(t, testkit.MySQL())
}

func scenarios(t *testing.T, programs testkit.Programs) {
	shared := newGroup(t, thrice(programs))
	for _, s := range []struct {
		name string
		slow bool // waits for a timeout
		run  func(*group)
	}{
		{"drifts", false, drifts}, {"keys", false, keys}, {"drawn", false, drawn}, {"hot", false, hotRows}, {"ddl", false, ddlPeriods}, {"accounts", false, accounts},
		{"growth", false, growth}, {"meanwhile", false, meanwhile}, {"details", false, details}, {"damage", false, damage}, {"unopenable", false, unopenable},
		{"recent", false, recentOnly}, {"alike", false, alike}, {"losses", false, losses}, {"unlogged", false, unlogged},
		{"named", false, named}, {"refusals", false, refusals}, {"locked", true, lockedRows}, {"behind", true, behind}, {"crowded", true, crowded}, {"switch", false, resumes},
	} {
		if *long || !s.slow {
			t.Run(s.name, func(t *testing.T) {
				g := *shared
				g.TB = t
				s.run(&g)
			})
		}
	}
}

func (g *group) passes(a api.CompareAnswer) {
	g.Helper()
	if len(a.Differences)+len(a.Uncompared) > 0 {
		g.Errorf("want no result: %+v", a)
	}
}

func (g *group) names(a api.CompareAnswer, table, why string) {
	g.Helper()
	if len(a.Differences) > 0 || len(a.Uncompared) != 1 || a.Uncompared[0].Table != table || !strings.Contains(a.Uncompared[0].Reason, why) {
		g.Errorf("want %s as not compared, with %q: %+v", table, why, a)
	}
}

func (g *group) finds(a api.CompareAnswer, odd int, table, from, to string) {
	g.Helper()
	if d := a.Differences; len(d) == 0 || d[0].From != from || d[len(d)-1].To != to ||
		slices.ContainsFunc(d, func(d api.DataDifference) bool { return d.Table != table || fmt.Sprint(d.Sides) != g.against(odd) }) {
		g.Errorf("want %s from %q to %q with the sides %s: %+v", table, from, to, g.against(odd), a)
	}
}

func (g *group) blocked(r api.CompareRequest, server int, kind, why string) {
	g.Helper()
	a, err := g.engine.Compare(g.Context(), r)
	g.must(err)
	if o := a.Obstacles; a.Done || len(o) != 1 || o[0].Server != g.servers[server].Addr() || o[0].Kind != kind || !strings.Contains(o[0].Reason, why) {
		g.Errorf("want the obstacle %s with %q: %+v", kind, why, a)
	}
	g.passes(a)
}

// simple creates a database whose table t has that many rows.
func (g *group) simple(database string, rows int) {
	g.sql("CREATE DATABASE "+database, "CREATE TABLE "+database+".t (id INT PRIMARY KEY, n INT)", "INSERT INTO "+database+".t SELECT i, 0 FROM "+numbers(rows))
}

func accounts(g *group) {
	g.simple("accounts", 10)
	script, err := mysql.VerifySQL(g.params)
	g.must(err)
	const all = " zero_verify@localhost, zero_verify@'127.0.0.1', zero_verify@'%'"
	faults := [][]string{{"is missing", "DROP USER" + all}, {"locked", "ALTER USER" + all + " ACCOUNT LOCK"}}
	for _, privilege := range mysql.VerifyGrants(g.params.Flavor) {
		faults = append(faults, []string{"lacks " + privilege, "REVOKE " + privilege + " ON *.* FROM" + all})
	}
	if g.params.Flavor == mysql.MySQL {
		faults = append(faults, []string{"lacks SELECT", "SET GLOBAL partial_revokes=1", "REVOKE SELECT ON accounts.* FROM" + all})
	}
	for i, fault := range faults {
		g.alone(i%3, fault[1:]...)
		g.blocked(g.request(), i%3, api.ObstacleAccount, fault[0])
		_, err := g.session(i%3).ExecContext(g.Context(), script)
		g.must(err)
	}
	g.passes(g.finish(g.request("accounts")))
}

func named(g *group) {
	g.simple("named", 10)
	g.sql("CREATE TABLE named.cache (n INT) ENGINE=MEMORY", "CREATE TABLE named.isam (n INT) ENGINE=MyISAM")
	g.alone(1, "INSERT INTO named.cache VALUES (1)", "INSERT INTO named.isam VALUES (1)", "DELETE FROM named.t")
	g.names(g.finish(g.request("named.cache")), "named.cache", "MEMORY")
	if g.params.Flavor != mysql.MySQL {
		g.sql("CREATE TABLE named.search (id BIGINT UNSIGNED NOT NULL, weight INT NOT NULL, query VARCHAR(100) NOT NULL, KEY (query)) ENGINE=SPHINX")
		g.names(g.finish(g.request("named.search")), "named.search", "SPHINX")
	}
	r := g.request("named")
	r.Nontransactional = true
	g.finds(g.finish(r), 1, "named.isam", "", "")
	r.Replicas = nil
	if a := g.finish(r); fmt.Sprint(a.Nontransactional) != "[named.isam]" {
		g.Errorf("%+v", a)
	}
}

// details checks which part of a definition a difference names.
func details(g *group) {
	g.sql("CREATE DATABASE details")
	for i, c := range [][3]string{
		{"(q CHAR(1) DEFAULT '?' INVISIBLE, c VARCHAR(9000) CHARSET utf8mb4 DEFAULT '😀')", "ALTER c SET DEFAULT '😁'", "`c` differs"},
		{"(c CHAR(9) CHARSET utf8mb4 NOT NULL DEFAULT 'a''😀')", "ALTER c SET DEFAULT 'a''😁'", "`c` differs"},
		{"(id INT PRIMARY KEY, n INT, KEY (n))", "ADD FOREIGN KEY (n) REFERENCES details.t2 (id)", "FOREIGN KEY (`n`) differs"},
		{"(n INT) PARTITION BY LIST (n) (PARTITION a VALUES IN (1), PARTITION b VALUES IN (2))", "DROP PARTITION b", "PARTITION `b` differs"},
	} {
		name := fmt.Sprint("details.t", i)
		g.sql("SET NAMES utf8mb4", "CREATE TABLE "+name+c[0])
		g.passes(g.finish(g.request(name)))
		g.alone(1, "SET NAMES utf8mb4", "ALTER TABLE "+name+" "+c[1])
		if a := g.finish(g.request(name)); len(a.Differences) != 1 || a.Differences[0].Detail != c[2] {
			g.Errorf("%s: %+v", c[1], a)
		}
	}
}

func refusals(g *group) {
	g.simple("refusals", 10)
	for name, spoil := range map[string]func(*api.CompareRequest){
		"table":    func(r *api.CompareRequest) { r.Only = []string{"refusals.t", "refusals.absent"} },
		"database": func(r *api.CompareRequest) { r.Only = []string{"mysql"} },
		"cursor":   func(r *api.CompareRequest) { r.Cursor = `{"After":"1 OR 1"}` },
		"alone":    func(r *api.CompareRequest) { r.Replicas = nil },
		"percent":  func(r *api.CompareRequest) { r.Percent = 101 },
	} {
		r := g.request()
		spoil(&r)
		if _, err := g.engine.Compare(g.Context(), r); !errors.Is(err, api.ErrBadRequest) {
			g.Errorf("%s: %v", name, err)
		}
	}
	twice := g.request()
	twice.Replicas[1] = twice.Replicas[0]
	g.blocked(twice, 1, api.ObstacleUnreachable, "server_id")

	// A switch ends a slice that waits, and its sessions.
	g.must(g.servers[1].Exec(g.Context(), g.servers[1].SQL("STOP SLAVE SQL_THREAD")))
	g.sql("DELETE FROM refusals.t")
	sessions := func(condition string) string {
		n, _ := g.servers[1].Value(g.Context(), "SELECT COUNT(*) FROM information_schema.processlist WHERE user='zero_verify' AND "+condition)
		return n
	}
	var asked atomic.Int64
	switching := errors.New("a switch")
	e := Engine{Logins: g.engine.Logins, Permit: func(api.CompareRequest) error {
		if asked.Add(1) > 1 && sessions("info LIKE '%GTID%'") == "1" {
			return switching
		}
		return nil
	}}
	if a, err := e.Compare(g.Context(), g.request()); !errors.Is(err, switching) {
		g.Errorf("%+v, %v", a, err)
	}
	testkit.Eventually(g, "the sessions have ended", func() bool { return sessions("TRUE") == "0" })
	g.must(g.servers[1].Exec(g.Context(), g.servers[1].SQL("START SLAVE")))
}

func lockedRows(g *group) {
	g.simple("locked", 10)
	g.alone(1, "UPDATE locked.t SET n=1 WHERE id=5")
	app := g.session(0)
	_, err := app.Exec("BEGIN; UPDATE locked.t SET n=2")
	g.must(err)
	g.names(g.finish(g.request("locked")), "locked.t", "no read lock")
	_, err = app.Exec("ROLLBACK; LOCK TABLES locked.t WRITE")
	g.must(err)
	g.names(g.finish(g.request("locked")), "locked.t", "Lock wait timeout")
	_, err = app.Exec("UNLOCK TABLES")
	g.must(err)
	g.finds(g.finish(g.request("locked")), 1, "locked.t", "5", "5")
}

func behind(g *group) {
	g.must(g.servers[2].Exec(g.Context(), g.servers[2].SQL("STOP SLAVE SQL_THREAD")))
	g.simple("behind", 10)
	g.blocked(g.request("behind"), 2, api.ObstacleBehind, "position")
	g.must(g.servers[2].Exec(g.Context(), g.servers[2].SQL("START SLAVE")))
	g.passes(g.finish(g.request("behind")))
}

// crowded gives a replica more rows in one of the primary's chunks than a listing holds. It then lets reads exceed their limits.
func crowded(g *group) {
	g.simple("crowded", 10)
	g.alone(2, "INSERT INTO crowded.t SELECT 10+i, 0 FROM "+numbers(maxListed+10))
	g.finds(g.finish(g.request("crowded")), 2, "crowded.t", "11", fmt.Sprint(maxListed+20))

	g.sql("CREATE TABLE crowded.heap (n INT) ENGINE=MyISAM", "INSERT INTO crowded.heap SELECT i FROM "+numbers(maxListed))
	defer func(read, chunk time.Duration) { blockingLimit, overtime = read, chunk }(blockingLimit, overtime)
	blockingLimit = time.Millisecond
	g.names(g.finish(g.request("crowded.heap")), "crowded.heap", "add a primary key")

	r := g.request("crowded.t")
	r.SliceMS, r.Cursor, overtime = 1, `{"Object":{"Schema":"crowded","Name":"t","Kind":"table"}}`, 0
	a, err := g.engine.Compare(g.Context(), r)
	g.must(err)
	g.names(a, "crowded.t", "took too long")
}

// resumes moves the primary in the middle of a table, and at last loses a server.
func resumes(g *group) {
	g.simple("resumes", 3*firstChunk)
	g.alone(2, "DELETE FROM resumes.t WHERE id BETWEEN 1500 AND 2500")
	r := g.request("resumes.t")
	r.SliceMS = 1
	first, err := g.engine.Compare(g.Context(), r)
	if err != nil || first.Done || first.Rows != firstChunk || first.Table != "resumes.t" || first.TablesTotal != 1 {
		g.Fatalf("%+v, %v", first, err)
	}
	old := g.servers[0]
	g.sql("SET GLOBAL read_only=1", old.SQL("SET GLOBAL rpl_semi_sync_master_enabled=0"), g.pick("SET GLOBAL gtid_slave_pos=@@gtid_binlog_pos", "DO 0"))
	if _, err := g.engine.Compare(g.Context(), r); !errors.Is(err, api.ErrNotReady) {
		g.Errorf("a fenced primary: %v", err)
	}
	// Only the applier is started, so nothing connects. Only a standby's channel makes a read-only server a primary.
	for _, channel := range []string{"other", site.Channel} {
		on := func(mariadb, mysql string) string {
			return fmt.Sprintf(g.pick(mariadb, mysql+" FOR CHANNEL '%s'"), channel)
		}
		g.sql(on("CHANGE MASTER '%s' TO MASTER_HOST='127.0.0.1'", "CHANGE REPLICATION SOURCE TO SOURCE_HOST='127.0.0.1'"),
			on("START SLAVE '%s' SQL_THREAD", "START REPLICA SQL_THREAD"))
		if _, err := g.engine.Compare(g.Context(), r); (err == nil) != (channel == site.Channel) {
			g.Errorf("a primary with the channel %s: %v", channel, err)
		}
		g.sql(on("STOP SLAVE '%s'", "STOP REPLICA"), on("RESET SLAVE '%s' ALL", "RESET REPLICA ALL"))
	}
	g.servers[0], g.servers[1] = g.servers[1], old
	g.sql(old.SQL("STOP SLAVE"))
	g.lead()
	r = g.request("resumes.t")
	r.Cursor, r.Percent = first.Cursor, 0
	last := g.finish(r)
	g.finds(last, 2, "resumes.t", "1500", "2500")
	if last.Rows != 3*firstChunk || last.Tables != 1 {
		g.Errorf("%+v", last)
	}
	g.servers[2].Kill()
	g.blocked(r, 2, api.ObstacleUnreachable, "connect")
}

// open gives a test the sessions of a slice.
func (g *group) open(o object) *walk {
	c := &slice{logins: g.engine.Logins, names: newInventory(), locker: &server{address: g.servers[0].Addr()}, at: cursor{Object: o}}
	for _, s := range g.servers {
		c.servers = append(c.servers, &server{address: s.Addr()})
	}
	g.Cleanup(func() { c.close(context.Background()) })
	g.caughtUp()
	g.must(c.connect(g.Context()))
	t, err := c.servers[0].describe(g.Context(), o)
	g.must(err)
	return &walk{slice: c, table: t, servers: c.servers}
}

// ddlPeriods shows that DDL is noticed even if it leaves the primary as it was.
func ddlPeriods(g *group) {
	g.simple("periods", 10)
	w := g.open(object{"periods", "brief", kindTable})
	for table, want := range map[string]error{"brief": errChanging, "brief2": nil} {
		p, err := watchDDL(g.Context(), w.logins, w.servers[0])
		g.must(err)
		g.sql(slices.Repeat([]string{"UPDATE periods.t SET n=n+1"}, 50)...) // more than a page of events
		g.sql("CREATE TABLE periods."+table+" (n INT)", "DROP TABLE periods."+table)
		if err := p.spared(g.Context(), w.at.Object, nil); !errors.Is(err, want) {
			g.Errorf("%s: %v", table, err)
		}
		p.end()
	}
}

func FuzzCursor(f *testing.F) {
	f.Add(`{"Object":{"Schema":"a","Name":"b","Kind":"table"},"Key":"k","After":"x31,N,x27","Size":5}`)
	f.Add(`{"After":"x27,x,"}`)
	k := key{columns: []column{{name: "a", class: number}, {name: "b", class: text, charset: "latin1"}, {name: "c"}}}
	f.Fuzz(func(t *testing.T, text string) {
		if c, err := parseCursor(text); err == nil && k.fits(c.After) {
			if where := k.between(c.After, c.After); strings.Count(where, "'")%2 != 0 || len(k.show(c.After)) > api.MaxCompareKey {
				t.Error(where)
			}
		}
	})
}
