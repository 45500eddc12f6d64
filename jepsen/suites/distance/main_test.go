package distance

import (
	"context"
	"database/sql"
	"flag"
	"fmt"
	"log"
	"os"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fault"
	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/load"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

var long = flag.Bool("long", false, "run the tests, which take a minute each")

func TestMain(m *testing.M) {
	if _, err := fleet.Isolate(); err != nil {
		log.Fatal(err)
	}
	os.Exit(m.Run())
}

// The stage puts three keepers, two proxies and three servers on hosts in that order.
const firstProxy, firstServer, hosts = 3, 5, 8

// links gives the rule for the packets from one host to another.
type links func(from, to int) fault.Rule

type scene struct {
	*stage.Stage
	dbs []*sql.DB // by proxy
}

// newScene starts a fleet with failsafe and the default lease.
func newScene(t *testing.T, flavor string, network links) scene {
	t.Helper()
	if !*long {
		t.Skip("only with -long")
	}
	f := fleet.ForTest(t, fleet.Options{Flavor: flavor, Hosts: hosts, Shaped: true})
	shape(t, f, network)
	st, err := stage.Set(t.Context(), f, stage.Config{})
	succeeds(t, err)
	s := scene{Stage: st}
	for _, p := range st.Proxies {
		db, err := st.Open(p)
		succeeds(t, err)
		t.Cleanup(func() { db.Close() })
		s.dbs = append(s.dbs, db)
	}
	succeeds(t, load.Prepare(t.Context(), s.dbs[0]))
	return s
}

func shape(t *testing.T, f *fleet.Fleet, network links) {
	t.Helper()
	rules := map[fault.Pair]fault.Rule{}
	for from := range hosts {
		for to := range hosts {
			if from != to {
				rules[fault.Pair{From: from, To: to}] = network(from, to)
			}
		}
	}
	succeeds(t, f.Net().Set(rules))
}

// write starts two writers on each proxy, one of them with transactions.
func (s scene) write(t *testing.T) *load.Load {
	l := load.Start(t.Context(), load.Config{DBs: s.dbs, Connections: 2, Every: 25 * time.Millisecond, Timeout: time.Hour})
	t.Cleanup(func() { l.Stop() })
	return l
}

// awaitWrites waits for n further acknowledged writes.
func awaitWrites(t *testing.T, l *load.Load, n int) {
	t.Helper()
	before, _ := l.Acknowledged()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	succeeds(t, testkit.Poll(ctx, 20*time.Millisecond, func(context.Context) error {
		if now, _ := l.Acknowledged(); now-before < n {
			return fmt.Errorf("%d of %d writes", now-before, n)
		}
		return nil
	}))
}

func succeeds(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
