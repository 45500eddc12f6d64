package upgrade

import (
	"slices"
	"testing"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/jepsen/release"
	"github.com/zerokeeper/zero/jepsen/testkit"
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

// rollingUpgrade upgrades a closed fleet while clients write, and switches in each mix of versions.
func rollingUpgrade(t *testing.T, flavor string) {
	for _, from := range slices.DeleteFunc(release.Names(), release.Early) {
		t.Run(from, func(t *testing.T) {
			if from != release.Newest() {
				fleet.Variant(t, "the newest release's test")
			}
			s := newSite(t, from, flavor, stage.Config{Servers: 2, Replay: release.HasSetup(from), Switch: []string{"failsafe: true"}})
			s.runsRelease(from, true)
			s.install(todaysPrograms(t))
			s.failsNoWrite("upgrade the keepers", func() {
				for _, k := range s.leaderLast() {
					s.must(k.Restart(s.ctx))
				}
			})
			s.runsRelease(from, false)
			s.failsNoWrite("switch with released proxies and agents", func() { s.switchTo(1) })

			s.must(s.Proxies[0].Restart(s.ctx)) // a restart closes the clients' connections
			s.failsNoWrite("upgrade the replica's agent", func() { s.must(s.Agents[0].Restart(s.ctx)) })
			s.failsNoWrite("switch to today's agent", func() { s.switchTo(0) })
			s.failsNoWrite("switch to the released agent", func() { s.switchTo(1) })

			s.must(s.Proxies[1].Restart(s.ctx))
			s.failsNoWrite("upgrade the primary's agent", func() { s.must(s.Agents[1].Restart(s.ctx)) })
			s.must(s.Healthy(s.ctx))
			s.lostNoRow(1)
		})
	}
}
