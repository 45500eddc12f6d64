package bank

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

const (
	keepers, proxies = 3, 2
	firstServer      = keepers + proxies // its host
	crowdSize        = 8
	// crowdPause lies between two operations of a teller. It leaves processor time for the fleet.
	crowdPause = 20 * time.Millisecond
)

// plan describes a site.
type plan struct {
	flavor   string
	features fleet.Features
	servers  int    // 0: three
	control  string // the build tag of the proxies; empty: none
}

// site is a fleet on hosts of its own, with its tellers.
type site struct {
	*testing.T
	*stage.Stage
	begun    time.Time
	primary  int
	branches []*branch
	crowd    []*teller
	actors   []*actor
	tellers  int
	rounds   int
	needless func(format string, args ...any) // reports an error that replay must spare a teller
}

func newSite(t *testing.T, p plan) *site {
	cost := fleet.Loaded
	if p.flavor == testkit.FlavorMySQL {
		testkit.NeedMySQL(t)
		cost = fleet.Core
	} else {
		testkit.NeedMaria(t)
	}
	p.servers = cmp.Or(p.servers, 3)
	if testing.Short() { // replays must end within the 3 s in which other writes wait, and the gate's other suites can slow them beyond that
		cost = fleet.Machine
	}
	f := fleet.ForTest(t, fleet.Options{Flavor: p.flavor, Cost: cost, Hosts: firstServer + p.servers})
	s := &site{T: t, begun: time.Now(), needless: t.Errorf}
	bin, err := f.BinDir(t.Context())
	s.must(err)
	cfg := stage.Config{Keepers: keepers, Proxies: proxies, Servers: p.servers, Features: p.features, Replay: true, Switch: stage.Unattended}
	if p.control != "" {
		program := filepath.Join(bin, p.control, "zeroproxy")
		testkit.Need(t, program)
		s.needless = t.Logf
		cfg.BeforeStart = func(st *stage.Stage) {
			for _, proxy := range st.Proxies {
				proxy.SetProgram(program)
			}
		}
	}
	s.Stage, err = stage.Set(t.Context(), f, cfg)
	s.must(err)
	s.must(s.Servers[0].Exec(t.Context(), "GRANT ALL ON `bank\\_%`.* TO "+stage.AppUser))
	hot := s.newBranch("crowd")
	for range crowdSize {
		s.crowd = append(s.crowd, s.newTeller(hot))
	}
	s.cast()
	s.must(s.CaughtUp(t.Context(), 0))
	for i, proxy := range s.Proxies {
		s.must(p.features.AwaitUse(t.Context(), proxy, s.crowd[i].db, "accounts"))
	}
	return s
}

func (s *site) newBranch(name string) *branch {
	b := &branch{name: "bank_" + name}
	statements := []string{"CREATE DATABASE " + b.name}
	for _, statement := range schema {
		statements = append(statements, fmt.Sprintf(statement, b.name))
	}
	s.must(s.Servers[0].Exec(s.Context(), statements...))
	s.branches = append(s.branches, b)
	return b
}

// newTeller gives eight tellers in a row all combinations of proxy, protocol and way to begin.
func (s *site) newTeller(b *branch) *teller {
	n := s.tellers
	s.tellers++
	cfg, err := mysql.ParseDSN(s.DSN(s.Proxies[n%proxies]))
	s.must(err)
	cfg.DBName, cfg.InterpolateParams, cfg.ReadTimeout, cfg.Logger = b.name, true, 0, &mysql.NopLogger{}
	connector, err := mysql.NewConnector(cfg)
	s.must(err)
	t := &teller{branch: b, db: sql.OpenDB(connector), prepared: n&2 != 0, implicit: n&4 != 0, random: testkit.Rand(fmt.Sprint(s.Name(), n))}
	s.Cleanup(func() {
		t.hangUp()
		s.must(t.db.Close())
	})
	return t
}

// startCrowd lets the crowd work until stop. progress waits until each teller has had some more operations confirmed.
func (s *site) startCrowd() (progress, stop func()) {
	mix := []kind{transfer, transfer, transfer, transfer, cancelled, audit, note, note, stamp, visit}
	var working sync.WaitGroup
	var over atomic.Bool
	var done [crowdSize]atomic.Int64
	for i, t := range s.crowd {
		working.Go(func() {
			for tick := time.Tick(crowdPause); !over.Load(); <-tick {
				if t.do(s.Context(), mix[t.random.IntN(len(mix))], nil).told == confirmed {
					done[i].Add(1)
				}
			}
		})
	}
	stop = func() { over.Store(true); working.Wait() }
	s.Cleanup(stop)
	return func() {
		for i := range done {
			done[i].Store(0)
		}
		for i := range done {
			testkit.Patience(patience).Eventually(s, fmt.Sprint("confirmations for teller ", i), func() bool { return done[i].Load() >= 5 })
		}
	}, stop
}

// examine checks every branch on every running server, and logs what the crowd was told.
func (s *site) examine() anomalies {
	ctx, cancel := context.WithTimeout(s.Context(), patience)
	defer cancel()
	s.must(s.CaughtUp(ctx, s.primary))
	all := anomalies{}
	for _, server := range s.Servers {
		if !server.Running() {
			continue
		}
		for _, b := range s.branches {
			rows, err := readBooks(ctx, server.DB(), b.name)
			s.must(err)
			for what, cases := range check(b.history, rows) {
				all.add(what, "%s on %s, %d times, first: %s", b.name, server.Name(), len(cases), cases[0])
			}
		}
	}
	told := map[string]int{}
	for _, o := range s.crowd[0].branch.history {
		told[fmt.Sprintf("%s: %v", o.told, o.err)]++
	}
	for _, text := range slices.Sorted(maps.Keys(told)) {
		s.say("the crowd, %d times: %s", told[text], text)
	}
	return all
}

// awaitRow waits until a query has a row on the primary.
func (s *site) awaitRow(what, query string, args ...any) {
	s.Helper()
	testkit.Patience(patience/3).Await(s, what, func(ctx context.Context) error {
		return s.Servers[s.primary].DB().QueryRowContext(ctx, query, args...).Scan(new(any))
	})
}

func (s *site) say(format string, args ...any) {
	s.Helper()
	s.Logf("%5.1fs %s", time.Since(s.begun).Seconds(), fmt.Sprintf(format, args...))
}

func (s *site) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}
