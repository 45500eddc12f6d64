package verify

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/cluster/keeper/internal/envtest"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

var db1, db2, db3 = envtest.Servers[0], envtest.Servers[1], envtest.Servers[2]

// site is a leader with agents that compare one table in each slice. A cursor's length counts the tables.
type site struct {
	feature.Agents
	t      *testing.T
	env    *feature.Env
	store  *envtest.Store
	driver *Driver
	resign func()

	mu     sync.Mutex
	tables int
	orders int
	boots  int64                                        // of all servers
	third  func(*api.AgentHeartbeatRequest)             // changes the heartbeat of db3; without an address it is silent
	result func(api.CompareRequest, *api.CompareAnswer) // changes a slice's answer
	every  func(*api.AgentHeartbeatRequest)             // changes each heartbeat
	look   func(api.CompareRequest, *api.CompareAnswer) // answers a look for unlogged writes
	recent func() ([]string, error)                     // answers RecentTablesFetch; nil: the agents are too old
}

func newSite(t *testing.T, every time.Duration) *site {
	s := &site{t: t, tables: 2, resign: func() {}}
	s.env, s.store = envtest.New(t)
	s.env.Agents = s
	s.store.Must(&fsm.RaiseFeatureLevel{Level: fsm.FeatureLevel()})
	s.store.Must(&fsm.PublishConfig{Cluster: "shop", ConfigID: "1.0.1", Previous: "1.0.0", Content: []byte("new"), Groups: []fsm.GroupSpec{
		{Name: "orders", Datasources: envtest.Servers, Settings: fsm.Settings{VerifyEvery: int64(every)}},
	}})
	s.elect()
	t.Cleanup(func() { s.resign() })
	return s
}

func (s *site) elect() {
	s.resign()
	ctx, cancel := context.WithCancel(s.t.Context())
	var leader sync.WaitGroup
	driver := New(s.env)
	leader.Go(func() { driver.Lead(ctx, envtest.Term) })
	s.driver, s.resign = driver, func() { cancel(); leader.Wait() }
}

func (s *site) locked(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

func (s *site) Beat(address string) (api.AgentHeartbeatRequest, bool) {
	beat := api.AgentHeartbeatRequest{Address: address, MySQL: api.MySQLStatus{Status: 1}, Receiving: true, Started: 1, Tasks: api.AgentTasks{CanCompare: true}}
	s.locked(func() {
		beat.Started += s.boots
		beat.Tasks.CanCompareRecent = s.recent != nil
		if s.every != nil {
			s.every(&beat)
		}
		if address == db3 && s.third != nil {
			s.third(&beat)
		}
	})
	return beat, beat.Address != ""
}

func (s *site) Order(ctx context.Context, _, _ string, body, answer any) (err error) {
	if a, ok := answer.(*api.RecentTables); ok {
		s.locked(func() { a.Tables, err = s.recent() })
		return err
	}
	r, a := body.(api.CompareRequest), answer.(*api.CompareAnswer)
	if r.Unlogged != nil {
		s.locked(func() { s.look(r, a) })
		return nil
	}
	if !wait.Sleep(ctx, slice) {
		return ctx.Err()
	}
	s.locked(func() {
		s.orders++
		*a = api.CompareAnswer{Cursor: r.Cursor + "x", Tables: len(r.Cursor) + 1, Done: len(r.Cursor)+1 == s.tables || r.Nontransactional}
		if r.Recent != nil {
			a.Done = a.Tables >= len(r.Recent.Tables)
		}
		if s.result != nil {
			s.result(r, a)
		}
	})
	return nil
}

func (s *site) group() group {
	state := s.store.State()
	return group{state.Group("orders"), state, s}
}

func (s *site) start(only ...string) {
	s.store.Must(&fsm.StartVerify{Group: "orders", Run: fsm.VerifyRun{Only: only, Servers: s.group().starts()}})
}

// after lets time pass, and checks the kinds of the findings.
func (s *site) after(d time.Duration, kinds ...string) *api.Verification {
	s.t.Helper()
	time.Sleep(d)
	g := s.group()
	found := Findings(s, g.state, g.HostGroup, time.Now())
	if !slices.EqualFunc(found, kinds, func(f api.Finding, kind string) bool { return f.Kind == kind && !strings.Contains(f.Text, "%!") }) {
		s.t.Fatalf("got the findings %+v, want %v", found, kinds)
	}
	if public := fmt.Sprint(found, s.driver.View(g.state, g.HostGroup)); strings.Contains(public, "key-") {
		s.t.Fatalf("a viewer sees a key: %s", public)
	}
	return s.driver.view(g.state, g.HostGroup, true)
}

func (s *site) differ(sides ...[]string) {
	s.locked(func() {
		s.result = func(r api.CompareRequest, a *api.CompareAnswer) {
			if key := fmt.Sprint("key-", a.Tables); len(r.Replicas) == 2 {
				a.Differences = []api.DataDifference{{Kind: api.DifferentRows, Table: "shop.orders", From: key, To: key, Sides: sides}}
			}
		}
	})
}

func TestANewLeaderResumes(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		s := newSite(t, 0)
		s.locked(func() { s.tables = 100 })
		s.differ([]string{db1, db2}, []string{db3})
		s.start()
		first := s.store.State().Index()
		if v := s.after(252*time.Second, "replica-drifted"); v.Run.Tables != 50 {
			t.Errorf("the progress is %+v", v.Run)
		}
		s.elect()
		v := s.after(10*time.Minute, "replica-drifted")
		s.resign()
		if entries := s.store.State().Index() - first; v.Run.State != api.TaskDone || s.orders > 112 || entries > 12 {
			t.Errorf("%+v took %d orders and %d log entries", v.Run, s.orders, entries)
		}
		if d := v.Differences; len(d) != 1 || d[0].From != "key-1" || d[0].To != "key-100" {
			t.Errorf("got %+v", d)
		}
	})
}

