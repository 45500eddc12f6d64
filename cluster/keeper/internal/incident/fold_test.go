package incident

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

var start = time.Unix(1_800_000_000, 0)

// site has the hosts a, b and c. Each has a keeper and a proxy of its name, and a server such as a:1.
func site(after time.Duration, g Group, absences ...fsm.Absence) Fleet {
	g.Servers, g.Proxies, g.Announces = []string{"a:1", "b:1", "c:1"}, []string{"a", "b", "c"}, true
	return Fleet{Now: start.Add(after), Hosts: map[string]string{"a:1": "a", "b:1": "b", "c:1": "c"}, Groups: map[string]Group{"g": g}, Absences: absences}
}

// found parses findings, each as "kind subject peer...".
func found(text string, since time.Time) (list []api.Finding) {
	for one := range strings.SplitSeq(text, ",") {
		words := strings.Fields(one)
		f := finding.Kind(words[0]).About(words[1], "text")
		f.Peers, f.Since = words[2:], since
		if f.Subject == "g" || strings.Contains(f.Subject, ":") {
			f.Group = "g"
		}
		list = append(list, f)
	}
	return list
}

// outline has "key severity cause+consequences" for each incident, and "!" if writes stop.
func outline(list []api.Finding) string {
	var all []string
	for _, in := range finding.Incidents(list) {
		text := fmt.Sprintf("%s %s %s+%d", in.Key, in.Severity, in.Cause.Kind, len(in.Consequences))
		if in.StopsWrites {
			text += "!"
		}
		all = append(all, text)
	}
	return strings.Join(all, "; ")
}

func away(w Work, subject string) fsm.Absence {
	return fsm.Absence{Work: uint16(w), Subject: subject, Since: start.UnixNano(), Deadline: start.Add(patience).UnixNano()}
}

func back(w Work, subject string) fsm.Absence {
	a := away(w, subject)
	a.Back = a.Since
	return a
}

func TestFold(t *testing.T) {
	type all = []fsm.Absence
	const lost = "keeper-unreachable c, proxy-down c, agent-silent c:1, failover-obstacle g"
	reboot := all{away(ServerStop, "c:1"), away(AgentStop, "c:1"), away(ProxyStop, "c"), away(KeeperStop, "c")}
	for name, test := range map[string]struct {
		absences    all
		after       time.Duration
		found, want string
	}{
		"a lost host":    {nil, 0, lost, "host/c critical agent-silent+3"},
		"two lost hosts": {nil, 0, "agent-silent b:1, agent-silent c:1, writes-wait g", "host/b critical agent-silent+1!; host/c critical agent-silent+0"},
		"a cut link": {
			nil, 0, "probe-refused a:1 b, probe-refused b:1 a, source-refused a:1 b:1, replication-broken b:1 a:1, keeper-route-broken a b b:1, failover-obstacle g",
			"host/b critical replication-broken+5",
		},
		"a host behind a firewall": {nil, 0, "probe-refused a:1 b c, probe-refused b:1 a, probe-refused c:1 a", "host/a critical probe-refused+2"},
		"a worse consequence":      {nil, 0, "proxy-down c, failover-obstacle g", "host/c critical proxy-down+1"},
		"a reboot":                 {reboot, 0, lost, "host/c note announced-work+4"},
		"an overdue reboot":        {reboot, patience, lost, "host/c critical agent-silent+3"},
		"a full disk":              {reboot, 0, lost + ", server-disk c:1", "server-disk/g/c:1 critical server-disk+0; host/c note announced-work+4"},
		"a second loss":            {reboot, 0, lost + ", server-down b:1", "host/b critical server-down+1; host/c note announced-work+3"},
		"stopped writes":           {reboot, 0, lost + ", writes-wait g", "host/c critical agent-silent+5!"},
		"another daemon":           {all{away(AgentStop, "c:1")}, 0, "server-down c:1", "host/c critical server-down+1"},
		"a crash after the return": {all{back(ServerStop, "c:1")}, 0, "server-down c:1", "host/c critical server-down+0"},
		"catching up":              {all{back(ServerStop, "c:1")}, settleTime, "replica-lag c:1", "host/c note announced-work+1"},
		"a port that stays closed": {all{back(ServerStop, "c:1")}, settleTime, "probe-refused c:1 a b", "host/c critical probe-refused+0"},
		"old heartbeats":           {all{back(Switchover, "b:1")}, 0, "primary-read-only a:1", "host/b note announced-work+1"},
		"a read-only primary":      {all{back(Switchover, "b:1")}, returnPause, "primary-read-only a:1", "host/a critical primary-read-only+0!"},
		"a new server":             {all{away(Join, "c:1")}, 0, "agent-missing c:1, rebuild-running c:1", "host/c note announced-work+2"},
		"lost before an election":  {all{away(Election, "cluster")}, 0, lost, "host/c critical agent-silent+3"},
	} {
		fl := site(test.after, Group{Primary: "a:1"}, test.absences...)
		if got := outline(Fold(found(test.found, fl.Now), fl)); got != test.want {
			t.Errorf("%s: %s, want %s", name, got, test.want)
		}
	}
}

