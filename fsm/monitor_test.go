package fsm

import (
	"fmt"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/zerokeeper/zero/fsm/codec"
)

func site() *PutMonitor {
	return &PutMonitor{
		Proxies: []MonitorProxy{{Name: "dc1", Allow: []string{"10.0.0.0/8"}, Commands: true}, {Name: "dc2", Address: "p:1", Subject: "CN=p", ConfigEveryS: 60, DataEveryS: 1}},
		Hosts:   []MonitorHost{{Name: "db", Proxy: "dc1", InterfaceID: 1, Address: "a:10050", Datasource: "a:1"}, {Name: "direct"}},
		Items:   []MonitorItem{{ID: 2, Host: "db", Key: "ping", DelayS: 1, Steps: []MonitorStep{{1, "8"}}}, {Host: "direct", Key: "trap", Type: ItemTrapper}},
		Macros:  []MonitorMacro{{Name: "{$A}", Value: "a"}, {Host: "db", Name: "{$A}", Secret: "a"}},
		Rules:   []MonitorRule{{ID: 3, Name: "lan", Proxy: "dc1", Range: "10.0.0.1", Checks: []MonitorCheck{{ID: 4, Type: 8, Ports: "22"}, {Type: 12}}}},
		Replace: true,
	}
}

func findings() MonitorReport {
	return MonitorReport{
		Proxy: "dc1", Interfaces: []InterfaceReport{{1, Available, ""}, {1, Unavailable, "refused"}},
		Registrations: []Registration{{Host: "new", IP: "10.0.0.9", Port: 10050, Metadata: strings.Repeat("é", 300)}},
		Discoveries:   []Discovery{{Rule: 3, Check: 4, IP: "10.0.0.1", Port: 22, Up: true}, {Rule: 3, IP: "10.0.0.2"}},
	}
}

func monitored(t *testing.T) *rig {
	r := newRig(t)
	r.do(0, site())
	return r
}

func uptime() *StartMonitorTask {
	return &StartMonitorTask{Task: MonitorTask{Host: "db", Command: RemoteCommand{Text: "uptime"}, TTLS: 60, By: "me", From: "b:2"}}
}

func (r *rig) monitorTask(c *StartMonitorTask) uint64 {
	r.do(0, c)
	return r.m.State().meta().MonitorID
}

func (r *rig) claims(proxy string, id uint64) bool {
	var won ClaimMonitorTasks
	if err := codec.Decode(r.do(0, &ClaimMonitorTasks{proxy, []uint64{id, id}}).Data, &won); err != nil || len(won.IDs) > 1 {
		r.t.Fatal(won, err)
	}
	return len(won.IDs) == 1
}

func (r *rig) wantTask(id uint64, state string) {
	r.t.Helper()
	if k := r.m.State().MonitorTask(id); k == nil || k.State != state {
		r.t.Errorf("task %+v, want it %s", k, state)
	}
}

// monitoring is the chapter of feature level 7.
func monitoring(r *rig) {
	r.do(0, &RegisterMember{ID: "m1", Name: "k1", Address: "127.0.0.1:7001", FeatureLevel: 7})
	r.do(0, &RaiseFeatureLevel{Level: 7})
	r.do(0, site())
	id, report := r.monitorTask(uptime()), findings()
	r.claims("dc1", id)
	report.Results = []MonitorResult{{Task: id, Output: "up"}}
	r.do(0, &RecordMonitorReport{report})
	r.do(0, &RemoveMonitor{Kind: "host", Name: "direct"})
	r.do(0, &ExpireMonitor{})
}

// itemTimeouts is a chapter of level 14.
func itemTimeouts(r *rig) {
	r.do(0, &PutMonitor{Items: []MonitorItem{{Host: "db", Key: "slow", DelayS: 600, TimeoutS: 30}}})
}

func TestAnItemsTimeoutNeedsLevel14(t *testing.T) {
	for timeout, want := range map[int]uint32{0: 7, 30: 14} {
		if level, _ := Needs(Header{}, &PutMonitor{Items: []MonitorItem{{TimeoutS: timeout}}}); level != want {
			t.Errorf("a timeout of %d s needs level %d, want %d", timeout, level, want)
		}
	}
}

