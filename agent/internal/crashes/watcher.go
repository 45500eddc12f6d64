package crashes

import (
	"context"
	"errors"
	"os"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/durable"
	"github.com/zerokeeper/zero/transport/wait"
)

// Watcher is the running agent's part: it notes where the error log is, and reports new records.
type Watcher struct {
	Dir    Dir
	PID    func() int // of a server that answers; otherwise 0
	Report func(context.Context, []api.Event) error
	Log    hclog.Logger

	noted    source
	notedPID int
}

// Run works until ctx ends.
func (w *Watcher) Run(ctx context.Context) {
	pauses := wait.Backoff{Min: time.Second, Max: 8 * time.Second}
	for wait.Sleep(ctx, pauses.Next()) {
		if err := errors.Join(w.noteSource(), w.report(ctx)); err != nil {
			w.Log.Debug("cannot find the error log or report a crash yet", "error", err)
		} else {
			pauses.Reset()
		}
	}
}

func (w *Watcher) noteSource() error {
	pid := w.PID()
	if pid == 0 {
		return nil
	}
	now, err := sourceOf(pid)
	if err != nil || now == w.noted && pid == w.notedPID {
		return err
	}
	if err := errors.Join(os.MkdirAll(w.Dir.path(""), 0o700), durable.WriteJSON(w.Dir.path(sourceFile), now)); err != nil {
		return err
	}
	if err := os.WriteFile(w.Dir.path(spareFile), make([]byte, 4*tailBytes), 0o600); err != nil {
		return err
	}
	w.noted, w.notedPID = now, pid
	return nil
}

func (w *Watcher) report(ctx context.Context) error {
	list, err := w.Dir.records(unreported)
	for _, r := range list {
		if r.mayBeKill() && time.Since(r.Time).Abs() < lateNote {
			break
		}
		event := api.Event{Kind: api.EventCrash, Time: r.Time, Detail: r.Exit}
		if r.killedByZero() {
			event.Outcome = "killed"
		}
		if err := w.Report(ctx, []api.Event{event}); err != nil {
			return err
		}
		err = errors.Join(err, os.Rename(r.path, strings.TrimSuffix(r.path, unreported)+reported))
	}
	return err
}
