package mysql_test

import (
	"strings"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/internal/database"
	"github.com/zerokeeper/zero/agent/internal/statefile"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

// asAgent opens a server as an agent's process does that has the data directory dir.
func (g *trio) asAgent(n node, dir string, changes ...func(*mysql.Config)) node {
	n = g.open(n.root, append(changes, func(c *mysql.Config) { c.KeptRelayLog = statefile.KeptRelayLog.In(dir).Path() })...)
	(*database.Server)(n.Server).Shared().Stops.Open(dir, hclog.NewNullLogger())
	g.state(n)
	return n
}

func (g *trio) stoppedByHand(n node, want bool, when string) {
	g.Helper()
	r := g.state(n).Replication
	g.holds(r.StoppedByHand == want && !(want && r.Applying()), "%s: stopped by hand is not %t: %+v", when, want, r)
}

func (g *trio) applierStoppedByHand() {
	dir := g.TempDir()
	g.b = g.asAgent(g.b, dir)
	g.unapplied(1)
	g.stoppedByHand(g.b, true, "after STOP SLAVE SQL_THREAD")
	g.ok(g.b.Resume(g.ctx))
	g.ok(g.b.root.Exec(g.ctx, g.b.root.SQL("STOP SLAVE")))

	g.b = g.asAgent(g.b, dir)
	g.follow(g.b, g.a)
	g.insert(g.a, 2) // only b can acknowledge
	g.stoppedByHand(g.b, true, "after the agent's restart and Follow")

	quiet := g.a.source()
	quiet.Async = true
	g.ok(failure(g.b.Follow(g.ctx, quiet)))
	g.holds(!g.state(g.b).SemiSync.ReplicaActive, "it still acknowledges")
	g.follow(g.b, g.a)
	g.insert(g.a, 3)
	g.stoppedByHand(g.b, true, "after a change of its acknowledgements")
	g.has(g.b, "")

	g.ok(failure(g.b.Drain(g.ctx, patience))) // as in a failover
	g.has(g.b, "1,2,3")
	g.stoppedByHand(g.b, false, "after a drain")
	g.holds(g.follow(g.b, g.a).Replication.Running(), "it does not follow after a rollback")
}

func (g *trio) applierStoppedByZero() {
	dir := g.TempDir()
	g.c = g.asAgent(g.c, dir)
	g.park()
	g.c = g.asAgent(g.c, dir)
	g.stoppedByHand(g.c, false, "parked by the agent's last process")
	g.holds(g.follow(g.c, g.a).Replication.Running(), "it does not follow after a rollback")

	g.ok(g.c.root.Exec(g.ctx, g.c.root.SQL("STOP SLAVE")))
	g.stoppedByHand(g.c, true, "right after zero's start")
	g.holds(g.follow(g.c, g.b).Replication.Running(), "another source does not start it")

	g.ok(g.c.root.Exec(g.ctx, g.c.root.SQL("STOP SLAVE")))
	g.until(g.c, "its second second", func(s mysql.State) bool { return s.Uptime > 0 })
	g.c.root.Kill()
	g.ok(g.c.root.Start(g.ctx))
	g.c = g.asAgent(g.c, dir)
	g.stoppedByHand(g.c, false, "after the server's restart")
	g.holds(g.follow(g.c, g.a).Replication.Running(), "it does not follow after the server's restart")
}

func (g *trio) applierErrorHasNoRow() {
	g.b = g.asAgent(g.b, g.TempDir())
	g.ok(g.b.root.Force(g.ctx, "SET sql_log_bin=0", "INSERT INTO app.t VALUES (987654321)", "SET sql_log_bin=1"))
	g.insert(g.a, 987654321)
	r := g.until(g.b, "a failed applier", func(s mysql.State) bool { return !s.Replication.Applying() }).Replication
	text := r.Err().Error()
	g.holds(!strings.Contains(text, "987654321") && strings.Contains(text, "1062 duplicate key (table app.t)") && strings.Contains(text, r.RelaySourceFile+":"),
		"the error is %q", text)
	g.stoppedByHand(g.b, false, "after an error")
}

func (g *trio) schedulerStoppedByHand() {
	dir := g.TempDir()
	manages := func(c *mysql.Config) {
		c.ManageEvents, c.User, c.Password = true, "root", func() (string, error) { return "", nil }
	}
	view := func(n node) api.ClientView {
		g.Helper()
		v, err := n.ClientView(g.ctx)
		g.ok(err)
		return v
	}
	scheduler := func(when, want string, stopped bool) {
		g.Helper()
		v := view(g.a)
		g.holds(v.Settings["event_scheduler"] == want && v.EventMarks.SchedulerStopped == stopped, "%s: it is %s, %+v", when, v.Settings["event_scheduler"], v.EventMarks)
	}
	fence := func() { g.ok(failure(g.a.Fence(g.ctx, mysql.FenceOptions{Bound: patience}))) }
	inherit := func(stopped bool) {
		g.ok((*database.Server)(g.a.Server).Greeted().InheritScheduler(g.ctx, permit{}, stopped))
	}
	g.a, g.b = g.asAgent(g.a, dir, manages), g.open(g.b.root, manages)
	g.promote(g.a)
	fence()
	g.a = g.asAgent(g.a, dir, manages)
	scheduler("after a fence", "OFF", false)
	g.promote(g.a)
	scheduler("after a rollback", "ON", false)

	g.ok(g.a.root.Exec(g.ctx, "SET GLOBAL event_scheduler=OFF"))
	scheduler("after a person's stop", "OFF", true)
	fence()
	g.a = g.asAgent(g.a, dir, manages)
	g.promote(g.a)
	scheduler("after the next rollback", "OFF", true)
	inherit(false)
	scheduler("after a primary whose scheduler ran", "ON", false)
	inherit(true)
	scheduler("after a primary whose scheduler was stopped", "OFF", true)
	g.ok(g.a.root.Exec(g.ctx, "SET GLOBAL event_scheduler=ON"))
	g.state(g.a)
	scheduler("after a person's start", "ON", false)

	// A run changes no time, and a replica has the time of each statement.
	g.ok(g.a.root.Exec(g.ctx, "SET timestamp=UNIX_TIMESTAMP()-100", "CREATE EVENT app.e ON SCHEDULE EVERY 1 SECOND DO INSERT IGNORE INTO app.t VALUES (1)", "SET timestamp=DEFAULT"))
	created := view(g.a).EventMarks.Altered["app.e"]
	g.until(g.a, "the event's run", func(mysql.State) bool {
		rows, err := g.a.root.Value(g.ctx, "SELECT COUNT(*) FROM app.t")
		return err == nil && rows == "1"
	})
	g.caughtUp(g.a, g.b)
	ran, replicated := view(g.a).EventMarks.Altered["app.e"], view(g.b).EventMarks.Altered["app.e"]
	g.holds(created != 0 && ran == created && replicated == created, "created at %d; after a run %d, and on the replica %d", created, ran, replicated)
	g.ok(g.a.root.Exec(g.ctx, "ALTER EVENT app.e DISABLE"))
	g.caughtUp(g.a, g.b)
	g.holds(view(g.b).EventMarks.Altered["app.e"] > created, "the replica does not show the DISABLE: %+v", view(g.b).EventMarks)
}

func (g *trio) channelStoppedByHand() {
	g.b = g.asAgent(g.b, g.TempDir())
	g.split()
	lead := func() { g.ok(failure(mysql.StandbyOf(g.b.Server).Lead(g.ctx, permit{}))) }
	g.ok(g.open(g.b.root).SetReadOnly(g.ctx)) // as by the guard
	g.until(g.b, "a stopped channel", func(s mysql.State) bool { return !s.Channel.Applying() })
	lead()
	g.holds(!g.state(g.b).Channel.StoppedByHand, "the guard's fence counts as a person's stop")

	g.lead(g.b, g.a)
	g.ok(g.b.root.Exec(g.ctx, g.b.root.Pick("STOP SLAVE 'zero_source' SQL_THREAD", "STOP REPLICA SQL_THREAD")))
	g.insert(g.a, 1)
	logged := g.set(g.state(g.a).GTIDBinlogPos)
	g.until(g.b, "receiving", func(s mysql.State) bool { return g.set(s.Channel.GtidIOPos).Covers(logged) })
	g.fenceStandby(g.b, false)
	lead()
	g.holds(g.state(g.b).Channel.StoppedByHand, "a fence has ended a person's stop")
	g.fenceStandby(g.b, true) // the site's promotion needs the applier
	g.has(g.b, "1")
}
