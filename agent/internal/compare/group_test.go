package compare

import (
	"context"
	"database/sql"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/api"
)

var long = flag.Bool("long", false, "draw 50 drifts and 50 runs without one, and run the slow cases")

// group is a primary and two replicas with semi-sync, each in another time zone.
type group struct {
	testing.TB
	servers []*testkit.Server // the primary first
	params  mysql.InitParams
	engine  *Engine
	writing *sync.RWMutex // each writer holds a read lock during its statement
}

var replication = testkit.Account{User: "repl", Password: "r"}

func (g *group) must(err error) {
	g.Helper()
	if err != nil {
		g.Fatal(err)
	}
}

func newGroup(t testing.TB, programs [3]testkit.Programs, args ...string) *group {
	g := &group{TB: t, writing: new(sync.RWMutex), servers: make([]*testkit.Server, 3), params: mysql.InitParams{
		Flavor: mysql.Flavor(programs[0].Flavor), AgentUser: "agent", AgentPassword: "a", ReplicationUser: replication.User, ReplicationPassword: replication.Password, Strict: true,
	}}
	accounts, err := mysql.InitStatements(g.params)
	g.must(err)
	if g.params.Flavor != mysql.MySQL {
		args = append(args, "--plugin-load-add=ha_archive", "--plugin-load-add=ha_blackhole", "--plugin-load-add=ha_sphinx")
	}
	for i, zone := range []string{"+00:00", "+05:30", "-08:00"} {
		s := testkit.StartServer(t, testkit.ServerConfig{
			ID: uint32(i + 1), Programs: programs[i], Args: append(slices.Clone(args), "--default-time-zone="+zone, "--sync-binlog=0", "--innodb-flush-log-at-trx-commit=0"),
			Settings: func(id uint32, host string, port uint16) (string, error) {
				return mysql.Settings(mysql.InitParams{Flavor: g.params.Flavor, SemiSync: true, ServerID: id, LogBin: "binlog", ReportHost: host, ReportPort: port})
			},
		})
		g.servers[i] = s
		g.must(s.Exec(t.Context(), accounts...))
	}
	g.lead()
	g.sql("CREATE USER app IDENTIFIED BY 'x'", "GRANT ALL ON *.* TO app WITH GRANT OPTION")
	return g
}

func thrice(p testkit.Programs) [3]testkit.Programs { return [3]testkit.Programs{p, p, p} }

// lead makes servers[0] the primary, and gives it the engine.
func (g *group) lead() {
	primary := g.servers[0]
	for _, s := range g.servers[1:] {
		g.must(s.Exec(g.Context(), s.SQL("STOP SLAVE"), s.Pick("CHANGE MASTER TO MASTER_SSL=0", "DO 0"))) // on by default since 11.4
		g.must(s.Follow(g.Context(), primary.Instance, replication))
	}
	g.sql("SET GLOBAL read_only=0", primary.SQL("SET GLOBAL rpl_semi_sync_master_enabled=1"))
	db, err := mysql.New(mysql.Config{Address: primary.Addr(), Socket: primary.Socket(), User: "agent", Password: func() (string, error) { return "a", nil }, StatementTimeout: statementLimit})
	g.must(err)
	g.Cleanup(func() { g.must(db.Close()) })
	g.must(db.Ping(g.Context()))
	g.engine = &Engine{Logins: mysql.AccountsOf(db), Permit: func(api.CompareRequest) error { return nil }}
}

func (g *group) sql(statements ...string) {
	g.Helper()
	g.must(g.servers[0].Exec(g.Context(), statements...))
}

// alone changes one server only. The writers pause meanwhile, because a write on a replica can wait for a parallel worker
// whose commit waits for another, which waits for that write. InnoDB does not detect this deadlock.
func (g *group) alone(i int, statements ...string) {
	g.Helper()
	g.writing.Lock()
	defer g.writing.Unlock()
	g.caughtUp()
	g.must(g.servers[i].Force(g.Context(), append([]string{"SET sql_log_bin=0, time_zone='+00:00'"}, statements...)...))
}