// No step has the memory of the previous one, as under a new leader.
func TestCrashIsOneIncident(t *testing.T) {
	before, during, after := Group{Primary: "a:1"}, Group{Primary: "b:1", Leaving: "a:1"}, Group{Primary: "b:1", Failed: "a:1"}
	for text, g := range map[string]Group{
		"primary-down g, server-down a:1, replication-broken b:1 a:1, replication-broken c:1 a:1, failover-refused g": before,
		"switch-open g, replication-broken c:1 a:1":                                                     during,
		"agent-silent a:1, keeper-unreachable a, proxy-down a, failover-unreviewed g, group-degraded g": after,
		"replica-lag a:1, replica-unrecorded a:1, failover-obstacle g, failover-rearming g":             after,
		"rows-uncompared a:1, failover-limited g":                                                       after,
	} {
		list := found(text, start)
		if all := finding.Incidents(Fold(list, site(0, g))); len(all) != 1 || all[0].Key != "host/a" || all[0].Cause.Kind != list[0].Kind {
			t.Errorf("%s: %+v", text, all)
		}
	}
}

func TestOlderFindingStays(t *testing.T) {
	l, g, obstacle := NewLedger(nil), Group{Primary: "a:1"}, found("failover-obstacle g", start.Add(-time.Hour))
	l.Fold(obstacle, site(0, g))
	l.Begin(ServerStop, "c:1", "", start)
	list := append(found("server-down c:1", start), obstacle...)
	const own = "failover-obstacle/g/g critical failover-obstacle+0"
	for _, after := range []time.Duration{0, patience} {
		if got := outline(l.Fold(list, site(after, g, l.Absences()...))); !strings.Contains(got, own) {
			t.Errorf("after %s: %s", after, got)
		}
	}
}

func TestRestartLoopKeepsItsDeadline(t *testing.T) {
	l := NewLedger(nil)
	restart := func(after time.Duration, left []api.Finding) time.Duration {
		l.Begin(ServerStop, "c:1", "", start.Add(after))
		l.Follow(start.Add(after), func(fsm.Absence) Progress { return Back })
		l.Fold(left, site(after, Group{Primary: "a:1"}, l.Absences()...))
		return time.Unix(0, l.Absences()[0].Deadline).Sub(start) - patience
	}
	got := []time.Duration{restart(0, found("replica-lag c:1", start)), restart(time.Minute, nil), restart(2*time.Minute, nil)}
	if want := []time.Duration{0, 0, 2 * time.Minute}; !slices.Equal(got, want) {
		t.Errorf("the deadline moved by %v, want %v", got, want)
	}
}
