package tasks

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

// storedPosition is how many bytes of a position a task's record keeps.
const storedPosition = 4096

const (
	recordEvery = 250 * time.Millisecond
	autoEvery   = time.Second
	// lostRounds is how often a running task may go unreported. A paused keeper counts no rounds.
	lostRounds = int(15 * time.Second / recordEvery)
)

// Lead implements [feature.Feature]. Orders have their own loop, so that a slow agent delays no record.
func (f *Feature) Lead(ctx context.Context, term uint64) {
	f.term.Store(term)
	var loops sync.WaitGroup
	defer loops.Wait()
	loops.Go(func() {
		f.every(ctx, autoEvery, func(views []view) (err error) {
			for _, v := range views {
				err = errors.Join(err, f.autoClone(ctx, term, v), f.closeGap(ctx, term, v), f.renewBackup(ctx, term, v), f.followRewind(ctx, term, v))
			}
			return err
		})
	})
	var silent silences
	f.every(ctx, recordEvery, func(views []view) (err error) {
		changes := silent.lost(views)
		for _, v := range views {
			changes = append(changes, v.news()...)
		}
		for _, c := range changes {
			err = errors.Join(err, f.record(ctx, term, c))
		}
		return err
	})
}

// every runs a round over all host groups until ctx ends. It logs only the first of consecutive failures.
func (f *Feature) every(ctx context.Context, interval time.Duration, round func([]view) error) {
	for failing := false; wait.Tick(ctx, interval); {
		err := round(views(f.env, f.env.Store.State()))
		if err != nil && !failing && ctx.Err() == nil {
			f.env.Log.Warn("cannot record a clone or a backup", "error", err)
		}
		failing = err != nil
	}
}

func (f *Feature) propose(ctx context.Context, term uint64, c fsm.Command) (fsm.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	return feature.Refused(f.env.Store.ProposeInTerm(ctx, term, fsm.Header{}, c))
}

func (f *Feature) record(ctx context.Context, term uint64, c *fsm.RecordTask) error {
	if _, err := f.propose(ctx, term, c); err != nil {
		return err
	}
	log := f.env.Log.With("kind", c.Key.Kind, "datasource", c.Key.Address, "id", c.Key.ID, "state", c.Outcome.State)
	if wentWrong(c.Outcome) {
		log.Warn("task", "phase", c.Outcome.Phase, "error", c.Outcome.Error)
	} else {
		log.Info("task")
	}
	return nil
}

// autoClone starts the clone of one broken server, if the guards allow it.
func (f *Feature) autoClone(ctx context.Context, term uint64, v view) error {
	for _, address := range v.broken() {
		donor, err := v.planAuto(address)
		if err != nil {
			continue // Problems shows the reason
		}
		command := v.closingAgain(address).startTask(fsm.TaskClone, address, donor, "auto_clone")
		command.Auto = true
		if v.servers[address].Empty {
			command.By = byFilling
		}
		return f.launch(ctx, term, v, command)
	}
	return nil
}

// launch records and orders a task of the leader's own. A refusal by the primary or the agent is recorded as a failure,
// which shows the reason and starts the back-off.
func (f *Feature) launch(ctx context.Context, term uint64, v view, command *fsm.StartTask) error {
	if command.Kind == fsm.TaskClone {
		release, err := f.admitClone(command.Address, "", command.Closes)
		if err != nil {
			return err
		}
		defer release()
	}
	result, err := f.propose(ctx, term, command)
	if err != nil {
		return err
	}
	task, err := f.started(v, result)
	if err != nil {
		return err
	}
	if command.Kind == fsm.TaskClone && !command.Closes { // a primary whose commits wait may not answer, and the permit asks it again
		err = f.primaryHasAll(ctx, v)
	}
	if err == nil {
		err = f.order(ctx, task, v.consentFor(command.Address, true, false))
	}
	if err == nil {
		return nil
	}
	return f.record(ctx, term, &fsm.RecordTask{Group: task.Group, Key: task.Key, Outcome: fsm.Outcome{State: fsm.TaskFailed, Error: err.Error()}})
}

// news returns the reports that differ from the record, oldest first.
func (v view) news() (changes []*fsm.RecordTask) {
	recorded := map[fsm.TaskKey]string{}
	for _, t := range v.tasks {
		if t.Reported {
			recorded[t.Key] = t.Outcome.State
		}
	}
	for _, address := range v.group.Datasources {
		s, left := v.servers[address], map[string]int{}
		for _, r := range s.Tasks.Reports {
			left[r.Kind]++
		}
		for _, r := range s.Tasks.Reports {
			if left[r.Kind]--; left[r.Kind] > api.ReportedOutcomes {
				continue // more reports than the record keeps would evict each other forever
			}
			key := fsm.TaskKey{Address: address, Kind: r.Kind, ID: r.ID}
			outcome := fsm.Outcome{State: r.State, Phase: r.Phase, Bytes: r.Bytes, Position: r.Position, Location: r.Location, Error: r.Error}
			if len(r.Position) > storedPosition { // the record would cut the set, and the rest would read as a smaller one
				outcome.Position = position.Brief(r.Position)
			}
			if newest, ok := s.report(key); ok && newest == r && key.Valid() && outcome.Valid() && recorded[key] != r.State {
				changes = append(changes, &fsm.RecordTask{Group: v.group.Name, Key: key, Donor: r.Donor, Reported: true, Outcome: outcome})
			}
		}
	}
	return changes
}

// silences counts the consecutive rounds in which a running task was not reported.
type silences map[fsm.TaskKey]int

// lost counts one round, and returns the verdicts that are due.
func (s *silences) lost(views []view) (changes []*fsm.RecordTask) {
	next := silences{}
	for _, v := range views {
		for _, t := range v.tasks {
			if _, reported := v.servers[t.Key.Address].report(t.Key); reported || !t.Running() {
				continue
			}
			if next[t.Key] = (*s)[t.Key] + 1; next[t.Key] >= lostRounds {
				outcome := fsm.Outcome{State: fsm.TaskLost, Error: "the agent does not report the task, so the outcome is unknown: see the agent's log"}
				changes = append(changes, &fsm.RecordTask{Group: v.group.Name, Key: t.Key, Outcome: outcome})
			}
		}
	}
	*s = next
	return changes
}
