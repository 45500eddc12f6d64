package verify

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/cluster/keeper/internal/eligibility"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// crashedSite has so many recent tables, and needs 1000 s for all. db3 has just crashed.
func crashedSite(t *testing.T, recent int) *site {
	s := newSite(t, 24*time.Hour)
	s.store.Must(&fsm.RaiseFeatureLevel{Level: 20})
	s.locked(func() {
		s.tables = 200
		s.recent = func() (names []string, _ error) {
			for i := range recent {
				names = append(names, fmt.Sprint("shop.t", i))
			}
			return names, nil
		}
	})
	s.crash(2)
	return s
}

func (s *site) crash(started int64) {
	s.locked(func() { s.third = func(b *api.AgentHeartbeatRequest) { b.Started, b.LastCrash = started, started } })
}

func (s *site) answers(f func(api.CompareRequest, *api.CompareAnswer)) {
	s.locked(func() { s.result = f })
}

// demoted lets time pass, and checks whether db3 is still a worse candidate for its crash.
func (s *site) demoted(d time.Duration, want bool) fsm.Verification {
	s.t.Helper()
	time.Sleep(d)
	g := s.group()
	v := fsm.VerificationOf(g.state, g.HostGroup)
	if beat, _ := s.Beat(db3); eligibility.CrashUncompared(v, db3, &beat) != want {
		s.t.Fatalf("want demoted=%v: %+v", want, v)
	}
	return v
}

func TestRecentTablesGoFirstAfterEachCrash(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		s := crashedSite(t, 2)
		s.demoted(7*time.Second, true)
		s.demoted(5*time.Second, false)
		before := s.after(100*time.Second, "crash-uncompared").Run
		s.crash(3)
		s.demoted(10*time.Second, true)
		s.crash(4) // during the last slice of the pass
		s.demoted(10*time.Second, true)
		if r := s.demoted(10*time.Second, false).Run; r.ID != before.ID || r.Tables < before.Tables {
			t.Errorf("the run was %+v, and is %+v", before, r)
		}
		if r := s.after(33 * time.Minute).Run; r.ID == before.ID {
			t.Error("no run over all tables has followed the last crash")
		}
	})
}

func TestANewLeaderResumesAPass(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		s := crashedSite(t, 60)
		s.demoted(250*time.Second, true)
		s.elect()
		s.demoted(40*time.Second, true)
		s.demoted(40*time.Second, false)
	})
}

func TestWhatAPassAccepts(t *testing.T) {
	behind := func(address string) api.CompareAnswer {
		return api.CompareAnswer{Obstacles: []api.CompareObstacle{{Server: address, Kind: api.ObstacleBehind}}}
	}
	for name, c := range map[string]struct {
		answer  api.CompareAnswer
		demoted bool
	}{
		"a difference":            {api.CompareAnswer{Done: true, Differences: []api.DataDifference{{Table: "shop.t0", Sides: [][]string{{db1}, {db2}, {db3}}}}}, true},
		"another server's drift":  {api.CompareAnswer{Done: true, Differences: []api.DataDifference{{Table: "shop.t0", Sides: [][]string{{db1, db3}, {db2}}}}}, false},
		"an uncompared table":     {api.CompareAnswer{Done: true, Uncompared: []api.Uncompared{{Table: "shop.t0"}}}, true},
		"the crashed server lags": {behind(db3), true},
		"another server lags":     {behind(db2), false},
	} {
		t.Run(name, func(t *testing.T) {
			simnet.Bubble(t, func(t *testing.T) {
				s := crashedSite(t, 1)
				s.answers(func(r api.CompareRequest, a *api.CompareAnswer) {
					if r.Recent != nil && slices.Contains(r.Replicas, db2) {
						*a = c.answer
					}
				})
				s.demoted(15*time.Second, c.demoted)
				if r := s.demoted(6*time.Minute, c.demoted).Run; r.Tables == 0 {
					t.Errorf("the run over all tables has not begun: %+v", r)
				}
			})
		})
	}
}

// olderKeepers refuses what needs feature level 20.
type olderKeepers struct{ feature.Store }

func (o olderKeepers) ProposeInTerm(ctx context.Context, term uint64, h fsm.Header, c fsm.Command) (fsm.Result, error) {
	if level, what := fsm.Needs(h, c); level >= 20 {
		return fsm.Result{}, api.Errorf(api.UpgradeFirst, "%s", what)
	}
	return o.Store.ProposeInTerm(ctx, term, h, c)
}

func TestWithoutAPassAllTablesDecide(t *testing.T) {
	for name, change := range map[string]func(*site){
		"unknown tables": func(s *site) { s.recent = func() ([]string, error) { return nil, errors.New("purged") } },
		"older agents":   func(s *site) { s.recent = nil },
		"older keepers":  func(s *site) { s.env.Store = olderKeepers{s.store} },
	} {
		t.Run(name, func(t *testing.T) {
			simnet.Bubble(t, func(t *testing.T) {
				s := crashedSite(t, 1)
				s.resign()
				change(s)
				s.elect()
				s.demoted(990*time.Second, true)
				s.demoted(20*time.Second, false)
			})
		})
	}
}

func TestAFailedRunDelaysNoPass(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		s := crashedSite(t, 1)
		s.answers(func(_ api.CompareRequest, a *api.CompareAnswer) {
			*a = api.CompareAnswer{Obstacles: []api.CompareObstacle{{Server: db1, Kind: api.ObstacleAccount}}}
		})
		failed := s.demoted(time.Minute, true).Run
		if r := s.demoted(2*time.Minute, true).Run; r.ID != failed.ID || r.State != fsm.TaskFailed {
			t.Fatalf("got %+v", r)
		}
		s.answers(nil)
		s.crash(3)
		s.demoted(10*time.Second, false)
	})
}

func TestAnOldTableBarsTheServerAndItsClone(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		s := crashedSite(t, 1)
		s.demoted(10*time.Second, false)
		s.differ([]string{db1, db2}, []string{db3})
		s.after(time.Minute, "replica-drifted", "crash-uncompared")
	})
	d := judge(api.DataDifference{Sides: [][]string{{"a", "b"}, {"c"}}}, "a", nil)
	d = withClones(d, []fsm.Copy{{Address: "earlier", Donor: "c", At: 1}, {Address: "clone", Donor: "c", At: 3}, {Address: "sound", Donor: "b", At: 3}}, fsm.VerifyRun{Started: 2})
	if !slices.Equal(d.Drifted, []string{"c", "clone"}) || d.SideOf("clone") != d.SideOf("c") {
		t.Errorf("got %+v", d)
	}
}
