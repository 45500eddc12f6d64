package e2e

import (
	"context"
	"database/sql"
	"path/filepath"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/load"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/api"
)

func TestCleanStops(t *testing.T) { cleanStops(t, testkit.FlavorMariaDB) }

func TestMySQLCleanStops(t *testing.T) {
	testkit.NeedMySQL(t)
	cleanStops(t, testkit.FlavorMySQL)
}

// cleanStops stops the primary's server, agent and keeper in the order of their units, twice, under load.
func cleanStops(t *testing.T, flavor string) {
	fleet.Variant(t, "the reboots under systemd")
	t.Parallel()
	ctx := limit(t, 5*time.Minute)
	set, err := stage.Set(ctx, newFleetOf(t, flavor), stage.Config{Proxies: 1})
	succeeds(t, err)
	s := &scene{set}
	s.healthy(t, ctx)
	l := s.underLightLoad(t, ctx)
	for range 2 {
		i := s.group(t, ctx).Writable
		began := time.Now()
		logPause := func(of string) {
			t.Logf("%s: longest pause %v", of, l.work.Gap(load.Span{From: began, To: time.Now()}))
			began = time.Now()
		}
		s.stopCleanly(t, ctx, i)
		logPause("the server's stop")
		succeeds(t, s.Agents[i].Stop(ctx), s.Keepers[i].Stop(ctx))
		l.more(t, ctx, 50)
		logPause("the daemons' stop")
		succeeds(t, s.Keepers[i].Start(ctx), s.Agents[i].Launch())
		s.startServer(t, ctx, i)
		s.healthy(t, ctx)
		logPause("the return")
	}
	l.endUnnoticed(t, ctx, 2)
}

// underLightLoad starts two writers, which leave processor time for servers that start and upgrade their files.
func (s *scene) underLightLoad(t *testing.T, ctx context.Context) *loadedScene {
	t.Helper()
	db, err := s.Open(s.Proxies[0])
	succeeds(t, err)
	t.Cleanup(func() { _ = db.Close() })
	succeeds(t, load.Prepare(ctx, db))
	l := &loadedScene{scene: s, watch: s.watchWritable(t, ctx), work: load.Start(ctx, load.Config{DBs: []*sql.DB{db}, Connections: 2, Every: 50 * time.Millisecond, Timeout: settled})}
	t.Cleanup(l.work.Stop)
	l.more(t, ctx, 20)
	return l
}

// stopCleanly stops a server as its unit does.
func (s *scene) stopCleanly(t *testing.T, ctx context.Context, i int) {
	t.Helper()
	said := program(t, ctx, s.Fleet, exitOK, "zeroagent", "hand-over", "--data", filepath.Join(s.Agents[i].Dir(), "data")).Stdout
	has(t, "hand-over", said, "outside the semi-sync set")
	s.prepareStop(t, ctx, i, "30s")
	succeeds(t, s.Servers[i].Stop(ctx))
}

// endUnnoticed wants every row, no error at a client, and no switch but so many switchovers.
func (l *loadedScene) endUnnoticed(t *testing.T, ctx context.Context, switchovers int) {
	t.Helper()
	l.endWhole(t, ctx)
	writes, _ := l.work.Acknowledged()
	t.Logf("%d writes, longest pause %v", writes, l.work.Gap(l.work.Span()))
	if failures := l.work.Failures(l.work.Span()); len(failures) > 0 {
		t.Errorf("clients saw %v", failures)
	}
	var list api.SwitchListAnswer
	zeroctlJSON(t, ctx, l.Fleet, exitOK, &list, "switch", "list")
	for _, s := range list.Switches {
		if s.Kind != api.KindPlanned || s.Code != api.OK {
			t.Errorf("switch %s: %s, %s %s", s.ID, s.Kind, s.State, s.Error)
		}
	}
	if len(list.Switches) != switchovers {
		t.Errorf("%d switches, want %d", len(list.Switches), switchovers)
	}
}