func TestMonitorPutIsRepeatable(t *testing.T) {
	r := monitored(t)
	r.do(0, &RecordMonitorReport{findings()})
	again := site()
	again.Replace = false
	r.do(0, again)
	if s := r.m.State(); s.MonitorRevision() != 1 || s.MonitorInterface(1).Availability.State != Unavailable || len(s.Discoveries()) != 1 {
		t.Errorf("revision %d, host %+v", s.MonitorRevision(), s.MonitorHost("db"))
	}
	again.Hosts[0].Proxy = "dc2"
	r.do(CodeConflict, again)
	again.Replace = true
	r.do(0, again)
	if s := r.m.State(); len(s.MonitorHostsOf("dc1")) != 0 || s.MonitorHostsOf("dc2")[0].Availability != (Availability{}) {
		t.Errorf("the moved host: %+v", s.MonitorHost("db"))
	}
}

func TestMonitorPutRefuses(t *testing.T) {
	for text, spoil := range map[string]func(*PutMonitor){
		"no Zabbix proxy":    func(c *PutMonitor) { c.Hosts[0].Proxy = "x" },
		"no monitored host":  func(c *PutMonitor) { c.Macros[1].Host = "x" },
		"cannot change":      func(c *PutMonitor) { c.Items[0].ID = 9 },
		"id 2 is taken":      func(c *PutMonitor) { c.Items[0].Key = "x" },
		"id 1 is taken":      func(c *PutMonitor) { c.Hosts[0].Name = "x" },
		"id 4 is taken":      func(c *PutMonitor) { c.Rules[0].Checks[1].ID = 4 },
		"too high":           func(c *PutMonitor) { c.Items[0].Key, c.Items[0].ID = "x", firstOwnID },
		"no proxy to poll":   func(c *PutMonitor) { c.Hosts[0].Proxy, c.Items = "", nil },
		"needs the address":  func(c *PutMonitor) { c.Hosts[0].Address = "" },
		"takes no commands":  func(c *PutMonitor) { c.Items[1].Key = "system.run[id]" },
		"operator has added": func(c *PutMonitor) { c.Own = true },
		"at most 256": func(c *PutMonitor) {
			for i := range 254 {
				c.Proxies = append(c.Proxies, MonitorProxy{Name: fmt.Sprint(i)})
			}
		},
	} {
		r, c := monitored(t), site()
		c.Proxies = append(c.Proxies, MonitorProxy{Name: "extra"})
		spoil(c)
		if got := r.with(Header{}, c); !strings.Contains(got.Msg, text) || r.m.State().MonitorProxy("extra") != nil {
			t.Errorf("want %q and no change: %+v", text, got)
		}
	}
}

func TestMonitorRemove(t *testing.T) {
	r := monitored(t)
	r.do(0, &RecordMonitorReport{findings()})
	r.do(CodeKeyMissing, &RemoveMonitor{Kind: "host"}) // must not take the global macros along
	r.do(CodeKeyMissing, &RemoveMonitor{Kind: "host", Name: "d"})
	for _, c := range []*RemoveMonitor{{Kind: "host", Name: "db"}, {Kind: "rule", Name: "lan"}} {
		r.do(CodeConflict, &RemoveMonitor{Kind: "proxy", Name: "dc1"})
		r.do(0, c)
	}
	r.do(0, &RemoveMonitor{Kind: "proxy", Name: "dc1"})
	if s := r.m.State(); s.MonitorItem(2) != nil || len(s.MonitorMacros("db"))+len(s.Discoveries())+len(s.Registrations()) > 0 || len(s.MonitorMacros("")) != 1 {
		t.Error("the wrong rows remain")
	}
}

func TestItemLimit(t *testing.T) {
	r := monitored(t)
	full := r.m.now.begin(r.index, r.term)
	full.reviseMonitor(maxMonitorItems - len(site().Items))
	r.m.now = full.commit()
	for _, free := range []*RemoveMonitor{{Kind: "item", Host: "db", Name: "ping"}, {Kind: "host", Name: "direct"}} {
		add := &PutMonitor{Items: []MonitorItem{{Host: "db", Key: free.Kind}}}
		r.do(CodeRateLimited, add)
		r.do(0, free)
		r.do(0, add)
	}
}

