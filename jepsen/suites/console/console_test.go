package console

import (
	"context"
	"database/sql"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/load"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/api"
)

const (
	groupPage = "group?name=" + stage.Group
	hasDisks  = `/data\W*[\d.]+%/.test(document.querySelector("[data-chart=disks]").innerText)`
	works     = "An automatic failover would work now."
)

// TestNight plays one operator's night. Each act begins where the one before has ended.
func TestNight(t *testing.T) {
	testkit.NeedMaria(t)
	s := newScene(t)
	p := newTab(t, s.browser, s.base)
	p.open(groupPage).has("#login").judge("login").press("#token", token+kb.Enter).shows("oncall", "This group does not fail over automatically.")
	for _, act := range []struct {
		name string
		play func(*tab)
	}{
		{"a backup", s.backup}, {"a push", s.push}, {"a switch under load", s.switchUnderLoad}, {"a kill", s.kill}, {"the other pages", s.otherPages},
		{"a server's maintenance", s.serverMaintenance},
		{"a killed primary", s.killedPrimary}, {"a rollback", s.rollback}, {"a lost quorum", s.lostQuorum}, {"a console that hangs", s.hangingConsole},
	} {
		if !t.Run(act.name, func(t *testing.T) { act.play(&tab{T: t, ctx: p.ctx, base: p.base}) }) {
			t.Fatalf("the console's log:\n%s", s.console.LogTail(20))
		}
	}
}

func (s *scene) backup(p *tab) {
	p.shows("zone-a", "zone-b", "zone-c").until(`document.querySelectorAll(".acknowledges").length == 2`).shows("writable")
	s.startLoad(p.T)
	p.open("backups").click(`a[href*="do=backup"]`).shows("zeroctl backup create orders").confirm("")
	p.shows("The backup of orders has started.", "backup of orders done")
}

func (s *scene) push(p *tab) {
	p.open("config").click("#edit").has("#yaml").judge("edit")
	eval[bool](p, `yaml.value = yaml.value.replace("auto_failover: false", "auto_failover: true"), true`)
	p.click("#preview").click("#revise").until(`window.yaml?.value.includes("auto_failover: true")`)
	p.click("#preview").shows("auto_failover: true", "Turns automatic failover on for orders.", "zeroctl config push").judge("push").confirm("fail over automatically")
	p.shows("is live. 2 proxies have applied it.", "fail over automatically", "oncall").judge("configuration")
	p.open(groupPage).shows(works)
	s.agrees(p, "healthy")
}

func (s *scene) switches(p *tab) []api.Switch {
	return ctlJSON[struct{ Switches []api.Switch }](p.T, s.Fleet, "switch", "list").Switches
}

func (s *scene) switchUnderLoad(p *tab) {
	reason := markupOr("kernel update of <db1>", "kernel update of db1")
	to := s.Servers[1].Addr()
	choice := "move?group=orders&to=" + url.QueryEscape(to)
	outdated := newTab(p.T, s.browser, s.base).reopen("move?group=orders&to="+url.QueryEscape(s.Servers[2].Addr()), "#run")
	watcher := newTab(p.T, s.browser, s.base).open(groupPage).until(`/[1-9]\d* q\/s/.test(document.querySelector(".wire").innerText)`)
	eval[bool](watcher, fmt.Sprintf(`new MutationObserver(() => {
		if (document.querySelector("#primary .address").textContent == %q) window.movedAt ??= Date.now();
	}).observe(document.body, {subtree: true, characterData: true, childList: true}), true`, to))

	begin := time.Now()
	p.open(groupPage).press("#switch", kb.Enter).press(".choices a", kb.Enter).has(".choices [aria-current]")
	p.reopen(choice, "#run").press("#reason", reason).shows("--from " + s.Servers[0].Addr() + " --to " + to + " --reason '" + reason + "'").judge("checks")
	p.do(chromedp.ScrollIntoView(chromedp.CSS("#run")))
	at := eval[[]float64](p, `(r => [r.x + 9, r.y + 9])(run.getBoundingClientRect())`)
	p.do(chromedp.MouseClickXY(at[0], at[1]), chromedp.MouseClickXY(at[0], at[1], chromedp.ClickCount(2)))
	p.has(`#outcome[data-state="done"]`).shows("No acknowledged write is missing.", reason, "pager")

	watcher.until("window.movedAt")
	record := s.switches(p)[0]
	commit := record.Steps[slices.IndexFunc(record.Steps, func(s api.SwitchStep) bool { return s.State == "promoting" })].Time
	within(p.T, "from the commit to the new primary on an open page", time.UnixMilli(eval[int64](watcher, "movedAt")).Sub(commit), time.Second)
	watcher.close()
	outdated.confirm("too late").shows("Nothing was changed", "outdated").judge("outdated").close()
	if all := s.switches(p); len(all) != 1 || record.To != to || record.RequestedBy != "operator oncall" {
		p.Errorf("want one switch to %s by oncall, got %+v", to, all)
	}
	p.shows("Fleet healthy").judge("switch")
	p.open("events?by=oncall").shows("oncall operator SwitchStart started", reason)
	if failures := s.work.Failures(load.Span{From: begin, To: time.Now()}); len(failures) > 0 {
		p.Errorf("clients saw errors: %v", failures)
	}
}

