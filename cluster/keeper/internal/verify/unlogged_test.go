package verify

import (
	"slices"
	"testing"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/eligibility"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// watchedSite is a site without a schedule, whose servers count their writes. Its fields need the site's lock.
type watchedSite struct {
	*site
	writes        map[string]api.WriteCount
	loaded, large bool   // the table shop.new is only on the primary; shop.large is a suspect
	behind        string // a replica that does not reach the primary's position
	counts, scans int
}

func newWatchedSite(t *testing.T) *watchedSite {
	s := &watchedSite{site: newSite(t, 0), writes: map[string]api.WriteCount{}}
	s.locked(func() {
		s.every = func(b *api.AgentHeartbeatRequest) { b.Written = 1 + s.writes[b.Address].Rows + s.writes[b.Address].DDL }
		s.look = s.answer
	})
	s.after(time.Minute)
	s.spent()
	return s
}

func (s *watchedSite) answer(r api.CompareRequest, a *api.CompareAnswer) {
	if slices.Contains(r.Replicas, s.behind) {
		a.Obstacles = []api.CompareObstacle{{Server: s.behind, Kind: api.ObstacleBehind}}
		return
	}
	a.Done = true
	if r.Unlogged.CountOnly {
		s.counts++
		a.Writes = map[string]api.WriteCount{db1: s.writes[db1], db2: s.writes[db2], db3: s.writes[db3]}
		return
	}
	s.scans++
	if s.loaded {
		a.Differences = []api.DataDifference{{Kind: api.DifferentTable, Table: "shop.new", Sides: [][]string{{db1}, r.Replicas}, Absent: r.Replicas}}
	}
	if s.large {
		a.Unfinished = []string{"shop.large"}
	}
}

func (s *watchedSite) write(ddl, rows uint64, servers ...string) {
	s.locked(func() {
		for _, address := range servers {
			s.writes[address] = api.WriteCount{DDL: s.writes[address].DDL + ddl, Rows: s.writes[address].Rows + rows}
		}
	})
}

func (s *watchedSite) load(present bool) {
	s.locked(func() { s.loaded = present })
	s.write(1, 0, db1)
}

// spent returns the orders since its last call.
func (s *watchedSite) spent() (counts, scans int) {
	s.locked(func() { counts, scans, s.counts, s.scans = s.counts, s.scans, 0, 0 })
	return counts, scans
}

func (s *site) lacking() []string {
	g := s.group()
	return slices.DeleteFunc(g.replicas(), func(address string) bool {
		return eligibility.LackedTable(recordOf(g.state, g.HostGroup), db1, address) == ""
	})
}

func TestALookCostsOnlyWhatTheWritesCallFor(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		s := newWatchedSite(t)
		for _, step := range []struct {
			name          string
			write         func()
			counts, scans int
		}{
			{"an idle fleet", func() {}, 0, 0},
			{"logged writes", func() { s.write(3, 1000, db1, db2, db3); s.write(0, 50, db1) }, 1, 0},
			{"a temporary table", func() { s.write(1, 100, db1) }, 1, 1},
			{"a load without DDL", func() { s.write(0, 3, db1) }, 1, 1},
		} {
			step.write()
			view := s.after(time.Hour)
			if counts, scans := s.spent(); counts != step.counts || scans != step.scans || view.Run != nil {
				t.Errorf("%s: %d counts, %d scans, and the run %+v", step.name, counts, scans, view.Run)
			}
		}
	})
}

func TestAnUnloggedTableBarsTheReplicasUntilItIsDropped(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		s := newWatchedSite(t)
		s.load(true)
		s.after(20*time.Second, "no-fit-replica", "primary-outvoted")
		unlogged := func() int64 { return fsm.VerificationOf(s.store.State(), s.group().HostGroup).Unlogged }
		noticed := unlogged()
		s.elect()
		s.after(time.Hour, "no-fit-replica", "primary-outvoted")
		if noticed == 0 || unlogged() != noticed {
			t.Errorf("the load outdates the backups before %d, and then before %d", noticed, unlogged())
		}
		s.load(false)
		s.after(20 * time.Second)
	})
}

func TestAHandOverLooksAtOnce(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		s := newWatchedSite(t)
		s.write(0, 1, db1, db2, db3)
		s.after(2 * time.Second) // the next look is far off
		s.load(true)
		began := time.Now()
		if ended := s.driver.LookForUnlogged(t.Context(), "orders"); !ended || time.Since(began) > 0 || len(s.lacking()) != 2 {
			t.Errorf("after %v, the look has ended: %v; these lack rows: %v", time.Since(began), ended, s.lacking())
		}
	})
}

func TestALaggingReplicaIsLookedAtLater(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		s := newWatchedSite(t)
		s.locked(func() { s.behind = db3 })
		s.load(true)
		s.after(time.Hour, "data-disputed")
		if !slices.Equal(s.lacking(), []string{db2}) {
			t.Errorf("these lack rows: %v", s.lacking())
		}
		s.locked(func() { s.behind = "" })
		s.after(20*time.Second, "no-fit-replica", "primary-outvoted", "data-disputed")
	})
}

func TestALargeSuspectGetsOneRunAnHour(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		s := newWatchedSite(t)
		s.locked(func() { s.large = true })
		s.write(0, 3, db1)
		first := s.after(time.Minute).Run
		if first == nil || !slices.Equal(first.Only, []string{"shop.large"}) || first.State != fsm.TaskDone {
			t.Fatalf("got %+v", first)
		}
		s.write(0, 3, db1)
		if s.after(30*time.Minute).Run.ID != first.ID || s.after(time.Hour).Run.ID == first.ID {
			t.Error("the second run does not follow after an hour")
		}
	})
}

func TestWhatTheComparisonAfterThePrimarysCrashFindsBarsNobody(t *testing.T) {
	for knownBefore, lacking := range map[bool]int{false: 0, true: 2} {
		simnet.Bubble(t, func(t *testing.T) {
			s := newSite(t, 10*time.Minute)
			if knownBefore {
				s.differ([]string{db1}, []string{db2, db3})
			}
			time.Sleep(15 * time.Minute)
			s.differ([]string{db1}, []string{db2, db3})
			s.locked(func() {
				s.every = func(b *api.AgentHeartbeatRequest) {
					if b.Address == db1 {
						b.Started, b.LastCrash = 9, 9
					}
				}
			})
			time.Sleep(time.Hour) // later runs find the same
			if g := s.group(); len(recordOf(g.state, g.HostGroup).Differences) != 1 || len(s.lacking()) != lacking {
				t.Errorf("known before the crash: %v; these lack rows: %v", knownBefore, s.lacking())
			}
		})
	}
}
