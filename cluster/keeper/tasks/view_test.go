package tasks

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/stops"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

type change = func(*view)

// night is a group with the primary a, the healthy replicas b and c, and the errant server x.
func night(changes ...change) view {
	v := view{now: time.Unix(1e9, 0), servers: map[string]server{}, group: &fsm.HostGroup{
		Name: "g", Datasources: []string{"a", "b", "c", "x"}, Settings: fsm.Settings{AutoClone: true},
		Recorded: []fsm.Recorded{{Address: "b", State: fsm.ReplicaMember}, {Address: "c", State: fsm.ReplicaMember}},
	}}
	for i, address := range v.group.Datasources {
		follows := v.group.Replica(address) != ""
		v.servers[address] = server{fresh: true, AgentHeartbeatRequest: api.AgentHeartbeatRequest{
			MySQL: api.MySQLStatus{Status: 1}, ServerID: fmt.Sprint(i + 1), Listen: "l", ReadOnly: i > 0, Source: "a", Receiving: follows, Position: "0-1-9", Applied: "0-1-8",
			SemiSync: api.SemiSync{Source: i == 0, Replica: follows}, Tasks: api.AgentTasks{CanClone: true, CanDonate: true, CanBackup: true},
		}}
	}
	on("x", func(s *server) { s.Tasks.Rebuild = "errant" })(&v)
	all(changes...)(&v)
	return v
}

func all(changes ...change) change {
	return func(v *view) {
		for _, c := range changes {
			c(v)
		}
	}
}

// on changes the servers whose letters are given.
func on(letters string, f func(*server)) change {
	return func(v *view) {
		for _, letter := range letters {
			s := v.servers[string(letter)]
			f(&s)
			v.servers[string(letter)] = s
		}
	}
}

// had adds a task that is older than the others.
func had(address, kind, state string, ago time.Duration) change {
	return func(v *view) {
		v.tasks = append(v.tasks, &fsm.Task{
			Key: fsm.TaskKey{Address: address, Kind: kind, ID: "t"}, Donor: "b", Reported: true, Ended: v.now.Add(-ago).UnixNano(), Outcome: fsm.Outcome{State: state, Error: "disk full"},
		})
	}
}

func reports(id, state string) func(*server) {
	return func(s *server) {
		s.Tasks.Reports = append(s.Tasks.Reports, api.TaskReport{ID: id, Kind: api.TaskClone, State: state})
	}
}

func silent(s *server)    { s.fresh = false }
func dead(s *server)      { s.Dead = true }
func maintenance(v *view) { v.group.Maintenance.On = true }
func switching(v *view)   { v.group.OpenSwitch = "g-1" }

// decision wants a server's letter, or a part of a refusal.
type decision struct {
	name   string
	change change
	want   string
}

func decide(t *testing.T, f func(view) (string, error), cases []decision) {
	t.Helper()
	for _, c := range cases {
		got, err := f(night(c.change))
		if refusal := len(c.want) > 1; refusal != (err != nil) || refusal && !strings.Contains(err.Error(), c.want) || !refusal && got != c.want {
			t.Errorf("%s: got %q and %v, want %q", c.name, got, err, c.want)
		}
	}
}

// dataGuards hold at every stage of every clone.
var dataGuards = []decision{
	{"primary", func(v *view) { v.group.Writable = 3 }, "is the primary"},
	{"switch", switching, "is open"},
	{"frozen", func(v *view) { v.group.Frozen = "restored" }, "frozen"},
	{"dead primary", on("a", dead), "last copy"},
	{"silent primary", on("a", silent), "last copy"},
	{"stalled primary", on("a", func(s *server) { s.StalledMS = 1 }), "last copy"},
	{"read-only primary", on("a", func(s *server) { s.ReadOnly = true }), "last copy"},
}

// differ records a difference with sides such as "ab c", where each letter is a server.
func differ(sides string, drifted ...string) change {
	d := fsm.Difference{Table: "app.t", Drifted: drifted}
	for side := range strings.FieldsSeq(sides) {
		d.Sides = append(d.Sides, fsm.Side{Servers: strings.Split(side, "")})
	}
	return func(v *view) { v.compared.Differences = []fsm.Difference{d} }
}

