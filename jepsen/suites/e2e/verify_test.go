package e2e

import (
	"cmp"
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/load"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/api"
)

const (
	driftedTables = api.MaxCompareResults / 2 // so many differences end a slice, and the keepers store its cursor
	lockedTables  = 8                         // they come later, and hold the comparison up until the switchover has begun
)

func TestVerify(t *testing.T) {
	fleet.Lengthy(t)
	verifyRows(t, testkit.FlavorMariaDB)
}

func TestMySQLVerify(t *testing.T) {
	fleet.Variant(t, "TestVerify")
	testkit.NeedMySQL(t)
	verifyRows(t, testkit.FlavorMySQL)
}

func numberedSQL(format string, n int) (list []string) {
	for i := range n {
		list = append(list, fmt.Sprintf(format, i))
	}
	return list
}

// skipOnSecond makes the second server skip a transaction. The agents do not run yet, so they cannot restart its replication.
func skipOnSecond(t *testing.T, ctx context.Context, s *stage.Stage) {
	primary, replica := s.Servers[0], s.Servers[1]
	succeeds(t, primary.Exec(ctx, slices.Concat(
		[]string{"CREATE TABLE zero_demo.a (id INT PRIMARY KEY) ENGINE=" + primary.Pick("MyISAM", "InnoDB")},
		numberedSQL("CREATE TABLE zero_demo.a%d (id INT PRIMARY KEY)", driftedTables), numberedSQL("CREATE TABLE zero_demo.b%d (id INT PRIMARY KEY)", lockedTables))...))
	succeeds(t, s.CaughtUp(ctx, 0))
	succeeds(t, replica.Exec(ctx, replica.SQL("STOP SLAVE")))
	write := slices.Concat([]string{"BEGIN"}, numberedSQL("INSERT INTO zero_demo.a%d VALUES (41), (42)", driftedTables), []string{"COMMIT"})
	skip := []string{"SET GLOBAL sql_slave_skip_counter = 1"}
	if primary.Flavor() == testkit.FlavorMySQL {
		const next, automatic = "SET gtid_next = '11111111-1111-1111-1111-111111111111:1'", "SET gtid_next = AUTOMATIC"
		write, skip = slices.Concat([]string{next}, write, []string{automatic}), []string{next, "BEGIN", "COMMIT", automatic}
	}
	succeeds(t, primary.Exec(ctx, write...))
	succeeds(t, replica.Exec(ctx, append(skip, replica.SQL("START SLAVE"))...))
}

// driftScene is a group whose second server has drifted.
type driftScene struct {
	*scene
	t   *testing.T
	ctx context.Context
}

func verifyRows(t *testing.T, flavor string) {
	t.Parallel()
	ctx := limit(t, 6*time.Minute)
	set, err := stage.Set(ctx, newFleetOf(t, flavor), stage.Config{
		Proxies: 1, Switch: stage.ByHand,
		Application: func(s *stage.Stage, ctx context.Context) error {
			succeeds(t, unloggedApplication(s, ctx))
			skipOnSecond(t, ctx, s)
			return nil
		},
	})
	succeeds(t, err)
	s, drifted := driftScene{&scene{set}, t, ctx}, set.Servers[1].Addr()
	succeeds(t, s.PushGroupKeys(ctx, fmt.Sprintf("switch: {drain_timeout: 1m, hold_timeout: 2m, prefer: [%q]}", drifted)))
	db, err := s.Open(s.Proxies[0])
	succeeds(t, err)
	defer db.Close()
	db.SetMaxIdleConns(0) // the failover would break idle connections
	succeeds(t, load.Prepare(ctx, db))
	writers := load.Start(ctx, load.Config{DBs: []*sql.DB{db}, Connections: 2, Every: 20 * time.Millisecond, Timeout: 2 * time.Minute})
	defer writers.Stop()

	s.findAcrossASwitchover(db)
	s.says(exitUnhealthy, "replica-drifted", "status")
	s.says(exitUnhealthy, "zero_demo.a0 differ, with id from 41 to 42", "group", "verify", stage.Group, "--last")
	s.replicaAnswers(1, http.StatusServiceUnavailable, "drifted")
	s.says(exitRefused, "drifted", "clone", "start", s.Servers[0].Addr(), "--from", drifted, "--force")
	writers.Stop()
	if failures := writers.Failures(writers.Span()); len(failures) > 0 {
		t.Errorf("writes have failed: %v", failures)
	}

	s.failOverPastTheDrifted()
	s.cloneClears()
	if flavor == testkit.FlavorMariaDB {
		s.onlyACrashComparesAReplica()
	}
	s.endEarly(db)
}

func (s driftScene) says(code int, text string, args ...string) {
	s.t.Helper()
	if r := s.ctl(s.t, s.ctx, code, args...); !strings.Contains(r.Stdout+r.Stderr, text) {
		s.t.Fatalf("%v lacks %q:\n%s%s", args, text, r.Stdout, r.Stderr)
	}
}

