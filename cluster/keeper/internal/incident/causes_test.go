package incident

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// causesOf names the cause of each incident, sorted, and with "!" if writes stop.
func causesOf(list []api.Finding) string {
	var all []string
	for _, in := range finding.Incidents(list) {
		if in.StopsWrites {
			in.Cause.Kind += "!"
		}
		all = append(all, in.Cause.Kind)
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}

func TestOneIncidentNamesTheCause(t *testing.T) {
	const (
		disk     = "server-disk a:1, agent-disk a:1, keeper-disk a, proxy-disk a, server-conf-unwritable a:1, clone-unready a:1, "
		replaced = "accounts-replaced a:1, accounts-replaced b:1, "
	)
	primary, replica := Group{Primary: "a:1"}, Group{Primary: "b:1"}
	for name, test := range map[string]struct {
		group       Group
		found, want string
	}{
		"the primary's disk":  {primary, disk + "commits-stalled a:1, lock-queue a:1, connections-full a:1, pool-full b, failover-obstacle g", "server-disk!"},
		"its server ends":     {primary, disk + "primary-down g, server-down a:1, replication-broken b:1 a:1, failover-refused g", "server-disk!"},
		"its failover":        {Group{Primary: "b:1", Leaving: "a:1"}, disk + "switch-open g, replication-broken c:1 a:1", "server-disk"},
		"after its failover":  {Group{Primary: "b:1", Failed: "a:1"}, disk + "server-down a:1, group-degraded g, failover-rearming g", "server-disk"},
		"a replica's disk":    {replica, disk + "commits-stalled a:1, replica-lag a:1, replica-unrecorded a:1, failover-obstacle g", "server-disk"},
		"nobody acknowledges": {replica, disk + "commits-wait b:1", "server-disk!"},
		"a global lock":       {primary, "commits-stalled a:1, lock-queue a:1, proxy-full c", "commits-stalled!"},
		"full connections": {
			primary, "connections-full a:1, probe-refused a:1 b, source-refused a:1 b:1 c:1, backup-account a:1, user-refused g, proxy-full b, " +
				"rehearsal-unknown a:1, failover-obstacle g",
			"connections-full",
		},
		"replaced accounts": {primary, replaced + "accounts-replaced c:1", "accounts-replaced"},
		"and a restart": {
			primary, replaced + "agent-login-refused c:1, server-down c:1, probe-refused c:1 a b c, backup-account c:1, failover-obstacle g", "accounts-replaced",
		},
		"and FLUSH PRIVILEGES": {
			primary, "agent-login-refused a:1, agent-login-refused b:1, agent-login-refused c:1, user-refused g, " +
				"probe-refused a:1 a b c, source-refused b:1 a:1 c:1, replica-differs c:1, accounts-unreadable b, failover-obstacle g",
			"agent-login-refused", // an agent that is locked out cannot read the grant tables
		},

		"another host's disk":     {primary, "server-disk b:1, server-down c:1, failover-obstacle g", "server-disk server-down"},
		"a lost host":             {primary, "server-disk c:1, agent-silent c:1, proxy-down c", "agent-silent server-disk"},
		"a replica's connections": {primary, "connections-full b:1, proxy-full b", "connections-full proxy-full"},
		"a crash beside accounts": {replica, replaced + "server-down a:1", "accounts-replaced server-down"},
	} {
		list := found(test.found+", backup-failed a:1, backup-overdue g", start)
		want := strings.Join(slices.Sorted(strings.FieldsSeq(test.want+" backup-failed")), " ")
		for range 2 {
			if got := causesOf(Fold(list, site(0, test.group))); got != want {
				t.Errorf("%s: %s, want %s", name, got, want)
			}
			slices.Reverse(list)
		}
	}
}

func TestAnEarlyWarningCausesNothing(t *testing.T) {
	list := found("server-disk c:1, replica-lag c:1", start)
	list[0].Severity = api.SeverityWarning
	for s, want := range map[Situation]string{0: "replica-lag server-disk", Unneeded: "server-disk"} {
		if got := causesOf(Fold(list, site(0, Group{Primary: "a:1", Apart: map[string]Situation{"c:1": s}}))); got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
}

func TestACauseMayBeFoundLate(t *testing.T) {
	for after, want := range map[time.Duration]string{lateCause: "server-disk", time.Hour: "replica-lag server-disk"} {
		l, g, lag := NewLedger(nil), Group{Primary: "a:1"}, found("replica-lag c:1", start)
		l.Fold(lag, site(0, g))
		both := l.Fold(append(found("server-disk c:1", start.Add(after)), lag...), site(after, g))
		if got := causesOf(both); got != want {
			t.Errorf("after %s: %s, want %s", after, got, want)
		}
		if left := l.Fold(lag, site(2*after, g)); left[0].Incident != both[1].Incident {
			t.Errorf("without the disk, the key %s became %s", both[1].Incident, left[0].Incident)
		}
	}
}
