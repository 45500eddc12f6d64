package mysql_test

import (
	"context"
	"errors"
	"os"
	"slices"
	"syscall"
	"testing"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/gtid"
)

// contract is what the agent relies on, whichever flavor its server has. No case may ask for the flavor.
var contract = []struct {
	name string
	run  func(*trio)
}{
	{"the state shows the roles", (*trio).roles},
	{"a healthy group passes every examination", (*trio).examinations},
	{"a switch can be repeated at every step", (*trio).plannedSwitch},
	{"a parked replica acknowledges, and applies nothing", (*trio).parking},
	{"parking ends without the agent only after a promotion", (*trio).parkingEnds},
	{"parking needs two servers that have caught up", (*trio).parkingKeeps},
	{"a replica follows the last good address while DNS fails", (*trio).withoutDNS},
	{"a replica waits for a source that searches, and leaves a lost one", (*trio).slowSearch},
	{"a replaced dump thread is no stranger, and ends", (*trio).replacedDump},
	{"only idle sessions end before a shutdown", (*trio).idleSessions},
	{"only a permit opens a server", (*trio).permits},
	{"a stopped replica resumes", (*trio).stopAndResume},
	{"an applier that a person has stopped stays stopped", (*trio).applierStoppedByHand},
	{"an applier that zero or a restart has stopped starts", (*trio).applierStoppedByZero},
	{"a channel that a person has stopped stays stopped", (*trio).channelStoppedByHand},
	{"a scheduler that a person has stopped stays stopped", (*trio).schedulerStoppedByHand},
	{"an applier's error has no row", (*trio).applierErrorHasNoRow},
	{"a setting changes while replication starts", (*trio).tuningBesideStarts},
	{"a relay log is drained before a promotion", (*trio).drain},
	{"a candidate catches up from another replica", (*trio).catchUp},
	{"semi-sync follows the record", (*trio).semiSync},
	{"no operation confirms a waiting commit", (*trio).waitingCommits},
	{"blocking write", (*trio).blockingWrite},
	{"pending fence", (*trio).pendingFence},
	{"a cancelled fence blocks no write", (*trio).cancelledFence},
	{"a standby and its source change places", (*trio).siteMove},
	{"a standby fails over beside a waiting applier", (*trio).standbyFailover},
	{"a standby keeps its backlog and checks the CA", (*trio).standbyBacklog},
	{"a promotion keeps what a failed applier has left", (*trio).failedApplier},
	{"an errant server is refused and saved", (*trio).errant},
	{"a primary is refused what only a replica can do", (*trio).notReplica},
	{"a server of another flavor is not changed", (*trio).otherFlavor},
	{"a killed primary returns read-only with its transactions", (*trio).killAndRestart},
	{"lag has a cause", (*trio).backlog},
}

func TestMariaDBContract(t *testing.T) { runContract(t, mysql.MariaDB) }
func TestMySQLContract(t *testing.T)   { runContract(t, mysql.MySQL) }

func runContract(t *testing.T, flavor mysql.Flavor) {
	t.Parallel()
	for _, c := range contract {
		t.Run(c.name, func(t *testing.T) { c.run(newTrio(t, flavor)) })
	}
	t.Run("a new primary writes its first transaction once", func(t *testing.T) { newEmptyTrio(t, flavor).firstWrite() })
}

