package e2e

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/transport/api"
)

var long = flag.Bool("long", false, "also run the tests that take minutes")

// TestApart (R30) plays with observers, hands-off and the zone rule on four servers. It takes over a minute.
func TestApart(t *testing.T) {
	if !*long {
		t.Skip("runs with -long")
	}
	t.Parallel()
	ctx := limit(t, 3*time.Minute)
	s := newScene(t, ctx, stage.Config{Servers: 4, Proxies: 1, Switch: []string{"auto_ack_after: 0"}})
	s.notes(t, ctx)
	s.play(t, ctx, []act{{"hands off", s.handsOff}, {"observer", s.observer}})
	if !t.Failed() { // nothing is healthy afterwards
		t.Run("zone lost", func(t *testing.T) { s.zoneLost(t, ctx) })
	}
}

// pushWith publishes the stage's configuration with further lines of the host group.
func (s *scene) pushWith(t *testing.T, ctx context.Context, lines string, flags ...string) {
	t.Helper()
	file := write(t, s.Fleet, "apart.yaml", strings.Replace(s.Config, "users:\n", lines+"users:\n", 1))
	s.ctl(t, ctx, exitOK, append([]string{"config", "push", file}, flags...)...)
}

func (s *scene) take(i int, more ...string) []string {
	return append([]string{"group", "hands-off", stage.Group, s.Servers[i].Addr(), "on", "--reason", "test"}, more...)
}

func (s *scene) giveBack(t *testing.T, ctx context.Context, i int) {
	t.Helper()
	s.ctl(t, ctx, exitOK, "group", "hands-off", stage.Group, s.Servers[i].Addr(), "off")
}

// replicaSays waits for columns of a server's SHOW SLAVE STATUS, given as pairs of name and value.
func (s *scene) replicaSays(t *testing.T, ctx context.Context, i int, pairs ...string) {
	t.Helper()
	eventually(t, ctx, settled, s.Servers[i].Name(), func(ctx context.Context) error {
		row, err := s.Servers[i].ReplicaStatus(ctx)
		for rest := pairs; err == nil && len(rest) > 0; rest = rest[2:] {
			if row[rest[0]] != rest[1] {
				err = fmt.Errorf("it has %s %q, want %q", rest[0], row[rest[0]], rest[1])
			}
		}
		return err
	})
}

// recorded waits until exactly those servers are in the record, and acknowledge.
func (s *scene) recorded(t *testing.T, ctx context.Context, want ...int) {
	t.Helper()
	eventually(t, ctx, settled, "the record", func(ctx context.Context) error {
		var members, acknowledging []int
		for i, d := range s.group(t, ctx).Datasources {
			if d.Replica != "" && d.Replica != api.ReplicaMember {
				return fmt.Errorf("server %d is %s", i, d.Replica)
			} else if d.Replica != "" {
				members = append(members, i)
			}
			row, err := s.Servers[i].Row(ctx, s.Servers[i].SQL("SHOW STATUS LIKE 'Rpl_semi_sync_slave_status'"))
			if err != nil {
				return err
			}
			if row["Value"] == "ON" {
				acknowledging = append(acknowledging, i)
			}
		}
		if fmt.Sprint(members) != fmt.Sprint(want) || fmt.Sprint(acknowledging) != fmt.Sprint(want) {
			return fmt.Errorf("%v are recorded and %v acknowledge, want %v", members, acknowledging, want)
		}
		return nil
	})
}