// saysSoon waits until a command fails with a text.
func (s driftScene) saysSoon(text string, args ...string) {
	s.t.Helper()
	eventually(s.t, s.ctx, settled, text, func(ctx context.Context) error {
		r, err := s.Fleet.Zeroctl(ctx, args...)
		if err == nil && (r.Code == exitOK || !strings.Contains(r.Stdout+r.Stderr, text)) {
			err = fmt.Errorf("exit %d: %s%s", r.Code, r.Stdout, r.Stderr)
		}
		return err
	})
}

func (s driftScene) until(what string, holds func(api.Group, *api.Verification) bool) {
	s.t.Helper()
	eventually(s.t, s.ctx, time.Minute, what, func(context.Context) error {
		if g := s.group(s.t, s.ctx); !holds(g, g.Detail.Verification) {
			return fmt.Errorf("the run is %+v", g.Detail.Verification.Run)
		}
		return nil
	})
}

func (s driftScene) replicaAnswers(server, want int, text string) {
	s.t.Helper()
	eventually(s.t, s.ctx, settled, "/replica", func(ctx context.Context) error {
		status, body, err := fleet.Get(ctx, s.Agents[server].URL("/replica"))
		if status != want || !strings.Contains(string(body), text) {
			return fmt.Errorf("%d %s, %v", status, body, err)
		}
		return nil
	})
}

func (s driftScene) lockTables(db *sql.DB) (unlock func()) {
	t, ctx := s.t, s.ctx
	locker, err := db.Conn(ctx)
	succeeds(t, err)
	t.Cleanup(func() { locker.Close() })
	_, err = locker.ExecContext(ctx, "LOCK TABLES "+strings.Join(numberedSQL("b%d WRITE", lockedTables), ", "))
	succeeds(t, err)
	return func() {
		_, err := locker.ExecContext(ctx, "UNLOCK TABLES")
		succeeds(t, err)
	}
}

func (s driftScene) findAcrossASwitchover(db *sql.DB) {
	t, ctx := s.t, s.ctx
	unlock := s.lockTables(db)
	var result fleet.Result
	verified, switched := make(chan error, 1), make(chan error, 1)
	go func() {
		var err error
		result, err = s.Fleet.Zeroctl(ctx, "group", "verify", stage.Group, "--unthrottled", "-o", "json")
		verified <- err
	}()
	s.until("the first slice", func(_ api.Group, v *api.Verification) bool {
		return v.Summary.Running && v.Run.Tables >= driftedTables && len(v.Differences) == driftedTables
	})
	s.says(exitRefused, "--follow", "group", "verify", stage.Group)
	go func() {
		_, err := s.Fleet.Switch(ctx, stage.Group, 2, "test")
		switched <- err
	}()
	s.until("a switch during the run", func(g api.Group, v *api.Verification) bool { return g.OpenSwitch != "" && v.Summary.Running })
	// Only a run that began again would find this row. The look before the switchover is over.
	succeeds(t, s.Servers[0].Force(ctx, "SET sql_log_bin = 0", "INSERT INTO zero_demo.a VALUES (7)", "SET sql_log_bin = 1"))
	unlock()
	succeeds(t, <-switched)
	succeeds(t, <-verified)
	var v api.Verification
	succeeds(t, json.Unmarshal([]byte(result.Stdout), &v))
	misjudged := func(d api.StandingDifference) bool { return !slices.Equal(d.Drifted, []string{s.Servers[1].Addr()}) }
	if result.Code != exitUnhealthy || v.Run.State != api.TaskDone || len(v.Run.Servers) != 3 || v.Run.Tables != v.Run.TablesTotal ||
		len(v.Differences) != driftedTables || slices.ContainsFunc(v.Differences, misjudged) {
		t.Fatalf("exit %d: %s", result.Code, result.Stdout)
	}

	first := s.Servers[0].Addr()
	s.says(exitUnhealthy, "drifted: "+s.named(first), "group", "verify", stage.Group, "--only", "zero_demo.a")
	succeeds(t, s.Servers[0].Force(ctx, "SET sql_log_bin = 0", "DELETE FROM zero_demo.a", "SET sql_log_bin = 1"))
	s.ctl(t, ctx, exitOK, "repair", "rebuilt", first)
	s.until("the repair", func(_ api.Group, v *api.Verification) bool { return len(v.Differences) == driftedTables })
}

