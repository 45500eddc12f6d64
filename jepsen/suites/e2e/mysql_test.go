package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/api"
)

// observing is the server of TestMySQLFleet that is an observer.
const observing = 3

// TestMySQLFleet plays on a primary, two replicas and an observer. The acts that need a clone or wait out leases run with -long.
func TestMySQLFleet(t *testing.T) {
	testkit.NeedMySQL(t)
	t.Parallel()
	fleet.Reserve(t, fleet.Core)
	ctx := limit(t, 10*time.Minute)
	set, err := stage.Set(ctx, newFleetOf(t, testkit.FlavorMySQL), stage.Config{
		Servers: 4, Proxies: 1, Features: drawFeatures(t, 0),
		Switch: []string{"auto_ack_after: 0"},
	})
	succeeds(t, err)
	s := &scene{set}
	s.notes(t, ctx)
	s.pushObserver(t, ctx, "")
	acts := []act{
		{"switch", s.mysqlSwitch},
		{"read_only alone is no fence and no open primary", s.halfOpen},
		{"a named channel is refused", s.namedChannel},
		{"L3 a replica that ignores the primary stops acknowledging", s.ignoredPrimary},
		{"L1 the stop hook kills a server whose commits wait, and P1 its restart waits for a replica", s.hookKillsAndRestartWaits},
		{"L1 a failover must cover the closed binary log", s.shutdownConfirms},
		{"L1 a shutdown under load ends in a failover", func(t *testing.T, ctx context.Context) { s.shutDownUnderLoad(t, ctx, false) }},
	}
	if *long {
		acts = append(acts, []act{
			{"L1 a shutdown with the hook ends in a failover", func(t *testing.T, ctx context.Context) { s.shutDownUnderLoad(t, ctx, true) }},
			{"P1 a crashed primary is failed over, and its binary log is cut", s.crashedAndCut},
			{"P2 an errant replica stops acknowledging", s.errantReplica},
			{"L4 a claimed GTID stays errant", s.claimedGTID},
			{"a primary with an older image reopens only under a new UUID", s.reopensUnderNewUUID},
			{"guard", s.mysqlGuard},
			{"failsafe", s.mysqlFailsafe},
			{"zones", s.mysqlZones},
		}...)
	}
	s.play(t, ctx, acts)
}

// pushObserver publishes the configuration with the observer, and with further keys of the group's switch section.
func (s *scene) pushObserver(t *testing.T, ctx context.Context, switchKeys string, flags ...string) {
	t.Helper()
	s.pushWith(t, ctx, "    observers: "+strconv.Quote(s.Servers[observing].Addr())+"\n    switch: {"+switchKeys+"}\n", flags...)
}

// allowClones returns to the edition's auto_clone, which needs consent.
func (s *scene) allowClones(t *testing.T, ctx context.Context) {
	t.Helper()
	s.pushObserver(t, ctx, "", "--allow", "delete-data")
}

// others returns the servers that are neither the primary nor the observer.
func (s *scene) others(t *testing.T, ctx context.Context) (primary int, replicas []int) {
	t.Helper()
	primary = s.group(t, ctx).Writable
	return primary, slices.DeleteFunc([]int{0, 1, 2}, func(i int) bool { return i == primary })
}

// allFollow waits until every other server follows the primary, and the replicas are recorded.
func (s *scene) allFollow(t *testing.T, ctx context.Context) {
	t.Helper()
	_, replicas := s.others(t, ctx)
	for _, i := range append(slices.Clone(replicas), observing) {
		s.follows(t, ctx, i)
	}
	s.recorded(t, ctx, replicas...)
}

// says waits until a query gives that value on a server.
func (s *scene) says(t *testing.T, ctx context.Context, i int, query, want string) {
	t.Helper()
	eventually(t, ctx, rebuilt, s.Servers[i].Name()+": "+query, func(ctx context.Context) error {
		got, err := s.Servers[i].Value(ctx, query)
		if err == nil && got != want {
			err = fmt.Errorf("it is %q, want %q", got, want)
		}
		return err
	})
}

// rebuilt bounds a clone with its restart. The keepers wait a minute between two automatic clones of one server.
const rebuilt = 150 * time.Second

