package sites

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/zerokeeper/zero/jepsen/fault"
	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/load"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/api"
)

const (
	siteHosts = 8 // three keepers, a proxy, up to three servers, and a plain server
	plainHost = siteHosts - 1
	patience  = testkit.Patience(90 * time.Second)

	appUser, appPassword = "shop", "Shop-password-1"
)

// farLink gives a round trip of 40 ms.
var farLink = fault.Rule{Delay: 20 * time.Millisecond}

// scene has the hosts of two sites.
type scene struct {
	t       *testing.T
	a, b    *site
	edition fleet.Edition
}

// site is one fleet. Its Stage is nil until it has started.
type site struct {
	*stage.Stage
	t     *testing.T
	name  string
	fleet *fleet.Fleet
	db    *sql.DB // the application's, through the proxy
}

func newScene(t *testing.T, flavor string, cost fleet.Cost) *scene {
	return newSceneWith(t, flavor, cost, [2]string{})
}

// newSceneWith is newScene with a directory of programs for each site.
func newSceneWith(t *testing.T, flavor string, cost fleet.Cost, programs [2]string) *scene {
	first := fleet.ForTest(t, fleet.Options{BinDir: programs[0], Flavor: flavor, Hosts: 2 * siteHosts, Shaped: true, Cost: cost, Trust: api.TrustClosed})
	second := fleet.ForTest(t, fleet.Options{BinDir: programs[1], Flavor: flavor, Beside: first, FirstHost: siteHosts, Trust: api.TrustClosed})
	s := &scene{t: t, a: &site{t: t, name: "a", fleet: first}, b: &site{t: t, name: "b", fleet: second}}
	s.link(farLink)
	return s
}

// paired returns a main site a with the application's table, and its standby b.
func paired(t *testing.T, flavor string, servers int) *scene {
	s := newScene(t, flavor, fleet.Core)
	s.pair(servers)
	return s
}

func (s *scene) pair(servers int) {
	s.start(servers, s.a, s.b)
	createApplication(s.t, s.a.Servers[0])
	s.b.follow(s.a)
}

// link sets the rule for the packets between the sites.
func (s *scene) link(rule fault.Rule) { s.linkHosts(func(int) fault.Rule { return rule }) }

// linkHosts is link with a rule for each host of the second site.
func (s *scene) linkHosts(rule func(far int) fault.Rule) {
	rules := map[fault.Pair]fault.Rule{}
	for near := range siteHosts {
		for far := range siteHosts {
			rules[fault.Pair{From: near, To: siteHosts + far}] = rule(far)
			rules[fault.Pair{From: siteHosts + far, To: near}] = rule(far)
		}
	}
	succeeds(s.t, s.a.fleet.Net().Set(rules))
}

// start gives each site a fleet with passwords of its own.
func (s *scene) start(servers int, sites ...*site) {
	started := make(chan error, len(sites))
	for _, x := range sites {
		go func() {
			var err error
			x.Stage, err = stage.Set(s.t.Context(), x.fleet, stage.Config{
				Proxies: 1, Servers: servers, Switch: stage.Unattended, HostNames: true, Edition: s.edition,
			})
			started <- err
		}()
	}
	var err error
	for range sites {
		err = errors.Join(err, <-started)
	}
	succeeds(s.t, err)
	for _, x := range sites {
		for _, server := range x.Servers {
			if server.Flavor() == testkit.FlavorMySQL {
				server.ExpectEnd() // a copy rebuilds the replicas, and the clone plugin ends its server
			}
		}
		s.t.Cleanup(x.explain)
		x.db = open(s.t, x.Proxies[0].MySQL())
	}
}

// plainServer starts a server without an agent at a site.
func (s *scene) plainServer(at *site) *fleet.Maria {
	args := []string{"--loose-rpl-semi-sync-slave-enabled=0", "--loose-rpl-semi-sync-replica-enabled=0"}
	server, err := at.fleet.StartMaria(s.t.Context(), fleet.MariaConfig{Name: "plain", Host: at.fleet.Host(plainHost), Args: args})
	succeeds(s.t, err)
	return server
}

// createApplication makes an account that no configuration names, and its table.
func createApplication(t *testing.T, primary *fleet.Maria) {
	succeeds(t, primary.Exec(t.Context(), "CREATE DATABASE IF NOT EXISTS "+stage.Database,
		fmt.Sprintf("CREATE USER %s IDENTIFIED BY '%s'", appUser, appPassword), fmt.Sprintf("GRANT ALL ON %s.* TO %s", stage.Database, appUser)))
	succeeds(t, load.Prepare(t.Context(), open(t, primary.Addr())))
}

