package upgrade

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/load"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/jepsen/release"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/api"
)

const everyRelease = "every release can run edition 0, and hosts.TestReleasedFleet upgrades a fleet of setup"

// patience bounds each wait.
const patience = time.Minute

// site is an installation that runs its programs through symlinks, as a package does.
type site struct {
	*stage.Stage
	t     *testing.T
	ctx   context.Context
	bin   string // the symlinks
	store string // the backups
	loads []*load.Load
	rows  int // in the table notes

	recipient, identity string // the public key of an encrypted archive, and the reference to its private key

	node       *stage.Node
	laptop     *fleet.Proc // a tunnel client
	tunnelURL  string      // reaches k1's HTTP port through the laptop and the tunnel client of agent1
	dial       *fleet.Proc // a client of the service
	serviceURL string      // reaches the proxy's HTTP port through the service
}

// todaysPrograms returns the directory of today's programs. The releases lie below it.
func todaysPrograms(t *testing.T) string {
	dir := os.Getenv("ZERO_BIN")
	if dir == "" {
		t.Skip("NOT TESTED: `make upgrade` builds the releases and runs this test")
	}
	return dir
}

// byHand describes a fleet with edition 0. It is closed if the release has certificates.
func byHand(from, flavor string) fleet.Options {
	opts := fleet.Options{Flavor: flavor, Trust: api.TrustClosed, Legacy: everyRelease}
	if release.Early(from) {
		opts.Trust = api.TrustOpen
	}
	return opts
}

// newSite sets a stage with the programs of a release.
func newSite(t *testing.T, from string, opts fleet.Options, cfg stage.Config) *site {
	fleet.Reserve(t, fleet.Standard)
	ctx, cancel := context.WithTimeout(t.Context(), 8*time.Minute)
	t.Cleanup(cancel)
	s := &site{t: t, ctx: ctx, bin: t.TempDir(), store: t.TempDir()}
	s.install(release.Dir(todaysPrograms(t), from))
	opts.BinDir, cfg.NoClones = s.bin, release.Early(from)
	f := fleet.ForTest(t, opts)
	t.Cleanup(func() {
		if t.Failed() && s.Stage != nil {
			for _, p := range s.daemons() {
				t.Logf("the end of %s:\n%s", p.LogPath(), p.LogTail(10))
			}
		}
	})
	var err error
	s.Stage, err = stage.Set(ctx, f, cfg)
	s.must(err)
	return s
}

// install points the symlinks at the programs in dir.
func (s *site) install(dir string) { s.must(fleet.LinkPrograms(s.bin, dir)) }

// daemons returns zero's processes, the keepers first.
func (s *site) daemons() []*fleet.Proc {
	var all []*fleet.Proc
	for _, k := range s.Keepers {
		all = append(all, k.Proc)
	}
	for _, a := range s.Agents {
		all = append(all, a.Proc)
	}
	for _, p := range s.Proxies {
		all = append(all, p.Proc)
	}
	if s.dial != nil {
		all = append(all, s.node.Proc, s.laptop, s.dial)
	}
	return all
}

// leaderLast returns the keepers in the order of an upgrade.
func (s *site) leaderLast() []*fleet.Keeper {
	leader, err := s.Fleet.Leader(s.ctx)
	s.must(err)
	return append(slices.DeleteFunc(s.Fleet.Keepers(), func(k *fleet.Keeper) bool { return k == leader }), leader)
}

func (s *site) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *site) eventually(what string, fn func() error) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.ctx, patience)
	defer cancel()
	if err := testkit.Poll(ctx, 100*time.Millisecond, func(context.Context) error { return fn() }); err != nil {
		s.t.Fatalf("%s: %v", what, err)
	}
}

// ctl runs zeroctl, which must succeed, and returns its output.
func (s *site) ctl(args ...string) (out string) {
	s.t.Helper()
	s.must(s.Zeroctl(s.ctx, &out, args...))
	return out
}

// ask runs zeroctl and decodes its JSON output.
func (s *site) ask(answer any, args ...string) error {
	var out string
	if err := s.Zeroctl(s.ctx, &out, append([]string{"-o", "json"}, args...)...); err != nil {
		return err
	}
	return json.Unmarshal([]byte(out), answer)
}

func (s *site) freeAddr() string {
	ports, err := s.Fleet.FreePorts(1)
	s.must(err)
	return fmt.Sprint("127.0.0.1:", ports[0])
}

func (s *site) secret(name, value string) string {
	ref, err := s.Fleet.Secret(name, value)
	s.must(err)
	return ref
}

// reaches waits until a URL answers with a line that begins with prefix.
func (s *site) reaches(url, prefix string) {
	s.t.Helper()
	s.eventually("GET "+url, func() error {
		ctx, cancel := context.WithTimeout(s.ctx, 5*time.Second)
		defer cancel()
		_, body, err := fleet.Get(ctx, url)
		if err == nil && !strings.Contains("\n"+string(body), "\n"+prefix) {
			err = fmt.Errorf("no line begins with %q", prefix)
		}
		return err
	})
}

// missing returns the path of the first part of the JSON value was that now lacks, or nothing. Objects may gain keys.
func missing(was, now any, ignored []string) string {
	switch was := was.(type) {
	case map[string]any:
		object, _ := now.(map[string]any)
		for key, value := range was {
			if path := missing(value, object[key], ignored); path != "" && !slices.Contains(ignored, key) {
				return "." + key + path
			}
		}
	case []any:
		list, _ := now.([]any)
		if len(list) != len(was) {
			return fmt.Sprintf(": %d elements, and there were %d", len(list), len(was))
		}
		for i := range was {
			if path := missing(was[i], list[i], ignored); path != "" {
				return fmt.Sprintf("[%d]%s", i, path)
			}
		}
	default:
		if was != now {
			return fmt.Sprintf(": %v, and it was %v", now, was)
		}
	}
	return ""
}

func TestMissing(t *testing.T) {
	const was = `{"a":[{"b":1,"seen":2}],"c":"x"}`
	for now, want := range map[string]string{
		was: "",
		`{"a":[{"b":1,"seen":3,"new":4}],"c":"x"}`: "",
		`{"a":[{"b":2}],"c":"x"}`:                  ".a[0].b: 2, and it was 1",
		`{"a":[],"c":"x"}`:                         ".a: 0 elements, and there were 1",
		`{"a":[{"b":1}]}`:                          ".c: <nil>, and it was x",
	} {
		var a, b any
		if err := errors.Join(json.Unmarshal([]byte(was), &a), json.Unmarshal([]byte(now), &b)); err != nil {
			t.Fatal(err)
		}
		if got := missing(a, b, []string{"seen"}); got != want {
			t.Errorf("%s: got %q, want %q", now, got, want)
		}
	}
}