func TestOnlyAMajorityWithThePrimaryDrifts(t *testing.T) {
	for kind, sides := range map[string][][]string{"primary-outvoted": {{db1}, {db2, db3}}, "data-disputed": {{db1}, {db2}, {db3}}} {
		simnet.Bubble(t, func(t *testing.T) {
			s := newSite(t, 0)
			s.differ(sides...)
			s.start()
			if v := s.after(time.Minute, "no-fit-replica", kind); v.Summary.Result != api.VerifyDiffers || len(v.Differences[0].Drifted) > 0 {
				t.Errorf("got %+v", v)
			}
		})
	}
}

func TestASliceFromBeforeARebuildBarsNothing(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		s := newSite(t, 0)
		s.differ([]string{db1, db2}, []string{db3})
		s.start()
		s.after(slice + lookEvery/2)
		s.store.Must(&fsm.ForgetDrift{Group: "orders", Address: db3})
		s.after(time.Minute, "verify-incomplete")
	})
}

func TestServersThatAreLeftOutAreNamed(t *testing.T) {
	type beat = api.AgentHeartbeatRequest
	for reason, change := range map[string]func(*beat){
		"delayed":            func(b *beat) { b.DelayS = 60 },
		"filtered":           func(b *beat) { b.Clients = &api.ClientView{Filters: map[string]string{"replicate_do_db": "x"}} },
		"silent":             func(b *beat) { *b = beat{} },
		"too old":            func(b *beat) { b.Tasks.CanCompare = false },
		"does not replicate": func(b *beat) { b.Receiving = false },
		"maintenance":        nil,
		"lags":               nil,
	} {
		simnet.Bubble(t, func(t *testing.T) {
			s := newSite(t, 0)
			s.store.Must(&fsm.SetHandsOff{Group: "orders", Address: db3, On: reason == "maintenance", By: "me", Reason: "disks"})
			s.locked(func() {
				s.third, s.result = change, func(r api.CompareRequest, a *api.CompareAnswer) {
					if slices.Contains(r.Replicas, db3) {
						*a = api.CompareAnswer{Cursor: r.Cursor, Obstacles: []api.CompareObstacle{{Server: db3, Kind: api.ObstacleBehind, Reason: "it lags"}}}
					}
				}
			})
			s.start()
			v := s.after(behindPatience+time.Minute, "verify-incomplete")
			if v.Summary.Result != api.VerifyIncomplete || len(v.Run.Servers) != 2 || !strings.Contains(v.Run.Skipped[0].Reason, reason) {
				t.Errorf("%s: %+v", reason, v.Run)
			}
		})
	}
}