func (g *trio) roles() {
	a := g.until(g.a, "two acknowledging replicas", func(s mysql.State) bool { return s.SemiSync.Clients == 2 })
	sound, why := a.SemiSync.Sound()
	g.holds(a.Reachable && a.Flavor == g.flavor && a.Identity == "1" && a.Started != 0 && a.GTIDStrict && a.LogBin && a.RedoCurrent != 0, "the primary: %+v", a)
	g.holds(a.Open() && a.Replication == nil && a.SemiSync.SourceActive && sound, "the primary: %s, %+v", why, a)
	executed := a.Sets().Executed
	g.holds(executed.Count() == 2 && executed.From(a.Origin()).Equal(executed), "two own transactions are %s, of %s", executed, a.Origin())

	b := g.state(g.b)
	r := b.Replication
	g.holds(b.ReadOnly && b.SemiSync.ReplicaActive && !b.SemiSync.SourceEnabled && !b.OwnWrites() && b.Sets().Executed.Equal(executed), "the replica: %+v", b)
	g.holds(r.Running() && r.Err() == nil && r.Source() == g.a.Address() && r.SourceServerID == 1 && r.UsingGTID == "Slave_Pos", "replication: %+v", r)

	end, err := g.a.Binlog(g.ctx, mysql.RoleMaster)
	g.holds(err == nil && end.File != "" && end.GTIDBinlogPos == a.GTIDBinlogPos, "the primary's log: %+v, %v", end, err)
	applied, err := g.b.Binlog(g.ctx, mysql.RoleSlave)
	g.holds(err == nil && applied.GTIDSlavePos == a.GTIDBinlogPos, "the replica's position: %+v, %v", applied, err)
	g.ok(g.a.Rotate(g.ctx, 1))
	rotated, err := g.a.Binlog(g.ctx, mysql.RoleMaster)
	g.holds(err == nil && rotated.File != end.File && rotated.GTIDBinlogPos == end.GTIDBinlogPos, "after a rotation: %+v, %v", rotated, err)
}

func (g *trio) examinations() {
	version := g.state(g.a).Version
	for n, o := range map[node]mysql.PreflightOptions{
		g.a: {Role: mysql.RoleMaster, Peers: map[string]uint32{g.b.Address(): 2}},
		g.b: {Role: mysql.RoleSlave, Source: g.a.Address(), SourceVersion: version, MaxLag: patience},
	} {
		findings, err := n.Preflight(g.ctx, o)
		g.holds(err == nil && len(findings) > 0 && !slices.ContainsFunc(findings, func(f mysql.Finding) bool { return !f.OK }), "%s: %+v, %v", o.Role, findings, err)
	}
	twins, err := g.a.Preflight(g.ctx, mysql.PreflightOptions{Role: mysql.RoleMaster, Peers: map[string]uint32{g.b.Address(): 1}})
	g.holds(err == nil && slices.ContainsFunc(twins, func(f mysql.Finding) bool { return !f.OK }), "equal server ids pass: %v", err)

	own, err := g.b.TryAgent(g.ctx)
	g.holds(err == nil && len(own.Lacks)+len(own.Unreadable) == 0, "the agent's account: %+v, %v", own, err)
	source, err := g.b.TrySource(g.ctx, g.a.source())
	g.holds(err == nil && len(source.Lacks) == 0 && source.ServerID == "1", "the replication account: %+v, %v", source, err)
	id, err := g.b.Reach(g.ctx, g.c.source())
	g.holds(err == nil && id == "3", "Reach: %q, %v", id, err)
	for n, want := range map[node]bool{g.a: true, g.c: false} {
		same, err := g.b.Replicates(g.ctx, g.state(g.b).Replication, n.source())
		g.holds(err == nil && same == want, "b replicates from %s: %t, %v", n.Address(), same, err)
	}
	bypass, err := g.a.Bypass(g.ctx)
	g.holds(err == nil && len(bypass) == 0, "Bypass: %v, %v", bypass, err)
	filters, err := g.b.Filters(g.ctx)
	g.holds(err == nil && len(filters) == 0, "Filters: %v, %v", filters, err)
	woken, err := g.a.WakeEvents(g.ctx, permit{}, []string{"app.none"})
	g.holds(err == nil && len(woken) == 0, "WakeEvents: %v, %v", woken, err)
	g.ok(errors.Join(g.a.Greets(g.ctx), failure(g.a.Load(g.ctx)), failure(g.a.ClientView(g.ctx)), failure(g.b.Readiness(g.ctx, nil)), failure(g.a.UnblockHosts(g.ctx))))
}