func (s driftScene) failOverPastTheDrifted() {
	t, ctx := s.t, s.ctx
	succeeds(t, s.CaughtUp(ctx, 2))
	succeeds(t, s.Fleet.AwaitSettled(ctx, stage.Group, 0))
	succeeds(t, s.Servers[2].Kill())
	succeeds(t, s.Fleet.AwaitDryRun(ctx, stage.Group, "--failover"))
	// Without --from the command refuses until a heartbeat has reported the kill.
	s.ctl(t, ctx, exitOK, "failover", stage.Group, "--from", s.Servers[2].Addr(), "--reason", "test")
	if g := s.group(t, ctx); g.Writable != 0 || g.Degraded != nil {
		t.Fatalf("after the failover: %+v", g)
	}
	succeeds(t, s.Servers[0].Exec(ctx, "INSERT INTO zero_demo.b0 VALUES (1)")) // only the drifted replica can acknowledge
	s.ctl(t, ctx, exitOK, "group", "maintenance", stage.Group, "on", "--reason", "no comparison yet")
	back, mariaDB := time.Now(), s.Fleet.Flavor() != testkit.FlavorMySQL
	succeeds(t, s.StartServer(ctx, 2))
	if mariaDB {
		s.replicaAnswers(2, http.StatusServiceUnavailable, "not been compared")
		s.saysSoon("rows-uncompared", "status")
		s.saysSoon("not compared since", "switchover", stage.Group, "--to", "2", "--dry-run")
	}
	s.ctl(t, ctx, exitOK, "group", "maintenance", stage.Group, "off")
	s.until("a comparison of the failed primary", func(_ api.Group, v *api.Verification) bool {
		run := cmp.Or(v.Full, v.Run)
		return !mariaDB || run.State == api.TaskDone && run.Started.After(back) && len(run.Servers) == 3
	})
	s.replicaAnswers(2, http.StatusOK, "")
	succeeds(t, s.Fleet.AwaitDryRun(ctx, stage.Group, "--to", "2"))
}

func (s driftScene) cloneClears() {
	t, ctx := s.t, s.ctx
	s.expectClones(1)
	began := time.Now()
	s.ctl(t, ctx, exitOK, "clone", "start", s.Servers[1].Addr(), "--force")
	s.replicaAnswers(1, http.StatusOK, "")
	succeeds(t, s.Healthy(ctx))
	if s.Fleet.Flavor() != testkit.FlavorMySQL { // its clones take only InnoDB
		s.until("a comparison of the MyISAM table", func(_ api.Group, v *api.Verification) bool {
			return v.Run.Nontransactional && v.Run.State == api.TaskDone && v.Run.Started.After(began) && len(v.Run.Servers) == 3 && v.Run.Tables == 1
		})
	}
	s.says(exitFailed, "no server has", "group", "verify", stage.Group, "--only", "nothing")
	s.says(exitOK, "No difference", "group", "verify", stage.Group, "--unthrottled")
	s.says(exitRefused, "no comparison", "group", "verify", stage.Group, "--cancel")
	s.says(exitOK, "VerifyEnd", "events")
}

// onlyACrashComparesAReplica gives a replica another InnoDB row, and restarts it twice.
func (s driftScene) onlyACrashComparesAReplica() {
	t, ctx, replica := s.t, s.ctx, s.Servers[1]
	succeeds(t, replica.Force(ctx, "SET sql_log_bin = 0", "INSERT INTO zero_demo.b1 VALUES (7)", "SET sql_log_bin = 1"))
	succeeds(t, replica.Stop(ctx))
	succeeds(t, s.StartServer(ctx, 1))
	s.until("a comparison of only the MyISAM table", func(_ api.Group, v *api.Verification) bool {
		return v.Run.Nontransactional && v.Run.State == api.TaskDone && len(v.Differences) == 0
	})
	succeeds(t, replica.Kill())
	succeeds(t, s.StartServer(ctx, 1))
	s.until("a comparison of the crashed replica", func(_ api.Group, v *api.Verification) bool {
		return v.Run.State == api.TaskDone && len(v.Differences) == 1 && v.Differences[0].Table == "zero_demo.b1"
	})
	s.replicaAnswers(1, http.StatusServiceUnavailable, "drifted")
	succeeds(t, replica.Force(ctx, "SET sql_log_bin = 0", "DELETE FROM zero_demo.b1", "SET sql_log_bin = 1"))
	s.says(exitOK, "No difference", "group", "verify", stage.Group, "--unthrottled")
}

// endEarly cancels a run under a new leader, and starts one that cannot log in.
func (s driftScene) endEarly(db *sql.DB) {
	t, ctx := s.t, s.ctx
	unlock := s.lockTables(db)
	verified := make(chan error, 1)
	go func() { verified <- s.Zeroctl(ctx, nil, "group", "verify", stage.Group) }()
	s.until("a run", func(_ api.Group, v *api.Verification) bool { return v.Summary.Running })
	s.ctl(t, ctx, exitOK, "leader", "transfer")
	s.ctl(t, ctx, exitOK, "group", "verify", stage.Group, "--cancel")
	if err := <-verified; err == nil || !strings.Contains(err.Error(), "cancelled by") {
		t.Errorf("the cancelled command ends with %v", err)
	}
	unlock()

	accounts, err := s.Servers[0].Value(ctx, "SELECT GROUP_CONCAT(user, '@', QUOTE(host)) FROM mysql.user WHERE user = 'zero_verify'")
	succeeds(t, err)
	succeeds(t, s.Servers[0].Exec(ctx, "DROP USER "+accounts))
	s.says(exitFailed, "--only-verify-account", "group", "verify", stage.Group)
}