func open(t *testing.T, address string) *sql.DB {
	cfg := mysql.NewConfig()
	cfg.User, cfg.Passwd, cfg.Net, cfg.Addr, cfg.DBName = appUser, appPassword, "tcp", address, stage.Database
	cfg.Timeout, cfg.ReadTimeout, cfg.Logger = 5*time.Second, time.Minute, &mysql.NopLogger{}
	connector, err := mysql.NewConnector(cfg)
	succeeds(t, err)
	db := sql.OpenDB(connector)
	t.Cleanup(func() { db.Close() })
	return db
}

// explain logs a failed test's last state.
func (x *site) explain() {
	if !x.t.Failed() {
		return
	}
	for _, command := range []string{"status", "switch list"} {
		res, err := x.fleet.Zeroctl(context.Background(), strings.Fields(command)...)
		x.t.Logf("%s at %s (%s): %s%s %v", command, x.name, x.fleet.Dir(), res.Stdout, res.Stderr, err)
	}
}

// try runs zeroctl for as long as a copy may take.
func (x *site) try(args ...string) (printed string, code int, err error) {
	ctx, cancel := context.WithTimeout(x.t.Context(), 4*time.Minute)
	defer cancel()
	bin, err := x.fleet.BinDir(ctx)
	if err != nil {
		return "", 0, err
	}
	began := time.Now()
	res, err := x.fleet.Run(ctx, filepath.Join(bin, "zeroctl"), append([]string{"--keepers", x.fleet.KeeperAddrs()}, args...)...)
	x.t.Logf("%s %s: zeroctl %.70s: exit %d after %.1f s\n%s%s", began.Format(time.TimeOnly), x.name, strings.Join(args, " "),
		res.Code, time.Since(began).Seconds(), res.Stdout, res.Stderr)
	return res.Stdout + res.Stderr, res.Code, err
}

func (x *site) ctl(args ...string) string {
	x.t.Helper()
	printed, code, err := x.try(args...)
	if err != nil || code != 0 {
		x.t.Fatalf("exit %d, %v", code, err)
	}
	return printed
}

func (x *site) refuses(why string, args ...string) {
	x.t.Helper()
	printed, code, err := x.try(args...)
	if err != nil || code == 0 {
		x.t.Fatalf("exit %d, %v; want a refusal", code, err)
	}
	says(x.t, printed, why)
}

func says(t *testing.T, text string, patterns ...string) {
	t.Helper()
	for _, pattern := range patterns {
		if !regexp.MustCompile(pattern).MatchString(text) {
			t.Errorf("nothing matches %q in %.600q", pattern, text)
		}
	}
}

// command spells a subcommand of zeroctl site that asks nothing.
func command(verb string, args ...string) []string {
	return append([]string{"site", verb, stage.Group, "--yes"}, args...)
}

// invite returns the keeper and the token.
func (x *site) invite() []string {
	x.t.Helper()
	found := regexp.MustCompile(`zeroctl site follow \S+ (\S+) (\S+)`).FindStringSubmatch(x.ctl("site", "invite", stage.Group))
	if found == nil {
		x.t.Fatal("no invitation was printed")
	}
	return found[1:]
}

func (x *site) follow(main *site, flags ...string) {
	x.t.Helper()
	x.ctl(command("follow", append(main.invite(), flags...)...)...)
	x.awaitFollowing()
}

func (x *site) await(what string, holds func(api.Site) bool) (found api.Site) {
	x.t.Helper()
	patience.Await(x.t, x.name+" "+what, func(context.Context) error {
		g, err := x.HostGroup(x.t.Context())
		if err != nil || g.Site == nil || g.OpenSwitch != "" || !holds(*g.Site) {
			return fmt.Errorf("%+v, switch %q, %v", g.Site, g.OpenSwitch, err)
		}
		found = *g.Site
		return nil
	})
	return found
}

func (x *site) awaitFollowing() {
	x.t.Helper()
	x.await("follows", func(s api.Site) bool {
		return s.Role == api.SiteStandby && s.Receiving && s.Copying == "" && s.Moving == "" && s.LagMS != nil && *s.LagMS < 2000
	})
}

// primary returns the primary's index.
func (x *site) primary() int {
	x.t.Helper()
	g, err := x.HostGroup(x.t.Context())
	succeeds(x.t, err)
	return g.Writable
}

// pids identifies the servers' processes, which a clone or a kill replaces.
func (s *scene) pids() (pids []int) {
	for _, server := range slices.Concat(s.a.Servers, s.b.Servers) {
		pids = append(pids, server.PID())
	}
	return pids
}

// awaitSetting waits until each server has that value.
func (x *site) awaitSetting(name, want string) {
	x.t.Helper()
	for _, server := range x.Servers {
		patience.Await(x.t, name+" of "+server.Name(), func(ctx context.Context) error {
			if got, err := server.Value(ctx, "SELECT @@global."+name); got != want {
				return fmt.Errorf("it is %q (%v)", got, err)
			}
			return nil
		})
	}
}
