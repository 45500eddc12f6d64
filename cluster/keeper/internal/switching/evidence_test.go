package switching

import (
	"testing"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/fsm"
)

func (e *evidence) isolate() {
	e.waits, e.failing, e.deaf, e.patient, e.silent = true, 0, []string{"b:1"}, 5*time.Second, 5*time.Second
}

func TestSharedGap(t *testing.T) {
	e := evidence{lease: time.Minute, silent: 10 * time.Minute}
	ago := func(minutes time.Duration) time.Time { return time.Now().Add(-minutes * time.Minute) }
	for gap, want := range map[fleet.Gap]bool{{}: false, {From: ago(10), To: ago(0)}: true, {From: ago(10), To: ago(2)}: false, {From: ago(2), To: ago(0)}: false} {
		if got := e.sharedGap(fleet.Contact{Gap: gap}); got != want {
			t.Errorf("%v: %v", gap, got)
		}
	}
}

func TestEvidence(t *testing.T) {
	base := evidence{lease: 2 * time.Second, probes: 3, silent: 3 * time.Second, proxies: 3, failing: 3}
	tests := []struct {
		name   string
		change func(e *evidence)
		gone   bool
	}{
		{"silent, and everybody says so", func(e *evidence) {}, true},
		{"silent, and the witnesses are only just back", func(e *evidence) { e.shared = true }, false},
		{"dead, and the witnesses are only just back", func(e *evidence) { e.shared, e.dead = true, 3 }, true},
		{"only proxies reach it", func(e *evidence) { e.isolate() }, true},
		{"only proxies reach it, a moment too short", func(e *evidence) { e.isolate(); e.silent = 4 * time.Second }, false},
		{"only proxies reach it, and its commits need no replica", func(e *evidence) { e.isolate(); e.waits = false }, false},
		{"proxies and one replica reach it", func(e *evidence) { e.isolate(); e.hearing = []string{"c:1"} }, false},
		{"only an observer reaches it", func(e *evidence) { e.isolate(); e.hearing, e.async, e.failing = []string{"c:1"}, 1, 3 }, true},
		{"two of three say so", func(e *evidence) { e.failing = 2 }, true},
		{"never opened, silent", func(e *evidence) { e.unused, e.failing = true, 0 }, true},
		{"never opened, heard", func(e *evidence) { e.unused, e.silent = true, 0 }, false},
		{"half say so", func(e *evidence) { e.proxies, e.failing = 4, 2 }, false},
		{"half say so, and Zabbix agrees", func(e *evidence) { e.tie() }, true},
		{"a tie without Zabbix", func(e *evidence) { e.tie(); e.zabbix = "" }, false},
		{"a tie that would lose the vote", func(e *evidence) { e.tie(); e.tieWins = false }, false},
		{"a tie that no replica confirms", func(e *evidence) { e.tie(); e.deaf = nil }, false},
		{"a tie, and a replica hears it", func(e *evidence) { e.tie(); e.hearing = []string{"c:1"} }, false},
		{"a tie, and its agent lives", func(e *evidence) { e.tie(); e.silent = time.Second }, false},
		{"Zabbix and a minority", func(e *evidence) { e.tie(); e.proxies = 3 }, false},
		{"Zabbix without proxies", func(e *evidence) { e.tie(); e.proxies, e.failing = 0, 0 }, false},
		{"nobody is asked", func(e *evidence) { e.proxies, e.failing = 0, 0 }, false},
		{"a replica hears it", func(e *evidence) { e.hearing = []string{"b:1"} }, false},
		{"overloaded: probes fail, its agent lives", func(e *evidence) { e.silent = time.Second }, false},
		{"silent for just a lease", func(e *evidence) { e.silent = 2 * time.Second }, false},
		{"hung: nobody gets an answer", func(e *evidence) { e.hang() }, true},
		{"hung, a moment too short", func(e *evidence) { e.hang(); e.hung = 9 * time.Second }, false},
		{"hung, and a replica hears it", func(e *evidence) { e.hang(); e.hearing = []string{"b:1"} }, false},
		{"hung, and half the proxies reached it", func(e *evidence) { e.hang(); e.stuck, e.proxies = 1, 2 }, false},
		{"hung, and nobody probes it", func(e *evidence) { e.hang(); e.stuck, e.failing, e.proxies = 0, 0, 0 }, false},
		{"hung, for whom that is off", func(e *evidence) { e.hang(); e.patient = 0 }, false},
		{"hung, and its agent is silent now: it is judged as a lost one", func(e *evidence) { e.hang(); e.silent = 3 * time.Second; e.failing = 0 }, false},
		{"overloaded: most probes fail, its agent gets answers", func(e *evidence) { e.hang(); e.hung = 0 }, false},
		{"no commit ends, and no replica receives anything", func(e *evidence) { e.stall() }, true},
		{"no commit ends, a moment too short", func(e *evidence) { e.stall(); e.stalled = 9 * time.Second }, false},
		{"no commit ends, says its agent, and a replica received something", func(e *evidence) { e.stall(); e.quiet = time.Second }, false},
		{"no commit ends, and no replica is there to say so", func(e *evidence) { e.stall(); e.quiet = 0 }, false},
		{"no commit ends, for whom that is off", func(e *evidence) { e.stall(); e.patient = 0 }, false},
		{"read-only, and its agent is gone", func(e *evidence) { e.abandon() }, true},
		{"read-only, and its agent is gone, for whom that is off", func(e *evidence) { e.abandon(); e.patient = 0 }, false},
		{"read-only, and its agent may come back", func(e *evidence) { e.abandon(); e.silent = 9 * time.Second }, false},
		{"writable, and its agent was stopped", func(e *evidence) { e.abandon(); e.closed = 1 }, false},
		{"read-only, and its agent lives", func(e *evidence) { e.abandon(); e.silent = time.Second }, false},
		{"dead, says its agent", func(e *evidence) { *e = evidence{lease: e.lease, probes: 3, dead: 3, proxies: 3} }, true},
		{"dead, and a replica still drains its socket", func(e *evidence) { e.silent, e.dead, e.hearing = 0, 3, []string{"b:1"} }, true},
		{"dead, but it may be a mistake", func(e *evidence) { e.dead = 2 }, false},
		{"dead once is enough if it is so set", func(e *evidence) { e.probes, e.dead = 1, 1 }, true},
	}
	for _, test := range tests {
		e := base
		test.change(&e)
		if got, why := e.gone(); got != test.gone || why == "" {
			t.Errorf("%s: gone %v (%s), want %v", test.name, got, why, test.gone)
		}
	}
}

