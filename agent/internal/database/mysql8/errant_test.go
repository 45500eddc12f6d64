package mysql8

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/gtid"
)

// lapsed is an expired permit.
type lapsed struct{ permit }

func (lapsed) Holds() error { return errors.New("no lease") }

func (n *node) stateOf(source *node) string {
	n.t.Helper()
	return must[string](n.t)(n.SourceState(n.t.Context(), source.source()))
}

// takeBack runs TakeBack with primary as the adopter.
func (n *node) takeBack(primary *node) error {
	n.SetAdopter(func(ctx context.Context, set gtid.Set) error { return primary.Adopt(ctx, permit{}, set) })
	return n.TakeBack(n.t.Context(), n.stateOf(primary))
}

// A FLUSH takes a GTID even under super_read_only, and so does an empty transaction.
func TestMySQLP4PrimaryAdoptsFlush(t *testing.T) {
	a, b, c := servers(t)
	ctx := t.Context()
	refused(t, b.takeBack(a), core.ErrNoErrants)
	b.exec("FLUSH PRIVILEGES", "FLUSH BINARY LOGS")
	a.insert(1, 2)
	a.reaches(b, c)
	b.exec("/* by hand */ FLUSH STATUS")
	for _, statement := range []string{"REPAIR TABLE app.t", "ANALYZE TABLE app.t UPDATE HISTOGRAM ON v"} {
		_ = b.proc.Exec(ctx, statement) // the server refuses it, as a row or as an error, and may log it
	}
	if v, _ := b.Greeted(); v.AtLeast(8, 3) {
		b.exec("SET gtid_next='AUTOMATIC:job'", "FLUSH SLOW LOGS", "SET gtid_next='AUTOMATIC'")
	}
	errant := b.state().Sets().Executed.Minus(a.state().Sets().Executed)

	refused(t, c.Adopt(ctx, permit{}, errant), core.ErrFencedMeanwhile)
	refused(t, a.Adopt(ctx, lapsed{}, errant), core.ErrFencedMeanwhile)
	refused(t, a.Adopt(ctx, permit{}, gtid.Transaction(a.state().ServerUUID, "", 1000)), core.ErrErrant)
	if taken := a.state().Sets().Executed.Union(c.state().Sets().Executed).Intersect(errant); !taken.Empty() {
		t.Fatalf("a refusal has committed %s", taken)
	}

	b.do(b.takeBack(a))
	a.do(a.Adopt(ctx, permit{}, errant)) // as after a lost answer
	a.insert(3)
	a.reaches(b, c)
	if has := c.state().Sets().Executed; errant.Count() < 2 || !has.Equal(b.state().Sets().Executed) {
		t.Fatalf("the other replica has %s after the adoption of %s", has, errant)
	}
	b.has("1,2,3")

	b.do(b.proc.Force(ctx, "FLUSH PRIVILEGES", "CREATE USER other IDENTIFIED BY 'its secret'"))
	if err := b.takeBack(a); !errors.Is(err, core.ErrErrantData) || !strings.HasSuffix(err.Error(), "is CREATE USER") {
		t.Fatalf("a statement with data: %v", err)
	}
	b.exec("FLUSH BINARY LOGS", "PURGE BINARY LOGS BEFORE NOW() + INTERVAL 1 DAY")
	if err := b.takeBack(a); !errors.Is(err, core.ErrErrant) || errors.Is(err, core.ErrErrantData) {
		t.Fatalf("a purged transaction: %v", err)
	}
	b.do(b.proc.Force(ctx, "SET sql_log_bin=0", "DROP USER other", "SET sql_log_bin=1"))
}

// The server commits at its start what waited for an acknowledgement when it crashed. A clone of it would have waited too (H9).
func TestMySQLP1RecoveredCommitIsSaved(t *testing.T) {
	a, b, c := servers(t)
	ctx := t.Context()
	a.exec("FLUSH BINARY LOGS", strings.Repeat("DELETE FROM app.t; "+insertion(1)+";", 5))
	a.reaches(b, c)
	b.stopReceiving()
	c.stopReceiving()
	a.dropReplicas()
	a.login("app").start("INSERT INTO app.t VALUES (2, 'stranded')")
	testkit.Eventually(t, "the commit waits", func() bool { return must[bool](t)(a.Unacknowledged(ctx)) })
	a.proc.Kill()
	b.drain()
	b.promote()
	a.do(a.proc.Start(ctx))

	a.has("1,2")
	refused(t, a.takeBack(b), core.ErrErrantData)
	dir := must[string](t)(a.SaveErrant(ctx, a.stateOf(b), t.TempDir()))
	files := must[[]string](t)(filepath.Glob(filepath.Join(dir, "*.[0-9]*")))
	_, command, _ := strings.Cut(string(must[[]byte](t)(os.ReadFile(filepath.Join(dir, "errant.txt")))), "show them: ")
	show := exec.CommandContext(ctx, "sh", "-c", testkit.MySQLProgram("")+"/"+command)
	show.Dir = dir
	if shown := string(must[[]byte](t)(show.Output())); len(files) != 1 || strings.Count(shown, "### INSERT") != 1 || !strings.Contains(shown, "'stranded'") {
		t.Fatalf("%v show:\n%s", files, shown)
	}

	errant := a.state().Sets().Executed.Minus(b.state().Sets().Executed)
	session := must[*core.Session](t)(a.WorkSession(ctx))
	defer session.Close()
	log := must[[]errantLog](t)(logsWith(ctx, session, errant))[0]
	first := must[[]core.Record](t)(log.events(ctx, session, skipOthers(ctx, log.path, nil, firstEventAt, errant), 1))[0]
	if !strings.Contains(first["Info"], errant.String()) {
		t.Fatalf("the search for %s stops at %v", errant, first)
	}
}

