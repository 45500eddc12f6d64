package kubernetes

import (
	"context"
	"database/sql"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/zerokeeper/zero/jepsen/fleet/load"
	"github.com/zerokeeper/zero/transport/api"
)

// open connects with the application's Secret. An empty host is the Secret's.
func (s *scene) open(host string) *sql.DB {
	app, cfg := s.secret(s.account), mysql.NewConfig()
	if host == "" {
		host = string(app["host"]) + ".cluster.local" // a pod's resolver adds that
	}
	cfg.User, cfg.Passwd, cfg.DBName = string(app["username"]), string(app["password"]), string(app["database"])
	cfg.Net, cfg.Addr = "tcp", net.JoinHostPort(host, string(app["port"]))
	cfg.Timeout, cfg.ReadTimeout, cfg.WriteTimeout = 5*time.Second, time.Minute, time.Minute
	db, err := sql.Open("mysql", cfg.FormatDSN())
	s.must(err)
	db.SetMaxIdleConns(0)
	s.Cleanup(func() { s.must(db.Close()) })
	return db
}

const (
	connections = 8
	every       = 200 * time.Millisecond // between two writes of a connection
)

// application writes through the Service, on connections that it keeps, and never retries.
// It also reads its newest write in short sessions.
type application struct {
	*load.Load
	s       *scene
	earlier []api.Switch
}

func (s *scene) startApplication() *application {
	db := s.open(s.field("service/zero", ".spec.clusterIP")) // the application itself needs no DNS
	s.await("the application's account", func() error { return db.PingContext(s.Context()) })
	_, err := db.ExecContext(s.Context(), "DROP TABLE IF EXISTS "+load.Table)
	s.must(err)
	s.must(load.Prepare(s.Context(), db))
	a := &application{s: s, earlier: s.switches()}
	a.Load = load.Start(context.Background(), load.Config{
		DBs: []*sql.DB{db}, Connections: connections, Every: every, Timeout: 45 * time.Second, Readers: true,
	})
	s.Cleanup(a.Stop)
	a.awaitWrites(time.Second)
	return a
}

// awaitWrites waits for as many further acknowledged writes as are due in that time.
func (a *application) awaitWrites(worth time.Duration) {
	a.s.Helper()
	before, _ := a.Acknowledged()
	a.s.await("writes", func() error {
		if now, _ := a.Acknowledged(); now-before < connections*int(worth/every) {
			return fmt.Errorf("only %d were acknowledged", now-before)
		}
		return nil
	})
}

// outcome is what an application went through.
type outcome struct {
	pause              time.Duration // the longest time without an acknowledged write
	failures           []load.Failure
	planned, failovers int
}

// finish waits for a healthy fleet that takes writes. Then every server must have each acknowledged write exactly once.
func (a *application) finish() outcome {
	s := a.s
	s.Helper()
	s.awaitHealth()
	a.awaitWrites(time.Second)
	a.Stop()
	a.examine()
	o := outcome{pause: a.Gap(a.Span()), failures: append(a.Failures(a.Span()), a.Reads().Failures...)}
	for _, sw := range s.switches() {
		switch {
		case sw.State != "done" || slices.ContainsFunc(a.earlier, func(e api.Switch) bool { return e.ID == sw.ID }):
		case sw.Kind == "planned":
			o.planned++
		default:
			o.failovers++
		}
	}
	writes, _ := a.Acknowledged()
	s.figure("%d writes, longest pause %.2f s, %d client errors, %d planned switches, %d failovers",
		writes, o.pause.Seconds(), len(o.failures), o.planned, o.failovers)
	for _, f := range o.failures[:min(len(o.failures), 5)] {
		s.Logf("%s %v", f.At.Format(time.StampMilli), f.Err)
	}
	return o
}

// finishUndisturbed also allows no failover and no client error.
func (a *application) finishUndisturbed() outcome {
	a.s.Helper()
	o := a.finish()
	if o.failovers > 0 || len(o.failures) > 0 {
		a.s.Errorf("%d failovers and %d client errors, want none", o.failovers, len(o.failures))
	}
	return o
}

func (a *application) examine() {
	a.s.Helper()
	for _, p := range a.s.pods("db") {
		db := a.s.open(p.Status.PodIP)
		a.s.await("the rows of "+p.Metadata.Name, func() error {
			loss, err := a.Examine(a.s.Context(), db, "app")
			if len(loss.Lost)+len(loss.Doubled)+len(loss.Partial) > 0 {
				return fmt.Errorf("%d writes are lost, %d doubled and %d partial", len(loss.Lost), len(loss.Doubled), len(loss.Partial))
			}
			return err
		})
	}
	if stale := a.Reads().Stale; len(stale) > 0 {
		a.s.Errorf("%d reads missed an acknowledged write", len(stale))
	}
}
