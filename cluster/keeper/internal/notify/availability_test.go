package notify

import (
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/envtest"
	"github.com/zerokeeper/zero/cluster/keeper/internal/incident"
	"github.com/zerokeeper/zero/cluster/keeper/internal/notify/receiver"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

func (r *rig) messages(kind string) (got []receiver.Message) {
	r.locked(func() { got = r.got[kind] })
	return got
}

func openAlerts(got []receiver.Message) map[string]bool {
	open := map[string]bool{}
	for _, m := range got {
		open[m.Incident] = true
		if m.Event == receiver.Over {
			delete(open, m.Incident)
		}
	}
	return open
}

// folded gives findings the incidents that a leader would.
func folded(primary int, list ...api.Finding) []api.Finding {
	servers := envtest.Servers
	return incident.Fold(list, incident.Fleet{
		Now: time.Now(), Hosts: map[string]string{servers[0]: "db1", servers[1]: "db2", servers[2]: "db3"},
		Groups: map[string]incident.Group{"orders": {Servers: servers, Primary: servers[primary]}},
	})
}

func TestFlappingHourSendsFewMessages(t *testing.T) {
	for _, kind := range []finding.Kind{finding.PrimaryDown, finding.ServerDown} {
		for pause, most := range map[time.Duration]int{12 * time.Second: 15, 40 * time.Second: 15, 3 * time.Minute: 21, 310 * time.Second: 36} {
			if testing.Short() && pause != 40*time.Second {
				continue
			}
			simnet.Bubble(t, func(t *testing.T) {
				r := newRig(t, "mail", "pagerduty")
				_, stop := r.lead()
				for began := time.Now(); time.Since(began) < time.Hour; {
					r.show(20*time.Second, on(0, kind))
					got := r.messages("mail")
					if last := got[len(got)-1]; last.Event == receiver.Over || strings.Contains(last.Title, "no writes") != (kind == finding.PrimaryDown) {
						t.Fatalf("during %s the newest message is %+v", kind, last)
					}
					stop()
					_, stop = r.lead()
					r.show(pause)
				}
				r.show(flapping.Max + time.Second)
				for _, to := range []string{"mail", "pagerduty"} {
					got := r.messages(to)
					t.Logf("%s with pauses of %s: %s got %d messages", kind, pause, to, len(got))
					if len(got) > most || len(openAlerts(got)) > 0 {
						t.Errorf("want at most %d, and an end: %+v", most, got)
					}
				}
			})
		}
	}
}

func TestACauseIsOneIncidentBesideAFailedBackup(t *testing.T) {
	for title, list := range map[string][]api.Finding{
		"server disk (db1)":       {on(0, finding.ServerDisk), on(0, finding.AgentDisk), on(0, finding.PurgeFailed), on(0, finding.PrimaryDown)},
		"connections full (db1)":  {on(0, finding.ConnectionsFull), on(0, finding.ProbeRefused), on(0, finding.BackupAccount)},
		"accounts replaced (db1)": {on(0, finding.AccountsReplaced), on(1, finding.AccountsReplaced), on(2, finding.AgentLoginRefused)},
	} {
		simnet.Bubble(t, func(t *testing.T) {
			r := newRig(t, "mail")
			r.lead()
			backup := on(0, finding.BackupFailed)
			r.show(20*time.Second, folded(0, append(list, backup)...)...)
			r.want("mail", "began", title)
			time.Sleep(2 * time.Minute)
			r.want("mail", "began began", "orders: backup failed")
			r.show(2*time.Minute, folded(0, backup)...)
			r.want("mail", "began began over", "orders: well")
		})
	}
}

func TestIncidentOfReleaseGetsItsEnd(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t, "pagerduty")
		r.failOver()
		r.store.Must(&fsm.RecordIncident{Incident: fsm.Incident{
			ID: "old", Key: "host/db3", Group: "orders", Subject: envtest.Servers[2], Title: "orders: no writes, server down (db3)",
			Level: writesStopped, Switch: r.store.State().Switches()[0].Number, Told: []string{"shop/pagerduty"},
		}})
		r.lead()
		r.show(5*time.Minute, on(1, finding.PrimaryDown))
		r.want("pagerduty", "began", "no writes, primary down")
		r.show(20 * time.Second)
		if got := r.want("pagerduty", "began over over", "orders takes writes"); got[2].Incident != "old" || strings.Contains(got[2].Title, "no writes") {
			t.Errorf("%+v", got)
		}
	})
}

func TestPrimaryThatIsBackFirstIsGoodNews(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t, "mail")
		r.lead()
		r.show(time.Minute, on(0, finding.PrimaryDown))
		r.runFailover(fsm.AdvanceSwitch{Code: uint16(api.PrimaryAlive), Error: "it is back"}, fsm.StateRollingBack, fsm.StateRolledBack)
		r.show(time.Minute)
		r.want("mail", "began over", "orders: well, takes writes again", "db1 was back before")
	})
}

func TestSupersededFailoverIsTold(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t, "mail")
		r.lead()
		r.show(time.Minute)
		r.runFailover(fsm.AdvanceSwitch{}, fsm.StatePromoting, fsm.StateSwitching)
		r.runFailover(fsm.AdvanceSwitch{Code: uint16(api.PrimaryAlive), Error: "it is back"}, fsm.StateRollingBack, fsm.StateRolledBack)
		r.show(5 * time.Second)
		r.want("mail", "began", "failover from db1 to db2")
	})
}

func TestLateMessagesKeepTheirOrder(t *testing.T) {
	for outages := range 4 {
		simnet.Bubble(t, func(t *testing.T) {
			r := newRig(t, "mail")
			r.hung = "mail"
			r.lead()
			for range outages {
				r.show(time.Minute, on(0, finding.PrimaryDown))
				r.show(time.Minute)
			}
			r.show(time.Minute, on(0, finding.PrimaryDown))
			r.locked(func() { r.hung = "" })
			time.Sleep(2 * time.Minute)
			r.want("mail", strings.Repeat("began over ", outages)+"began")
		})
	}
}

func TestAnnouncedWorkIsSilentWhileWritesPass(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t, "mail")
		r.lead()
		r.show(5*time.Minute, finding.Announced(on(1, finding.ServerDown), time.Now().Add(time.Hour)))
		r.want("mail", "")
		r.locked(func() { r.fault = func(reports *incident.Reports) { reports.Unacknowledged = true } })
		time.Sleep(6 * time.Second)
		r.want("mail", "began", "orders: no writes, no replica acknowledges")
	})
}