func TestSchedule(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		s := newSite(t, 70*time.Minute)
		if v := s.after(59 * time.Minute); v.Run != nil {
			t.Fatalf("a new group is compared at once: %+v", v.Run)
		}
		first := s.after(2 * time.Minute)
		if first.Summary.Result != api.VerifyEqual || first.Next.Sub(first.Run.Ended) != 70*time.Minute {
			t.Fatalf("got %+v", first)
		}
	})
}

func TestScheduledRunsThatGoWrong(t *testing.T) {
	for kind, patience := range map[string]time.Duration{api.ObstacleAccount: 0, api.ObstacleUnreachable: runPatience} {
		simnet.Bubble(t, func(t *testing.T) {
			s := newSite(t, time.Minute)
			s.locked(func() {
				s.result = func(_ api.CompareRequest, a *api.CompareAnswer) {
					*a = api.CompareAnswer{Obstacles: []api.CompareObstacle{{Server: db1, Kind: kind}}}
				}
			})
			s.after(patience + 50*time.Second)
			s.after(time.Minute, "verify-failed")
			s.locked(func() { s.result = nil })
			s.after(2 * time.Minute)
		})
	}
	simnet.Bubble(t, func(t *testing.T) {
		s := newSite(t, 5*time.Minute)
		s.locked(func() { s.third = func(b *api.AgentHeartbeatRequest) { b.Receiving = false } })
		s.after(time.Hour, "verify-incomplete")
		s.after(15*time.Minute, "verify-overdue", "verify-incomplete")
	})
}

func TestARunThatLostItsReplicasToRebuildsIsRepeatedAtOnce(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		s := newSite(t, 24*time.Hour)
		s.locked(func() { s.tables = int(5 * time.Minute / slice) })
		first := s.after(longestDelay + time.Minute)
		s.store.Must(&fsm.ForgetDrift{Group: "orders", Address: db2})
		s.store.Must(&fsm.ForgetDrift{Group: "orders", Address: db3})
		if v := s.after(10 * time.Minute); v.Run.ID == first.Run.ID || v.Summary.Result != api.VerifyEqual {
			t.Errorf("got %+v", v.Run)
		}
	})
}

func TestTablesWithoutTransactionsAreComparedAfterARestart(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		s := newSite(t, 24*time.Hour)
		s.locked(func() {
			s.result = func(_ api.CompareRequest, a *api.CompareAnswer) { a.Nontransactional = []string{"shop.log"} }
		})
		last := func() *api.VerifyRun { return s.after(time.Minute, "nontransactional-tables").Run }
		first := last()
		s.elect()
		if last().ID != first.ID {
			t.Error("they were compared again without a restart")
		}
		s.locked(func() { s.third = func(b *api.AgentHeartbeatRequest) { b.Started++ } })
		if r := last(); r.ID == first.ID || !r.Nontransactional || r.State != api.TaskDone {
			t.Errorf("after a restart: %+v", r)
		}
	})
}

func TestTablesWithoutTransactionsAreListedEveryHour(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		s := newSite(t, 24*time.Hour)
		run := s.after(90 * time.Minute).Run.ID
		s.locked(func() {
			s.result = func(_ api.CompareRequest, a *api.CompareAnswer) { a.Nontransactional = []string{"shop.log"} }
		})
		s.after(listEvery, "nontransactional-tables")
		s.locked(func() { s.result = nil })
		if r := s.after(listEvery).Run; r.ID != run {
			t.Errorf("the list has started a run: %+v", r)
		}
	})
}

