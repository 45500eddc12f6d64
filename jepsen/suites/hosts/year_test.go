package hosts

import (
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/load"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/api"
)

// Times that -long asserts, with the machine to itself.
const (
	installWithin = 2 * time.Minute
	longestPause  = 500 * time.Millisecond
)

// TestSystemd types docs/start/install.md, and then breaks what the units rely on. make life has the reboots, patches and upgrades.
func TestSystemd(t *testing.T) { playSystemd(t, false) }

func TestMySQLSystemd(t *testing.T) { playSystemd(t, true) }

// year is a site whose hosts each carry a keeper, a proxy, an agent and a server.
type year struct {
	*operator
	hosts   []string
	page    *Page
	printed string // the last line "zeroctl join ADDRESS TOKEN" that a command has printed
	clients clients
}

func playSystemd(t *testing.T, mysql bool) {
	fleet.Lengthy(t)
	y := &year{hosts: []string{"db1", "db2", "db3"}, page: page(t, "start/install.md")}
	y.operator = newSite(t, mysql, y.hosts...)
	y.freshPackage("db3")
	y.install()
	y.journaldStops()
	y.frozenDaemons()
	y.daemonsCannotStart()
	y.refusedTruncation()
	y.priorities()
	y.whole(y.hosts...)
	y.purge("db1")
}

func (y *year) install() {
	began := time.Now()
	y.follow("A new fleet")
	y.types("start/application.md", "Create its account")
	y.green()
	y.must(y.clients.start(y.operator, "db1:6033"))
	y.writing()
	took := time.Since(began)
	y.Logf("from the packages to a healthy fleet and a first write: %.0f s", took.Seconds())
	if *long && took > installWithin {
		testkit.MissedSpeed(y, "the installation took %v, want at most %v", took, installWithin)
	}
	y.on("db3", `zeroctl trust status -o json | grep '"mode": "closed"'`)
	y.on("db1", "{ zeroctl leave --local --dry-run 2>&1 || true; } | grep 'is the writable primary'")
	y.on("db3", "systemctl is-active zeroctl-renew.timer; systemctl start zeroctl-renew.service")
}

var (
	printedJoin     = regexp.MustCompile(`zeroctl join \S+ zero-join-1\.\S+`)
	joinOfThePage   = regexp.MustCompile(`zeroctl join \S+ TOKEN`)
	printedPassword = regexp.MustCompile(`(?m)^password +(\S+)$`)
)

// follow types a section of the installation guide.
func (y *year) follow(heading string) {
	y.Helper()
	y.types("start/install.md", heading)
}

// types types sections of a page, and returns what they print.
func (y *year) types(name string, headings ...string) string {
	y.Helper()
	return y.typesWith(strings.NewReplacer(), name, headings...)
}

// typesWith is types for a reader who has other values than the page, such as a GTID or a host.
func (y *year) typesWith(own *strings.Replacer, name string, headings ...string) (printed string) {
	y.Helper()
	for _, heading := range headings {
		blocks, err := page(y.T, name).Section(heading)
		y.must(err)
		for _, b := range blocks {
			b.adapt(own)
			printed += y.typeBlock(b)
		}
	}
	return printed
}

// typeBlock copies the join line and the password of app from what earlier commands have printed, like a reader.
func (y *year) typeBlock(b *Block) string {
	y.Helper()
	script, outputs := joinOfThePage.ReplaceAllLiteralString(b.Script, y.printed), make([]string, len(b.Hosts))
	script = strings.NewReplacer("mariadb", y.serverName(), "app-secret", y.password).Replace(script)
	run := func(host string) (err error) {
		outputs[slices.Index(b.Hosts, host)], err = y.lab.Run(y.ctx, host, script)
		return err
	}
	for _, hosts := range b.turns() {
		if err := each(hosts, run); err != nil {
			y.Fatalf("%s: %v", b, err)
		}
	}
	if line := printedJoin.FindString(outputs[0]); line != "" {
		y.printed = line
	}
	if found := printedPassword.FindStringSubmatch(outputs[0]); found != nil && strings.Contains(script, " app") {
		y.password = found[1]
	}
	return strings.Join(outputs, "")
}

// cost is what an event may cost. The zero value allows no failover and no error.
type cost struct {
	down      []string // hosts whose proxy goes away, so that its clients get errors
	errors    int      // at each other proxy
	failovers int
	brief     bool // with -long, no write at another proxy may wait for longestPause
}

// during runs an event while clients write at every proxy. The fleet must then become healthy without a command.
// It returns the event's switches.
func (y *year) during(what string, allowed cost, event func()) []api.Switch {
	y.Helper()
	var proxies []string
	for _, host := range y.hosts {
		proxies = append(proxies, host+":6033")
	}
	y.must(y.clients.start(y.operator, proxies...))
	y.writing()
	earlier, began := len(y.switches()), time.Now()
	event()
	y.settled()
	y.writing()
	stayed := slices.DeleteFunc(slices.Clone(y.clients.writing), func(c client) bool { return slices.Contains(allowed.down, c.host) })
	y.clients.stop()

	switches := y.switches()
	switches = switches[:len(switches)-earlier]
	report, failovers := fmt.Sprintf("%s: %.0f s", what, time.Since(began).Seconds()), 0
	for _, s := range slices.Backward(switches) {
		report += fmt.Sprintf("; %s to %s, %s", s.Kind, s.To, s.State)
		if s.Kind != "planned" {
			failovers++
		}
	}
	if failovers != allowed.failovers {
		y.Errorf("%s: %d failovers, want %d: %+v", what, failovers, allowed.failovers, switches)
	}
	for _, c := range stayed {
		saw := c.since(began)
		saw.pause = c.LongestWait(load.Span{From: began, To: time.Now()}) // unlike a gap, it shows one stuck session
		report += "; " + saw.String()
		if len(saw.failures) > allowed.errors {
			y.Errorf("%s: %s; want at most %d errors", what, saw, allowed.errors)
		}
		if *long && allowed.brief && saw.pause >= longestPause {
			testkit.MissedSpeed(y, "%s: %s; want a pause under %v", what, saw, longestPause)
		}
	}
	y.Log(report)
	return switches
}

// settled waits until every host has booted without a failed unit, and the fleet is healthy.
func (y *year) settled() {
	y.Helper()
	for _, host := range y.hosts {
		y.on(host, "systemctl is-system-running --wait || { systemctl --failed; exit 1; }")
	}
	y.green()
}

// writing waits for a new acknowledged write at every proxy, except those on these hosts.
func (y *year) writing(except ...string) {
	y.Helper()
	before := make([]int, len(y.clients.writing))
	for i, c := range y.clients.writing {
		before[i], _ = c.Acknowledged()
	}
	y.eventually(greenWithin, "a write at each proxy", func(context.Context) error {
		for i, c := range y.clients.writing {
			if now, _ := c.Acknowledged(); now == before[i] && !slices.Contains(except, c.host) {
				return fmt.Errorf("lately %s", c.since(time.Now().Add(-failoverWithin)))
			}
		}
		return nil
	})
}

// switches lists all switches, the newest first.
func (y *year) switches() []api.Switch {
	y.Helper()
	var answer api.SwitchListAnswer
	y.must(json.Unmarshal([]byte(y.on(y.at(), "zeroctl switch list --limit 100 -o json")), &answer))
	return answer.Switches
}