// A replica silently drops the transactions with its own server_id. An old primary must not get a copy that lacks them.
func TestMySQLL3DonorHasEarlierPrimariesWrites(t *testing.T) {
	a, b, c := servers(t)
	ctx := t.Context()
	c.exec("STOP REPLICA SQL_THREAD")
	a.insert(1)
	a.reaches(b)
	c.do(c.PrepareDonor(ctx)) // it lacks only a write of the present primary
	a.do(a.SetReadOnly(ctx))
	b.promote()
	b.do(b.PrepareDonor(ctx))

	c.exec("STOP REPLICA", fmt.Sprint("CHANGE REPLICATION SOURCE TO SOURCE_PORT=", b.proc.Port()))
	if err := c.PrepareDonor(ctx); err == nil || !strings.Contains(err.Error(), "has not applied "+a.state().ServerUUID) {
		t.Fatalf("a stale donor: %v", err)
	}

	// With the old primary's server_id, the stale data skips the write, and shows no error.
	c.exec(fmt.Sprint("SET GLOBAL server_id=", a.proc.ServerID()), "START REPLICA")
	b.insert(2)
	testkit.Eventually(t, "the later write arrives", func() bool { return c.value("SELECT COUNT(*) FROM app.t WHERE id=2") == "1" })
	c.has("2")

	c.exec("STOP REPLICA", fmt.Sprint("SET GLOBAL server_id=", c.proc.ServerID()), "START REPLICA")
	c.do(c.PrepareDonor(ctx))
	c.has("1,2")
	c.exec("FLUSH STATUS")
	refused(t, c.PrepareDonor(ctx), core.ErrErrant)
}

func TestMySQLIncompleteDataTakesNoRole(t *testing.T) {
	a, b, _ := servers(t)
	ctx := t.Context()
	failure := func(_ any, err error) error { return err }
	if !must[bool](t)(b.BeginClone(ctx)) {
		t.Fatal("the data was incomplete before the clone")
	}
	b.do(b.EndClone(ctx, false))
	refused(t, failure(b.Follow(ctx, a.source())), core.ErrPurged)
	refused(t, b.Resume(ctx), core.ErrPurged)
	refused(t, failure(b.Promote(ctx, permit{})), core.ErrPurged)
	refused(t, b.PrepareDonor(ctx), core.ErrPurged)
	if must[bool](t)(b.BeginClone(ctx)) {
		t.Fatal("a second clone takes the data for complete")
	}
	b.do(b.EndClone(ctx, true))
	must[os.FileInfo](t)(os.Stat(filepath.Join(b.proc.DataDir(), uuidFile)))
	b.follow(a.source())
}

func TestMySQLCloneNeedsThePluginAndTLS(t *testing.T) {
	a := newNode(t, pool.Take(t).Servers[0])
	for _, c := range []struct{ cause, do, undo string }{
		{"lacks the clone plugin", "UNINSTALL PLUGIN clone", "INSTALL PLUGIN clone SONAME 'mysql_clone.so'"},
		{
			"offers no TLS", "SET GLOBAL ssl_cert='missing.pem'; ALTER INSTANCE RELOAD TLS NO ROLLBACK ON ERROR",
			"SET GLOBAL ssl_cert='" + a.value("SELECT @@ssl_cert") + "'; ALTER INSTANCE RELOAD TLS",
		},
	} {
		a.do(a.proc.Force(t.Context(), "SET sql_log_bin=0", c.do, "SET sql_log_bin=1"))
		if err := a.CanClone(t.Context()); !errors.Is(err, core.ErrUnsupported) || !strings.Contains(err.Error(), c.cause) {
			t.Errorf("got %v, want %q", err, c.cause)
		}
		a.do(a.proc.Force(t.Context(), "SET sql_log_bin=0", c.undo, "SET sql_log_bin=1"))
		a.do(a.CanClone(t.Context()))
	}
}
