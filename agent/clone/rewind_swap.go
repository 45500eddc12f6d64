package clone

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/agent/backup/full"
	"github.com/zerokeeper/zero/agent/backup/history"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/faultpoint"
	"github.com/zerokeeper/zero/transport/gtid"
	"github.com/zerokeeper/zero/transport/wait"
)

func (w *Rewinder) server(j rewind) service { return service{&w.clones.cfg, j.Places[0].Dir} }

// ensure starts the server unless it runs.
func (s service) ensure(ctx context.Context) error {
	if s.up() {
		return nil
	}
	return s.start(ctx)
}

// swapIn restarts the server on the restored data. The server logs nothing there, so an undo leaves no trace on a replica.
func (w *Rewinder) swapIn(ctx context.Context, j rewind, order api.RewindOrder) (err error) {
	if w.resume, err = w.cfg.Suspend(ctx, &order.Stamp); err != nil {
		return err
	}
	server := w.server(j)
	past, err := w.recheck(ctx, j)
	if err != nil {
		return err
	}
	events, err := server.Server.Events(ctx)
	if err != nil {
		return err
	}
	if err := w.write(func(j *rewind) { j.Stage, j.Past, j.Events = stageSwapping, past, events }); err != nil {
		return err
	}
	w.cfg.Logger.Info("restarting the server on the restored data", "rewind", j.ID, "from", past, "to", j.Position)
	for _, step := range []struct {
		point string
		do    func() error
	}{
		{"rewind/stop", server.stop},
		{"rewind/keys", j.Keyring.install},
		{"rewind/swap", j.Places.swap},
		{"rewind/start", func() error { return server.start(ctx) }},
		{"rewind/check", func() error { return w.checkSwapped(ctx, j) }},
	} {
		faultpoint.Reach(step.point)
		if err := context.Cause(ctx); err != nil {
			return err
		}
		if err := step.do(); err != nil {
			return err
		}
	}
	if err := w.write(func(j *rewind) { j.Stage = stageSwapped }); err != nil {
		return err
	}
	faultpoint.Reach("rewind/swapped")
	return nil
}

// recheck looks at the server again, because a restore can take hours. It returns the server's position.
func (w *Rewinder) recheck(ctx context.Context, j rewind) (string, error) {
	now, err := w.survey(ctx, j)
	if err != nil {
		return "", err
	}
	if now.premises != j.Premises {
		return "", errors.New("the server's paths or zero's accounts changed during the restore: repeat the " + j.noun())
	}
	state, err := w.clones.cfg.Server.State(ctx)
	if err != nil {
		return "", err
	}
	logged, err1 := gtid.Parse(state.GTIDBinlogPos)
	archived, err2 := gtid.Parse(j.Archived)
	if err := cmp.Or(err1, err2); err != nil {
		return "", err
	}
	archives := j.Copy == "" && !w.cfg.Abandoned()
	if archives && (j.Stage != stageArchived || !archived.Covers(logged)) {
		return "", fmt.Errorf("the server is at %q, and is archived up to %q: a privileged account may write despite the fence", logged, archived)
	}
	return union(state.GTIDBinlogPos, state.GTIDSlavePos)
}

func (w *Rewinder) checkSwapped(ctx context.Context, j rewind) error {
	if err := w.clones.cfg.Server.SetReadOnly(ctx); err != nil {
		return err
	}
	return w.flavor(j).check(ctx, j)
}

// checkPosition proves that the server has exactly the position, and the opening that was added to it.
func checkPosition(ctx context.Context, server *mysql.Server, position string, opening gtid.Set) error {
	state, err := server.State(ctx)
	if err != nil {
		return err
	}
	has, err1 := gtid.Parse(state.GTIDSlavePos)
	want, err2 := gtid.Parse(position)
	if err := cmp.Or(err1, err2); err != nil {
		return err
	}
	if want = want.Union(opening); !has.Equal(want) {
		return fmt.Errorf("the restarted server is at %q, and the restored data at %q", has, want)
	}
	return nil
}