func (g *group) caughtUp() {
	g.Helper()
	for _, s := range g.servers[1:] {
		g.must(s.WaitCaughtUp(g.Context(), g.servers[0].Instance))
	}
}

func (g *group) pick(mariadb, mysql string) string { return g.servers[0].Pick(mariadb, mysql) }

func (g *group) request(only ...string) api.CompareRequest {
	return api.CompareRequest{Primary: g.servers[0].Addr(), Replicas: []string{g.servers[1].Addr(), g.servers[2].Addr()}, Only: only, Percent: 100}
}

// finish sends orders as the keepers do, and returns the last answer with the results of all.
func (g *group) finish(r api.CompareRequest) (all api.CompareAnswer) {
	g.Helper()
	for waits := 0; !all.Done; r.Cursor = all.Cursor {
		a, err := g.engine.Compare(g.Context(), r)
		g.must(err)
		for _, o := range a.Obstacles {
			if waits++; o.Kind != api.ObstacleBehind || waits > 20 {
				g.Fatalf("%+v", a)
			}
		}
		a.Differences, a.Uncompared = append(all.Differences, a.Differences...), append(all.Uncompared, a.Uncompared...)
		all = a
	}
	return all
}

// against returns the sides if only server i differs.
func (g *group) against(i int) string {
	a, b, c := g.servers[0].Addr(), g.servers[1].Addr(), g.servers[2].Addr()
	return fmt.Sprint([][][]string{{{a}, {b, c}}, {{a, c}, {b}}, {{a, b}, {c}}}[i])
}

// session is one of the application's.
func (g *group) session(i int) *sql.DB {
	db, err := sql.Open("mysql", "app:x@tcp("+g.servers[i].Addr()+")/?multiStatements=true")
	g.must(err)
	db.SetMaxOpenConns(1)
	g.Cleanup(func() { g.must(db.Close()) })
	return db
}

// write gives each source of statements a session, until stop is called. No statement may fail. Now and then a session waits for
// the replicas, so that they keep up on a slow machine.
func (g *group) write(sources ...func(*rand.Rand) string) (done *atomic.Int64, stop func()) {
	ctx, cancel := context.WithCancel(g.Context())
	done = new(atomic.Int64)
	var writers sync.WaitGroup
	for i, source := range sources {
		db, r := g.session(0), rand.New(rand.NewPCG(1, uint64(i)))
		writers.Go(func() {
			for n := 1; ctx.Err() == nil; n++ {
				statement := source(r)
				g.writing.RLock()
				_, err := db.Exec(statement)
				g.writing.RUnlock()
				done.Add(1)
				if err == nil && (n%50 == 0 || ddlWord.MatchString(statement)) {
					err = errors.Join(g.servers[1].WaitCaughtUp(ctx, g.servers[0].Instance), g.servers[2].WaitCaughtUp(ctx, g.servers[0].Instance))
				}
				if err != nil && ctx.Err() == nil {
					g.Errorf("%s: %v", statement, err)
					return
				}
			}
		})
	}
	stop = func() { cancel(); writers.Wait() }
	g.Cleanup(stop)
	return done, stop
}

// numbers is a table with the column i, from 1 to n.
func numbers(n int) string {
	var tables, terms []string
	for power := 1; power < n; power *= 10 {
		tables = append(tables, fmt.Sprint("(SELECT 0 d UNION SELECT ", strings.Join(strings.Split("123456789", ""), " UNION SELECT "), ") t", power))
		terms = append(terms, fmt.Sprintf("%d*t%[1]d.d", power))
	}
	return fmt.Sprintf("(SELECT * FROM (SELECT 1+%s i FROM %s) digits WHERE i<=%d) numbers", strings.Join(terms, "+"), strings.Join(tables, ","), n)
}
