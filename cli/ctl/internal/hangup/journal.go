package hangup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/internal/work"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/durable"
)

const (
	recordFile, outputFile, stepFile = "record.json", "output", "step"

	// A run that is over within brief, and whose terminal has stayed, leaves no record.
	brief = 2 * time.Second
	// keptRuns is how many finished runs stay.
	keptRuns = 10
)

// journal is the directory of this process's run.
type journal struct {
	dir    string
	item   work.Item
	began  time.Time
	lock   *durable.DirLock
	unseen atomic.Bool // the terminal has refused output

	mu     sync.Mutex
	output *os.File
	failed error // the first failed write
}

func begin(a *app.App, item work.Item) (_ *journal, err error) {
	j := &journal{item: item, began: time.Now()}
	for _, root := range roots(a) {
		if j.dir, err = newDir(root, item.Started); err == nil {
			break
		}
	}
	if err != nil {
		return nil, err
	}
	if j.lock, err = durable.Lock(j.dir); err != nil {
		return nil, errors.Join(err, os.RemoveAll(j.dir))
	}
	j.item.ID, j.item.Output = filepath.Base(j.dir), filepath.Join(j.dir, outputFile)
	if j.output, err = os.OpenFile(j.item.Output, os.O_CREATE|os.O_WRONLY, 0o600); err != nil {
		return nil, errors.Join(err, j.lock.Close(), os.RemoveAll(j.dir))
	}
	j.failed = errors.Join(j.save(), prune(a))
	return j, nil
}

func newDir(root string, now time.Time) (string, error) {
	if err := os.MkdirAll(root, 0o700); err != nil {
		return "", err
	}
	if !private(root) {
		return "", fmt.Errorf("%s is not this user's own directory", root)
	}
	return os.MkdirTemp(root, now.Format("20060102T150405Z-"))
}

// prune leaves what it cannot read, and "zeroctl work" reports that.
func prune(a *app.App) (failed error) {
	items, _ := List(a)
	for _, item := range items[min(len(items), keptRuns):] {
		if !item.Running() {
			failed = errors.Join(failed, os.RemoveAll(filepath.Dir(item.Output)))
		}
	}
	return failed
}

func (j *journal) save() error { return durable.WriteJSON(filepath.Join(j.dir, recordFile), j.item) }

// add takes one write. A line that a terminal redraws counts only as the step.
func (j *journal) add(text string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	text, redrawn := strings.CutPrefix(text, "\r\x1b[K")
	if !redrawn {
		_, err := j.output.WriteString(text)
		j.failed = cmp.Or(j.failed, err)
	}
	if text = strings.TrimSpace(text); text != "" {
		last := text[strings.LastIndexByte(text, '\n')+1:]
		j.failed = cmp.Or(j.failed, os.WriteFile(filepath.Join(j.dir, stepFile), []byte(last), 0o600))
	}
}

func (j *journal) end(outcome error, hungUp bool) error {
	if !hungUp && !j.unseen.Load() && time.Since(j.began) < brief {
		return errors.Join(j.output.Close(), j.lock.Close(), os.RemoveAll(j.dir))
	}
	j.item.State, j.item.Cancel, j.item.NoCancel = api.TaskDone, "", ""
	if outcome != nil {
		j.item.State, j.item.Outcome = api.TaskFailed, fmt.Sprintf("%v (exit code %d)", outcome, exit.Of(outcome))
	}
	if errors.Is(outcome, context.Canceled) {
		j.item.State = api.TaskCancelled
	}
	j.add("zeroctl: " + cmp.Or(j.item.Outcome, "done") + "\n")
	return errors.Join(j.failed, j.output.Close(), j.save(), j.lock.Close())
}