// commit begins the new history, and gives the server back to the agent. The old data stays until DeleteOld.
func (w *Rewinder) commit(ctx context.Context, j rewind) error {
	faultpoint.Reach("rewind/commit")
	from, server := j.Position, w.server(j)
	if err := server.ensure(ctx); err != nil {
		return err
	}
	// The second of the fence names the old history, so the new one must not begin in that second.
	if !wait.Sleep(ctx, min(time.Until(j.Fenced.Add(time.Second)), time.Second)) {
		return context.Cause(ctx)
	}
	position, notes, err := w.flavor(j).begin(ctx, j)
	if err != nil {
		return err
	}
	if w.cfg.Binlogs != nil {
		w.cfg.Binlogs.NoteNewHistory()
	}
	faultpoint.Reach("rewind/begun")
	if err := w.cfg.Admit(ctx); err != nil {
		return err
	}
	if err := also(j.Places.discard(), j.Keyring.discard()); err != nil {
		w.cfg.Logger.Warn("the in-place PITR's work directory cannot be tidied", "error", err)
	}
	j.State, j.Position, j.Notes = api.TaskDone, position, append(notes, j.Notes...)
	if j.Copy != "" {
		j.Unrecorded = time.Now().UTC()
	}
	if err := w.end(j); err != nil {
		return err
	}
	if j.Copy != "" {
		nudge(w.copied)
		w.cfg.Logger.Info("the server runs on the copy", "copy", j.ID, "position", position, "old", j.Places[0].work(dirOld))
		return nil
	}
	w.cfg.Logger.Info("the server is restored in place", "rewind", j.ID, "to", from, "position", position, "old", j.Places[0].work(dirOld))
	for _, note := range notes {
		w.cfg.Logger.Warn("the in-place PITR has a note for the operator", "note", note)
	}
	if j.Fenced.IsZero() {
		w.takeOver(ctx, j, from)
	}
	return nil
}

// takeOverLimit is how long a rewound agent waits for the storage to take the record of a rewind on an abandoned server.
const takeOverLimit = time.Minute

// takeOver stores the record that a rewind of the primary stores at its fence. An abandoned server may not write to the storage,
// so the record waits until the agent has heard of the commit.
func (w *Rewinder) takeOver(ctx context.Context, j rewind, to string) {
	ctx, cancel := context.WithTimeout(ctx, takeOverLimit)
	defer cancel()
	record := func() error {
		a, err := w.cfg.Binlogs.Archive(j.Group)
		if err != nil {
			return err
		}
		c, err := full.Skim(ctx, a, time.Time{})
		if err != nil {
			return err
		}
		return c.Inherit(ctx, history.Rewind{Writer: j.Writer, Origin: j.Origin, To: to})
	}
	for err := record(); err != nil; err = record() {
		if !wait.Sleep(ctx, outagePause) {
			w.cfg.Logger.Warn("the archive will list the abandoned history as a lost branch", "rewind", j.ID, "error", err)
			return
		}
	}
}

// undo brings the old data back, and deletes the restored data. No client has written to that.
func (w *Rewinder) undo(_ context.Context, j rewind) error {
	faultpoint.Reach("rewind/undo")
	if j.hasServer() {
		if err := bringBack(w.server(j), j.Places, dirNew); err != nil {
			return err
		}
		if err := w.server(j).ensure(context.Background()); err != nil {
			j.Undo += fmt.Sprintf("; the old data is back, but the server does not start: %v", err)
		}
	}
	j.State = api.TaskFailed
	if j.Cancelled {
		j.State = api.TaskCancelled
	}
	if err := also(j.Places.discard(), j.Keyring.discard()); err != nil {
		j.Undo += fmt.Sprintf("; the restored data stays in %s: %v", j.Places[0].work(dirNew), err)
	}
	if err := w.end(j); err != nil {
		return err
	}
	w.cfg.Logger.Warn("the "+j.noun()+" is undone", "rewind", j.ID, "stage", j.Stage, "why", j.Undo)
	return nil
}

// end stores the outcome and resumes the agent. Only then do the keepers hear of the outcome.
func (w *Rewinder) end(j rewind) error {
	j.Events = nil
	w.mu.Lock()
	defer w.mu.Unlock()
	if err := w.save(j); err != nil {
		return err
	}
	if w.resume != nil {
		w.resume()
		w.resume = nil
	}
	w.note(j)
	return nil
}

// union returns the transactions of two positions.
func union(a, b string) (string, error) {
	one, err1 := gtid.Parse(a)
	other, err2 := gtid.Parse(b)
	both := one.Union(other)
	return both.String(), cmp.Or(err1, err2, both.Err())
}