func TestASourceAgreesWithThePrimary(t *testing.T) {
	common := []decision{{"one agrees", differ("ac b"), "c"}, {"the primary has drifted", differ("a bc", "a"), "b"}}
	busy := all(differ("ax bc"), had("a", fsm.TaskBackup, fsm.TaskRunning, 0))
	decide(t, func(v view) (string, error) { return v.backupSource("") }, append(common, decision{"none agrees", differ("a bcx"), "a"}))
	decide(t, func(v view) (string, error) { return v.plan("x", "") }, append(common, decision{"none agrees", differ("a bc x", "x"), "a"}))
	decide(t, func(v view) (string, error) { return v.plan("x", "c") }, []decision{{"named", differ("a bc"), "c"}})
	decide(t, func(v view) (string, error) { return v.planAuto("x") }, append(common, decision{"auto_clone waits", busy, "differs from the primary in app.t"}))
}

func TestPlan(t *testing.T) {
	alone := all(on("bc", dead), on("x", func(s *server) { s.Receiving, s.SemiSync.Replica = true, true }))
	decide(t, func(v view) (string, error) { return v.plan("x", "") }, slices.Concat(dataGuards, []decision{
		{"a replica donates", all(), "b"},
		{"dead recipient in maintenance", all(maintenance, on("x", dead)), "b"},
		{"silent recipient", on("x", silent), "start the agent"},
		{"older agent", on("x", func(s *server) { s.Tasks = api.AgentTasks{} }), "not set up"},
		{"twice", had("x", fsm.TaskClone, fsm.TaskRunning, 0), "one at a time"},
		{"unrecorded clone", on("c", reports("t", api.TaskRunning)), "one at a time"},
		{"unrecorded end", all(had("c", fsm.TaskClone, fsm.TaskRunning, 0), on("c", reports("t", api.TaskDone))), "b"},
		{"last to acknowledge", alone, "so writes wait"},
		{"last to acknowledge, available", all(alone, func(v *view) { v.group.Settings.Policy = fsm.PolicyAvailable }), "a"},
		{"zone", on("cx", func(s *server) { s.Zone = "west" }), "c"},
		{"least lag", on("b", func(s *server) { s.LagMS = 1000 }), "c"},
		{"busy donor", had("b", fsm.TaskBackup, fsm.TaskRunning, 0), "c"},
		{"far behind", on("bc", func(s *server) { s.LagMS = 61_000 }), "a"},
		{"stopped applier", on("bc", func(s *server) { s.LagMS = -1 }), "a"},
		{"delayed", on("bc", func(s *server) { s.DelayS = 1 }), "a"},
		{"damaged", on("bc", func(s *server) { s.Clients = &api.ClientView{Damaged: map[string]string{"shop.t": "1877"}} }), "a"},
		{"local write", on("b", func(s *server) { s.Position = "0-1-9,7-2-1" }), "c"},
		{"former primary", on("b", func(s *server) { s.Position, s.Applied = "0-2-9", "0-2-9" }), "b"},
		{"no donor", on("abc", func(s *server) { s.Listen = "" }), "found no server"},
		{"stuck commits", all(on("bc", dead), on("a", func(s *server) { s.SemiSync.Waiting, s.SemiSync.WaitMS = 1, 1000 })), "would block the copy"},
	}))
	decide(t, func(v view) (string, error) { return v.plan("x", "c") }, []decision{
		{"named", all(), "c"},
		{"named and drifted", on("c", func(s *server) { s.drift = "app.t differs" }), "c: it has drifted (app.t differs)"},
		{"named and unfit", on("c", func(s *server) { s.Unfit = "it is errant" }), "c: it is errant"},
		{"named stranger", func(v *view) { v.group.Datasources = []string{"a", "x"} }, "no server"},
	})
}