func (g *trio) plannedSwitch() {
	g.insert(g.a, 1)
	var end string
	for range 2 {
		fence, err := g.a.Fence(g.ctx, mysql.FenceOptions{Bound: patience})
		g.holds(err == nil && fence.ReadOnly && (end == "" || end == fence.Binlog.GTIDBinlogPos), "Fence: %+v, %v", fence, err)
		end = fence.Binlog.GTIDBinlogPos
		g.ok(g.b.WaitPosition(g.ctx, end, patience))
		g.ok(g.b.StandBy(g.ctx))
	}
	for _, again := range []bool{false, true} {
		p := g.promote(g.b)
		g.holds(p.Already == again && p.GTIDBinlogPos == end, "Promote: %+v, want %s", p, end)
		for _, n := range []node{g.a, g.c} {
			f := g.follow(n, g.b)
			g.holds(f.Already == again && f.Replication.Source() == g.b.Address(), "Follow: %+v", f)
		}
	}
	g.insert(g.b, 2)
	g.caughtUp(g.b, g.a, g.c)
	g.has(g.a, "1,2")
	g.has(g.c, "1,2")
	a := g.state(g.a)
	g.holds(a.ReadOnly && !a.SemiSync.SourceEnabled && a.SemiSync.ReplicaActive, "the old primary: %+v", a)
}

func (g *trio) permits() {
	for range 2 {
		g.ok(g.a.SetReadOnly(g.ctx))
	}
	refused := errors.New("no lease")
	g.fails("Promote without a permit", failure(g.a.Promote(g.ctx, permit{refused})), refused)
	g.holds(g.state(g.a).ReadOnly, "the server is open without a permit")
	g.promote(g.a)
	g.fails("Fence that is not ready", failure(g.a.Fence(g.ctx, mysql.FenceOptions{Bound: patience, Ready: permit{refused}.Await})), refused)
	g.holds(g.state(g.a).Open(), "a fence that was not ready has changed the server")
	g.insert(g.a, 1)
}

func (g *trio) stopAndResume() {
	before := g.state(g.a).GTIDBinlogPos
	for id := range 2 {
		got, err := g.b.StopReceiving(g.ctx)
		g.holds(err == nil && got.GTID == before && got.Applied == before, "StopReceiving: %+v, %v, want %s", got, err, before)
		g.insert(g.a, id)
	}
	err := g.b.WaitPosition(g.ctx, g.state(g.a).GTIDBinlogPos, brief)
	late, _ := errors.AsType[*mysql.PositionTimeoutError](err)
	g.holds(late != nil && late.Have == before, "WaitPosition on a stopped replica: %v", err)
	g.holds(g.b.WaitPosition(g.ctx, "no position", brief) != nil, "WaitPosition has reached nonsense")
	for range 2 {
		g.ok(g.b.Resume(g.ctx))
	}
	g.caughtUp(g.a, g.b)
	g.has(g.b, "0,1")
}

func (g *trio) drain() {
	g.unapplied(1)
	want := g.state(g.a).GTIDBinlogPos
	g.fails("StandBy", g.b.StandBy(g.ctx), mysql.ErrRelayNotDrained)
	g.fails("Promote", failure(g.b.Promote(g.ctx, permit{})), mysql.ErrRelayNotDrained)
	for range 2 {
		got, err := g.b.Drain(g.ctx, patience)
		g.holds(err == nil && got.GTID == want && got.Applied == want, "Drain: %+v, %v, want %s", got, err, want)
	}
	g.promote(g.b)
	g.has(g.b, "1")
}

func (g *trio) catchUp() {
	g.unapplied(1)
	supplied, err := g.b.Supply(g.ctx, patience)
	g.ok(err)
	req := mysql.CatchUpRequest{Host: "127.0.0.1", Port: g.b.source().Port, ServerID: "2", GTID: supplied.GTID, Timeout: patience}
	for range 2 {
		got, err := g.c.CatchUp(g.ctx, req)
		g.holds(err == nil && got.Applied == supplied.GTID, "CatchUp: %+v, %v, want %s", got, err, supplied.GTID)
	}
	g.has(g.c, "1")
	c := g.state(g.c)
	g.holds(c.Replication.IORunning == "No" && !c.SemiSync.ReplicaActive, "the candidate still receives: %+v", c.Replication)
}

