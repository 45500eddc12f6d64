package clients

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

// files is a scripted server with damaged tables, and the alarm about it.
type files struct {
	mu        sync.Mutex
	started   int64
	damaged   map[string]string
	err       error
	all, some int // calls of OpenAll and OpenDamaged
	alarm     string
}

func (f *files) open(calls *int) (map[string]string, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	*calls++
	return maps.Clone(f.damaged), f.err
}

func (f *files) OpenAll(context.Context) (map[string]string, error)     { return f.open(&f.all) }
func (f *files) OpenDamaged(context.Context) (map[string]string, error) { return f.open(&f.some) }

func (f *files) SetWarning(_ finding.Kind, text string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.alarm = text
}

func (f *files) state() mysql.State {
	f.mu.Lock()
	defer f.mu.Unlock()
	return mysql.State{Reachable: true, Uptime: 1, Started: f.started}
}

func TestDamagedTables(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		f, w := &files{started: 1}, watcher(new(hosted))
		w.cfg.Alarms, w.cfg.Dir = f, t.TempDir()
		ctx, stop := context.WithCancel(t.Context())
		var loop sync.WaitGroup
		defer loop.Wait()
		defer stop()
		loop.Go(func() { w.WatchTables(ctx, f, f.state) })
		after := func(what string, change func(), searches, damaged int) {
			t.Helper()
			f.mu.Lock()
			f.all, f.some = 0, 0
			change()
			f.mu.Unlock()
			<-time.After(time.Minute)
			synctest.Wait()
			view, err := w.ReadView(ctx)
			f.mu.Lock()
			defer f.mu.Unlock()
			if err != nil || f.all != searches || len(view.Damaged) != damaged || strings.Contains(f.alarm, "shop.t0") != (damaged > 0) {
				t.Fatalf("%s: %d searches, view %+v (%v), alarm %q", what, f.all, view, err, f.alarm)
			}
		}
		after("the first start", func() {}, 1, 0)
		after("no restart", func() {}, 0, 0)
		if f.some > 0 {
			t.Errorf("a sound server was asked %d times", f.some)
		}
		after("a restart with damage", func() { f.started, f.damaged = 2, map[string]string{"shop.t0": "Error 1877"} }, 1, 1)
		after("an unknown result is no repair", func() { f.damaged, f.err = nil, errors.New("no login") }, 0, 1)
		after("a repair", func() { f.err = nil }, 0, 0)
		after("a full list", func() {
			f.started, f.damaged = 3, map[string]string{}
			for i := range api.MaxDamaged {
				f.damaged[fmt.Sprint("shop.t", i)] = "Error 1877"
			}
		}, 1, api.MaxDamaged)
		after("a repair makes room in it", func() { delete(f.damaged, "shop.t1") }, 1, api.MaxDamaged-1)
	})
}