func TestACrashAfterACancelSaysWhenItIsCompared(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		s := newSite(t, 24*time.Hour)
		s.locked(func() { s.tables, s.third = 100, func(b *api.AgentHeartbeatRequest) { b.ServerCrashed = true } })
		s.after(10*time.Second, "crash-uncompared")
		s.store.Must(&fsm.CancelVerify{Group: "orders", By: "a test"})
		next := time.Now().Add(time.Hour).UTC().Format(time.RFC3339)
		s.after(59*time.Minute, "crash-uncompared")
		g := s.group()
		if remedy := Findings(s, g.state, g.HostGroup, time.Now())[0].Remedy; !strings.Contains(remedy, next) {
			t.Errorf("the remedy %q lacks %s", remedy, next)
		}
		s.after(time.Hour)
	})
}

func TestARestartedPrimaryIsComparedOnce(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		s := newSite(t, 24*time.Hour)
		s.after(time.Minute)
		s.locked(func() { s.third = func(b *api.AgentHeartbeatRequest) { b.Started++ } })
		if r := s.after(time.Minute).Run; r != nil {
			t.Fatalf("after a replica's restart: %+v", r)
		}
		s.locked(func() { s.boots++ })
		r := s.after(time.Minute).Run
		if r == nil || r.Nontransactional || r.State != api.TaskDone || s.after(time.Minute).Run.ID != r.ID {
			t.Errorf("after a restart of all servers: %+v", r)
		}
	})
}

func TestACrashedReplicaIsComparedOnce(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		s := newSite(t, 24*time.Hour)
		last, waits := s.after(61*time.Minute).Run.ID, []string{"crash-uncompared"}
		for _, step := range []struct {
			what     string
			started  int64
			crashed  bool
			last     int64
			findings []string
			lag      time.Duration
			compared bool
		}{
			{what: "the agent has not read the binary log yet", started: 2},
			{what: "far behind", started: 2, crashed: true, lag: time.Hour, findings: waits},
			{what: "caught up", started: 2, crashed: true, compared: true},
			{what: "the same process", started: 2, crashed: true},
			{what: "another crash", started: 3, crashed: true, compared: true},
			{what: "a clean restart", started: 4, last: 3},
			{what: "a crash and a clean restart, far behind", started: 6, last: 5, lag: time.Hour, findings: waits},
			{what: "caught up again", started: 6, last: 5, compared: true},
			{what: "a clean restart after that", started: 7, last: 5},
			{what: "a crash after the clock was set back", started: 2, last: 2, compared: true},
			{what: "a clean restart after it was set back again", started: 1, last: 2},
		} {
			s.locked(func() {
				s.third = func(b *api.AgentHeartbeatRequest) {
					b.Started, b.ServerCrashed, b.LastCrash, b.LagMS = step.started, step.crashed, step.last, step.lag.Milliseconds()
				}
			})
			s.elect()
			r := s.after(time.Minute, step.findings...).Run
			if (r.ID != last) != step.compared || r.Nontransactional || r.State != api.TaskDone {
				t.Errorf("%s: the run was %s, and is %+v", step.what, last, r)
			}
			last = r.ID
		}
	})
}

func TestACrashedReplicaThatWasLeftOutIsComparedAnHourLater(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		s := newSite(t, 24*time.Hour)
		s.locked(func() { s.third = func(b *api.AgentHeartbeatRequest) { b.ServerCrashed, b.Receiving = true, false } })
		s.start()
		s.after(time.Minute, "verify-incomplete")
		s.locked(func() { s.third = func(b *api.AgentHeartbeatRequest) { b.ServerCrashed = true } })
		s.after(58*time.Minute, "verify-incomplete")
		if v := s.after(3 * time.Minute); v.Summary.Result != api.VerifyEqual {
			t.Errorf("got %+v", v)
		}
	})
}

func TestAComparedCrashStartsNoFurtherRun(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		s := newSite(t, 24*time.Hour)
		receiving := true
		s.locked(func() {
			s.third = func(b *api.AgentHeartbeatRequest) { b.LastCrash, b.Receiving = b.Started, receiving }
		})
		s.after(time.Minute)
		s.locked(func() { receiving = false })
		s.start()
		leftOut := s.after(time.Minute, "verify-incomplete").Run.ID
		s.locked(func() { receiving = true })
		if r := s.after(2*time.Hour, "verify-incomplete").Run; r.ID != leftOut {
			t.Errorf("another run followed the one that left the replica out: %+v", r)
		}
	})
}

