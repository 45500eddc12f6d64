package notify

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/envtest"
	"github.com/zerokeeper/zero/cluster/keeper/internal/incident"
	"github.com/zerokeeper/zero/cluster/keeper/internal/notify/receiver"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// situation is a trouble with what a writer sees of it, and what the daemons report. Most that stop writes have no finding.
type situation struct {
	name    string
	state   string       // that a title must have
	kind    finding.Kind // optional
	server  int          // of that finding, counted from the primary
	reports func(*incident.Reports)
}

func probing(change func(*api.Probe)) func(*incident.Reports) {
	return func(r *incident.Reports) {
		probes := r.Proxies[0].Beat.Probes
		probe := probes["orders"]
		change(&probe)
		probes["orders"] = probe
	}
}

func committing(r *incident.Reports) { r.Primary.Position = fmt.Sprint("0-1-", time.Now().Unix()) }

func rehearsed(kind finding.Kind) *api.Rehearsal {
	return &api.Rehearsal{Findings: []api.Finding{{Kind: string(kind)}}}
}

func fullServer(r *incident.Reports) {
	r.Primary.MySQL.Connected, r.Primary.Clients = 140, &api.ClientView{Settings: map[string]string{"max_connections": "151"}}
	r.Proxies[0].Beat.Rehearsal = rehearsed(finding.ProxyFull)
}

func unheard(r *incident.Reports) { r.Primary, r.Proxies[0].Beat, r.Proxies[1].Beat = nil, nil, nil }

var situations = []situation{
	{name: "idle", state: "well"},
	{name: "busy", state: "well", reports: committing},
	{name: "failed backup", state: "well", kind: finding.BackupFailed},
	{name: "lost replica", state: "degraded", kind: finding.ServerDown, server: 1},
	{name: "lost host", state: "degraded", kind: finding.AgentSilent, server: 2, reports: committing},
	{name: "nearly full disk", state: "degraded", kind: finding.ServerDisk},
	{name: "full server that commits", state: "degraded", kind: finding.ConnectionsFull, reports: func(r *incident.Reports) {
		fullServer(r)
		committing(r)
	}},
	{name: "new clients turned away", state: "degraded", kind: finding.ProxyFull, reports: func(r *incident.Reports) {
		fullServer(r)
		committing(r)
	}},
	{name: "silent agent", state: "writes unknown", kind: finding.AgentSilent, reports: func(r *incident.Reports) { r.Primary = nil }},
	{name: "crash", state: "no writes", kind: finding.PrimaryDown},
	{name: "full server", state: "no writes", reports: fullServer},
	{name: "read-only", state: "no writes", reports: func(r *incident.Reports) { r.Primary.ReadOnly = true }},
	{name: "no lease", state: "no writes", reports: func(r *incident.Reports) { r.Proxies[0].Beat.Leaseless = []string{"orders"} }},
	{name: "no proxy", state: "no writes", reports: func(r *incident.Reports) { clear(r.Proxies) }},
	{name: "cut off", state: "no writes", reports: probing(func(p *api.Probe) { p.Failures = 3 })},
	{name: "no acknowledgement", state: "no writes", kind: finding.ServerDown, server: 1, reports: func(r *incident.Reports) {
		r.Primary.SemiSync = api.SemiSync{Source: true, Clients: 1, Waiting: 4, WaitMS: 2000}
	}},
	{name: "global lock", state: "no writes", kind: finding.CommitsStalled, reports: func(r *incident.Reports) {
		r.Primary.Findings = rehearsed(finding.CommitsStalled).Findings
	}},
	{name: "full disk", state: "no writes", kind: finding.ServerDisk, reports: func(r *incident.Reports) {
		r.Primary.Rehearsal = rehearsed(finding.ServerDisk)
		r.Proxies[0].Beat.Statements = map[string]api.StatementCount{"orders": {Errors: uint64(time.Now().Unix())}}
	}},
	{name: "replaced accounts", state: "no writes", kind: finding.AccountsReplaced, reports: probing(func(p *api.Probe) {
		p.Users = &api.UserLogins{Users: 1, Refused: map[string]map[string]string{p.Address: {"app": "denied"}}}
	})},
}

// night plays one sequence.
type night struct {
	*rig
	draw    *rand.Rand
	depose  func()
	elected time.Time // guarded by the rig's lock
	story   []string
}

func TestNewestMessageAgreesWithTheWriter(t *testing.T) {
	sequences := 3000
	if testing.Short() {
		sequences = 100
	}
	for i := 0; i < sequences && !t.Failed(); i++ {
		draw := testkit.Rand(fmt.Sprint("night ", i))
		simnet.Bubble(t, func(t *testing.T) {
			n := &night{rig: newRig(t, "webhook", "pagerduty"), draw: draw, depose: func() {}}
			n.elect()
			for range 6 {
				n.step(situations[draw.IntN(len(situations))])
			}
			n.enter(situations[0])
			n.await("an end of all incidents", flapping.Max+time.Minute, func() bool {
				return len(openAlerts(n.messages("webhook")))+len(openAlerts(n.messages("pagerduty"))) == 0
			})
		})
	}
}