func countOf(note string) string {
	return "SELECT COUNT(*) FROM " + stage.Database + ".notes WHERE note = '" + note + "'"
}

// mysqlSwitch: no client sees an error, and the observer follows without acknowledging.
func (s *scene) mysqlSwitch(t *testing.T, ctx context.Context) {
	s.recorded(t, ctx, 1, 2)
	l := s.underLoad(t, ctx)
	t.Logf("writes were stopped for %.0f ms", s.switchTo(t, ctx, 1).BlackoutMS)
	l.more(t, ctx, 50)
	s.allFollow(t, ctx)
	l.endWhole(t, ctx)
	if failed := l.work.Failures(l.work.Span()); len(failed) > 0 {
		t.Errorf("%d writes failed, the first with %v", len(failed), failed[0].Err)
	}
}

// endWhole ends the load. Never were two servers writable, and each has every acknowledged write.
func (l *loadedScene) endWhole(t *testing.T, ctx context.Context) {
	t.Helper()
	l.watch.end(t)
	l.work.Stop()
	l.nothingLost(t, ctx, l.Servers)
}

// halfOpen: read_only alone stops the application, and lets administrators write.
func (s *scene) halfOpen(t *testing.T, ctx context.Context) {
	primary, replicas := s.others(t, ctx)
	succeeds(t, s.Servers[primary].Exec(ctx, "SET GLOBAL read_only=1"), s.Servers[replicas[0]].Exec(ctx, "SET GLOBAL super_read_only=0"))
	s.says(t, ctx, primary, "SELECT @@global.read_only", "0")
	s.says(t, ctx, replicas[0], "SELECT @@global.super_read_only", "1")
}

// namedChannel: status gives the cause, and calls the server neither dead nor healthy.
func (s *scene) namedChannel(t *testing.T, ctx context.Context) {
	server := s.Servers[observing]
	succeeds(t, server.Exec(ctx, "CHANGE REPLICATION SOURCE TO SOURCE_HOST='127.0.0.1', SOURCE_PORT="+strconv.Itoa(s.Servers[0].Port())+" FOR CHANNEL 'other'"))
	if said := s.complains(t, ctx, "it has named replication channels"); strings.Contains(said, "dead") {
		t.Errorf("status calls it dead:\n%s", said)
	}
	succeeds(t, server.Exec(ctx, "RESET REPLICA ALL FOR CHANNEL 'other'"))
}

// crashedAndCut: recovery rolls back what no replica has, so the old primary returns without a clone, which would end its process.
func (s *scene) crashedAndCut(t *testing.T, ctx context.Context) {
	old, _ := s.others(t, ctx)
	l := s.underLoad(t, ctx)
	s.lockReplicasOut(t, ctx, old)
	s.commitWaits(t, ctx, old)
	killed := time.Now()
	succeeds(t, s.Servers[old].Kill())
	if record := l.failsOver(t, ctx, killed, old); record.Fenced != api.FencedDead {
		t.Errorf("the old primary is %q, want %q", record.Fenced, api.FencedDead)
	}
	s.startServer(t, ctx, old)
	s.follows(t, ctx, old) // before its first look, the agent would blame my.cnf for the lifted super_read_only
	s.letReplicasIn(t, ctx, old)
	s.allFollow(t, ctx)
	l.endWhole(t, ctx)
}

// expectClones allows servers to end by themselves, as MySQL does after a clone.
func (s *scene) expectClones(servers ...int) {
	for _, i := range servers {
		s.Servers[i].ExpectEnd()
	}
}

// cloneAway orders the clone that removes a server's notes. Each automatic clone of a server would wait longer than the last.
func (s *scene) cloneAway(t *testing.T, ctx context.Context, i int, note string) {
	t.Helper()
	s.expectClones(i)
	eventually(t, ctx, rebuilt, "a clone of "+s.Servers[i].Name(), func(context.Context) error { // the command outlasts one attempt
		return s.Zeroctl(ctx, nil, "clone", "start", s.Servers[i].Addr(), "--force")
	})
	s.says(t, ctx, i, countOf(note), "0")
}

