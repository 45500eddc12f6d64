package e2e

import (
	"compress/gzip"
	"context"
	"database/sql"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/load"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

// TestRollingRestart restarts every server of a group with automatic failover, under clients that write.
func TestRollingRestart(t *testing.T) {
	fleet.Variant(t, "TestFleet")
	t.Parallel()
	ctx := limit(t, 2*time.Minute)
	s := newScene(t, ctx, stage.Config{Proxies: 1})
	s.play(t, ctx, []act{{"balancers", s.balancers}, {"restart", s.restartUnderClients}, {"balancers afterwards", s.balancers}, {"bundle", s.bundle}})
}

// balancers: exactly the primary answers /primary, and exactly the others answer /replica.
func (s *scene) balancers(t *testing.T, ctx context.Context) {
	primary := s.group(t, ctx).Writable
	eventually(t, ctx, settled, "the agents' answers", func(ctx context.Context) error {
		for i, a := range s.Agents {
			for path, want := range map[string]bool{"/primary": i == primary, "/replica?lag=5s": i != primary} {
				if status, body, err := fleet.Get(ctx, a.URL(path)); err != nil || (status == http.StatusOK) != want {
					return fmt.Errorf("%s %s: %d %s, %v", a.Name(), path, status, body, err)
				}
			}
		}
		return nil
	})
}

func (s *scene) restartUnderClients(t *testing.T, ctx context.Context) {
	db, err := s.Open(s.Proxies[0])
	succeeds(t, err)
	defer db.Close()
	succeeds(t, load.Prepare(ctx, db))
	writers := load.Start(ctx, load.Config{DBs: []*sql.DB{db}, Connections: 2, Every: 20 * time.Millisecond, Timeout: settled})
	defer writers.Stop()

	began := time.Now().UTC().Format(time.RFC3339)
	s.abandonRestart(t, ctx)
	t.Log(s.ctl(t, ctx, exitOK, "group", "restart", stage.Group).Stdout) // it follows the same restart
	has(t, "the list", s.ctl(t, ctx, exitOK, "work").Stdout, "rolling restart of "+stage.Group+": done")
	writers.Stop()
	acknowledged, _ := writers.Acknowledged()
	t.Logf("%d writes, longest pause %v", acknowledged, writers.Gap(writers.Span()))
	if failures := writers.Failures(writers.Span()); len(failures) > 0 || acknowledged == 0 {
		t.Errorf("%d writes, and the errors %v", acknowledged, failures)
	}
	if restarts := grep(t, s.Fleet, regexp.MustCompile(`the database server was restarted`)); len(restarts) != len(s.Servers) {
		t.Errorf("restarts: %q", restarts)
	}
	if g := s.group(t, ctx); g.Stamp.Generation != 1 || g.Writable == 0 {
		t.Errorf("want one switch, have generation %d and primary %d", g.Stamp.Generation, g.Writable)
	}
	if loss, err := writers.Examine(ctx, db, stage.Database); err != nil || len(loss.Lost)+len(loss.Doubled)+len(loss.Partial) > 0 {
		t.Errorf("%+v, %v", loss, err)
	}
	has(t, "a second run", s.ctl(t, ctx, exitOK, "group", "restart", stage.Group, "--since", began).Stdout, "Restarted: none")
}

// abandonRestart kills zeroctl once it has begun a rolling restart, and waits until a server has restarted without it.
func (s *scene) abandonRestart(t *testing.T, ctx context.Context) {
	terminal, kill := context.WithCancel(ctx)
	defer kill()
	ended := make(chan error, 1)
	go func() {
		_, err := s.Fleet.Ctl(terminal, "group", "restart", stage.Group)
		ended <- err
	}()
	listed := func(text string) {
		testkit.Eventually(t, text, func() bool { return strings.Contains(s.ctl(t, ctx, exitOK, "work").Stdout, text) })
	}
	listed("servers restarted")
	kill()
	if <-ended == nil {
		t.Fatal("the command has ended by itself")
	}
	listed(fmt.Sprintf("1 of %d servers restarted", len(s.Servers)))
}

// bundle: every daemon gives its part, and no secret.
func (s *scene) bundle(t *testing.T, ctx context.Context) {
	s.ctl(t, ctx, exitOK, "section", "put", "app", "key", "planted-value")
	file := filepath.Join(t.TempDir(), "bundle.tar.gz")
	if out := s.ctl(t, ctx, exitOK, "debug", "bundle", file, "--http", strings.TrimPrefix(s.Proxies[0].URL(""), "http://")).Stdout; strings.Contains(out, "missing") {
		t.Error(out)
	}
	f, err := os.Open(file)
	succeeds(t, err)
	defer f.Close()
	r, err := gzip.NewReader(f)
	succeeds(t, err)
	archive, err := io.ReadAll(r)
	succeeds(t, err)
	for part, want := range map[string]int{"/goroutines.txt": 7, "/metrics.txt": 8, "/replication.json": 3, s.Password(): 0, "planted-value": 0, "cGxhbnRlZC12YWx1ZQ": 0} {
		if got := strings.Count(string(archive), part); got != want {
			t.Errorf("the archive has %q %d times, want %d", part, got, want)
		}
	}
	for _, part := range []string{"restarting the database server", "zero_proxy_group_open{", `"kind": "switch"`} {
		if !strings.Contains(string(archive), part) {
			t.Errorf("the archive has no %q", part)
		}
	}
}