func (n *night) note(what string) {
	n.story = append(n.story, time.Now().UTC().Format(time.TimeOnly)+" "+what)
}

func (n *night) fail(what string) {
	for _, kind := range []string{"webhook", "pagerduty"} {
		for _, m := range n.messages(kind) {
			n.story = append(n.story, fmt.Sprint(m.Time.Format(time.TimeOnly), "   ", kind, " ", m.Incident, " ", m.Event, " ", m.Title))
		}
	}
	n.note("want " + what)
	slices.Sort(n.story)
	n.t.Fatalf("seed %d:\n%s", testkit.Seed(), strings.Join(n.story, "\n"))
}

func (n *night) await(what string, within time.Duration, done func() bool) {
	for began := time.Now(); !done(); time.Sleep(time.Second) {
		if time.Since(began) >= within {
			n.fail(what)
		}
	}
}

// elect starts a leader that hears nobody for its first second.
func (n *night) elect() {
	n.depose()
	n.note("new leader")
	n.locked(func() { n.elected = time.Now() })
	_, n.depose = n.lead()
}

func (n *night) enter(s situation) {
	n.note(s.name)
	var list []api.Finding
	if primary := n.store.State().Group("orders").Writable; s.kind != "" {
		list = folded(primary, on((primary+s.server)%len(envtest.Servers), s.kind))
	}
	n.locked(func() {
		n.findings = list
		n.fault = func(r *incident.Reports) {
			if time.Since(n.elected) <= time.Second {
				unheard(r)
			} else if s.reports != nil {
				s.reports(r)
			}
		}
	})
}

// told returns the state in a receiver's newest title, and how many incidents about availability it has open.
func (n *night) told(kind string) (state string, open int) {
	got := slices.DeleteFunc(slices.Clone(n.messages(kind)), func(m receiver.Message) bool { return strings.Contains(m.Title, "backup failed") })
	open = len(openAlerts(got))
	for _, m := range slices.Backward(got) {
		if m.Event != receiver.Over && open > 0 {
			state, _, _ = strings.Cut(strings.TrimPrefix(m.Title, "orders: "), ",")
			return state, open
		}
	}
	return "well", open
}

// pages counts the alerts that the pager has opened with a text.
func (n *night) pages(text string) (count int) {
	seen := map[string]bool{}
	for _, m := range n.messages("pagerduty") {
		if !seen[m.Incident] && m.Urgent && strings.Contains(fmt.Sprint(m), text) {
			count++
		}
		seen[m.Incident] = true
	}
	return count
}

func (n *night) step(s situation) {
	before, _ := n.told("pagerduty")
	outages, lost := n.pages("orders: no writes"), ""
	if n.draw.IntN(5) == 0 {
		lost = fmt.Sprintf("row %d.", len(n.story))
		n.note("failover")
		n.failOverLosing(lost)
	}
	n.enter(s)
	began := time.Now()
	time.Sleep(time.Duration(n.draw.IntN(12_000)) * time.Millisecond)
	if n.draw.IntN(3) == 0 {
		n.elect()
	}
	if lost == "" && n.draw.IntN(4) == 0 {
		return // it has not lasted
	}
	time.Sleep(30*time.Second - time.Since(began))
	for _, kind := range []string{"webhook", "pagerduty"} {
		n.agrees(kind, s.state)
	}
	_, open := n.told("webhook")
	switch {
	case open > 1:
		n.fail("one incident")
	case lost != "" && n.pages(lost) == 0:
		n.fail("a page that names the loss")
	case s.state == "no writes" && before != s.state && n.pages("orders: no writes") == outages:
		n.fail("a new page")
	}
	sent := len(n.messages("webhook"))
	time.Sleep(time.Duration(n.draw.IntN(10)) * time.Second)
	if s.state == "no writes" && len(n.messages("webhook")) > sent {
		n.fail("no further message during the outage")
	}
}

// agrees allows two delays, both of good news: after flapping, and of the end under a new leader, while the title says "degraded".
func (n *night) agrees(kind, want string) {
	order := []string{"well", "degraded", "writes unknown", "no writes"}
	got, _ := n.told(kind)
	var within time.Duration
	switch {
	case slices.Index(order, got) < slices.Index(order, want):
	case n.pages("orders: "+got) > flapsAfter:
		within = flapping.Max
	case got == "degraded":
		within = knowsAfter + time.Second - time.Since(n.elected)
	}
	n.await(kind+" to say "+want, within, func() bool {
		got, _ := n.told(kind)
		return got == want
	})
}