func (s *scene) kill(p *tab) {
	db, err := sql.Open("mysql", strings.Replace(s.DSN(s.Proxies[0]), "readTimeout=30s", "readTimeout=10m", 1))
	must(p.T, err)
	defer db.Close()
	ctx, cancel := context.WithCancel(p.Context())
	defer cancel()
	ended, alias := make(chan error, 1), markupOr("<b>report</b>", "report")
	go func() {
		_, err := db.ExecContext(ctx, "SELECT SLEEP(120) AS `"+alias+"`")
		ended <- err
	}()
	row := `[...document.querySelectorAll("#sessions tr")].find(r => r.innerText.includes("` + alias + `"))`
	p.open("queries").shows("insert into").until(row).judge("queries")
	p.until(`(r => r && !r.querySelector(".kill").click())(`+row+`)`).shows("zeroctl proxy sessions kill", "select sleep").confirm("blocks the night")
	p.shows("is killed.")
	if <-ended == nil {
		p.Error("the statement has succeeded")
	}
}

func (s *scene) otherPages(p *tab) {
	p.open("tunnels").shows("metrics listening", "office online", "n1 online", "health").judge("tunnels")
	p.open("monitoring").shows("zero-group-orders").judge("monitoring").click(`a[href*="zero-agent"]`)
	p.click(`.picks a[href*="zero.agent.connections"]`).has(`[data-charts*="connections"]`).has("#values td").judge("item")
	p.open("trust").shows("mTLS is required.", "oncall operator valid").judge("trust").judgeDarkPhone("trust")
	p.open("switches").shows("orders-1").judge("switches")
	p.open("events").shows("ConfigPush", "ProxySessionKill").judge("events")
	p.open("backups?group=orders").has(".range-bar .range")
	if *long {
		p.shows("restore test passed")
	}
	p.judge("backups")
	p.open("").shows("Fleet healthy", "3 of 3 up").judge("fleet")
	p.open(groupPage).shows("Fleet healthy", works).until(`/all\W*[1-9]/.test(document.querySelector("[data-chart=queries]").innerText)`)
	p.judge("group").photographTop("console-topology.png", "#topology").judgeDarkPhone("group")
	p.click(`#history a[href*="14d"]`).has(`[data-charts*="14d"]`).until(hasDisks)
}

func (s *scene) serverMaintenance(p *tab) {
	p.open(groupPage).click(".replicas a.named").shows("Replica of orders", "Semi-sync acknowledges", "orders-1").judge("server")
	p.click("#hands-off").shows("zeroctl group hands-off orders " + s.Servers[0].Addr() + " on").confirm("new disks")
	p.shows("Semi-sync in maintenance mode", "oncall began it", "new disks").judgeDarkPhone("server")
	p.click("#hands-on").confirm("").shows("has left maintenance mode.", "Semi-sync acknowledges", "Fleet healthy")
	p.click(`a[href^="log"]`).shows("ready for connections").judge("log")
}

func (s *scene) killedPrimary(p *tab) {
	p.open(groupPage).shows(works)
	must(p.T, s.Servers[1].Kill())
	p.has(".replicas .is-critical").has(`#failover[data-verdict="refused"] a[href^="switch"]`).shows("server-down").has("#primary.is-ok")
	if primary := eval[string](p, `document.querySelector("#primary .address").textContent`); primary == s.Servers[1].Addr() {
		p.Errorf("the dead server is still the primary")
	}
	s.agrees(p, "critical")
	p.has(".finding .since").until(`document.title.includes("critical")`)
	p.judge("trouble").click(`#failover a`).has(`#outcome[data-state="done"]`).shows("p1 yes", "Whole outage", "The keepers chose", "arms itself when all servers are back").judge("failover").judgeDarkPhone("failover")
	p.click("#ack").confirm("power supply").shows("oncall acknowledged it")
	s.work.Stop()
}

// rollback returns to the first version, which has no automatic failover and knows nothing of the two switches.
func (s *scene) rollback(p *tab) {
	primary := eval[string](p.open(groupPage).has("#primary.is-ok"), `document.querySelector("#primary .address").textContent`)
	p.open("config?version=1.0.0").click(`a[href*="do=rollback"]`).shows("Turns automatic failover off for orders.", "zeroctl config rollback 1.0.0")
	p.confirm("by hand until morning").shows("Version 3.0.0 is live.", "by hand until morning").judge("rollback")
	p.open(groupPage).shows("This group does not fail over automatically.")
	p.until(fmt.Sprintf(`document.querySelector("#primary.is-ok .address")?.textContent == %q`, primary))
}