func TestSift(t *testing.T) {
	r := monitored(t)
	want := func(what string, report MonitorReport, changed, dropped int) {
		if changes, n := r.m.State().Sift(report); changes.Len() != changed || n != dropped {
			t.Errorf("%s: %d changes and %d dropped, want %d and %d", what, changes.Len(), n, changed, dropped)
		}
		r.do(0, &RecordMonitorReport{report})
	}
	report := findings()
	want("news", report, 3, 0)
	want("a repetition", report, 0, 0)
	if text := r.m.State().Registrations()[0].Metadata; len(text) > maxReportText || !utf8.ValidString(text) {
		t.Errorf("metadata %q", text)
	}
	report.Proxy = "dc2"
	want("from another proxy", report, 1, 3)
	want("nonsense", MonitorReport{"dc1", []InterfaceReport{{1, 3, ""}}, []Registration{{}}, []Discovery{{Rule: 3, Check: 9, IP: "x"}}, []MonitorResult{{}}}, 0, 4)
	var flood MonitorReport
	for i := range maxDirectRegistrations + 5 {
		flood.Registrations = append(flood.Registrations, Registration{Host: fmt.Sprint(i)})
	}
	want("strangers", flood, maxDirectRegistrations, 5)
	want("a proxy after the strangers", MonitorReport{Proxy: "dc1", Registrations: flood.Registrations[:1]}, 1, 0)
	r.now += int64(keepFindings)
	r.do(0, &ExpireMonitor{})
	if s := r.m.State(); len(s.Registrations()) != 0 || len(s.Discoveries()) != 1 {
		t.Errorf("after a week: %d registrations, %d discoveries", len(s.Registrations()), len(s.Discoveries()))
	}
}

func TestCommandIsSentAtMostOnce(t *testing.T) {
	r := monitored(t)
	sent, revoked, waiting := r.monitorTask(uptime()), r.monitorTask(uptime()), r.monitorTask(uptime())
	if r.claims("dc2", sent) || !r.claims("dc1", sent) || r.claims("dc1", sent) {
		t.Error("only the first claim for the task's proxy may win")
	}
	r.do(0, &PutMonitor{Proxies: []MonitorProxy{{Name: "dc1"}}, Replace: true})
	r.do(CodeForbidden, uptime())
	r.claims("dc1", revoked)
	r.wantTask(revoked, MonitorTaskFailed)
	if s, err := r.m.State().Recovered(100, 9, "new"); err != nil || s.MonitorTask(waiting).State != MonitorTaskUnknown {
		t.Errorf("a recovery left a task to be sent: %v", err)
	}
	r.now += int64(time.Hour)
	r.do(0, &ExpireMonitor{})
	r.wantTask(waiting, MonitorTaskExpired)
	r.wantTask(sent, MonitorTaskUnknown)
	r.do(0, &RecordMonitorReport{MonitorReport{Proxy: "dc1", Results: []MonitorResult{{Task: sent}}}})
	r.wantTask(sent, MonitorTaskDone)
}

func TestChecksDoNotDisplaceCommands(t *testing.T) {
	r := monitored(t)
	command, check := r.monitorTask(uptime()), &StartMonitorTask{Task: MonitorTask{Host: "db", Key: "ping", TTLS: 1}}
	for range maxMonitorTasks {
		r.do(0, check)
	}
	r.do(CodeRateLimited, check)
	r.do(0, &RaiseClusterEpoch{Epoch: 5})
	r.do(0, check)
	r.wantTask(command, MonitorTaskUnknown)
	if n := len(r.m.State().MonitorTasks()); n != maxMonitorTasks+1 {
		t.Errorf("%d tasks", n)
	}
}

func TestRestoredStateRepeatsNoID(t *testing.T) {
	lost, restored := monitored(t), monitored(t)
	restored.now += int64(time.Minute)
	if a, b := lost.monitorTask(uptime()), restored.monitorTask(uptime()); b <= a {
		t.Errorf("id %d follows %d", b, a)
	}
}