// handsOff: a stopped applier stays stopped through a restart of the agent, an election and a switch.
func (s *scene) handsOff(t *testing.T, ctx context.Context) {
	s.ctl(t, ctx, exitOK, s.take(3)...)
	if d := s.group(t, ctx).Datasources[3]; d.Replica != "" || d.Apart != api.ApartHandsOff {
		t.Fatalf("the command has returned, and the server is %+v", d)
	}
	succeeds(t, s.Servers[3].Exec(ctx, "STOP SLAVE SQL_THREAD"))
	s.writes(t, ctx, "hands off", 3)
	succeeds(t, s.Agents[3].Restart(ctx))
	for _, k := range s.Keepers {
		succeeds(t, k.Restart(ctx))
	}
	s.healthy(t, ctx)
	s.switchTo(t, ctx, 1)
	s.recorded(t, ctx, 0, 2)
	succeeds(t, s.Servers[3].Exec(ctx, "SET GLOBAL read_only=0"))
	s.readOnly(t, ctx, 3, "1")
	s.replicaSays(t, ctx, 3, "Slave_SQL_Running", "No", "Master_Port", strconv.Itoa(s.Servers[0].Port()))
	s.counts(t, ctx, s.Servers[3], "hands off", 0)

	// A replica whose applier has failed is the likeliest to be taken.
	succeeds(t, s.Servers[2].Exec(ctx, "SET STATEMENT sql_log_bin=0 FOR RENAME TABLE "+stage.Database+".notes TO "+stage.Database+".aside"))
	s.writes(t, ctx, "hands off", 1)
	s.complains(t, ctx, s.Servers[2].Addr())
	s.ctl(t, ctx, exitOK, s.take(2, "--for", "4s")...)
	succeeds(t, s.Servers[2].Exec(ctx, "SET STATEMENT sql_log_bin=0 FOR RENAME TABLE "+stage.Database+".aside TO "+stage.Database+".notes"))
	s.refuses(t, ctx, "last acknowledging replica", s.take(0)...)
	s.refuses(t, ctx, "is the primary", s.take(1)...)
	s.giveBack(t, ctx, 3)
	s.recorded(t, ctx, 0, 2, 3)
	s.noted(t, ctx, "hands off", 4)
}

// observer: a delayed and filtered observer keeps its delay, and the relay log that the new primary cannot send again.
func (s *scene) observer(t *testing.T, ctx context.Context) {
	const delay = "10"
	s.pushWith(t, ctx, "    observers: "+strconv.Quote(s.Servers[3].Addr())+"\n")
	s.ctl(t, ctx, exitOK, s.take(3)...)
	succeeds(t, s.Servers[3].Exec(ctx, "STOP SLAVE", "CHANGE MASTER TO MASTER_DELAY="+delay, "SET GLOBAL replicate_wild_ignore_table='other.%'"))
	s.writes(t, ctx, "observed", 3)
	s.giveBack(t, ctx, 3)
	s.follows(t, ctx, 3)
	s.healthy(t, ctx)
	s.switchTo(t, ctx, 2)
	s.follows(t, ctx, 3)
	s.refuses(t, ctx, "it is an observer", startArgs(3)...)
	succeeds(t, s.Servers[3].Restart(ctx))
	s.follows(t, ctx, 3)
	s.recorded(t, ctx, 0, 1)
	s.replicaSays(t, ctx, 3, "SQL_Delay", delay)
	if err := s.Agents[3].Probe(ctx, "/replica"); err == nil {
		t.Error("a delayed observer offers reads")
	}

	s.writes(t, ctx, "purged", 3)
	succeeds(t, s.Servers[0].WaitCaughtUp(ctx, s.Servers[2]), s.Servers[0].Exec(ctx, "FLUSH LOCAL BINARY LOGS"))
	eventually(t, ctx, settled, "the purge", func(ctx context.Context) error { // it waits for a checkpoint
		last, err := s.Servers[0].Row(ctx, "SHOW MASTER STATUS")
		succeeds(t, err, s.Servers[0].Exec(ctx, "PURGE BINARY LOGS TO '"+last["File"]+"'"))
		first, err := s.Servers[0].Row(ctx, "SHOW BINARY LOGS")
		if err == nil && first["Log_name"] != last["File"] {
			err = fmt.Errorf("%s is left", first["Log_name"])
		}
		return err
	})
	s.switchTo(t, ctx, 0)
	s.complains(t, ctx, "does not receive from the primary")
	s.counts(t, ctx, s.Servers[3], "purged", 0)
	eventually(t, ctx, settled, "the observer applies its relay log", func(ctx context.Context) error {
		n, err := s.Servers[3].Value(ctx, "SELECT COUNT(*) FROM "+stage.Database+".notes WHERE note IN ('observed', 'purged')")
		if err == nil && n != "6" {
			err = fmt.Errorf("it has %s rows", n)
		}
		return err
	})
	s.follows(t, ctx, 3)
	s.replicaSays(t, ctx, 3, "SQL_Delay", delay)

	s.ctl(t, ctx, exitOK, s.take(3)...)
	succeeds(t, s.Servers[3].Exec(ctx, "STOP SLAVE", "CHANGE MASTER TO MASTER_DELAY=0"))
	succeeds(t, os.Remove(filepath.Join(s.Agents[3].Dir(), "data", "filters.json"))) // the filter has matched no table
	s.giveBack(t, ctx, 3)
	s.pushWith(t, ctx, "")
}

