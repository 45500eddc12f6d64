package hangup

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/zerokeeper/zero/cli/ctl/internal/app"
	"github.com/zerokeeper/zero/cli/ctl/internal/terminal"
	"github.com/zerokeeper/zero/cli/internal/work"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/durable"
)

// roots are the places for this user's runs. A container may have no home that can be written.
func roots(a *app.App) (list []string) {
	if home, _ := a.Streams.LookupEnv(terminal.HomeVariable); home != "" {
		list = append(list, filepath.Join(home, ".local", "state", "zero", "work"))
	}
	return append(list, filepath.Join(os.TempDir(), fmt.Sprint("zeroctl-work-", os.Geteuid())))
}

// List returns this user's runs on this host, the newest first, and why others cannot be read.
func List(a *app.App) (items []work.Item, unread []string) {
	for _, root := range roots(a) {
		if !private(root) {
			continue
		}
		runs, err := os.ReadDir(root)
		if err != nil {
			unread = append(unread, err.Error())
		}
		for _, run := range runs {
			switch item, err := read(filepath.Join(root, run.Name())); {
			case err == nil:
				items = append(items, item)
			case !errors.Is(err, fs.ErrNotExist): // otherwise it is being made or removed
				unread = append(unread, err.Error())
			}
		}
	}
	slices.SortStableFunc(items, func(a, b work.Item) int { return b.Started.Compare(a.Started) })
	return items, unread
}

// Reread returns the present state of an item of List.
func Reread(item work.Item) (work.Item, error) { return read(filepath.Dir(item.Output)) }

func read(dir string) (work.Item, error) {
	item, err := readRecord(dir)
	if err != nil || !item.Running() {
		return item, err
	}
	lock, err := durable.Lock(dir)
	if errors.Is(err, durable.ErrInUse) {
		step, err := os.ReadFile(filepath.Join(dir, stepFile))
		if errors.Is(err, fs.ErrNotExist) {
			return item, nil
		}
		item.Progress = string(step)
		return item, err
	} else if err != nil {
		return item, err
	}
	item, err = readRecord(dir) // the command may have ended just now
	if item.Running() {
		item.State, item.Cancel, item.NoCancel = api.TaskLost, "", ""
		item.Outcome = "its process was killed, or the host has restarted: run it again"
	}
	return item, errors.Join(err, lock.Close())
}

func readRecord(dir string) (item work.Item, _ error) {
	found, err := durable.ReadJSON(filepath.Join(dir, recordFile), &item)
	if err == nil && !found {
		err = fmt.Errorf("the record in %s: %w", dir, fs.ErrNotExist)
	}
	item.Output = filepath.Join(dir, outputFile)
	return item, err
}
