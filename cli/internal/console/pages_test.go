package console

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/net/html"

	"github.com/zerokeeper/zero/cli/internal/view"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

var errNoLeader = api.Errorf(api.NoLeader, "the keepers have no leader")

// scenes are fleets in good and bad states.
func scenes() map[string]*fake {
	all := map[string]*fake{"healthy": newFake(6), "spoiled": newFake(6), "no leader": newFake(6), "no keeper": newFake(6), "empty": newFake(6)}
	all["spoiled"].spoil()
	all["no leader"].down, all["no leader"].silent = errNoLeader, 2
	all["no keeper"].down, all["no keeper"].silent = errNoLeader, 3
	all["empty"].view, all["empty"].switches, all["empty"].configs = api.ClusterViewAnswer{Members: fleetOf(1).Members}, nil, nil
	return all
}

// TestEveryPageInEveryScene also follows each link of the healthy fleet's pages.
func TestEveryPageInEveryScene(t *testing.T) {
	for name, f := range scenes() {
		b, followed := asOperator(t, f), map[string]bool{}
		for _, target := range pages("") {
			r := b.get(target)
			if r.Code == http.StatusInternalServerError || name == "healthy" && r.Code != http.StatusOK || b.get(target, "HX-Request", "true").Code == http.StatusInternalServerError {
				t.Errorf("%s, %s: status %d: %s", name, target, r.Code, r.text())
			}
			r.says("!NaN", "!<nil>", "!%!", "!ZgotmplZ")
			for _, n := range r.nodes() {
				for _, to := range []string{attr(n, "href"), attr(n, "src"), attr(n, "hx-get"), attr(n, "data-charts")} {
					if to == "" || to[0] == '#' || followed[to] || name != "healthy" {
						continue
					}
					followed[to] = true
					if u, err := url.Parse(to); err != nil || u.IsAbs() || to[0] == '/' {
						t.Errorf("%s links to %q, which is not relative", target, to)
					} else if status := b.get(to).Code; status != http.StatusOK {
						t.Errorf("%s links to %q, which has status %d", target, to, status)
					}
				}
			}
		}
	}
}

func TestMarkupStaysText(t *testing.T) {
	const mark = `"'></textarea></title></svg><img src=x onerror=alert(1)><b hx-get="act">/../?#&`
	f := newFake(6)
	f.spoil()
	f.mark, f.configs[0].Content = mark, liveConfig+"# "+mark+"\n"
	b := asOperator(t, f)
	for _, target := range pages(mark) {
		for _, r := range []reply{b.get(target), b.get(target+"&q="+url.QueryEscape(mark), "HX-Request", "true")} {
			for _, n := range r.nodes() {
				if n.Type == html.ElementNode && (n.Data == "b" || attr(n, "onerror") != "") {
					t.Fatalf("%s: a text has become the element %s", target, n.Data)
				}
			}
		}
		b.get(target).is(http.StatusOK).says(mark)
	}
}

func TestFleetAndGroup(t *testing.T) {
	b := newBench(t, newFake(6))
	b.get(home).says("Fleet healthy", "6 of 6 OK", "18 of 18 up", "orders OK db1 10.1.0.1:3306", "9,612", "Read-only")
	b.get("./?q=10.1.1.").says("billing", "!orders")
	b.get("group?name=orders").says("An automatic failover would work now.", "acknowledges", "fra-b")
	b.get("group?name=orders").says("the servers differ", "running, 3 of 9 tables", "shop.items", "no majority", "not compared: it is locked")
	b.get("group?name=nothing").is(http.StatusNotFound)

	b.with(b.spoil)
	b.tick()
	b.get(home).says("!Fleet healthy", "1 critical finding, 1 warning", "4 of 6 OK", "17 of 18 up", "server-down", "systemctl start mariadb", "billing Failover paused")
	b.get("group?name=orders").says("!would work now", "would be refused now", "is silent", "down", "time_zone", "!billing")
}

func TestDeadPrimaryOffersTheFailover(t *testing.T) {
	b := newBench(t, newFake(2))
	b.get(home).says("!Fail over orders")
	down := finding.PrimaryDown.About("orders", "host group orders takes no writes").With(finding.Zeroctl("failover", "orders"))
	down.Group = "orders"
	b.with(func() { b.view.Findings = []api.Finding{down} })
	b.tick()
	b.get(home).says("orders Primary down", "Fail over orders")
	b.get("group?name=orders").says("Fail over orders", "no primary")
	b.get("move?group=orders").says("A switchover needs a working primary.")
	b.get("group?name=billing").says("!Primary down", "!no primary")
}

func TestServersHaveTheirNames(t *testing.T) {
	b := newBench(t, newFake(2))
	b.get("group?name=orders").says("db1", "db2", "db3", "!db4")
	b.get("move?group=orders").says("db2", "db3")
	b.get("./?q=db5").says("billing", "!orders")
}

func TestFailoverOfAWorkingPrimaryWarns(t *testing.T) {
	const page, warning = "move?group=orders&kind=failover", "The primary answers and is writable."
	b := newBench(t, newFake(1))
	b.get(page).says(warning)
	b.get(toSecond).says("!" + warning)
	b.with(func() { b.view.Agents[0].MySQL.Status = 0 })
	b.tick()
	b.get(page).says("!" + warning)
}