func TestPlanOnMySQL(t *testing.T) {
	const own = "aaaaaaaa-0000-0000-0000-000000000000"
	mysql := all(switched(api.FlavorMySQL, remembered), on("abcx", func(s *server) {
		s.ServerVersion, s.Position, s.Applied = "8.4.2", own+":1-9", own+":1-9"
	}), on("x", func(s *server) { s.ServerUUID = own }))
	decide(t, func(v view) (string, error) { return v.plan("x", "c") }, []decision{
		{"another patch", all(mysql, on("c", func(s *server) { s.ServerVersion = "8.4.5" })), "c"},
		{"another series", all(mysql, on("c", func(s *server) { s.ServerVersion = "8.0.40" })), "runs 8.0.40, and the recipient 8.4.2"},
		{"L3 a stale donor", all(mysql, on("c", func(s *server) { s.Applied = own + ":1-8" })), "has not applied " + own + ":9"},
	})
}

func TestPlanAuto(t *testing.T) {
	clones := func(n int, state string, ago time.Duration) change {
		return all(slices.Repeat([]change{had("x", fsm.TaskClone, state, ago)}, n)...)
	}
	unstarted := func(v *view) { v.tasks[0].Reported = false }
	decide(t, func(v view) (string, error) { return v.planAuto("x") }, slices.Concat(dataGuards, []decision{
		{"on", all(), "b"},
		{"off", func(v *view) { v.group.Settings.AutoClone = false }, "is off"},
		{"maintenance", maintenance, "of host group g is paused"},
		{"brake", func(v *view) { v.brake.On = true }, "paused in the whole cluster"},
		{"unsaved", on("x", func(s *server) { s.Tasks.Unsaved = true }), "not saved"},
		{"stopped", on("x", dead), "does not answer"},
		{"delayed", on("x", func(s *server) { s.DelayS = 1 }), "delayed"},
		{"other rows", func(v *view) {
			v.compared.Differences = []fsm.Difference{{Sides: []fsm.Side{{Servers: []string{"a"}}, {Servers: []string{"x"}}}}}
		}, "the only good copy"},
		{"another clone", had("c", fsm.TaskClone, fsm.TaskRunning, 0), "one at a time"},
		{"another clone is lost", all(had("c", fsm.TaskClone, fsm.TaskLost, time.Hour), on("c", silent)), "unknown"},
		{"just failed", clones(1, fsm.TaskFailed, 59*time.Second), "the next starts"},
		{"never began", all(clones(1, fsm.TaskFailed, unstartedPause), unstarted), "c"},
		{"never began again", all(clones(2, fsm.TaskFailed, unstartedPause), unstarted), "the next starts"},
		{"failure not recorded yet", all(clones(1, fsm.TaskRunning, remembered), on("x", reports("t", api.TaskFailed))), "one at a time"},
		{"retry with another donor", clones(1, fsm.TaskFailed, time.Minute), "c"},
		{"breaks again and again", clones(3, fsm.TaskDone, 15*time.Minute), "the next starts"},
		{"MariaDB breaks again after a switch", all(clones(3, fsm.TaskDone, time.Minute), switched("", time.Second)), "the next starts"},
		{"MySQL breaks again after a switch", all(clones(3, fsm.TaskDone, time.Minute), switched(api.FlavorMySQL, time.Second)), "c"},
		{"MySQL breaks again without a switch", all(clones(3, fsm.TaskDone, time.Minute), switched(api.FlavorMySQL, remembered)), "the next starts"},
		{"MySQL failed before a switch", all(clones(3, fsm.TaskFailed, time.Minute), switched(api.FlavorMySQL, time.Second)), "the next starts"},
		{"MySQL has no other replica", all(switched(api.FlavorMySQL, time.Second), on("bc", dead), on("bc", func(s *server) { s.Receiving = false })), "would block the copy"},
		{"the same, and writes go on", all(switched(api.FlavorMySQL, time.Second), on("bc", silent), func(v *view) { v.group.Settings.Policy = fsm.PolicyAvailable }), "a"},
		{"longest pause", clones(16, fsm.TaskFailed, longestPause), "c"},
		{"cancelled", clones(1, fsm.TaskCancelled, 23*time.Hour), "the next starts"},
		{"forgotten", clones(1, fsm.TaskCancelled, remembered), "b"},
	}))
}

