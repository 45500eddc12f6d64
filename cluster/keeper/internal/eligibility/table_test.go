package eligibility

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// sound is the healthy semi-sync replica b of the primary a.
func sound(changes ...func(*Server)) *Server {
	report := func(id, role string) Report {
		return Report{Heard: true, Fresh: true, AgentHeartbeatRequest: api.AgentHeartbeatRequest{
			MySQL: api.MySQLStatus{Status: 1}, KnowsFlavor: true, ServerID: id, Role: role, ServerVersion: "11.4.2", Position: "0-1-9",
			Clients: &api.ClientView{Settings: map[string]string{"sql_mode": "", "init_connect": "", "lower_case_table_names": "0"}, Filters: map[string]string{}},
		}}
	}
	s := &Server{
		Address: "b", Report: report("2", "replica"), Primary: report("1", "primary"), PrimaryHad: "0-1-9", StallLimit: time.Second,
		Group:    &fsm.HostGroup{Datasources: []string{"a", "b"}, Recorded: []fsm.Recorded{{Address: "b", State: fsm.ReplicaMember}}},
		Settings: fsm.Settings{SafeLag: int64(time.Second)},
	}
	s.ReadOnly, s.Source, s.Receiving, s.Received, s.Applied = true, "a", true, "0-1-9", "0-1-9"
	for _, change := range changes {
		change(s)
	}
	return s
}

func apart(why string) func(*Server) {
	return func(s *Server) { s.Apart, s.Group.Recorded = why, nil }
}

// causes makes each condition hold.
var causes = map[*Condition]func(*Server){
	inMaintenance: apart(fsm.ApartHandsOff),
	abandoned:     apart(fsm.ApartAbandoned),
	agentSilent:   func(s *Server) { s.Fresh = false },
	oldAgent:      func(s *Server) { s.KnowsFlavor = false },
	knowsNoSites:  func(s *Server) { s.Group.Site.Role = fsm.SiteStandby },
	Stopping:      func(s *Server) { s.Stopping = "1" },
	empty:         func(s *Server) { s.Empty = true },
	Filtered:      func(s *Server) { s.Clients.Filters["binlog_ignore_db"] = "secret" },
	Drifted:       func(s *Server) { s.Drift = "secret.t differs" },
	LacksRows: func(s *Server) {
		s.Compared.Differences = []fsm.Difference{{Kind: api.DifferentRows, Table: "secret.t", Sides: []fsm.Side{{Servers: []string{"a"}}, {Servers: []string{"b"}}}}}
	},
	errantWrites:    func(s *Server) { s.Position = "0-1-9,5-2-1" },
	failedAsPrimary: func(s *Server) { s.Uncompared = true },
	DisputedRows: func(s *Server) {
		s.Compared.Differences = []fsm.Difference{{Table: "secret.t", Sides: []fsm.Side{{Servers: []string{"a"}}, {Servers: []string{"b"}}}}}
	},
	unfit:        func(s *Server) { s.Unfit = "it cannot apply secret.t" },
	needsRebuild: func(s *Server) { s.Tasks.Rebuild = "it lacks secret.t" },
	down:         func(s *Server) { s.Dead = true },
	unresponsive: func(s *Server) { s.HungMS = 1 },
	Stalled:      func(s *Server) { s.StalledMS = 1001 },
	stalledInFailover: func(s *Server) {
		s.StalledMS = 1001
		s.Stopped(api.AgentState{}, s.Received, s.Applied)
	},
	Observer:          apart(fsm.ApartObserver),
	delayedObserver:   func(s *Server) { s.Apart, s.DelayS = fsm.ApartObserver, 1 },
	zoneUnknown:       apart(fsm.ApartZone),
	dropsTransactions: func(s *Server) { s.IgnoresSource = true },
	notFollowing:      func(s *Server) { s.Source = "c" },
	missedSwitch:      func(s *Server) { s.Group.Committed++ },
	writable:          func(s *Server) { s.ReadOnly = false },
	NotMember:         func(s *Server) { s.Group.Recorded[0].State = fsm.ReplicaJoining },
	awaitsMembership:  apart(""),
	InNever:           func(s *Server) { s.Settings.Never = []string{"b"} },
	OwnFilters:        func(s *Server) { s.Clients.Filters["replicate_ignore_db"] = "secret" },
	primaryUnknown:    func(s *Server) { s.Primary.Fresh = false },
	primaryFilters:    func(s *Server) { s.Primary.Clients.Filters["binlog_do_db"] = "secret" },
	primaryClosed:     func(s *Server) { s.Primary.ReadOnly = true },
	LeftBehind:        func(s *Server) { s.Group.Degraded = fsm.Degraded{Since: 1, Alone: true} },
	degraded:          func(s *Server) { s.Group.Degraded.Since = 1 },
	catchingUp:        func(s *Server) { s.PrimaryHad = "0-1-10" },
	aheadOfPrimary:    func(s *Server) { s.Position = "0-2-10" },
	settingsUnknown:   func(s *Server) { s.Clients = nil },
	otherAnswers:      func(s *Server) { s.Clients.Settings["init_connect"] = "CALL secret()" },
	harmfulDifference: func(s *Server) { s.Clients.Settings["lower_case_table_names"] = "1" },
	unreached: func(s *Server) {
		users := &api.UserLogins{Refused: map[string]map[string]string{"b": {"secret": "ERROR 1045"}}}
		s.Probes = func() []Probe { return []Probe{{Proxy: "p1", Probe: api.Probe{Users: users}}} }
	},
	refusesProxies: func(s *Server) {
		probe := api.Probe{Failures: 3, NoLogin: map[string]string{"b": "secret"}}
		s.Probes = func() []Probe { return []Probe{{"p1", probe}, {Proxy: "p2"}} }
	},
	awaitsRetry:      func(s *Server) { s.AwaitsRetry = true },
	UnfitForClients:  func(s *Server) { s.Clients.Settings["sql_mode"] = "ANSI" },
	olderSeries:      func(s *Server) { s.ServerVersion = "10.11.9" },
	Lagging:          func(s *Server) { s.LastLagMS, s.Applied = 2000, "0-1-1" },
	lacksMemoryRows:  func(s *Server) { s.Findings = []api.Finding{{Kind: "memory-rows-missing"}} },
	Crashed:          func(s *Server) { s.LastCrash, s.Compared.Scheduled = 5, 1 },
	damagedTables:    func(s *Server) { s.Clients.Damaged = map[string]string{"secret.t": "1877"} },
	localWrite:       func(s *Server) { s.Position = "0-2-9" },
	delayed:          func(s *Server) { s.DelayS = 1 },
	farBehind:        func(s *Server) { s.LagMS = 61_000 },
	alarmed:          func(s *Server) { s.Alarm = "secret" },
	restartedPrimary: func(s *Server) { s.Address, s.Restart = "a", new(api.Restart) },
	isPrimary:        func(s *Server) { s.Address = "a" },
}

