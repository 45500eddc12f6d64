package rebuilds

import (
	"bytes"
	"context"
	"database/sql"
	"os"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fault"
	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/load"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

// loadedSite is a site with the shortest hung_after, and with clients that write until the test ends.
func loadedSite(t *testing.T, flavor string) (*site, *load.Load) {
	onlyLong(t)
	fleet.Reserve(t, fleet.Machine)
	s := newSite(t, flavor, stage.Config{})
	db, err := s.Open(s.Proxies[0])
	s.must(err)
	t.Cleanup(func() { db.Close() })
	s.must(load.Prepare(t.Context(), db))
	writers := load.Start(t.Context(), load.Config{DBs: []*sql.DB{db}, Connections: 8, Every: 100 * time.Millisecond, Timeout: 30 * time.Second})
	t.Cleanup(writers.Stop)
	return s, writers
}

func (s *site) awaitWrites(writers *load.Load) {
	s.Helper()
	before, _ := writers.Acknowledged()
	s.await("the clients write", func(context.Context) error {
		now, _ := writers.Acknowledged()
		return expect(now > before+50, "%d writes", now-before)
	})
}

func TestDiskStallsCauseNoFailover(t *testing.T)      { diskStalls(t, testkit.FlavorMariaDB) }
func TestMySQLDiskStallsCauseNoFailover(t *testing.T) { diskStalls(t, testkit.FlavorMySQL) }

// diskStalls freezes the volumes of the primary and of its agent for 3 s, again and again.
func diskStalls(t *testing.T, flavor string) {
	const stall = 3 * time.Second
	s, writers := loadedSite(t, flavor)
	server, agent := s.volumes[1], s.volumes[2]
	fences := func() int {
		log, err := os.ReadFile(s.Agents[0].LogPath())
		s.must(err)
		return bytes.Count(log, []byte("no lease allows this server to be writable"))
	}
	atStart := fences()
	for range 8 {
		s.awaitWrites(writers)
		s.must(agent.Break(fault.DiskHung))
		s.must(server.Break(fault.DiskHung))
		<-time.After(stall)
		s.must(server.Heal())
		s.must(agent.Heal())
	}
	writers.Stop()
	if gap := writers.Gap(writers.Span()); gap < stall*9/10 {
		t.Errorf("writes paused for only %v, so the disk did not stall", gap)
	}
	if failures := writers.Failures(writers.Span()); len(failures) > 0 {
		t.Errorf("%d writes failed, the first with %v", len(failures), failures[0].Err)
	}
	if n := fences() - atStart; n > 0 {
		t.Errorf("the primary lost its lease %d times", n)
	}
	s.whole()
}

// TestHungHostDiskFailsOver: the agent's files hang with the server's, so the agent may be unable to report the stall.
func TestHungHostDiskFailsOver(t *testing.T) {
	s, writers := loadedSite(t, testkit.FlavorMariaDB)
	s.awaitWrites(writers)
	s.Servers[0].ExpectEnd() // its agent kills it
	for _, volume := range s.volumes[1:3] {
		s.must(volume.Break(fault.DiskHung))
		defer func() { s.must(volume.Heal()) }()
	}
	hung := time.Now()
	_, err := s.AwaitSuccessor(t.Context(), 0)
	s.must(err)
	t.Logf("another server took over after %v", time.Since(hung))
	s.awaitWrites(writers)
}

// TCP repeats an unanswered packet after about 13 and 26 s. A MariaDB whose replicas return just after the first of these would
// refuse all logins until the second, and be killed.
func TestReplicasReturnFromAPartition(t *testing.T) {
	const primary, partition = 4, 14 * time.Second // the primary's host
	s, writers := loadedSite(t, testkit.FlavorMariaDB)
	cut := map[fault.Pair]fault.Rule{}
	for _, replica := range []int{primary + 1, primary + 2} {
		cut[fault.Pair{From: primary, To: replica}], cut[fault.Pair{From: replica, To: primary}] = fault.Rule{Cut: true}, fault.Rule{Cut: true}
	}
	for range 2 {
		s.awaitWrites(writers)
		s.must(s.Fleet.Net().Set(cut))
		<-time.After(partition)
		s.must(s.Fleet.Net().Set(nil))
		healed := time.Now()
		s.awaitWrites(writers)
		t.Logf("writes went on %v after the partition", time.Since(healed))
		if !s.Servers[0].Running() {
			t.Fatal("the primary was killed")
		}
		s.whole()
	}
}
