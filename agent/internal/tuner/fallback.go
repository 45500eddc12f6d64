package tuner

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/zerokeeper/zero/agent/internal/health"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/tuning"
)

const (
	// A start has failed after so many looks without a process. A clock would also count the time in which the host stood still.
	goneLooks = int(5 * time.Second / lookEvery)
	// A service manager that repeats a start gets the last good settings for this one. systemd gives up after five.
	fallbackStart = 3
)

// starts follows the attempts to start a server that has not answered since. They tell a failed start from an operator's stop.
type starts struct {
	mu      sync.Mutex
	asked   bool
	allowed int
	gone    int
	blamed  values // what these attempts have taken out of the option file
}

func (s *starts) forget() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.asked, s.allowed, s.gone, s.blamed = false, 0, 0, nil
}

// ask notes a question of the service manager, and reports whether the earlier starts have failed.
func (s *starts) ask(allowed bool) (failed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.asked, s.gone = true, 0
	if allowed {
		s.allowed++
	}
	if s.allowed < fallbackStart {
		return false
	}
	s.allowed = 1
	return true
}

// look reports, once, that the last start has left no process.
func (s *starts) look(runs func() bool) (failed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.asked || runs() {
		s.gone = 0
		return false
	}
	s.gone++
	s.asked = s.gone < goneLooks
	return !s.asked
}

// blame adds to the values that were taken back, and returns them all. The next start is the first with the new file.
func (s *starts) blame(more values) values {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := values{}
	maps.Copy(all, s.blamed)
	maps.Copy(all, more)
	s.blamed, s.allowed = all, min(s.allowed, 1)
	return all
}

func (t *Tuner) runs() bool { return mysql.Runs(t.cfg.Server.DataDir()) }

// Starting notes that the service manager is about to start the server, or waits to do so. t may be nil.
func (t *Tuner) Starting(ctx context.Context, allowed bool) {
	if t != nil && !t.runs() && t.starts.ask(allowed) {
		t.fallBack(ctx)
	}
}

// watchStart repeats a failed start with the last good settings, because the servers' systemd units do not repeat it.
func (t *Tuner) watchStart(ctx context.Context, now health.Status) {
	if now.Clone.Runs() || !t.starts.look(t.runs) || !t.fallBack(ctx) {
		return
	}
	if t.cfg.Restart == nil || !t.cfg.Server.BeginRestart() {
		return
	}
	defer t.cfg.Server.EndRestart()
	if err := t.start(ctx, t.cfg.Server.DataDir()); err != nil && ctx.Err() == nil {
		t.cfg.Log.Error("the server does not start with its last good settings either: see its error log, and start it", "error", err)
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

// start ends, because fallBack has only two steps.
func (t *Tuner) start(ctx context.Context, dataDir string) error {
	for {
		err := t.cfg.Restart(ctx, dataDir)
		if err == nil || ctx.Err() != nil || t.runs() || !t.fallBack(ctx) {
			return err
		}
	}
}

// fallBack takes settings out of the option file after a failed start, and reports whether there were any. First go those that
// no process has run with, then all that are new since the last start. If even that has not helped, they were not the cause.
func (t *Tuner) fallBack(ctx context.Context) (changed bool) {
	err := t.inTurn(ctx, func() error {
		m := t.memory
		text, err := readOptions(m.Path)
		if err != nil || text == nil || m.Order == nil {
			return err
		}
		file, blamed := tuning.ParseFile(text), values{}
		names := differences(file, m.Good)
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
			t.cfg.Log.Error("the server has not started, and gets its last good settings back", "without", strings.Join(tuning.Pairs(blamed), " "))
			err = m.writeOptions(file)
			changed = err == nil
		}
		t.mu.Lock()
		t.report.Failed = maps.Clone(m.Failed)
		t.mu.Unlock()
		return errors.Join(err, m.store())
	})
	if err != nil && ctx.Err() == nil {
		t.cfg.Log.Error("the server's last good settings were not restored", "error", err)
	}
	return changed
}
