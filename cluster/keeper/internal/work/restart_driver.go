package work

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/cluster/keeper/internal/display"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	findEvery = 500 * time.Millisecond
	lookEvery = 100 * time.Millisecond
	// forgottenAfter is how long past its limit a step is still taken up. Nobody expects restarts from keepers that come back
	// after a day, or from a snapshot.
	forgottenAfter = time.Hour
)

// waiting is why one version of a record has no successor yet.
type waiting struct {
	version uint64
	why     string
}

// Lead implements [feature.Feature]. Each rolling restart has its own driver, so that a slow agent delays no other group.
func (f *Feature) Lead(ctx context.Context, term uint64) {
	var drivers sync.WaitGroup
	defer drivers.Wait()
	for wait.Tick(ctx, findEvery) {
		for _, row := range fsm.RollingRestarts(f.Env.Store.State()) {
			if row.State != fsm.TaskRunning {
				continue
			}
			if _, driven := f.driven.LoadOrStore(row.Group, waiting{}); !driven {
				drivers.Go(func() { f.drive(ctx, term, row.Group) })
			}
		}
	}
}

func (f *Feature) drive(ctx context.Context, term uint64, group string) {
	defer f.driven.Delete(group)
	var s step
	for wait.Sleep(ctx, lookEvery) {
		row := restartOf(f.Env.Store.State(), group)
		if row == nil || row.State != fsm.TaskRunning {
			return
		}
		if row.Version != s.row.Version {
			overdue := f.Env.Now().Sub(display.Time(row.Since)) - time.Duration(row.Limit)
			s = step{Feature: f, began: time.Now(), forgotten: overdue > forgottenAfter}
		}
		s.row = *row
		f.driven.Store(group, waiting{row.Version, s.advance(ctx, term)})
	}
}

// advance looks at the step once, and records its end. Otherwise it returns what the step waits for.
func (s *step) advance(ctx context.Context, term uint64) (waits string) {
	looking, stop := context.WithTimeout(ctx, callTimeout)
	defer stop()
	if waits = s.look(looking); waits != "" {
		return waits
	}
	var h fsm.Header
	if s.row.State == fsm.TaskRunning && s.row.Step == stepRestarting {
		subject := fmt.Sprintf("hostGroup=%s id=%s address=%s", s.row.Group, s.row.ID, s.row.Left[0].Address)
		h.Cause = fsm.Cause{Kind: fsm.EventChange, Role: fsm.RoleZero, Proved: true, Request: api.RestartStart, Subject: subject}
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	if _, err := feature.Refused(s.Env.Store.ProposeInTerm(ctx, term, h, &fsm.RecordRestart{Restart: s.row})); err != nil {
		return "the next step is not recorded: " + display.Line(err) // R9: the record decides the next look
	}
	s.Env.Log.Info("rolling restart", "group", s.row.Group, "state", s.row.State, "step", s.row.Step, "left", len(s.row.Left), "why", s.row.Error)
	return ""
}
