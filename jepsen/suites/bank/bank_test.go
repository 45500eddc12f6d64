package bank

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

func TestMain(m *testing.M) {
	if _, err := fleet.Isolate(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(m.Run())
}

func TestFaults(t *testing.T)      { testFaults(t, testkit.FlavorMariaDB) }
func TestMySQLFaults(t *testing.T) { testFaults(t, testkit.FlavorMySQL) }

func TestControls(t *testing.T)      { testControls(t, testkit.FlavorMariaDB) }
func TestMySQLControls(t *testing.T) { testControls(t, testkit.FlavorMySQL) }

func TestKill(t *testing.T) {
	s := newSite(t, plan{flavor: testkit.FlavorMariaDB, features: fleet.DrawFeatures(testkit.Seed())})
	s.round(killInCommit)
	s.verify()
}

// testFaults plays every fault, with and without the pool and the read split. The former primaries are checked too.
func testFaults(t *testing.T, flavor string) {
	fleet.Variant(t, "TestKill")
	for _, features := range []fleet.Features{{}, {Pool: true, ReadSplit: true}} {
		t.Run(features.String(), func(t *testing.T) {
			s := newSite(t, plan{flavor: flavor, features: features, servers: 4})
			for _, k := range []strike{brokenLink, freeze, killInCommit, secondFailover, partition, kill} {
				s.round(k)
			}
			s.rejoin()
			s.verify()
		})
	}
}

// testControls plays TestKill with proxies that lack one protection. The checker must find the harm at the actor that is meant for it.
func testControls(t *testing.T, flavor string) {
	fleet.Variant(t, "TestKill")
	for _, c := range []struct {
		tag   string
		finds anomaly
		at    state
	}{{"nodigest", wrongTotal, overtaken}, {"nomarker", doubled, landed}} {
		t.Run(c.tag, func(t *testing.T) {
			s := newSite(t, plan{flavor: flavor, control: c.tag})
			s.round(killInCommit)
			found := s.examine()
			for what, cases := range found {
				s.say("%s: %s", what, cases[0])
			}
			if !slices.ContainsFunc(found[c.finds], func(text string) bool { return strings.HasPrefix(text, "bank_"+string(c.at)) }) {
				t.Errorf("the checker does not find %q at the %s actors", c.finds, c.at)
			}
		})
	}
}

func (s *site) verify() {
	for what, cases := range s.examine() {
		s.Errorf("%s:\n%s", what, strings.Join(cases, "\n"))
	}
}
