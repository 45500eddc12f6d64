package statefile

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/transport/wait"
)

// repeatEvery is the pause between two attempts at a failed write.
const repeatEvery = time.Second

// opened has each open *Directory by its path.
var opened sync.Map

// Directory is the data directory of an agent in this process.
type Directory struct {
	path  string
	log   hclog.Logger
	slots sync.Map // *slot by File
}

// slot is what an open directory knows about one file.
type slot struct {
	mu   sync.Mutex // a leaf; held during the file's I/O, so that a repetition never overtakes a newer write
	owed []byte     // the content of a failed write that is to be repeated

	// OnClear sets these before the agent runs.
	owner  sync.Locker
	forget func()
}

// Open takes charge of a directory until Close. The caller holds the directory's lock.
func Open(dir string, log hclog.Logger) *Directory {
	d := &Directory{path: filepath.Clean(dir), log: log}
	opened.Store(d.path, d)
	return d
}

// slot returns the file's slot. Outside an open directory, that slot lasts for one call.
func (f File) slot() *slot {
	d, ok := opened.Load(filepath.Dir(f.path))
	if !ok {
		return new(slot)
	}
	s, _ := d.(*Directory).slots.LoadOrStore(f, new(slot))
	return s.(*slot)
}

// Run repeats failed writes until ctx ends.
func (d *Directory) Run(ctx context.Context) {
	for wait.Tick(ctx, repeatEvery) {
		if err := d.repeat(); err != nil {
			d.log.Debug("a write fails again", "error", err) // its owner has reported the first failure
		}
	}
}

// Close makes a last attempt at the failed writes.
func (d *Directory) Close() {
	if !opened.CompareAndDelete(d.path, d) {
		return
	}
	if err := d.repeat(); err != nil {
		d.log.Error("the next agent process will find outdated files", "error", err)
	}
}

func (d *Directory) repeat() (failures error) {
	for f, s := range d.slots.Range {
		failures = errors.Join(failures, s.(*slot).repeat(f.(File)))
	}
	return failures
}

func (s *slot) repeat(f File) error {
	if !s.mu.TryLock() { // a write that hangs must not hold up the other files, or the agent's stop
		return nil
	}
	defer s.mu.Unlock()
	if s.owed == nil {
		return nil
	}
	if err := f.store(s.owed); err != nil {
		return err
	}
	s.owed = nil
	return nil
}

// OnClear makes Clear call forget, which drops the owner's copy in memory. Clear holds owner across the removal and that call,
// so an owner that writes under this lock cannot bring the old content back. Call OnClear before the agent runs.
func (f File) OnClear(owner sync.Locker, forget func()) {
	s := f.slot()
	s.owner, s.forget = owner, forget
}

// Clear removes the files that an event clears, and their owners' copies. The event must be irreversible by then, because
// the files hold doubts about the old data. After an error or a kill, call Clear again.
func Clear(dir string, event Event) error {
	for _, row := range ClearedBy(event) {
		if err := row.In(dir).clear(); err != nil {
			return fmt.Errorf("forget what described the replaced data: %w", err)
		}
	}
	return nil
}

func (f File) clear() error {
	s := f.slot()
	if s.owner == nil {
		return f.Remove()
	}
	s.owner.Lock()
	defer s.owner.Unlock()
	if err := f.Remove(); err != nil {
		return err
	}
	s.forget()
	return nil
}