// savedAndRebuilt waits until a server has saved its errant transactions, and is a recorded replica again.
func (s *scene) savedAndRebuilt(t *testing.T, ctx context.Context, i int) {
	t.Helper()
	eventually(t, ctx, rebuilt, s.Servers[i].Name()+" is rebuilt", func(ctx context.Context) error {
		saved, err := filepath.Glob(filepath.Join(s.Agents[i].Dir(), "data", "errant", "errant-*", "binlog.*"))
		if err == nil && len(saved) == 0 {
			err = errors.New("no binary log was saved")
		}
		return errors.Join(err, s.Zeroctl(ctx, nil, "status"))
	})
	s.allFollow(t, ctx)
}

// ignoredPrimary: with the primary's server_id the replica would acknowledge each transaction, and keep no trace of it.
func (s *scene) ignoredPrimary(t *testing.T, ctx context.Context) {
	primary, replicas := s.others(t, ctx)
	i := replicas[0]
	theirs, err1 := s.Servers[primary].Value(ctx, "SELECT @@global.server_id")
	own, err2 := s.Servers[i].Value(ctx, "SELECT @@global.server_id")
	succeeds(t, err1, err2)
	succeeds(t, s.Servers[i].Exec(ctx, "SET GLOBAL server_id="+theirs))
	s.complains(t, ctx, "both have the server_id "+theirs)
	s.writes(t, ctx, "ignored", 2)
	s.recorded(t, ctx, replicas[1])
	s.replicaSays(t, ctx, i, "Slave_IO_Running", "No")
	succeeds(t, s.Servers[i].Exec(ctx, "SET GLOBAL server_id="+own))
	s.says(t, ctx, i, countOf("ignored"), "2")
	s.allFollow(t, ctx)
}

// errantReplica: MySQL itself would let the replica go on acknowledging.
func (s *scene) errantReplica(t *testing.T, ctx context.Context) {
	_, replicas := s.others(t, ctx)
	i := replicas[0]
	s.pushObserver(t, ctx, "auto_clone: false")
	succeeds(t, s.Servers[i].Force(ctx, "INSERT INTO "+stage.Database+".notes VALUES (-1, 'errant')"))
	s.complains(t, ctx, "errant transactions")
	s.recorded(t, ctx, replicas[1])
	s.replicaSays(t, ctx, i, "Slave_IO_Running", "No")
	s.refuses(t, ctx, "that the primary lacks", startArgs(i, "--dry-run")...)
	s.cloneAway(t, ctx, i, "errant")
	s.savedAndRebuilt(t, ctx, i)
	s.allowClones(t, ctx)
}

// claimedGTID: once the primary has used the number, the sets are equal and a following replica would lack a row.
func (s *scene) claimedGTID(t *testing.T, ctx context.Context) {
	primary, replicas := s.others(t, ctx)
	i := replicas[1]
	s.pushObserver(t, ctx, "auto_clone: false")
	s.writes(t, ctx, "before the claim", 1)
	uuid, err1 := s.Servers[primary].Value(ctx, "SELECT @@global.server_uuid")
	free, err2 := s.Servers[primary].Value(ctx, "SELECT GTID_SUBTRACT(?, @@global.gtid_executed)", uuid+":1-1000000000")
	succeeds(t, err1, err2)
	next, _, _ := strings.Cut(strings.TrimPrefix(free, uuid+":"), "-")
	succeeds(t, s.Servers[i].Force(ctx, "SET gtid_next='"+uuid+":"+next+"'", "BEGIN", "COMMIT", "SET gtid_next=AUTOMATIC"))
	s.complains(t, ctx, "took "+uuid+":"+next+" before the primary did")
	s.writes(t, ctx, "claimed", 2)
	succeeds(t, s.Agents[i].Restart(ctx))
	s.complains(t, ctx, "took "+uuid+":"+next+" before the primary did")
	s.recorded(t, ctx, replicas[0])
	s.expectClones(i)
	s.allowClones(t, ctx)
	s.says(t, ctx, i, countOf("claimed"), "2")
	s.savedAndRebuilt(t, ctx, i)
}