// switched gives the group a flavour, and a switch that ended some time ago.
func switched(flavor string, ago time.Duration) func(*view) {
	return func(v *view) { v.group.Flavor, v.group.LastEnd = flavor, v.now.Add(-ago).UnixNano() }
}

func TestMaySwap(t *testing.T) {
	swap := func(auto bool, s fsm.Switch) func(view) (string, error) {
		s.Group = "g"
		return func(v view) (string, error) {
			return "", v.maySwap("x", &fsm.Task{Auto: auto, Committed: 4}, []*fsm.Switch{&s})
		}
	}
	decide(t, swap(false, fsm.Switch{}), dataGuards)
	decide(t, swap(true, fsm.Switch{}), []decision{{"maintenance began", maintenance, "of host group g is paused"}})
	decide(t, swap(false, fsm.Switch{Kind: fsm.KindFailover, Generation: 5}), []decision{{"failover", all(), "clone again"}})
	for _, harmless := range []fsm.Switch{{Kind: fsm.KindPlanned, Generation: 5}, {Kind: fsm.KindFailover, Generation: 4}, {Kind: fsm.KindFailover, Generation: 5, State: fsm.StateRolledBack}} {
		decide(t, swap(false, harmless), []decision{{fmt.Sprint(harmless.Kind, harmless.Generation), maintenance, ""}})
	}
}

func TestElectionDiscardsNoCopy(t *testing.T) {
	for _, unheard := range []string{"a", "x"} {
		if code, _ := api.CodeOf(night(on(unheard, silent)).maySwap("x", nil, nil)); code == api.OK || code == api.TaskRefused {
			t.Errorf("without a heartbeat of %s: %v", unheard, code)
		}
	}
}

func TestBackupSource(t *testing.T) {
	decide(t, func(v view) (string, error) { return v.backupSource("") }, []decision{
		{"a replica", all(), "b"},
		{"switch", switching, "is open"},
		{"no storage", on("abc", func(s *server) { s.Tasks.CanBackup = false }), "without a backup storage"},
	})
}

func TestPermitsExcludeEachOther(t *testing.T) {
	decide(t, func(v view) (string, error) {
		v.claimed = []stops.Job{{Work: stops.Clone, Address: "c", ID: "t"}}
		return "", v.mayBegin("x")
	}, []decision{
		{"at once", all(), "one at a time"},
		{"reported", on("c", reports("t", api.TaskFailed)), ""},
	})
}

func TestNeed(t *testing.T) {
	for _, c := range []decision{
		{"applied", all(), "0-1-8"}, {"silent", on("b", silent), ""}, {"dead", on("b", dead), ""},
		{"empty", on("b", func(s *server) { s.Applied = "" }), ""}, {"under clone", on("b", reports("t", api.TaskRunning)), ""},
	} {
		if got := night(c.change).need("b"); got.Position != c.want || (got.Unknown != "") != (c.want == "") {
			t.Errorf("%s: %+v", c.name, got)
		}
	}
}

func TestNews(t *testing.T) {
	v := night(had("x", fsm.TaskClone, fsm.TaskRunning, 0))
	on("x", reports("t", api.TaskFailed))(&v) // an earlier run of the same id
	all(on("x", reports("t", api.TaskRunning)), on("b", reports("", api.TaskDone)), on("b", reports("t", "of a newer agent")))(&v)
	if news := v.news(); len(news) > 0 {
		t.Errorf("%+v would enter the log", news[0])
	}
	for i := range 20 {
		on("c", reports(fmt.Sprint(i), api.TaskDone))(&v)
	}
	if news := v.news(); len(news) != api.ReportedOutcomes+1 || news[len(news)-1].Key.ID != "19" {
		t.Errorf("%d of 20 reports would enter the log", len(news))
	}
}

func TestLost(t *testing.T) {
	running := had("x", fsm.TaskClone, fsm.TaskRunning, 0)
	quiet := slices.Repeat([]view{night(running)}, lostRounds-1)
	var s silences
	for i, v := range slices.Concat(quiet, []view{night(running, on("x", reports("t", api.TaskRunning)))}, quiet) {
		if len(s.lost([]view{v})) > 0 {
			t.Fatalf("lost in round %d", i)
		}
	}
	if len(s.lost(quiet[:1])) != 1 {
		t.Error("never lost")
	}
}

