package upgrade

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/jepsen/release"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/api"
)

// closing is a site on its way from an open fleet of the last release to a closed one.
type closing struct {
	*site
	released string // the directory of the release's programs
}

// TestUpgradeAndClose follows docs/operate/upgrades.md and docs/operate/security.md while clients write. Only the proxies' restarts may fail a write.
func TestUpgradeAndClose(t *testing.T) {
	fleet.Variant(t, "TestRollingUpgrade")
	testkit.NeedMaria(t)
	today := todaysPrograms(t)
	t.Parallel()
	from := release.Newest()
	c := &closing{released: release.Dir(today, from)}
	open := fleet.Options{Flavor: testkit.FlavorMariaDB, Trust: api.TrustOpen, Legacy: everyRelease}
	c.site = newSite(t, from, open, stage.Config{Servers: 2, Switch: []string{"failsafe: true"}})
	c.runsRelease(from, true)

	c.install(today)
	c.failsNoWrite("upgrade the keepers", c.upgradeKeepers)
	failures := c.underLoad(c.upgradeProxies)
	t.Logf("the proxies' restarts failed %d writes", len(failures))
	c.failsNoWrite("upgrade the agents", c.upgradeAgents)
	c.runsRelease(from, false)

	c.failsNoWrite("the keepers get their join file", c.beginTrust)
	c.failsNoWrite("the others get theirs, and the fleet closes", func() { c.enrolTheRest(); c.close() })
	c.failsNoWrite("the release's zeroctl is refused", c.releaseChangesNothing)
	c.failsNoWrite("switch", func() { c.switchTo(1) })
	c.failsNoWrite("reopen", c.reopen)
	c.failsNoWrite("close again", c.close)
	c.failsNoWrite("the release's zeroctl is refused again", c.releaseChangesNothing)
	c.lostNoRow(1)
}

// joinFile stands in for a daemon's default path below /etc/zero.
func joinFile(p *fleet.Proc) string { return filepath.Join(p.Dir(), "daemon.join") }

// restart starts today's program, which finds no join file yet.
func (c *closing) restart(p *fleet.Proc) { c.must(p.Restart(c.ctx, "--join-file", joinFile(p))) }

func (c *closing) upgradeKeepers() {
	for _, k := range c.leaderLast() {
		c.restart(k.Proc)
	}
}

func (c *closing) upgradeProxies() {
	for _, p := range c.Proxies {
		c.restart(p.Proc)
	}
}

func (c *closing) upgradeAgents() {
	for _, a := range slices.Backward(c.Agents) {
		c.restart(a.Proc)
	}
	c.must(c.Healthy(c.ctx))
	c.reachesMode(api.TrustOpen)
}

// copyJoinFile gives a running daemon its file of `zeroctl trust init`.
func (c *closing) copyJoinFile(program string, p *fleet.Proc) {
	first, err := c.Fleet.FirstJoinFile(c.ctx, program)
	c.must(err)
	text, err := os.ReadFile(first)
	c.must(err)
	c.must(os.WriteFile(joinFile(p), text, 0o600))
}

func (c *closing) beginTrust() {
	for _, k := range c.Keepers {
		c.copyJoinFile("zerokeeper", k.Proc)
	}
	c.reachesMode(api.TrustMixed)
	result, err := c.Fleet.Zeroctl(c.ctx, "trust", "close")
	c.must(err)
	if said := result.Stdout + result.Stderr; result.Code == 0 || !strings.Contains(said, "p2") || !strings.Contains(said, c.Servers[1].Addr()) {
		c.t.Fatalf("trust close must refuse, and name the daemons without a certificate: %+v", result)
	}
	c.releaseWrites()
}

func (c *closing) enrolTheRest() {
	for _, p := range c.Proxies {
		c.copyJoinFile("zeroproxy", p.Proc)
	}
	for _, a := range c.Agents {
		c.copyJoinFile("zeroagent", a.Proc)
	}
}

// close is refused until every daemon has enrolled, and the release's zeroctl has been quiet.
func (c *closing) close() {
	c.eventually("trust close", func() error { return c.Zeroctl(c.ctx, nil, "trust", "close", "--quiet", "1s") })
	c.reachesMode(api.TrustClosed)
	c.must(c.Healthy(c.ctx))
}

func (c *closing) reopen() {
	c.ctl("trust", "reopen")
	c.reachesMode(api.TrustMixed)
	c.releaseWrites()
}

// reachesMode waits until every keeper has stored the mode.
func (c *closing) reachesMode(want api.TrustMode) {
	c.eventually(fmt.Sprint("the fleet is ", want), func() error {
		var status api.TrustStatusAnswer
		err := c.ask(&status, "trust", "status")
		if err == nil && (status.Mode != want || slices.ContainsFunc(status.Keepers, func(k api.KeeperTrust) bool { return k.Holds < status.Version })) {
			err = fmt.Errorf("its status is %+v", status)
		}
		return err
	})
}

// releasedCtl runs the release's zeroctl without an identity.
func (c *closing) releasedCtl(args ...string) (fleet.Result, error) {
	ctx, cancel := context.WithTimeout(c.ctx, patience)
	defer cancel()
	command := []string{"ZERO_IDENTITY=none", filepath.Join(c.released, "zeroctl"), "--keepers", c.Fleet.KeeperAddrs()}
	return c.Fleet.Run(ctx, "env", append(command, args...)...)
}

// releaseWrites is the control of releaseChangesNothing.
func (c *closing) releaseWrites() {
	result, err := c.releasedCtl("section", "put", "release", "note", "allowed")
	c.must(err)
	if result.Code != 0 {
		c.t.Fatalf("the release's zeroctl must work in a mixed fleet: %+v", result)
	}
}

func (c *closing) releaseChangesNothing() {
	file := filepath.Join(c.Fleet.Dir(), "refused.yaml")
	c.must(os.WriteFile(file, []byte(c.Config+"    max_connections: 1\n"), 0o600))
	state := func() string {
		return c.ctl("section", "get", "release", "note") + c.ctl("-o", "json", "config", "list") + c.ctl("-o", "json", "switch", "list")
	}
	before := state()
	lines := []string{
		"section put release note refused", "config push --wait 1s " + file, "leader transfer", "member remove k3", "proxy unregister p1 --reason refused",
		"switch start --group " + stage.Group + " --to 1 --reason refused", "monitor host add refused", "status",
	}
	c.must(c.together(len(lines), func(i int) error {
		result, err := c.releasedCtl(strings.Fields(lines[i])...)
		if err == nil && (result.Code == 0 || !strings.Contains(result.Stdout+result.Stderr, "certificate")) {
			err = fmt.Errorf("zeroctl %s of the release must fail, and say that it needs a certificate: %+v", lines[i], result)
		}
		return err
	})())
	if after := state(); after != before {
		c.t.Errorf("the release's zeroctl has changed\n%s\ninto\n%s", before, after)
	}
}
