package upgrade

import (
	"testing"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/jepsen/release"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/api"
)

func TestRollingUpgrade(t *testing.T) {
	testkit.NeedMaria(t)
	t.Parallel()
	rollingUpgrade(t, testkit.FlavorMariaDB)
}

func TestMySQLRollingUpgrade(t *testing.T) {
	fleet.Variant(t, "TestRollingUpgrade")
	testkit.NeedMySQL(t)
	rollingUpgrade(t, testkit.FlavorMySQL)
}

// lowLevel is the highest feature level of a fleet that has used nothing newer than release 0.4.
const lowLevel = 18

// rollingUpgrade upgrades each kind of fleet that the last release can have.
func rollingUpgrade(t *testing.T, flavor string) {
	from := release.Newest()
	used := stage.Config{Servers: 2, Replay: true, Switch: []string{"failsafe: true"}}
	t.Run("edition 0", func(t *testing.T) { newSite(t, from, byHand(from, flavor), used).upgrade(keepersFirst) })
	t.Run("setup, keepers last", func(t *testing.T) {
		newSite(t, from, fleet.Options{Flavor: flavor, Trust: api.TrustClosed}, used).upgrade(keepersLast)
	})
	t.Run("low level", func(t *testing.T) {
		fleet.Variant(t, "the upgrade at edition 0")
		s := newSite(t, from, fleet.Options{Flavor: flavor, Trust: api.TrustOpen, Legacy: everyRelease}, stage.Config{Servers: 2})
		if level := s.view().FeatureLevel; level == 0 || level > lowLevel {
			t.Fatalf("the release's fleet has feature level %d, want at most %d", level, lowLevel)
		}
		s.upgrade(keepersFirst)
	})
	t.Run("wal", func(t *testing.T) {
		fleet.Variant(t, "the upgrade at edition 0")
		cfg := used
		cfg.KeeperArgs = append([]string{"--log-store", "wal"}, smallLogs...)
		newSite(t, from, byHand(from, flavor), cfg).upgrade(keepersFirst)
	})
}

// order says when the keepers are upgraded. The manual has them first, but the package reloads its host's proxy before that, and a
// host that boots starts today's agent.
type order bool

const keepersFirst, keepersLast order = true, false

// upgrade replaces the last release's programs while clients write, and switches in each mix of versions.
func (s *site) upgrade(o order) {
	keepers := func() {
		s.runsRelease(release.Newest(), true)
		s.failsNoWrite("upgrade the keepers", func() {
			for _, k := range s.leaderLast() {
				s.must(k.Restart(s.ctx))
			}
		})
		s.runsRelease(release.Newest(), false)
	}
	s.install(todaysPrograms(s.t))
	if o == keepersFirst {
		keepers()
	}
	s.failsNoWrite("switch with released proxies and agents", func() { s.switchTo(1) })

	s.must(s.Proxies[0].Restart(s.ctx)) // a restart closes the clients' connections
	s.failsNoWrite("upgrade the replica's agent", func() { s.must(s.Agents[0].Restart(s.ctx)) })
	s.failsNoWrite("switch to today's agent", func() { s.switchTo(0) })
	s.failsNoWrite("switch to the released agent", func() { s.switchTo(1) })

	s.must(s.Proxies[1].Restart(s.ctx))
	s.failsNoWrite("upgrade the primary's agent", func() { s.must(s.Agents[1].Restart(s.ctx)) })
	if o == keepersLast {
		keepers()
	}
	s.must(s.Healthy(s.ctx))
	s.lostNoRow(1)
}