func (g *trio) semiSync() {
	for _, on := range []bool{false, false, true, true, false} {
		g.ok(g.b.SemiSyncReplica(g.ctx, on))
		b := g.state(g.b)
		g.holds(b.SemiSync.ReplicaActive == on && b.Replication.Running(), "SemiSyncReplica(%t): %+v, %+v", on, b.SemiSync, b.Replication)
	}
	g.insert(g.a, 1) // the source notices a closed connection when it sends
	g.until(g.a, "one acknowledging replica", func(s mysql.State) bool { return s.SemiSync.Clients == 1 })
	readers, err := g.a.Readers(g.ctx)
	g.holds(err == nil && readers.Acknowledging == 1 && slices.ContainsFunc(readers.Sessions, func(r mysql.Reader) bool { return r.ServerID == "3" }),
		"Readers: %+v, %v", readers, err)
	_, absent, err := g.a.Absent(g.ctx, "3", "127.0.0.1", false)
	g.holds(err == nil && !absent, "a connected replica is absent: %v", err)
	done, err := g.c.AcknowledgeReceived(g.ctx, func(ctx context.Context) (context.Context, func(), error) { return ctx, func() {}, nil })
	g.holds(err == nil && done.File == "", "AcknowledgeReceived while nothing waits: %+v, %v", done, err)

	g.ok(g.b.SemiSyncSource(g.ctx, true))
	g.ok(g.b.ReleaseApplier(g.ctx))
	g.holds(!g.state(g.b).SemiSync.SourceEnabled, "a replica is still a semi-sync source")

	answer := g.waitingCommit(2)
	g.ok(g.a.SemiSyncSource(g.ctx, false)) // a degraded group
	g.ok(<-answer)
}

func (g *trio) waitingCommits() {
	before := g.state(g.a).GTIDBinlogPos
	answer := g.waitingCommit(1)
	g.holds(!g.set(before).Covers(g.set(g.state(g.a).GTIDBinlogPos)), "the log's position lacks the waiting commit")
	g.has(g.a, "")
	_, err := g.a.Fence(g.ctx, mysql.FenceOptions{Bound: brief})
	g.holds(errors.Is(err, mysql.ErrWaitingForAck) || errors.Is(err, mysql.ErrFenceTimeout), "Fence: %v", err)
	g.holds(len(answer) == 0, "the client has an answer before any replica has its write")
	g.ok(g.b.Resume(g.ctx))
	g.ok(<-answer)
}

func (g *trio) errant() {
	g.stopReceiving(g.c)
	g.ok(g.c.root.Force(g.ctx, "INSERT INTO app.t VALUES (7)"))
	src := g.a.source()
	var err error
	src.GTIDState, err = g.c.SourceState(g.ctx, src)
	g.holds(err == nil && src.GTIDState == g.state(g.a).GTIDBinlogState, "SourceState: %q, %v", src.GTIDState, err)
	_, err = g.c.Follow(g.ctx, src)
	errant, _ := errors.AsType[*mysql.ErrantError](err)
	g.holds(errant != nil && errant.Transactions().Without(g.state(g.c).Origin()).Empty(), "Follow: %v", err)
	g.holds(g.state(g.c).Replication.IORunning == "No", "an errant server receives")
	g.fails("TakeBack", g.c.TakeBack(g.ctx, src.GTIDState), mysql.ErrErrantData)
	g.fails("TakeBack of nothing", g.b.TakeBack(g.ctx, src.GTIDState), mysql.ErrNoErrants)

	dir := g.TempDir()
	for range 2 {
		path, err := g.c.SaveErrant(g.ctx, src.GTIDState, dir)
		g.ok(err)
		files, err1 := os.ReadDir(path)
		copies, err2 := os.ReadDir(dir)
		g.holds(len(files) > 1 && len(copies) == 1, "SaveErrant: %v in %v: %v, %v", files, copies, err1, err2)
	}
}