// reopensUnderNewUUID: under its old UUID the primary would give the numbers of the lost notes to other transactions.
func (s *scene) reopensUnderNewUUID(t *testing.T, ctx context.Context) {
	s.ctl(t, ctx, exitOK, "group", "maintenance", stage.Group, "on", "--reason", "no failover")
	i, replicas := s.others(t, ctx)
	server, image := s.Servers[i], filepath.Join(s.Servers[i].Dir(), "image")
	succeeds(t, server.Stop(ctx), os.CopyFS(image, os.DirFS(server.DataDir())), server.Start(ctx))
	s.readOnly(t, ctx, i, "0")
	s.writes(t, ctx, "given up", 3)
	s.noted(t, ctx, "given up", 3)
	position, err := server.Value(ctx, "SELECT REPLACE(@@global.gtid_executed, '\\n', '')")
	succeeds(t, err)
	s.agentHasSeen(t, ctx, i, strconv.Quote(position)) // an agent that missed the notes sees only older data files
	succeeds(t, server.Stop(ctx), os.RemoveAll(server.DataDir()), os.Rename(image, server.DataDir()), server.Start(ctx))
	s.complains(t, ctx, server.Addr()+" was restarted without the transactions")
	s.pushObserver(t, ctx, "auto_clone: false")
	reopen := []string{"group", "reopen", stage.Group, "--reason", "end-to-end test"}
	before, err := server.Value(ctx, "SELECT @@server_uuid")
	succeeds(t, err)
	s.ctl(t, ctx, exitOK, reopen...)
	if after, err := server.Value(ctx, "SELECT @@server_uuid"); err != nil || after == before {
		t.Fatalf("the primary was reopened under %q, and had %q: %v", after, before, err)
	}
	s.readOnly(t, ctx, i, "0")
	s.ctl(t, ctx, exitOK, "group", "maintenance", stage.Group, "off")
	for _, replica := range append(replicas, observing) {
		s.complains(t, ctx, s.Servers[replica].Addr()+" of host group "+stage.Group+": this server does not follow")
		s.cloneAway(t, ctx, replica, "given up")
	}
	s.savedAndRebuilt(t, ctx, replicas[0])
	s.allowClones(t, ctx)
}

// mysqlGuard: the guard fences the server of a dead agent, and the keepers replace it.
func (s *scene) mysqlGuard(t *testing.T, ctx context.Context) {
	old, _ := s.others(t, ctx)
	l := s.underLoad(t, ctx)
	killed := time.Now()
	succeeds(t, s.Agents[old].Kill())
	s.readOnlyWithin(t, ctx, old, killed)
	s.says(t, ctx, old, "SELECT @@global.super_read_only", "1")
	eventually(t, ctx, settled, "another primary", func(ctx context.Context) error {
		if s.group(t, ctx).Writable == old {
			return errors.New("the old primary is still the primary")
		}
		return nil
	})
	l.more(t, ctx, 50)
	l.lost, l.over = killed, time.Now()
	succeeds(t, s.Agents[old].Start(ctx))
	s.allFollow(t, ctx)
	l.endWhole(t, ctx)
}

// mysqlFailsafe is MariaDB's act. It takes the two servers after the primary for its replicas.
func (s *scene) mysqlFailsafe(t *testing.T, ctx context.Context) {
	if primary, _ := s.others(t, ctx); primary != 0 {
		s.switchTo(t, ctx, 0)
		s.allFollow(t, ctx)
	}
	s.keepersGone(t, ctx)
}

// mysqlZones: only the other zone acknowledges, before and after a switch and a failover.
func (s *scene) mysqlZones(t *testing.T, ctx context.Context) {
	for i, zone := range []string{"a", "a", "b", "b"} {
		succeeds(t, s.Agents[i].Restart(ctx, "--zone", zone))
		s.healthy(t, ctx)
	}
	if primary, _ := s.others(t, ctx); primary != 2 {
		s.switchTo(t, ctx, 2)
	}
	l := s.underLoad(t, ctx)
	s.pushObserver(t, ctx, "cross_zone_ack: true")
	s.recorded(t, ctx, 0, 1)
	s.switchTo(t, ctx, 0)
	s.recorded(t, ctx, 2)
	s.follows(t, ctx, 1)
	stopped := time.Now()
	s.prepareStop(t, ctx, 0, "5s")
	succeeds(t, s.Servers[0].Kill())
	l.failsOver(t, ctx, stopped, 0)
	s.startServer(t, ctx, 0)
	s.pushObserver(t, ctx, "")
	s.allFollow(t, ctx)
	l.endWhole(t, ctx)
}
