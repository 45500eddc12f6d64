package crashes

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/zerokeeper/zero/agent/internal/statefile"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/durable"
)

const (
	kept = 10
	// sameSeries is the longest time between two crashes of a server that keeps failing.
	sameSeries = 5 * time.Minute

	unreported = ".new"
	reported   = ".json"

	// spareFile holds the space of one record, because a full disk is a common cause of a crash.
	spareFile = "spare"
)

// Dir is an agent's data directory.
type Dir string

func (d Dir) path(name string) string {
	return filepath.Join(statefile.Crashes.In(string(d)).Path(), name)
}

// Record stores a crash. unit is the systemd service that has ended, if any. Another unit than the server's is ignored.
func (d Dir) Record(ctx context.Context, unit, exit string) error {
	crash := api.Crash{Time: time.Now().UTC(), Exit: exit}
	from, unknown := d.source()
	if unit != "" && from.Unit != "" && unit != from.Unit {
		return nil
	}
	from.Unit = unit
	crash.Log = d.tail(ctx, from)
	if err := os.MkdirAll(d.path(""), 0o700); err != nil {
		return err
	}
	repeated, pruned := d.prune()
	return errors.Join(unknown, pruned, os.RemoveAll(d.path(spareFile)), durable.WriteJSON(d.path(fmt.Sprint(crash.Time.UnixNano(), unreported)), record{Crash: crash, Repeated: repeated}))
}

// record is a crash with its file.
type record struct {
	api.Crash
	Repeated bool `json:"repeated,omitempty"` // it came soon after another
	path     string
	notes    []file // of zero's kills
}

// file is a record or a note.
type file struct {
	path, ending string
	time         time.Time
}

// files returns those with one of the endings, oldest first.
func (d Dir) files(endings ...string) (list []file, _ error) {
	entries, err := os.ReadDir(d.path(""))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, entry := range entries {
		var nanos int64
		var ending string
		if _, err := fmt.Sscanf(entry.Name(), "%d%s", &nanos, &ending); err == nil && slices.Contains(endings, ending) {
			list = append(list, file{d.path(entry.Name()), ending, time.Unix(0, nanos).UTC()})
		}
	}
	return list, err
}

// records returns the records with one of the endings, oldest first. An unreadable one says so in the place of its log.
func (d Dir) records(endings ...string) (list []record, _ error) {
	files, err := d.files(unreported, reported, killNote)
	firstNote := 0
	for i, f := range files {
		if f.ending == killNote {
			continue
		}
		notes := files[firstNote:i]
		firstNote = i + 1
		if !slices.Contains(endings, f.ending) {
			continue
		}
		r := record{path: f.path}
		found, err := durable.ReadJSON(r.path, &r)
		if err != nil {
			r.Crash = api.Crash{Time: f.time, Exit: "unknown", Log: api.ErrorLog{Problem: err.Error()}}
		}
		if found || err != nil {
			r.explain(notes)
			list = append(list, r)
		}
	}
	return list, err
}

// prune makes room for one record, and reports whether that one continues a series of crashes.
// The first crash of such a series stays, because it usually explains the others.
func (d Dir) prune() (repeated bool, _ error) {
	list, err := d.records(unreported, reported)
	if err != nil || len(list) == 0 {
		return false, err
	}
	repeated = time.Since(list[len(list)-1].Time) < sameSeries
	excess, first := max(len(list)-kept+1, 0), len(list)-1
	for first > 0 && list[first].Repeated {
		first--
	}
	if repeated {
		list = slices.Delete(list, first, first+1)
	}
	for _, r := range list[:excess] {
		for _, note := range r.notes {
			err = errors.Join(err, os.RemoveAll(note.path))
		}
		err = errors.Join(err, os.RemoveAll(r.path))
	}
	return repeated, err
}

// Show returns the end of the error log, now and at each recorded crash.
func (d Dir) Show(ctx context.Context) (api.ErrorLogAnswer, error) {
	answer := api.ErrorLogAnswer{Crashes: []api.Crash{}}
	if from, err := d.source(); err != nil {
		answer.Log.Problem = err.Error()
	} else {
		answer.Log = d.tail(ctx, from)
	}
	list, err := d.records(unreported, reported)
	for _, r := range slices.Backward(list) {
		answer.Crashes = append(answer.Crashes, r.Crash)
	}
	return answer, err
}
