package rebuilds

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

// R36: a site loses power, and no acknowledged row.
func TestPowerCut(t *testing.T) { powerCuts(t, testkit.FlavorMariaDB) }

// R36 on MySQL.
func TestMySQLPowerCut(t *testing.T) {
	fleet.Variant(t, "TestPowerCut")
	testkit.NeedMySQL(t)
	powerCuts(t, testkit.FlavorMySQL)
}

func powerCuts(t *testing.T, flavor string) {
	t.Parallel()
	for _, c := range []struct {
		name string
		long bool
		cfg  stage.Config
		play func(*site)
	}{
		{"primary last, then a clean start", false, stage.Config{}, func(s *site) { s.primaryLast(); s.coldStart() }},
		{"other orders", true, stage.Config{}, (*site).otherOrders},
		{"torn relay logs", true, stage.Config{ServerArgs: []string{"--sync-relay-log=7"}}, (*site).tornRelayLogs},
		{"primary lost", true, stage.Config{}, (*site).primaryLost},
		{"synced relay logs", true, stage.Config{ServerArgs: []string{"--sync-relay-log=1"}}, (*site).syncedRelayLogs},
		{"policy available", true, stage.Config{Switch: []string{"policy: available"}}, (*site).available},
		{"unsynced primary", true, stage.Config{}, (*site).unsyncedPrimary},
	} {
		t.Run(c.name, func(t *testing.T) {
			if c.long {
				onlyLong(t)
			}
			c.play(newSite(t, flavor, c.cfg))
		})
	}
}

const giveUp = "switch start --group orders --failover --policy available --reason lost"

// awaitsPrimary returns once the replicas have reported their positions, and status gives the command.
func (s *site) awaitsPrimary() {
	s.says("went down uncleanly", "switch", "start", "--group", stage.Group, "--failover", "--reason", "test", "--dry-run")
	s.says(giveUp, "status")
}

func (s *site) primaryLast() {
	s.cutWithLag()
	s.powerOn(1, 2)
	s.awaitsPrimary()
	r, err := s.Fleet.Zeroctl(s.Context(), "switch", "start", "--group", stage.Group, "--failover", "--reason", "test")
	s.must(err)
	if r.Code == 0 || !strings.Contains(r.Stdout+r.Stderr, "went down uncleanly") {
		s.Fatalf("a lossless failover: %+v", r)
	}
	s.powerOn(0)
	s.whole()
}

// coldStart stops each agent before its server, so that no agent sees the shutdown.
func (s *site) coldStart() {
	for _, p := range s.processes() {
		s.must(p.Stop(s.Context()))
	}
	s.boot()
	s.powerOn(1, 2)
	s.says("the group's hosts have restarted", "status")
	s.powerOn(0)
	s.whole()
}

func (s *site) otherOrders() {
	s.cutWithLag()
	s.must(fleet.StartAll(s.Context(), s.Servers...)) // without await-start
	s.powerOn()
	s.must(fleet.StartAll(s.Context(), s.Agents...))
	s.whole()
	s.cutWithLag()
	s.powerOn(1)
	s.cut()
	for _, host := range []int{1, 0, 2} {
		s.powerOn(host)
	}
	s.whole()
}

// tornRelayLogs end within an event, as when the kernel has written back only some pages. One of them ends in zeros.
func (s *site) tornRelayLogs() {
	s.cutWithLag()
	for i, replica := range s.Servers[1:] {
		files, err := filepath.Glob(filepath.Join(replica.DataDir(), "*relay*.0*"))
		s.must(err)
		s.must(expect(len(files) > 0, "%s has no relay log", replica.Name()))
		last := files[len(files)-1]
		info, err := os.Stat(last)
		s.must(err)
		s.must(os.Truncate(last, (info.Size()/4096-1)*4096))
		if i == 1 {
			s.must(os.Truncate(last, info.Size()))
		}
	}
	s.powerOn(0, 1, 2)
	s.whole()
	if replica := s.Servers[1]; replica.Flavor() == testkit.FlavorMariaDB {
		if mode, err := replica.Value(s.Context(), "SELECT @@global.slave_parallel_mode"); mode != "optimistic" {
			s.Errorf("slave_parallel_mode is left at %q (%v)", mode, err)
		}
	}
}

// primaryLost also shows which acknowledged rows the cut takes from the replicas: only those since their agents' last sync.
func (s *site) primaryLost() {
	const window = time.Second // ten times the agents' period, for a busy machine
	var synced int
	s.cutDuringLag(func() {
		synced = s.rows
		time.Sleep(window)
		for _, agent := range s.Agents[1:] {
			s.must(agent.Kill())
		}
		s.write(10)
	})
	s.powerOn(1, 2)
	s.awaitsPrimary()
	s.must(s.Zeroctl(s.Context(), nil, strings.Fields(giveUp)...))
	if n := s.count(s.writable()); n < synced || n >= s.rows {
		s.Errorf("the cut has left %d of %d rows, of which %d were synced", n, s.rows, synced)
	}
	s.says("went down uncleanly", "switch", "list", "-o", "json")
	s.write(1)
}

func (s *site) syncedRelayLogs() {
	s.cutWithLag()
	s.powerOn(1, 2)
	if n := s.count(s.writable()); n != s.rows {
		s.Errorf("the new primary has %d of %d acknowledged rows", n, s.rows)
	}
	s.write(1)
}

func (s *site) available() {
	s.cutWithLag()
	s.powerOn(1, 2)
	s.writable()
	s.says("went down uncleanly", "switch", "list", "-o", "json")
	s.write(1)
}

// unsyncedPrimary returns with less than its replicas have applied, while no mark shows that.
func (s *site) unsyncedPrimary() {
	s.must(s.Servers[0].Exec(s.Context(), "SET GLOBAL sync_binlog=0, GLOBAL innodb_flush_log_at_trx_commit=2, GLOBAL innodb_flush_log_at_timeout=600"))
	s.write(20)
	s.must(s.CaughtUp(s.Context(), 0))
	for _, replica := range s.Servers[1:] {
		s.must(replica.Exec(s.Context(), "FLUSH LOCAL ENGINE LOGS"))
	}
	s.cut()
	s.powerOn(1, 2)
	s.must(s.Agents[0].Launch())
	s.awaitStart(0)
	s.must(s.Servers[0].Start(s.Context(), "--sync-binlog=0"))
	primary := s.writable()
	if n := s.count(primary); n != s.rows {
		s.Errorf("%s has opened with %d of %d rows", s.Servers[primary].Name(), n, s.rows)
	}
	s.Log("the primary is", s.Servers[primary].Name())
}