func (g *trio) notReplica() {
	for what, err := range map[string]error{
		"StopReceiving":   failure(g.a.StopReceiving(g.ctx)),
		"Drain":           failure(g.a.Drain(g.ctx, patience)),
		"Resume":          g.a.Resume(g.ctx),
		"Binlog":          failure(g.a.Binlog(g.ctx, mysql.RoleSlave)),
		"SemiSyncReplica": g.a.SemiSyncReplica(g.ctx, true),
		"ReleaseApplier":  g.a.ReleaseApplier(g.ctx),
	} {
		g.fails(what, err, mysql.ErrNotReplica)
	}
	g.fails("Follow", failure(g.a.Follow(g.ctx, g.a.source())), mysql.ErrSameServerID)
	a := g.state(g.a)
	g.holds(a.Open() && a.SemiSync.SourceActive, "a refusal has changed the primary: %+v", a)
}

func (g *trio) otherFlavor() {
	g.a.ExpectFlavor(map[mysql.Flavor]mysql.Flavor{mysql.MariaDB: mysql.MySQL, mysql.MySQL: mysql.MariaDB}[g.flavor])
	g.refusedUnchanged("its host group has the flavor")
	g.a.ExpectFlavor(g.flavor)
	g.holds(g.state(g.a).Open(), "the server is not open")
}

func (g *trio) killAndRestart() {
	g.insert(g.a, 1)
	before := g.state(g.a)
	process, err := g.a.Attach(g.ctx, before.DataDir)
	g.holds(err == nil && !g.a.Dead(g.ctx, before.DataDir), "Attach: %+v, %v", process, err)
	for range 2 {
		g.ok(g.a.Kill(g.ctx, before.DataDir))
	}
	<-process.Gone
	g.holds(g.a.Dead(g.ctx, before.DataDir), "a killed server is not dead")
	g.a.root.Kill() // waits
	dead, err := g.a.State(g.ctx)
	g.holds(err != nil && !dead.Reachable && !mysql.Answered(err), "State of a dead server: %+v, %v", dead, err)

	g.ok(g.a.root.Start(g.ctx))
	after := g.state(g.a)
	g.holds(after.ReadOnly && !after.SemiSync.SourceEnabled, "the restarted server: %+v", after)
	g.ok(g.a.root.Force(g.ctx, "INSERT INTO app.t VALUES (2)"))
	atStart, err := g.a.SetAtStart(g.ctx)
	want, _ := gtid.Parse(before.GTIDBinlogPos)
	g.holds(err == nil && atStart.Equal(want), "SetAtStart: %s, %v, want %s", atStart, err, want)
	crashed, err := g.a.Crashed(g.ctx)
	g.holds(err == nil && crashed, "Crashed: %t, %v", crashed, err)
	g.has(g.a, "1,2")

	recovery, err := mysql.LastRecovery(g.ctx, g.a.Server)
	g.holds(err == nil && recovery >= after.Started, "LastRecovery: %d, %v, and the server started at %d", recovery, err, after.Started)
	g.ok(g.a.root.Force(g.ctx, "FLUSH LOCAL BINARY LOGS"))
	g.ok(syscall.Kill(g.a.root.PID(), syscall.SIGTERM))
	<-g.a.root.Exited()
	g.ok(g.a.root.Start(g.ctx))
	again, err := mysql.LastRecovery(g.ctx, g.a.Server)
	g.holds(err == nil && again == recovery, "LastRecovery after a clean restart: %d, %v, want %d", again, err, recovery)
	none, err := mysql.LastRecovery(g.ctx, g.b.Server)
	g.holds(err == nil && none == 0, "LastRecovery without a crash: %d, %v", none, err)
}

func (g *trio) firstWrite() {
	g.fails("on a replica", mysql.WriteFirst(g.ctx, g.b.Server, permit{}), mysql.ErrFencedMeanwhile)
	g.fails("without a lease", mysql.WriteFirst(g.ctx, g.a.Server, permit{errors.New("no lease")}), mysql.ErrFencedMeanwhile)
	for range 2 {
		g.ok(mysql.WriteFirst(g.ctx, g.a.Server, permit{}))
	}
	g.caughtUp(g.a, g.b)
	executed := g.state(g.b).Sets().Executed
	g.holds(executed.Count() == 1 && executed.From(g.state(g.a).Origin()).Equal(executed), "the replica has %s", executed)
}
