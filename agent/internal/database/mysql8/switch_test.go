package mysql8

import (
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

func (n *node) applier() string {
	n.t.Helper()
	return n.value("SELECT THREAD_ID FROM performance_schema.threads WHERE " + coordinatorThread)
}

// switchTo moves the primary role as a planned switch does, and writes a row.
func (n *node) switchTo(next *node, row int, others ...*node) {
	t := n.t
	t.Helper()
	start := time.Now()
	fence := must[core.FenceResult](t)(n.Fence(t.Context(), core.FenceOptions{Bound: patience}))
	n.do(next.WaitPosition(t.Context(), fence.Binlog.GTIDBinlogPos, patience))
	n.do(next.StandBy(t.Context()))
	if p := must[core.Promoted](t)(next.Promote(t.Context(), permit{})); p.GTIDBinlogPos != fence.Binlog.GTIDBinlogPos || p.Already {
		t.Fatalf("fenced at %s, and promoted: %+v", fence.Binlog.GTIDBinlogPos, p)
	}
	opened := time.Since(start)
	var following sync.WaitGroup
	defer following.Wait()
	for _, r := range append(others, n) {
		following.Go(func() {
			f, err := r.Follow(t.Context(), next.source())
			if err != nil || f.Already || f.Demoted != (r == n) || !f.Replication.Running() {
				t.Errorf("server %d follows: %+v, %v", r.proc.ServerID(), f, err)
			}
			t.Logf("server %d followed in %.1f ms", r.proc.ServerID(), f.TotalMS)
		})
	}
	next.insert(row)
	t.Logf("writable after %s, first commit after %s", opened, time.Since(start))
}

func TestMySQLSwitch(t *testing.T) {
	a, b, c := servers(t)
	t.Log(a.state().Version)
	applier := c.applier()
	a.switchTo(b, 1, c)
	b.switchTo(a, 2, c)
	a.reaches(b, c)
	c.has("1,2")
	if c.applier() != applier {
		t.Error("a replica that only changed its source has restarted its applier")
	}
	if !b.follow(a.source()).Already || !must[core.Promoted](t)(a.Promote(t.Context(), permit{})).Already {
		t.Error("a repeated operation has changed something")
	}
	refused(t, b.Unfence(t.Context(), permit{}), core.ErrStillReplica)

	primary, replica := a.stateWithFile(), b.stateWithFile()
	if sound, why := primary.SemiSync.Sound(); !sound || !primary.SemiSync.SourceActive || !primary.Open() || primary.Replication != nil || primary.BinlogFile == "" {
		t.Errorf("the primary: %+v, %s", primary, why)
	}
	if r := replica.Replication; !replica.ReadOnly || !replica.SemiSync.ReplicaActive || replica.SemiSync.SourceEnabled || r.SourceUUID != primary.ServerUUID ||
		r.GtidIOPos != primary.GTIDBinlogPos || r.UsingGTID != core.UsingSlavePos || !replica.GTIDStrict || replica.RedoFlushed == 0 || replica.GroupReplication {
		t.Errorf("a replica: %+v, %+v", replica, r)
	}
	testkit.Eventually(t, "a heartbeat arrives", func() bool { return b.state().Replication.Heartbeats > replica.Replication.Heartbeats })
	if now := b.state().Started; now != replica.Started {
		t.Errorf("started at %d, and at %d", replica.Started, now)
	}

	testkit.Eventually(t, "both replicas are listed", func() bool {
		r := must[core.Readers](t)(a.Readers(t.Context()))
		return r.Acknowledging == 2 && len(r.Sessions) == 2 && r.Position == primary.GTIDBinlogPos
	})
	if _, absent, err := a.Absent(t.Context(), "3", "127.0.0.1", false); absent || err != nil {
		t.Errorf("a connected replica is absent: %v", err)
	}
	if upTo, absent, err := a.Absent(t.Context(), "4", "127.0.0.1", false); !absent || upTo != primary.GTIDBinlogPos || err != nil {
		t.Errorf("an unknown replica: %q, %t, %v", upTo, absent, err)
	}

	// Housekeeping takes no GTID.
	b.do(b.Rotate(t.Context(), 0))
	b.do(b.ReopenLogs(t.Context()))
	must[bool](t)(b.UnblockHosts(t.Context()))
	if now := b.stateWithFile(); now.BinlogFile == replica.BinlogFile || now.GTIDBinlogPos != primary.GTIDBinlogPos {
		t.Errorf("after the rotation: %s at %s", now.BinlogFile, now.GTIDBinlogPos)
	}
	if dir, _, err := b.TextLogs(t.Context()); dir != replica.DataDir || err != nil {
		t.Errorf("text logs in %q: %v", dir, err)
	}
	if must[core.Activity](t)(a.Activity(t.Context())).Redo == 0 || must[core.Load](t)(a.Load(t.Context())).Connections == 0 {
		t.Error("no activity, or no connections")
	}
	if !must[bool](t)(b.Replicates(t.Context(), replica.Replication, a.link().source)) || must[bool](t)(b.Replicates(t.Context(), replica.Replication, c.source())) {
		t.Error("the source is not recognised")
	}

	// Right after an acknowledgement, the server alone would take a whole second each time.
	quickest := time.Hour
	for row := 3; row < 8 && quickest > 500*time.Millisecond; row++ {
		a.do(a.SemiSyncSource(t.Context(), true))
		a.insert(row)
		start := time.Now()
		a.do(a.SemiSyncSource(t.Context(), false))
		quickest = min(quickest, time.Since(start))
	}
	if quickest > 500*time.Millisecond {
		t.Errorf("turning the source off takes %s", quickest)
	}
}

func TestMySQLEventsFollowThePrimary(t *testing.T) {
	a, b, c := servers(t)
	a.login("app", "SET NAMES latin1, sql_mode='ANSI_QUOTES', time_zone='+03:00'", "CREATE EVENT app.runs ON SCHEDULE EVERY 1 DAY DO DO 1",
		"CREATE EVENT app.rests ON SCHEDULE EVERY 1 DAY DISABLE DO DO 1")
	const definition = `SELECT CONCAT_WS(' ', STATUS, DEFINER, SQL_MODE, TIME_ZONE, CHARACTER_SET_CLIENT, COLLATION_CONNECTION)
FROM information_schema.EVENTS WHERE EVENT_NAME = ?`
	want := a.value(definition, "runs")
	a.reaches(b)
	_, err := b.WakeEvents(t.Context(), permit{}, []string{"app.runs"})
	refused(t, err, core.ErrFencedMeanwhile)
	a.switchTo(b, 1, c)
	if woken := must[[]string](t)(b.WakeEvents(t.Context(), permit{}, []string{"app.runs"})); len(woken) != 1 || b.value(definition, "runs") != want {
		t.Errorf("woke %v: %q, want %q", woken, b.value(definition, "runs"), want)
	}
	b.reaches(a)
	if strings.HasPrefix(a.value(definition, "runs"), "ENABLED") || strings.HasPrefix(b.value(definition, "rests"), "ENABLED") {
		t.Error("an event is enabled on the old primary, or one that was disabled")
	}
	if old, now := a.state().EventScheduler, b.state().EventScheduler; old != "OFF" || now != "ON" {
		t.Errorf("the old primary's scheduler is %s, and the new one's %s", old, now)
	}
}

// TestMySQLFormerPluginNames switches between a server with the former names of the plugins and one with the current names.
func TestMySQLFormerPluginNames(t *testing.T) {
	if _, err := os.Stat(filepath.Join(testkit.MySQLDir(), "lib", "plugin", "semisync_master.so")); err != nil || !*long {
		t.Skip("needs -long, and a release that has the former plugins")
	}
	cfg := pool.Config
	cfg.ID, cfg.Args = 9, []string{"--plugin-load-add=semisync_master.so;semisync_slave.so"}
	proc := testkit.StartServer(t, cfg)
	succeed(t, proc.Force(t.Context(), pool.Prepare))
	a, b := newNode(t, proc), newNode(t, pool.Take(t).Servers[0])
	a.form(b)
	if ss := a.state().SemiSync; !ss.SourceActive || ss.Acknowledged == 0 || a.value("SELECT @@rpl_semi_sync_master_enabled") != "1" {
		t.Errorf("%+v", ss)
	}
	a.switchTo(b, 1)
	b.switchTo(a, 2)
}
