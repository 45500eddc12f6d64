package memorytables

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/internal/database"
	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/agent/internal/rolelock"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
	"github.com/zerokeeper/zero/transport/gtid"
)

// node is a server with the part of its agent that this package needs.
type node struct {
	*testkit.Server
	t      *testing.T
	db     *mysql.Server
	dir    string
	tables *Tables
	place  atomic.Pointer[Place]
	raised sync.Map // api.Finding by kind
}

func (n *node) Raise(f api.Finding)     { n.raised.Store(finding.Kind(f.Kind), f) }
func (n *node) Clear(kind finding.Kind) { n.raised.Delete(kind) }

func (n *node) finding(kind finding.Kind) string {
	f, _ := n.raised.Load(kind)
	found, _ := f.(api.Finding)
	return found.Text
}

type always struct{}

func (always) Await(context.Context) error { return nil }
func (always) Holds() error                { return nil }

// pair returns a primary and its replica.
func pair(t *testing.T, programs testkit.Programs, args ...string) (primary, replica *node) {
	flavor := mysql.Flavor(programs.Flavor)
	accounts, err := mysql.InitStatements(mysql.InitParams{
		Flavor: flavor, AgentUser: "agent", AgentPassword: "a", ReplicationUser: "repl", ReplicationPassword: "r", Strict: true,
	})
	secret := func(s string) func() (string, error) { return func() (string, error) { return s, nil } }
	var nodes []*node
	for i, zone := range []string{"+05:30", "-08:00"} {
		n := &node{t: t, dir: t.TempDir(), Server: testkit.StartServer(t, testkit.ServerConfig{
			ID: uint32(i + 1), Programs: programs, Args: append(slices.Clone(args), "--default-time-zone="+zone, "--sync-binlog=0", "--innodb-flush-log-at-trx-commit=2"),
			Settings: func(id uint32, host string, port uint16) (string, error) {
				return mysql.Settings(mysql.InitParams{Flavor: flavor, ServerID: id, LogBin: "binlog", ReportHost: host, ReportPort: port})
			},
		})}
		n.must(err)
		n.sql(accounts...)
		n.db, err = mysql.New(mysql.Config{
			Address: n.Addr(), Socket: n.Socket(), User: "agent", Password: secret("a"), ReplicationUser: "repl", ReplicationPassword: secret("r"),
			AdminUsers: []string{"root"}, StatementTimeout: 30 * time.Second,
		})
		n.must(err)
		t.Cleanup(func() { _ = n.db.Close() }) // of connections that the server has closed
		n.place.Store(new(Place))
		n.startAgent()
		nodes = append(nodes, n)
	}
	primary, replica = nodes[0], nodes[1]
	primary.promote()
	primary.sql("CREATE DATABASE app")
	replica.must(replica.follow(primary))
	return primary, replica
}

func (n *node) startAgent() {
	n.tables = Open(Config{
		Server: (*database.Server)(n.db), Dir: n.dir, RoleLock: new(rolelock.Lock), Alarms: n, Hurry: func() {}, CanClone: true,
		Log:   hclog.New(&hclog.LoggerOptions{Level: hclog.Debug, Output: n.t.Output(), Name: fmt.Sprint(n.ServerID())}),
		Place: func() Place { return *n.place.Load() },
		State: func() core.State {
			st, _ := n.db.State(context.Background()) // an unreachable server shows in the state
			return st
		},
	})
}

// run runs the loop until stop is called.
func (n *node) run() (stop func()) {
	ctx, cancel := context.WithCancel(n.t.Context())
	var running sync.WaitGroup
	running.Go(func() { n.tables.Run(ctx) })
	stop = func() {
		cancel()
		running.Wait()
	}
	n.t.Cleanup(stop)
	return stop
}