// zoneLost: servers 0 and 1 are in one zone, which is lost under load.
func (s *scene) zoneLost(t *testing.T, ctx context.Context) {
	for i, zone := range []string{"a", "a", "b", "b"} {
		succeeds(t, s.Agents[i].Restart(ctx, "--zone", zone))
		s.healthy(t, ctx)
	}
	s.switchTo(t, ctx, 2)
	l := s.underLoad(t, ctx)
	s.pushWith(t, ctx, "    switch: {cross_zone_ack: true}\n")
	s.recorded(t, ctx, 0, 1)
	t.Logf("into the other zone: writes were stopped for %.0f ms", s.switchTo(t, ctx, 1).BlackoutMS)
	s.recorded(t, ctx, 2, 3)
	t.Logf("within the zone: writes were stopped for %.0f ms", s.switchTo(t, ctx, 0).BlackoutMS)
	s.follows(t, ctx, 1)
	s.recorded(t, ctx, 2, 3)
	s.healthy(t, ctx)
	s.neighbourAhead(t, ctx, l)
	s.switchTo(t, ctx, 0)
	s.recorded(t, ctx, 2, 3)
	s.healthy(t, ctx)

	lost := []*fleet.Proc{s.Agents[0].Proc, s.Agents[1].Proc, s.Servers[0].Proc, s.Servers[1].Proc}
	for _, p := range lost {
		p.ExpectEnd()
		succeeds(t, p.Signal(syscall.SIGKILL))
	}
	for _, p := range lost {
		succeeds(t, p.Kill()) // waits
	}
	s.complains(t, ctx, "zeroctl group relax-zones "+stage.Group+" on", `zone "b"`)
	if record, err := s.record(ctx, s.group(t, ctx).LastSwitch); err != nil || record.Kind != api.KindFailover || record.MayBeLost != "" {
		t.Fatalf("the last switch is %+v, %v", record, err)
	}
	before, _ := l.work.Acknowledged()
	s.complains(t, ctx, "commits wait for an acknowledgement")
	if now, _ := l.work.Acknowledged(); now != before {
		t.Errorf("%d writes were acknowledged within one zone", now-before)
	}
	s.ctl(t, ctx, exitOK, "group", "relax-zones", stage.Group, "on", "--reason", "zone a is lost")
	l.more(t, ctx, 50)
	l.watch.end(t)
	l.work.Stop()
	l.nothingLost(t, ctx, s.Servers[2:])
}

// neighbourAhead: the primary dies with transactions that only its neighbour has. The neighbour needs no rebuild.
func (s *scene) neighbourAhead(t *testing.T, ctx context.Context, l *loadedScene) {
	for _, i := range []int{2, 3} {
		succeeds(t, s.Agents[i].Pause(ctx), s.Servers[i].Exec(ctx, "STOP SLAVE IO_THREAD"))
	}
	eventually(t, ctx, settled, "the neighbour is ahead", func(ctx context.Context) error {
		waiting, err := s.Servers[0].Row(ctx, "SHOW STATUS LIKE 'Rpl_semi_sync_master_wait_sessions'")
		near, errNear := s.Servers[1].Row(ctx, "SHOW SLAVE STATUS")
		far, errFar := s.Servers[3].Row(ctx, "SHOW SLAVE STATUS")
		succeeds(t, err, errNear, errFar)
		if waiting["Value"] == "0" || near["Gtid_IO_Pos"] == far["Gtid_IO_Pos"] {
			return fmt.Errorf("%s commits wait, and it has %s", waiting["Value"], near["Gtid_IO_Pos"])
		}
		return nil
	})
	killed := time.Now()
	succeeds(t, s.Servers[0].Kill(), s.Agents[2].Resume(), s.Agents[3].Resume())
	has(t, "the failover", fmt.Sprint(l.failsOver(t, ctx, killed, 0).Checks), "caught up from "+s.Servers[1].Addr())
	s.startServer(t, ctx, 0)
	s.recorded(t, ctx, 0, 1)
	s.healthy(t, ctx)
}