func TestEveryCell(t *testing.T) {
	for i, row := range table {
		c := row.condition
		if slices.Contains(row.effects[:], 0) {
			t.Errorf("%q has an empty cell: say what it means for every duty", c.summary)
		}
		if (Reason{Condition: c}).row() != i {
			t.Errorf("%q has two rows", c.summary)
		}
		if c.holds == nil {
			continue
		}
		if causes[c] == nil {
			t.Fatalf("%q has no case in causes", c.summary)
		}
		if before, after := c.on(sound()), c.on(sound(causes[c])); before != "" || after == "" {
			t.Errorf("%q says %q of a sound replica, and %q after its cause", c.summary, before, after)
		}
		for duty, e := range row.effects {
			v := Judge(Duty(duty), sound(causes[c]))
			if e == bars && !v.Bar().Holds() || e == demotes && Compare(v, Judge(Duty(duty), sound())) <= 0 {
				t.Errorf("%q has no effect on duty %d: %+v", c.summary, duty, v)
			}
			if text := v.Bar().Public(); strings.Contains(text, "secret") {
				t.Errorf("%q tells anybody %q", c.summary, text)
			}
		}
	}
	for c := range causes {
		if (Reason{Condition: c}).row() < 0 {
			t.Errorf("%q has no row", c.summary)
		}
	}
}

// A switchover has time to choose, so it must not promote what a failover would avoid.
func TestSwitchoverHeedsWhatFailoverHeeds(t *testing.T) {
	for _, row := range table {
		if row.effects[Failover] != ignored && row.effects[Switchover] == ignored && row.condition != stalledInFailover {
			t.Errorf("a switchover ignores that %s", row.condition.summary)
		}
	}
}

func TestRanking(t *testing.T) {
	preferred := func(s *Server) { s.Settings.Prefer = []string{"b"} }
	other := func(s *Server) { s.Settings.Prefer = []string{"c"} }
	near := func(s *Server) { s.Near = true }
	bestFirst := []*Server{
		sound(preferred),
		sound(other, near),
		sound(other),
		sound(preferred, near, causes[Crashed]),
		sound(preferred, causes[Lagging]),
		sound(preferred, causes[UnfitForClients]),
		sound(other, causes[UnfitForClients], causes[Lagging], causes[Crashed]),
		sound(preferred, near, causes[DisputedRows]),
		sound(preferred, causes[failedAsPrimary]),
		sound(preferred, causes[Drifted]),
	}
	for _, duty := range []Duty{Failover, Switchover} {
		for i, better := range bestFirst {
			for j, worse := range bestFirst[i+1:] {
				if a, b := Judge(duty, better), Judge(duty, worse); Compare(a, b) >= 0 || Compare(b, a) <= 0 {
					t.Errorf("duty %d: server %d is not before server %d", duty, i, i+1+j)
				}
			}
		}
	}
	behind := func(ms int64) Verdict { return Judge(Switchover, sound(func(s *Server) { s.LastLagMS = ms })) }
	if Compare(behind(0), behind(1000)) >= 0 || Compare(behind(1000), behind(-1)) >= 0 {
		t.Error("a switchover does not take the least known lag")
	}
}

// A new leader may have had no heartbeat when a replica answers its failover.
func TestAnAnswerReplacesTheHeartbeat(t *testing.T) {
	for answer, want := range map[*api.AgentState]*Condition{{}: nil, {Dead: true}: down, {Unfit: "it is errant"}: unfit} {
		s := sound(func(s *Server) { s.Report, s.Primary = Report{}, Report{} })
		s.Stopped(*answer, "0-1-9", "0-1-9")
		if bar := Judge(Failover, s).Bar(); bar.Condition != want {
			t.Errorf("after %+v the bar is %q", *answer, bar.Text)
		}
	}
}