func TestFailoverVerdict(t *testing.T) {
	for name, test := range map[string]struct {
		change func(*fake)
		want   string
	}{
		"healthy":        {func(*fake) {}, "works"},
		"an obstacle":    {func(f *fake) { f.refusals = []string{"no replica is recorded"} }, "refused"},
		"an open switch": {func(f *fake) { f.view.Groups[0].OpenSwitch = "orders-3" }, "unknown"},
		"no details":     {func(f *fake) { f.broken[api.GroupList] = errors.New("broken") }, "unknown"},
		"no leader":      {func(f *fake) { f.down = errNoLeader }, "unknown"},
		"a critical finding of the fleet": {
			func(f *fake) { f.view.Findings = []api.Finding{finding.KeeperDisk.About("k1", "full")} }, "doubtful",
		},
		"one of another group": {
			func(f *fake) { f.view.Findings = []api.Finding{{Severity: api.SeverityCritical, Group: "billing"}} }, "works",
		},
	} {
		b := newBench(t, newFake(2))
		b.get("api/v1/group?name=orders") // the cache has the good answer
		b.with(func() { test.change(b.fake) })
		b.tick()
		if _, g := data[Group](b.get("api/v1/group?name=orders")); g.Failover.Verdict != test.want {
			t.Errorf("%s: the verdict is %+v, want %s", name, g.Failover, test.want)
		}
	}
}

// TestNoVerdictFromOldData: whatever stops the news, no page goes on saying that all is well.
func TestNoVerdictFromOldData(t *testing.T) {
	for name, test := range map[string]struct {
		change func(*bench)
		says   string
	}{
		"a read that hangs": {func(b *bench) { b.pass(viewLife + time.Second); b.silent = 3; b.console.observer.callRoll(b.Context()) }, "keeper k1 knew 4 s ago"},
		"a roll call that hangs": {func(b *bench) {
			b.pass(rollLife + time.Second)
			b.console.observer.look(b.Context())
		}, "still asking"},
		"a roll call of other members": {func(b *bench) {
			b.view.Members = b.view.Members[:2]
			b.console.observer.look(b.Context())
		}, "still asking"},
		"no leader": {func(b *bench) {
			b.down, b.silent, b.age = errNoLeader, 2, 47*time.Second
			b.pass(time.Minute)
			b.tick()
		}, "keeper k3 knew 47 s ago"},
		"a keeper that never heard a leader": {func(b *bench) {
			b.down, b.silent, b.age = errNoLeader, 2, UnknownAge
			b.console = New(b.config())
			b.tick()
		}, "Its age is unknown"},
		"no keeper": {func(b *bench) { b.down, b.silent = errNoLeader, 3; b.pass(time.Hour); b.tick() }, "keeper k1 knew 60 min ago"},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBench(t, newFake(2))
			b.get("group?name=orders").says("Fleet healthy", "would work now")
			test.change(b)
			for _, target := range pages("") {
				b.get(target).says("State unknown", test.says, "!Fleet healthy", "!would work now", "!acknowledges")
			}
			b.get("group?name=orders").says("10.1.0.1:3306", "!writable", "!Switch primary")
			state, fleet := data[Fleet](b.get("api/v1/fleet"))
			if g := fleet.Groups[0]; state.Live || state.Verdict != view.Unknown || g.Tone != toneUnknown || g.LagMS != nil || g.Servers[0].Up {
				t.Errorf("the API says %+v and %+v", state, g)
			}
		})
	}
}

func TestUnreadableIsNotEmpty(t *testing.T) {
	for request, target := range map[string]string{
		api.SwitchList: "switches", api.ProxyDigests: "queries", api.ProxySessions: "queries", api.LockList: "queries", api.TaskList: "backups", "storage": "backups",
		api.ConfigList: "config", api.TransferList: "tunnels", api.TunnelClientList: "tunnels", api.ServiceList: "tunnels",
		api.ListenerList: "tunnels", api.MonitorList: "monitoring", api.HistoryRead: "host?name=db1", api.EventList: "events", api.TrustStatus: "trust",
	} {
		f := newFake(2)
		f.broken[request] = errors.New("a broken wire")
		newBench(t, f).get(target).says("broken wire")
	}
}

func TestTwentyTabsCostWhatOneCosts(t *testing.T) {
	if testing.Short() {
		t.Skip("measures the cost of twenty tabs: runs without -short")
	}
	cost := func(tabs int) map[string]int {
		b := newBench(t, newFake(6))
		var polled []string // what the open pages ask for
		for _, target := range pages("") {
			for _, n := range b.get(target).nodes() {
				polled = append(polled, attr(n, "hx-get"), attr(n, "data-charts"))
			}
		}
		polled = slices.DeleteFunc(polled, func(target string) bool { return target == "" })
		clear(b.reads)
		for range 3 {
			var open sync.WaitGroup
			for range tabs {
				open.Go(func() {
					for _, target := range polled {
						b.get(target, "HX-Request", "true")
					}
				})
			}
			open.Wait()
			b.tick()
		}
		return b.reads
	}
	if one, twenty := cost(1), cost(20); !maps.Equal(one, twenty) || one[api.GroupList] == 0 {
		t.Errorf("one tab costs %v, and twenty cost %v", one, twenty)
	}
}

