package rebuilds

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

const (
	patience = 90 * time.Second
	// secret is every token, and begins every password. Option files and SQL must leave its signs alone.
	secret = `s3cr"e\t#'x`
)

// keeperHost follows the database hosts, and also carries the proxy.
const keeperHost = 3

var replication = fleet.Account{User: "zero_repl", Password: "replication-password"}

// scene is a keeper and up to three database hosts.
type scene struct {
	*testing.T
	fleet *fleet.Fleet
	hosts []*host
	proxy *fleet.Proxy
}

// newScene starts the keeper. With flags for go build, the scene builds its own programs.
func newScene(t *testing.T, build ...string) *scene {
	testkit.NeedMaria(t)
	return newSceneWith(t, fleet.Options{}, build...)
}

func newSceneWith(t *testing.T, opts fleet.Options, build ...string) *scene {
	if !*long {
		t.Parallel()
	}
	opts.Hosts, opts.Cost = keeperHost+1, fleet.Moderate
	if len(build) > 0 {
		opts.BinDir = t.TempDir()
	}
	s := &scene{T: t, fleet: fleet.ForTest(t, opts)}
	s.must(s.fleet.SetProbePassword("app"))
	if len(build) > 0 {
		s.must(s.fleet.Build(t.Context(), opts.BinDir, build...))
	}
	keepers, err := s.fleet.NewKeepers(t.Context(), fleet.KeeperConfig{
		Process: fleet.Process{Host: s.fleet.Host(keeperHost), Ready: fleet.AtOnce, Env: []string{"ZERO_FAULTPOINT_DIR=" + s.path("points")}},
	})
	s.must(err)
	s.must(keepers[0].Start(t.Context()))
	return s
}

func (s *scene) path(parts ...string) string {
	return filepath.Join(s.fleet.Dir(), filepath.Join(parts...))
}

func (s *scene) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

// run is a subtest. A failure ends the whole test, whose later steps need the scene in order.
func (s *scene) run(name string, f func()) {
	parent := s.T
	ok := parent.Run(name, func(t *testing.T) { s.T = t; f() })
	s.T = parent
	if !ok {
		s.FailNow()
	}
}

func expect(ok bool, format string, args ...any) error {
	if ok {
		return nil
	}
	return fmt.Errorf(format, args...)
}

func (s *scene) await(cond func() error) {
	s.Helper()
	ctx, cancel := context.WithTimeout(s.Context(), patience)
	defer cancel()
	s.must(testkit.Poll(ctx, 50*time.Millisecond, func(context.Context) error { return cond() }))
}

func (s *scene) command(name string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(s.Context(), 2*patience)
	defer cancel()
	r, err := s.fleet.Run(ctx, name, args...)
	return r.Stdout, expect(err == nil && r.Code == 0, "%v: exit %d, %v: %.3000s%s", args, r.Code, err, r.Stdout, r.Stderr)
}

func (s *scene) sh(format string, args ...any) string {
	s.Helper()
	out, err := s.command("bash", "-eo", "pipefail", "-c", fmt.Sprintf(format, args...))
	s.must(err)
	return strings.TrimSpace(out)
}

func (s *scene) zeroctl(args ...string) error {
	ctx, cancel := context.WithTimeout(s.Context(), 2*patience)
	defer cancel()
	_, err := s.fleet.Ctl(ctx, args...)
	return err
}

func (s *scene) switchover(args ...string) error {
	return s.zeroctl(append([]string{"switch", "start", "--group", "orders", "--reason", "test"}, args...)...)
}

// accepted repeats a command while the keeper refuses it, because the keeper judges from the last heartbeats.
// Any other outcome is final.
func (s *scene) accepted(command func() error) (outcome error) {
	ctx, cancel := context.WithTimeout(s.Context(), patience)
	defer cancel()
	refusal := testkit.Poll(ctx, 50*time.Millisecond, func(context.Context) error {
		outcome = command()
		return expect(outcome == nil || !strings.Contains(outcome.Error(), ": exit 4: "), "%v", outcome)
	})
	return cmp.Or(refusal, outcome)
}

