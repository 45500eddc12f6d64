package verify

import (
	"slices"
	"testing"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/envtest"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

func TestAConversionBarsTheReplicasThatLackItsRows(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		s := newSite(t, 0)
		s.resign()
		var reporting []string
		s.every = func(b *api.AgentHeartbeatRequest) {
			if slices.Contains(reporting, b.Address) {
				b.Findings = []api.Finding{finding.ConvertedRowsMissing.New("it lacks rows")}
			}
		}
		w := s.driver.newWatcher(envtest.Term, "orders")
		for _, reporting = range [][]string{nil, {db3}, {db2, db3}, {db2}, nil} {
			if err := w.noteConversions(t.Context(), w.read()); err != nil || !slices.Equal(s.lacking(), reporting) {
				t.Errorf("%v report it, and %v count as lacking rows: %v", reporting, s.lacking(), err)
			}
			g := w.read()
			if critical := len(noFitReplica(g, w.record)) > 0; critical != (len(reporting) == 2) {
				t.Errorf("%v report it: no-fit-replica is %v", reporting, critical)
			}
		}
	})
}

func TestTheGTIDsOfADumpBarTheReplicasThatLackThem(t *testing.T) {
	const own, former, dump = "aaaaaaaa-0000-0000-0000-000000000000", "bbbbbbbb-0000-0000-0000-000000000000:1-9", "cccccccc-0000-0000-0000-000000000000:1-500"
	simnet.Bubble(t, func(t *testing.T) {
		s := newSite(t, 0)
		s.resign()
		purged, applied, connected, seq := own+":1-99,"+former, map[string]string{db2: former}, map[string]bool{db2: true}, uint64(0)
		s.every = func(b *api.AgentHeartbeatRequest) {
			b.Seq, b.Source, b.Receiving, b.Applied = seq, db1, connected[b.Address], applied[b.Address]
			if b.Address == db1 {
				b.ServerUUID, b.GTIDPurged = own, purged
			}
		}
		w := s.driver.newWatcher(envtest.Term, "orders")
		expect := func(why string, heartbeats int, lacking ...string) {
			t.Helper()
			for range heartbeats {
				g := w.read()
				mysql := *g.HostGroup
				mysql.Flavor, g.HostGroup = fsm.FlavorMySQL, &mysql
				seq++
				if w.noteDump(t.Context(), g) != nil {
					t.Fatal("the record was not stored")
				}
			}
			if !slices.Equal(s.lacking(), lacking) {
				t.Errorf("%s: these lack rows: %v", why, s.lacking())
			}
		}
		expect("an ordinary purge, beside a replica that is away", 9)
		purged, applied[db3], connected[db3] = purged+","+dump, former, true
		expect("heartbeats that may be older than a purge", 2)
		expect("a dump", 1, db2, db3)
		connected[db2] = false
		expect("a replica that can no longer connect", 3, db2, db3)
		applied[db3] += "," + dump
		expect("its agent has added the GTIDs", 3, db2, db3)
		s.store.Must(&fsm.ForgetDrift{Group: "orders", Address: db3})
		expect("a rebuild of one", 3, db2)
		applied[db2], connected[db2] = applied[db3], true
		s.start()
		s.elect()
		time.Sleep(time.Minute)
		s.resign()
		expect("a comparison without a difference", 3)
	})
}
