package hosts

import (
	"cmp"
	"context"
	"database/sql"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/zerokeeper/zero/jepsen/fleet/load"
)

// app is an application that writes all the time, from a host of its own.
type app struct {
	*load.Load
	dbs []*sql.DB
}

// open connects as the application does, with the account that the manual makes. The host may have a port, as in db1:6033.
func open(t *testing.T, l *Lab, host string) *sql.DB {
	t.Helper()
	return openWith(t, l, host, "")
}

// openWith is open with the password that zeroctl has generated. An empty one stands for the manual's.
func openWith(t *testing.T, l *Lab, host, password string) *sql.DB {
	t.Helper()
	cfg := mysql.NewConfig()
	cfg.User, cfg.Passwd, cfg.Net, cfg.DBName, cfg.Timeout = "app", cmp.Or(password, "app-secret"), "tcp", "shop", 5*time.Second
	name, port, _ := strings.Cut(host, ":")
	cfg.Addr = net.JoinHostPort(l.Addr(name), cmp.Or(port, "3306"))
	connector, err := mysql.NewConnector(cfg)
	if err != nil {
		t.Fatal(err)
	}
	db := sql.OpenDB(connector)
	t.Cleanup(func() { db.Close() })
	return db
}

// writeTo starts the application with one connection to each host. After is the application before it, which it counts on from; nil: none.
func writeTo(t *testing.T, ctx context.Context, l *Lab, after *app, hosts ...string) *app {
	t.Helper()
	a := &app{}
	for _, host := range hosts {
		a.dbs = append(a.dbs, open(t, l, host))
	}
	last := int64(0)
	if after == nil {
		if err := load.Prepare(ctx, a.dbs[0]); err != nil {
			t.Fatal(err)
		}
	} else {
		last = after.Last() + 1_000_000 // it may still write
	}
	a.Load = load.Start(ctx, load.Config{DBs: a.dbs, Connections: 1, Every: 50 * time.Millisecond, Timeout: 30 * time.Second, After: last})
	t.Cleanup(a.Stop)
	return a
}

// saw reports what the application saw since a moment, and fails the test for more errors than it may have seen.
func (a *app) saw(t *testing.T, what string, since time.Time, most int) {
	t.Helper()
	span := load.Span{From: since, To: time.Now()}
	failures := a.Failures(span)
	t.Logf("%s: the application saw %d errors, and %.2f s without a write", what, len(failures), a.Gap(span).Seconds())
	if len(failures) > most {
		t.Errorf("%s: %d errors, at most %d are allowed; the first: %v", what, len(failures), most, failures[0].Err)
	}
}