func TestProblems(t *testing.T) {
	failed, old := had("b", fsm.TaskBackup, fsm.TaskFailed, 0), had("b", fsm.TaskBackup, fsm.TaskDone, missed)
	bare := func(s *server) { s.Tasks.CanBackup = false }
	for _, c := range []decision{
		{"no agent has its storage", all(had("b", fsm.TaskBackup, fsm.TaskDone, 0), on("abcx", bare)), "has no backup repository now"},
		{"a rebuilt site", all(had("b", fsm.TaskBackup, fsm.TaskDone, 0), on("abcx", bare), func(v *view) {
			v.group.Committed, v.group.Thawed = 7, "by an operator in generation 7, primary a"
		}), "auto_clone is starting"},
		{"backups ended long ago", all(old, on("abcx", bare)), "auto_clone is starting"},
		{"only the primary's agent lacks it", all(old, on("a", bare)), "has no backup repository now"},
		{"off", func(v *view) { v.group.Settings.AutoClone = false }, "run `zeroctl clone start x --force`"},
		{"held", maintenance, "auto_clone waits: automatic failover of host group g is paused"},
		{"failed", had("x", fsm.TaskClone, fsm.TaskFailed, 0), "error: disk full"},
		{"running", on("x", reports("t", api.TaskRunning)), "shows the progress"},
		{"backup failed", failed, "on b: disk full"},
		{"backup repeated", all(had("c", fsm.TaskBackup, fsm.TaskDone, 0), failed), "auto_clone is starting"},
	} {
		if got := strings.Join(finding.Problems(night(c.change).findings()), "\n"); !strings.HasSuffix(got, c.want) {
			t.Errorf("%s: %s", c.name, got)
		}
	}
}

func TestFilteredLogOfThePrimaryIsAFinding(t *testing.T) {
	v := night(on("a", func(s *server) { s.Clients = &api.ClientView{Filters: map[string]string{"binlog_ignore_db": "side"}} }))
	if got := fmt.Sprint(v.findings()); !strings.Contains(got, "backup-filtered") || !strings.Contains(got, "binlog_ignore_db=side") {
		t.Error(got)
	}
}

func TestAutomaticRebuildLeavesANote(t *testing.T) {
	v := night(had("b", fsm.TaskClone, fsm.TaskDone, 0))
	clone := v.history("b", fsm.TaskClone)[0]
	for _, c := range []struct {
		auto, noted bool
		age         time.Duration
	}{{true, true, time.Hour}, {false, false, time.Hour}, {true, false, rebuiltLately}} {
		clone.Auto, clone.Ended = c.auto, v.now.Add(-c.age).UnixNano()
		if got := fmt.Sprint(v.findings()); strings.Contains(got, "rebuild-done") != c.noted {
			t.Errorf("%+v: %s", c, got)
		}
	}
}

func TestARewindPlansToRebuildADriftedReplica(t *testing.T) {
	v := night(all())
	v.compared.Differences = []fsm.Difference{{Sides: []fsm.Side{{Servers: []string{"a", "c"}}, {Servers: []string{"b"}}}}}
	if err := v.rebuildable("b"); err != nil {
		t.Errorf("the plan would say that it stays out: %v", err)
	}
}

func TestReplacedAccountsAreNotCloned(t *testing.T) {
	replaced := func(s *server) {
		s.Rehearsal = &api.Rehearsal{Findings: []api.Finding{finding.AccountsReplaced.New("by a dump")}}
	}
	if _, err := night(on("abcx", replaced)).donor("x", ""); err == nil || !strings.Contains(err.Error(), "zeroctl repair accounts g") {
		t.Errorf("before the repair: %v", err)
	}
	if donor, err := night(on("bcx", replaced)).donor("x", ""); donor != "a" {
		t.Errorf("the repair has reached only the primary: donor %q, %v", donor, err)
	}
}