func (n *node) must(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

func (n *node) sql(statements ...string) {
	n.t.Helper()
	n.must(n.Exec(n.t.Context(), statements...))
}

func (n *node) value(query string) string {
	n.t.Helper()
	v, err := n.Value(n.t.Context(), query)
	n.must(err)
	return v
}

func (n *node) shows(query, want string) {
	n.t.Helper()
	if got := n.value(query); got != want {
		n.t.Fatalf("%s gives %q on server %d, want %q", query, got, n.ServerID(), want)
	}
}

func (n *node) promote() {
	n.t.Helper()
	n.tables.Empty(n.t.Context())
	_, err := n.db.Promote(n.t.Context(), always{})
	n.must(err)
	n.moveTo(n)
}

func (n *node) moveTo(primary *node) {
	if was := n.place.Load(); was.Primary != primary.Addr() {
		n.place.Store(&Place{Primary: primary.Addr(), Generation: was.Generation + 1, Writes: true})
	}
}

// follow is a pass of the reconcile loop.
func (n *node) follow(primary *node) error {
	n.moveTo(primary)
	if n.Flavor() == testkit.FlavorMySQL {
		n.db.SetAdopter(func(ctx context.Context, errant gtid.Set) error { return primary.db.Adopt(ctx, always{}, errant) })
		if err := n.db.TakeBack(n.t.Context(), primary.value("SELECT @@gtid_executed")); err != nil && !errors.Is(err, mysql.ErrNoErrants) {
			return err
		}
	}
	return n.tables.Apply(n.t.Context(), func() error {
		_, err := n.db.Follow(n.t.Context(), mysql.Source{Host: "127.0.0.1", Port: uint16(primary.Port())})
		return err
	})
}

// catchUp repeats follow until the replica has applied what the primary has now.
func (n *node) catchUp(primary *node) {
	n.t.Helper()
	position, err := primary.Position(n.t.Context())
	n.must(err)
	testkit.Await(n.t, "the replica catches up", func(ctx context.Context) error {
		if err := n.follow(primary); err != nil {
			return err
		}
		return n.db.WaitPosition(ctx, position, 200*time.Millisecond)
	})
}

// whole waits until the replica has copied every table.
func (n *node) whole(primary *node) {
	n.t.Helper()
	testkit.Await(n.t, "the replica has all rows", func(context.Context) error {
		if err := n.follow(primary); err != nil {
			return err
		}
		listed := n.tables.noted().Generation == n.place.Load().Generation
		if text := n.finding(finding.MemoryRowsMissing); text != "" || !listed {
			return fmt.Errorf("the finding is %q", text)
		}
		return nil
	})
}

// restart restarts the server. Its new process begins in another second than the last one.
func (n *node) restart(meanwhile func()) {
	n.t.Helper()
	testkit.Eventually(n.t, "the server is a second old", func() bool { return n.tables.State().Uptime > 0 })
	n.sql("SHUTDOWN")
	<-n.Exited()
	meanwhile()
	n.must(n.Start(n.t.Context()))
	testkit.Eventually(n.t, "the agent sees the server", func() bool { return n.tables.State().Reachable })
}

func (n *node) rows(table string) string {
	n.t.Helper()
	found, err := n.Rows(n.t.Context(), "SELECT * FROM "+table)
	n.must(err)
	lines := make([]string, len(found))
	for i, row := range found {
		lines[i] = fmt.Sprintf("%q", row)
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

// equals demands the primary's rows, and in the binary log the primary's transactions and no others.
func (n *node) equals(primary *node, tables ...string) {
	n.t.Helper()
	n.catchUp(primary) // on MySQL the primary may adopt GTIDs meanwhile
	n.catchUp(primary)
	for _, table := range tables {
		if got, want := n.rows(table), primary.rows(table); got != want {
			n.t.Fatalf("the replica has in %s\n%.3000s\nwant\n%.3000s", table, got, want)
		}
	}
	logged := n.Pick("SELECT @@gtid_binlog_pos", "SELECT @@gtid_executed")
	n.shows(logged, primary.value(logged))
	if n.Flavor() == testkit.FlavorMariaDB {
		n.shows("SELECT LOCATE('-"+fmt.Sprint(n.ServerID())+"-', @@gtid_binlog_state)", primary.value("SELECT LOCATE('-"+fmt.Sprint(n.ServerID())+"-', @@gtid_binlog_state)"))
	}
	n.shows(n.Pick("SELECT @@read_only <> 0", "SELECT @@super_read_only"), "1")
}
