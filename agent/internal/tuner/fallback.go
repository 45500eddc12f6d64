package tuner

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/agent/internal/child"
	"github.com/zerokeeper/zero/agent/internal/crashes"
	"github.com/zerokeeper/zero/agent/internal/health"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/tuning"
)

// mostStarts are two with the new settings, and one after each step of fallBack.
const mostStarts = 4

func (t *Tuner) runs() bool { return mysql.Runs(t.cfg.Server.DataDir()) }

// recorded returns what the server's parent has recorded. Records that cannot be read fail no start.
func (t *Tuner) recorded() endings {
	list, err := crashes.Dir(t.cfg.Dir).Endings()
	if err != nil {
		t.cfg.Log.Debug("cannot read how the server has ended", "error", err)
	}
	return list
}

// Starting notes that the service manager is about to start the server, or waits to do so. t may be nil.
func (t *Tuner) Starting(ctx context.Context) {
	if t == nil || t.runs() {
		return
	}
	last := t.starts.now()
	t.judgeStart(ctx, last.open && last.ran && crashes.Dir(t.cfg.Dir).Unrecorded()) // a site's own supervisor only starts again
	t.starts.begin(t.recorded())
}

// judgeStart ends an attempt that has failed. failed is the caller's own knowledge of that.
func (t *Tuner) judgeStart(ctx context.Context, failed bool) {
	if n := t.starts.end(t.recorded(), failed); n > 0 {
		t.starts.plan(t.fallBack(ctx, n))
	}
}

// watchStart repeats a failed start, because MariaDB's systemd unit does not.
func (t *Tuner) watchStart(ctx context.Context, now health.Status) {
	if last := t.starts.now(); now.Clone.Runs() || !last.open && !last.hopeful {
		return
	}
	if t.runs() {
		t.starts.sawProcess()
		return
	}
	t.judgeStart(ctx, false)
	if !t.starts.due() {
		return
	}
	if t.cfg.Restart == nil || !t.cfg.Server.BeginRestart() {
		return
	}
	defer t.cfg.Server.EndRestart()
	if err := t.start(ctx, t.cfg.Server.DataDir()); err != nil && ctx.Err() == nil {
		t.cfg.Log.Error("the server has failed to start again: see its error log, and start it", "error", err)
	}
}

// Restart is Config.Restart, and fails too if the server runs only because it got its last good settings back.
func (t *Tuner) Restart(ctx context.Context, dataDir string) error {
	before := t.Report().Failed
	err := t.start(ctx, dataDir)
	if failed := t.Report().Failed; err == nil && len(failed) > len(before) {
		return fmt.Errorf("the server did not start with %s, and runs with its last good settings: see its error log", strings.Join(tuning.Pairs(failed), ", "))
	}
	return err
}

// start repeats Config.Restart for as long as other settings may help.
func (t *Tuner) start(ctx context.Context, dataDir string) (err error) {
	for range mostStarts {
		before := t.starts.now().failures
		t.starts.begin(t.recorded())
		err = t.cfg.Restart(ctx, dataDir)
		if err == nil || ctx.Err() != nil || t.runs() {
			return err
		}
		counted := t.starts.now().failures > before // when the service manager asked again
		t.judgeStart(ctx, !counted && !errors.Is(err, child.ErrNoProcessYet))
		if after := t.starts.now(); after.failures == before || !after.hopeful {
			return err
		}
	}
	return err
}

// fallBack takes settings out of the option file after failed starts, and reports whether another start may help. The first failure
// costs none, because its cause may pass. Then go those that no process has run with, and then all that are new since the last
// start. If even that has not helped, they were not the cause.
func (t *Tuner) fallBack(ctx context.Context, failures int) (hopeful bool) {
	err := t.inTurn(ctx, func() error {
		m := t.memory
		text, err := readOptions(m.Path)
		if err != nil || text == nil || m.Order == nil {
			return err
		}
		file, blamed := tuning.ParseFile(text), values{}
		names := differences(file, m.Good)
		if failures == 1 {
			hopeful = len(names) > 0
			return nil
		}
		if untried := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return agree(file, m.Applied, name) }); len(untried) > 0 {
			names = untried
		}
		for _, name := range names {
			copyValue(file, m.Good, name)
			blamed[name], m.Failed[name] = m.wanted(name), m.wanted(name)
		}
		if all := t.starts.blame(blamed); len(names) == 0 {
			maps.DeleteFunc(m.Failed, func(name, _ string) bool { return agree(all, m.Failed, name) })
		} else {
			t.cfg.Log.Error("the server has failed to start, and gets its last good settings back", "without", strings.Join(tuning.Pairs(blamed), " "))
			err = m.writeOptions(file)
			hopeful = err == nil
		}
		t.mu.Lock()
		t.report.Failed = maps.Clone(m.Failed)
		t.mu.Unlock()
		return errors.Join(err, m.store())
	})
	if err != nil && ctx.Err() == nil {
		t.cfg.Log.Error("the server's last good settings were not restored", "error", err)
	}
	return hopeful
}