func (s *scene) lostQuorum(p *tab) {
	p.open(groupPage)
	leader, err := s.Fleet.Leader(p.Context())
	must(p.T, err)
	others := slices.DeleteFunc(slices.Clone(s.Keepers), func(k *fleet.Keeper) bool { return k == leader })
	hidden := newTab(p.T, s.browser, s.base).open(groupPage).has("#state")
	eval[bool](hidden, `Object.defineProperty(document, "hidden", {value: true}), true`)
	must(p.T, leader.Kill())
	must(p.T, others[0].Kill())
	p.shows("State unknown", "Nobody can tell now whether a failover would work.", "s ago", s.Servers[1].Addr()).until(`!document.querySelector(".acknowledges, .node .ok")`)
	s.agrees(p, "unknown")
	hidden.until(`document.title.includes("No leader")`).close()
	p.open("").has(".verdict.critical").shows("writes stop", "no-leader", "unreachable").judge("no-leader").judgeDarkPhone("no-leader")
	p.open("events").shows("State unknown", "SwitchStart")
	p.open("move?group=orders").shows("needs a leading keeper")

	// A console that has never seen a leader has only the survivor's word.
	fresh := startCtl(p.T, s.Fleet, "fresh", "console: ", "console", "--listen", "127.0.0.1:0", "--identity", s.Fleet.IdentityFile())
	q := newTab(p.T, s.browser, regexp.MustCompile(`http://\S+`).FindString(fresh.LogTail(5))).open("")
	q.shows("Read-only", "You see what keeper "+others[1].Name(), "orders Unknown")
	q.open(groupPage + "&span=24h").shows("Values may be missing").until(hasDisks).close()

	p.open("")
	must(p.T, fleet.StartAll(p.Context(), leader, others[0]))
	p.shows("Live from", "3 of 3 ready")
	p.open("events").shows("LeaderElected")
}

func (s *scene) hangingConsole(p *tab) {
	p.open(groupPage).has("#failover")
	must(p.T, s.console.Pause(p.Context()))
	p.shows("The console does not answer.").until(`!state.checkVisibility() && !failover.checkVisibility()`).until(`document.title.includes("No answer")`).audit("lost")
	must(p.T, s.console.Resume())
	p.until("state.checkVisibility()")
}

// TestManyGroups has 256 host groups without agents, so that each has findings. It also uses --login in an open fleet.
func TestManyGroups(t *testing.T) {
	fleet.Variant(t, "TestNight")
	reserve(t)
	browser := startBrowser(t)
	f := fleet.ForTest(t, fleet.Options{Trust: api.TrustOpen})
	_, err := f.StartKeepers(t.Context(), 1)
	must(t, err)
	yaml := "basic:\n  config_name: large\nhost_groups:\n"
	for i := range 256 {
		yaml += fmt.Sprintf("  - {name: shard-%03d, user: probe, password: '${env:P}', write: '127.1.%[1]d.1:3306,127.1.%[1]d.2:3306,127.1.%[1]d.3:3306'}\n", i)
	}
	file := filepath.Join(f.Dir(), "large.yaml")
	must(t, os.WriteFile(file, []byte(yaml+"users:\n  - {name: app, password: '${env:P}', host_group: shard-000}\n"), 0o600))
	ctl(t, f, "config", "push", file)
	ctl(t, f, "events", "start")
	said := startCtl(t, f, "console", "log in as", "console", "--listen", "127.0.0.1:0", "--login").LogTail(5)
	link := regexp.MustCompile(`log in as (\S+): (\S+)login#(\S+)`).FindStringSubmatch(said)
	person, base, token := link[1], link[2], link[3]

	p := newTab(t, browser, base).open("login#"+token).shows("0 of 256 OK", "shard-255", person)
	best := time.Hour
	for range 5 {
		ms := eval[float64](p, `(async begin => (await (await fetch("./")).text()).includes("shard-255") ? performance.now() - begin : 1e6)(performance.now())`)
		best = min(best, time.Duration(ms*float64(time.Millisecond)))
	}
	within(t, "the fleet's page with 256 groups", best, 200*time.Millisecond)
	t.Logf("Chromium had loaded that page after %.0f ms", eval[float64](p.open(""), `performance.getEntriesByType("navigation")[0].domComplete`))

	p.open("?q=shard-25").shows("shard-255").click(`a[href*="do=brake"]`).confirm("a test").shows("Automatic failover is paused.")
	p.open("events").shows(person + " operator, claimed BrakeSet ok")
}
