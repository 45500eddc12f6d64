package statefile

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"slices"

	"github.com/zerokeeper/zero/transport/durable"
)

// unsyncedSuffix ends the temporary name of an Unsynced file.
const unsyncedSuffix = ".new"

// File is a row's file in one place.
type File struct {
	row  *Row
	path string
}

// In returns the row's file in a data directory.
func (r *Row) In(dir string) File { return r.At(filepath.Join(dir, r.Name)) }

// At returns the row's file for an owner that is configured with the whole path.
func (r *Row) At(path string) File { return File{r, filepath.Clean(path)} }

// Path returns where the file is.
func (f File) Path() string { return f.path }

// Pessimist is the content of a file with the treatment AssumeWorst, unless its zero value is the worst.
type Pessimist interface {
	// AssumeWorst turns a zero value into the one that stands for an unreadable file.
	AssumeWorst(cause error)
}

// Read decodes the file into the zero value that v points to. A write that awaits its repetition counts as done.
// After an error, v and found follow the row's Damage, and v has no part of the file.
func (f File) Read(v any) (found bool, err error) {
	s := f.slot()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.owed != nil {
		return true, json.Unmarshal(s.owed, v)
	}
	found, err = f.decode(v)
	if err == nil {
		return found, nil
	}
	reflect.ValueOf(v).Elem().SetZero()
	switch f.row.Damage {
	case AssumeWorst:
		if worst, ok := v.(Pessimist); ok {
			worst.AssumeWorst(err)
		}
		return true, err
	case Discard:
		if errors.Is(err, durable.ErrDamaged) {
			err = cmp.Or(os.Remove(f.path), fmt.Errorf("%s was incomplete, as after a power cut, and starts afresh", f.path))
		}
	case Refuse, Ignore:
	}
	return false, err
}

// ReadInBoot is Read on a host with that boot id. If a reboot clears the row, a file of another boot counts as absent.
func (f File) ReadInBoot(boot string, v interface{ BootID() string }) (found bool, err error) {
	found, err = f.Read(v)
	if found && slices.Contains(f.row.ClearedBy, Reboot) && v.BootID() != boot {
		reflect.ValueOf(v).Elem().SetZero()
		return false, err
	}
	return found, err
}

func (f File) decode(v any) (found bool, err error) {
	if f.row.Storage != InPlace {
		return durable.ReadJSON(f.path, v)
	}
	data, err := durable.Read(f.path)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	if err := json.NewDecoder(bytes.NewReader(data)).Decode(v); err != nil {
		return false, fmt.Errorf("%s: %w (%w)", f.path, durable.ErrDamaged, err)
	}
	return true, nil
}

// Write replaces the file's content by v. The row's Failure says what follows an error.
func (f File) Write(v any) error { return f.write(v, f.row.Failure == Repeated, f.store) }

// WriteOrRepeat is Write for a step that happens in any case, such as the end of a task. A failure is repeated whatever the row says.
func (f File) WriteOrRepeat(v any) error { return f.write(v, true, f.store) }

// Refresh is Write for an Unsynced file that changes several times a second. It overwrites a content of the same length, which the
// kernel then writes only now and then. Unlike Write, it therefore does not show a disk that hangs.
func (f File) Refresh(v any) error {
	return f.write(v, f.row.Failure == Repeated, func(data []byte) error {
		if old, err := os.Stat(f.path); err == nil && old.Size() == int64(len(data)) && f.row.Storage == Unsynced {
			return overwrite(f.path, data)
		}
		return f.store(data)
	})
}

func (f File) write(v any, repeat bool, store func([]byte) error) error {
	data, err := f.encode(v)
	if err != nil {
		return fmt.Errorf("write %s: %w", f.path, err)
	}
	s := f.slot()
	s.mu.Lock()
	defer s.mu.Unlock()
	err = store(data)
	if err == nil {
		s.owed = nil
	} else if repeat {
		s.owed = data
	}
	return err
}

func (f File) encode(v any) ([]byte, error) {
	switch f.row.Storage {
	case Synced:
		data, err := json.MarshalIndent(v, "", "  ")
		return append(data, '\n'), err
	case InPlace:
		data, err := json.Marshal(v)
		return append(data, '\n'), err
	default:
		return json.Marshal(v)
	}
}

func (f File) store(data []byte) error {
	switch f.row.Storage {
	case Synced:
		return durable.Write(f.path, data, 0o600)
	case SyncedPublic:
		return durable.Write(f.path, data, 0o644)
	case Unsynced:
		return replaceUnsynced(f.path, data)
	case InPlace:
		return overwrite(f.path, data)
	default:
		return fmt.Errorf("write %s: it is no state file", f.path)
	}
}

func replaceUnsynced(path string, data []byte) error {
	tmp := path + unsyncedSuffix
	if err := os.WriteFile(tmp, data, 0o600); err != nil {
		if left := os.Remove(tmp); left != nil && !errors.Is(left, fs.ErrNotExist) {
			return fmt.Errorf("%w; %w", err, left)
		}
		return err
	}
	return os.Rename(tmp, path)
}

func overwrite(path string, data []byte) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	_, err = file.Write(data)
	return errors.Join(err, file.Close())
}

// Remove deletes the file durably, and drops a write that awaits its repetition. An absent file is no error.
func (f File) Remove() error {
	s := f.slot()
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, err := os.Lstat(f.path); errors.Is(err, fs.ErrNotExist) { // a read-only disk refuses even that removal
		s.owed = nil
		return nil
	}
	if err := os.Remove(f.path); err != nil {
		return err
	}
	s.owed = nil
	return durable.SyncDir(filepath.Dir(f.path))
}
