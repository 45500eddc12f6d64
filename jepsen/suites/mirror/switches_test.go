package mirror

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

const (
	// moved is how many confirmed writes of a client show that it is at work, before, between and after the switches.
	moved = 10
	// atWork bounds the wait for them.
	atWork = 30 * time.Second
)

// writing is a client whose script writes through a pool.
type writing struct {
	client
	answers map[string]any
	err     error
}

// switches moves the primary there and back while all clients write. No client may see an error, every confirmed write must be there, and
// sessions are what they were. The script has one session that cannot be moved, with a temporary table that hides a permanent one: a later write of it must
// end with an error that says so, or go into the temporary table.
func (s *scene) switches(t *testing.T, ctx context.Context, list []client) {
	var all []*writing
	for _, c := range list {
		if !c.pool {
			continue
		}
		if err := s.fresh(ctx, c, s.Servers[0]); err != nil {
			t.Fatal(err)
		}
		all = append(all, &writing{client: c})
	}
	var running sync.WaitGroup
	for _, w := range all {
		running.Go(func() { w.answers, w.err = s.play(ctx, w.client, s.proxied(), "pool") })
	}
	stop := sync.OnceFunc(func() {
		for _, w := range all {
			if err := os.WriteFile(filepath.Join(s.Fleet.Dir(), w.database(), "stop"), nil, 0o600); err != nil {
				t.Error(err)
			}
		}
		running.Wait()
	})
	defer stop()
	s.working(t, ctx, s.Servers[0], all)
	for _, to := range []int{1, 0} {
		s.switchTo(t, ctx, to)
		s.working(t, ctx, s.Servers[to], all)
	}
	stop()
	for _, w := range all {
		t.Run(w.name, func(t *testing.T) { s.confirmed(t, ctx, w) })
	}
}

// working waits until every client has written something more.
func (s *scene) working(t *testing.T, ctx context.Context, primary *fleet.Maria, all []*writing) {
	t.Helper()
	ctx, cancel := context.WithTimeout(ctx, atWork)
	defer cancel()
	for _, w := range all {
		count := func(ctx context.Context) (int, error) {
			text, err := primary.Value(ctx, "SELECT COUNT(*) FROM "+w.database()+".journal")
			if err != nil {
				return 0, err
			}
			return strconv.Atoi(text)
		}
		begin, err := count(ctx)
		if err == nil {
			err = testkit.Poll(ctx, 20*time.Millisecond, func(ctx context.Context) error {
				if n, err := count(ctx); err != nil || n < begin+moved {
					return fmt.Errorf("%d more writes, %w", n-begin, err)
				}
				return nil
			})
		}
		if err != nil {
			t.Errorf("%s does not get on: %v", w.name, err)
		}
	}
}

// switchTo moves the primary.
func (s *scene) switchTo(t *testing.T, ctx context.Context, to int) {
	t.Helper()
	if _, err := s.Fleet.Switch(ctx, stage.Group, to, "mirror"); err != nil {
		t.Fatal(err)
	}
}

// confirmed compares what the client was told with what is there.
func (s *scene) confirmed(t *testing.T, ctx context.Context, w *writing) {
	if w.err != nil {
		t.Fatal(w.err)
	}
	if errs, ok := w.answers["errors"].([]any); !ok || len(errs) > 0 {
		t.Errorf("it saw errors: %s", show(w.answers["errors"]))
	}
	rows, err := s.Servers[0].Row(ctx, fmt.Sprintf("SELECT (SELECT COUNT(*) FROM %[1]s.journal) AS journal, (SELECT COUNT(*) FROM %[1]s.basket) AS basket", w.database()))
	if err != nil {
		t.Fatal(err)
	}
	if acked := fmt.Sprint(w.answers["acked"]); acked != rows["journal"] {
		t.Errorf("%s writes were confirmed, and %s are there", acked, rows["journal"])
	}
	if rows["basket"] != "0" {
		t.Errorf("%s writes meant for a temporary table are in the permanent one of the same name", rows["basket"])
	}
	if text := show(w.answers["basket"]); text != `"written"` && !strings.Contains(text, "cannot be moved") {
		t.Errorf("the session that cannot be moved: %s", text)
	}
	t.Logf("%v writes were confirmed", w.answers["acked"])
}