func (e *evidence) tie() {
	e.proxies, e.failing, e.deaf, e.zabbix, e.tieWins = 2, 1, []string{"b:1"}, "dc1", true
}

func TestOnlyFreshZabbixReportsCount(t *testing.T) {
	now := time.Now()
	host := func(state int, ago time.Duration) *fsm.MonitorHost {
		return &fsm.MonitorHost{Proxy: "dc1", Availability: fsm.Availability{State: state, Since: now.Add(-ago).UnixNano()}}
	}
	want := func(what, proxy string, silent time.Duration, hosts ...*fsm.MonitorHost) {
		if got := lostByZabbix(hosts, now, silent); got != proxy {
			t.Errorf("%s: %q, want %q", what, got, proxy)
		}
	}
	want("during the silence", "dc1", time.Minute, host(fsm.Unavailable, time.Second))
	want("before the silence", "", time.Second, host(fsm.Unavailable, time.Minute))
	want("long ago", "", time.Hour, host(fsm.Unavailable, 3*time.Minute))
	want("by a clock that was ahead", "", time.Minute, host(fsm.Unavailable, -time.Second))
	want("unknown", "", time.Minute, host(fsm.AvailabilityUnknown, time.Second))
	want("contradicted", "", time.Minute, host(fsm.Unavailable, time.Second), host(fsm.Available, time.Hour))
}