// switchTo makes a host the primary.
func (s *scene) switchTo(h *host) {
	s.Helper()
	to, err := strconv.Atoi(h.index)
	s.must(err)
	_, err = s.fleet.Switch(s.Context(), "orders", to, "test")
	s.must(err)
}

// fails checks that an error mentions a text.
func (s *scene) fails(err error, text string) {
	s.Helper()
	s.must(expect(err != nil && strings.Contains(err.Error(), text), "got %v, want an error with %q", err, text))
}

func (s *scene) ref(name, text string) string {
	ref, err := s.fleet.Secret(name, text)
	s.must(err)
	return ref
}

// group makes the first host the primary of the others, and starts the agents and a proxy.
func (s *scene) group(settings []string, agentArgs ...string) {
	servers := s.servers()
	s.must(s.fleet.Replicate(s.Context(), servers[0], replication, servers[1:]...))
	s.hosts[0].seed()
	s.hosts[0].sql("CREATE USER app IDENTIFIED BY 'app'")
	for _, h := range s.hosts {
		h.startAgent(agentArgs...)
	}
	s.configure(settings...)
	var err error
	s.proxy, err = s.fleet.StartProxy(s.Context(), fleet.ProxyConfig{
		Name: "p1", Process: fleet.Process{Host: s.fleet.Host(keeperHost), KillOnClose: true}, Cluster: "shop", NotReady: true,
		Args: []string{"--lend-token-ref", s.ref("lend-p1", "lend")},
	})
	s.must(err)
	s.settled(s.hosts[0])
}

func (s *scene) servers() (servers []*fleet.Maria) {
	for _, h := range s.hosts {
		servers = append(servers, h.db)
	}
	return servers
}

// configure pushes the group with more lines of the switch section.
func (s *scene) configure(settings ...string) {
	s.must(s.fleet.Push(s.Context(), s.configuration(settings...)))
}

func (s *scene) configuration(settings ...string) fleet.Configuration {
	return fleet.Configuration{
		Cluster: "shop", Group: "orders", Servers: s.servers(), User: "app", PasswordRef: s.ref("app", "app"),
		Switch: append([]string{"frequency: 1s"}, settings...),
	}
}

// settled waits until every other server acknowledges the primary's writes, and the keepers know that.
func (s *scene) settled(primary *host) {
	s.Helper()
	for _, h := range s.hosts {
		if h == primary {
			continue
		}
		s.await(func() error {
			row, err := h.db.Row(s.Context(), h.db.SQL("SHOW STATUS LIKE 'Rpl_semi_sync_slave_status'"))
			if err != nil || row["Value"] != "ON" {
				return fmt.Errorf("%s does not acknowledge: %v", h.name, err)
			}
			return nil
		})
		s.must(s.fleet.AwaitDryRun(s.Context(), "orders", "--to", h.index))
	}
}

// write inserts rows until the returned function is called, or the test ends.
func (s *scene) write(h *host) (stop func()) {
	var stopped atomic.Bool
	var writer sync.WaitGroup
	t := s.T
	writer.Go(func() {
		for tick := time.Tick(10 * time.Millisecond); !stopped.Load(); <-tick {
			if err := h.db.Exec(t.Context(), "INSERT INTO app.t (v) VALUES (UUID())"); err != nil && t.Context().Err() == nil {
				t.Errorf("a write failed: %v", err)
				return
			}
		}
	})
	stop = func() { stopped.Store(true); writer.Wait() }
	t.Cleanup(stop)
	return stop
}

// sameRows waits for replication, and compares every row.
func (s *scene) sameRows(primary *host, others ...*host) {
	s.Helper()
	all := primary.db.Pick("SELECT * FROM app.t UNION ALL SELECT * FROM app.aria UNION ALL SELECT * FROM `app`.`my-isam` ORDER BY 1, 2",
		"SELECT * FROM app.t ORDER BY 1")
	want, err := primary.db.Rows(s.Context(), all)
	s.must(err)
	for _, h := range others {
		s.must(h.db.WaitCaughtUp(s.Context(), primary.db))
		got, err := h.db.Rows(s.Context(), all)
		s.must(err)
		s.must(expect(len(want) > 0 && fmt.Sprint(got) == fmt.Sprint(want), "the %d rows of %s differ from the %d of %s", len(got), h.name, len(want), primary.name))
	}
}