func TestManyGroups(t *testing.T) {
	f := newFake(256)
	f.spoil()
	b := newBench(t, f)
	b.get(home).says("254 of 256 OK", "orders Critical", "254 groups without a finding", "sessions-255")
	b.get("./?q=sessions-255").says("sessions-255 OK db766 10.1.255.1:3306")
}

// BenchmarkFleetPage renders 256 groups. In the worst case each has a finding and a row.
func BenchmarkFleetPage(b *testing.B) {
	for _, name := range []string{"healthy", "all-critical"} {
		b.Run(name, func(b *testing.B) {
			f := newFake(256)
			for _, g := range f.view.Groups {
				if found := finding.ServerDown.About(g.Primary, "the server is down").With(finding.Zeroctl("failover", g.Name)); name != "healthy" {
					found.Group = g.Name
					f.view.Findings = append(f.view.Findings, found)
				}
			}
			c := New(f.config())
			c.observer.look(b.Context())
			c.observer.callRoll(b.Context())
			for b.Loop() {
				w := httptest.NewRecorder()
				c.handler.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "http://localhost/", nil))
				if w.Code != http.StatusOK {
					b.Fatal(w.Body)
				}
			}
		})
	}
}

func TestOtherPages(t *testing.T) {
	b := newBench(t, newFake(6))
	b.get("switch?id=orders-2").says("No acknowledged write is missing", "37 ms at most", "pager switch/done ok")
	b.get("switch?id=orders-1").says("has all that any replica had received", "p1 yes 3", "Acknowledge")
	b.get("switches").says("failover db2 → db1 37 ms + detection", "switchover db2 → db1 37 ms 2026")
	_, s := data[Switch](b.get("api/v1/switch?id=orders-2"))
	if held := keep(s.Timeline, func(s Step) bool { return s.Held }); held[0].State != "stopping" || held[len(held)-1].State != "recovering" || s.LengthMS != 92 {
		t.Errorf("the timeline is %+v", s)
	}
	if _, q := data[Queries](b.get("api/v1/queries?sort=calls")); q.Digests.Items[0].Text != "COMMIT" {
		t.Errorf("by calls, the first is %+v", q.Digests.Items[0])
	}
	b.get("queries?group=orders").says("UPDATE stock", "75%", "!COMMIT")
	if _, p := data[Backups](b.get("api/v1/backups")); len(p.Groups[0].Ranges) != 1 || len(p.Groups[1].Ranges) != 2 {
		t.Errorf("the ranges are %+v", p.Groups)
	}
	b.get("backups").says("restore test passed", "restore test failed", "have a gap", "31.0 GiB of about 80.0 GiB", "the disk is full")
	b.get("config").says("From 2.0.0 to 3.0.0", "+ - name: reports", "!Edit")
	b.get("tunnels?q=laptop").says("ssh listener offline", "!stock")
	b.get("tunnels").says("git port not open p2: address already in use", "p1 at [::]:2200", "stock target online")
	b.get("monitoring").says("db3 unavailable connection refused")
	if _, h := data[Host](b.get("api/v1/host?name=db1")); len(h.Charts) != 1 || len(h.Charts[0].Times) != 60 || len(h.Values.Items) != maxValues {
		t.Errorf("the item is %+v", h)
	}
	b.get("events").says("wall viewer, claimed BrakeSet × 3 refused", "anna operator SwitchStart started")
}

// TestServe runs the loops.
func TestServe(t *testing.T) {
	f := newFake(1)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	cfg := f.config()
	cfg.Now = nil
	b := &bench{T: t, fake: f, console: New(cfg)}
	served := make(chan error)
	go func() { served <- b.console.Serve(t.Context(), l) }()
	t.Cleanup(func() {
		if err := <-served; err != nil {
			t.Error(err)
		}
	})
	shows := func(target, phrase string) {
		testkit.Eventually(t, phrase, func() bool { return strings.Contains(b.get(target).text(), phrase) })
	}
	shows(home, "Fleet healthy")
	f.with(func() { f.move(2) })
	f.changes <- struct{}{}
	shows(home, "orders OK db3 10.1.0.3:3306")
	shows("backups", "restore test passed")
	shows("queries", "UPDATE stock")
}

func TestLibrariesAreTheReleasedFiles(t *testing.T) {
	sums, err := files.ReadFile("static/vendor/SHA256SUMS")
	if err != nil || strings.Count(string(sums), "\n") != 3 {
		t.Fatalf("%v: %s", err, sums)
	}
	for line := range strings.Lines(string(sums)) {
		want, name, _ := strings.Cut(strings.TrimSpace(line), "  ")
		if content, err := files.ReadFile("static/vendor/" + name); err != nil || fmt.Sprintf("%x", sha256.Sum256(content)) != want {
			t.Errorf("%s has changed: %v", name, err)
		}
	}
}
