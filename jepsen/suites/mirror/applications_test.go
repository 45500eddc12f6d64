package mirror

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

var long = flag.Bool("long", false, "also run MediaWiki and ActiveRecord through switches, and Django and Rails through kills")

const (
	applicationSwitches = 20
	editors             = 2
)

var migrations = client{name: "rails", command: []string{"ruby", script("rails/migrate.rb")}, patience: playTime}

// TestApplications: MediaWiki's editors and ActiveRecord's migrations work through planned switches. No switch may be
// rolled back, and no application may see an error.
func TestApplications(t *testing.T) {
	if !*long {
		t.Skip("needs -long: make applications")
	}
	if _, err := os.Stat(mediaWiki); err != nil {
		t.Fatalf("MediaWiki is missing, make applications gets it: %v", err)
	}
	fleet.Reserve(t, fleet.Core)
	ctx, cancel := context.WithTimeout(t.Context(), playTime)
	defer cancel()
	s := newScene(t, ctx, testkit.DefaultFlavor(), defaultDrain)
	w := s.newWiki(t, ctx)
	if err := s.fresh(ctx, migrations, s.Servers[0]); err != nil {
		t.Fatal(err)
	}

	var running sync.WaitGroup
	var over atomic.Bool
	rails := &writing{client: migrations}
	running.Go(func() {
		rails.answers, rails.err = s.play(ctx, migrations, way{"through the proxy", s.Proxies[1].MySQL(), s.Proxies[0].MySQL()}, "pool")
		if !over.Swap(true) {
			t.Errorf("the migrations ended early: %v %v", rails.err, rails.answers["errors"])
		}
	})
	for editor := range editors {
		running.Go(func() {
			for n := 0; !over.Load(); n++ {
				if err := w.editAndRead(ctx, editor, n); err != nil {
					t.Error(err)
					over.Store(true)
				}
			}
		})
	}
	stop := sync.OnceFunc(func() {
		over.Store(true)
		dir := filepath.Join(s.Fleet.Dir(), migrations.database())
		if err := errors.Join(os.MkdirAll(dir, 0o700), os.WriteFile(filepath.Join(dir, "stop"), nil, 0o600)); err != nil {
			t.Error(err)
		}
		running.Wait()
	})
	defer stop()

	// Both applications must finish some work on every primary.
	primary, edits, runs := 0, 0, 0
	for switches := 0; ; switches++ {
		edits = w.confirmed()
		runs = s.runs(t, ctx, primary)
		waiting, cancel := context.WithTimeout(ctx, 2*atWork)
		err := testkit.Poll(waiting, 50*time.Millisecond, func(ctx context.Context) error {
			if e, r := w.confirmed()-edits, s.runs(t, t.Context(), primary)-runs; (e == 0 || r == 0) && !over.Load() {
				return fmt.Errorf("%d more edits and %d more runs of the migrations", e, r)
			}
			return nil
		})
		cancel()
		if err != nil || over.Load() {
			t.Errorf("the applications do not get on after %d switches: %v", switches, err)
			break
		}
		if switches == applicationSwitches {
			break
		}
		primary = 1 - primary
		begin := time.Now()
		s.switchTo(t, ctx, primary)
		t.Logf("switch %d was done after %v", switches+1, time.Since(begin).Round(10*time.Millisecond))
	}
	stop()
	if errs, ok := rails.answers["errors"].([]any); rails.err != nil || !ok || len(errs) > 0 {
		t.Errorf("the migrations saw errors: %v %v", rails.err, errs)
	}
	if runs = s.runs(t, ctx, primary); fmt.Sprint(rails.answers["acked"]) != strconv.Itoa(runs) {
		t.Errorf("%v runs were confirmed, and %d are there", rails.answers["acked"], runs)
	}
	s.verifyWiki(t, ctx, w, s.Servers[primary])
	t.Logf("%d edits, and %d runs of the migrations up and down", w.confirmed(), runs)
}

// runs counts the finished runs of the migrations on a server.
func (s *scene) runs(t *testing.T, ctx context.Context, server int) int {
	t.Helper()
	text, err := s.Servers[server].Value(ctx, "SELECT COUNT(*) FROM "+migrations.database()+".journal")
	n, malformed := strconv.Atoi(text)
	if err != nil || malformed != nil {
		t.Fatalf("the runs of the migrations: %q, %v", text, err)
	}
	return n
}