func driftedSite(t *testing.T) *site {
	s := newSite(t, 0)
	s.differ([]string{db1, db2}, []string{db3})
	s.start()
	s.after(time.Minute, "replica-drifted")
	return s
}

func TestEveryServerThatDiffersIsNamed(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		s := driftedSite(t)
		s.differ([]string{db1}, []string{db2}, []string{db3})
		s.start("shop.orders")
		d, g := s.after(time.Minute, "no-fit-replica", "replica-drifted", "data-disputed").Differences, s.group()
		if f := Findings(s, g.state, g.HostGroup, time.Now())[2]; len(d) != 1 || !strings.Contains(d[0].Verdict, db2) || !strings.Contains(f.Text, db2) {
			t.Errorf("got %+v and %+v", d, f)
		}
		s.store.Must(&fsm.SetHandsOff{Group: "orders", Address: db2, On: true, By: "me", Reason: "disks"})
		s.locked(func() {
			s.result = func(_ api.CompareRequest, a *api.CompareAnswer) {
				a.Differences = []api.DataDifference{{Kind: d[0].Kind, Table: d[0].Table, From: d[0].From, To: d[0].To, Sides: [][]string{{db1}, {db3}}}}
			}
		})
		s.start("shop.orders")
		if again := s.after(time.Minute, "no-fit-replica", "replica-drifted", "data-disputed").Differences; len(again) != 1 {
			t.Errorf("shown twice: %+v", again)
		}
	})
}

func TestADriftedPrimary(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		s := driftedSite(t)
		promoted := *s.group().HostGroup
		promoted.Writable = 2
		if f := Findings(s, s.store.State(), &promoted, time.Now()); len(f) != 1 || f[0].Kind != "primary-drifted" || f[0].Subject != db3 {
			t.Errorf("got %+v", f)
		}
	})
}

func TestOnlyAFullRunEndsDrift(t *testing.T) {
	for outcome, standing := range map[string]string{"mended": "", "renamed": "shop.old", "cancelled": "shop.orders"} {
		simnet.Bubble(t, func(t *testing.T) {
			s := driftedSite(t)
			s.locked(func() {
				s.result = func(r api.CompareRequest, a *api.CompareAnswer) {
					if outcome == "renamed" && len(r.Only) == 0 {
						a.Differences = []api.DataDifference{{Kind: api.DifferentRows, Table: "shop.old", Sides: [][]string{{db1, db2}, {db3}}}}
					}
				}
			})
			s.start("shop.orders")
			if v := s.after(3*slice, "replica-drifted"); !v.Summary.Running || len(v.Run.Only) > 0 || !strings.Contains(v.Differences[0].Verdict, "renamed") {
				t.Fatalf("got %+v", v)
			}
			if outcome == "cancelled" {
				s.store.Must(&fsm.CancelVerify{Group: "orders", By: "me"})
			}
			if standing == "" {
				s.after(time.Minute)
			} else if d := s.after(time.Minute, "replica-drifted").Differences; len(d) != 1 || d[0].Table != standing {
				t.Errorf("%s: %+v", outcome, d)
			}
		})
	}
}

func TestWhatANarrowedRunLeavesOutStaysKnown(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		s := newSite(t, 0)
		s.start()
		s.after(time.Minute)
		s.locked(func() {
			s.result = func(_ api.CompareRequest, a *api.CompareAnswer) { a.Uncompared = []api.Uncompared{{Table: "shop.log"}} }
		})
		for _, only := range []string{"shop", "shop.orders"} {
			s.start(only)
			if v := s.after(time.Minute, "verify-incomplete"); v.Summary.Result != api.VerifyIncomplete {
				t.Errorf("after %s: %+v", only, v.Summary)
			}
			s.locked(func() { s.result = nil })
		}
		s.start("shop.log")
		s.after(time.Minute)
	})
}
