package clone

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/zerokeeper/zero/agent/internal/omittedtables"
	"github.com/zerokeeper/zero/agent/internal/statefile"
	"github.com/zerokeeper/zero/agent/mysql"
)

// record is what a restarted agent needs to clean up after a clone.
type record struct {
	Status Status       `json:"status"`
	Layout mysql.Layout `json:"layout"`           // as last seen, for a server that no longer starts
	DelayS int64        `json:"delayS,omitempty"` // the MASTER_DELAY as last seen
	Kept   []kept       `json:"kept,omitempty"`

	Places   places  `json:"places,omitempty"`   // of the running clone
	Swapping bool    `json:"swapping,omitempty"` // the server may be stopped, and its files may be moved
	WasUp    bool    `json:"wasUp,omitempty"`    // the server ran before the swap
	Plugin   *plugin `json:"plugin,omitempty"`   // MySQL may have been told to clone

	Memory []omittedtables.MemoryTable `json:"memory,omitempty"` // of the running clone's MySQL donor

	Replaced bool `json:"replaced,omitempty"` // the swap is final, and the agent's files may still describe the old data
	Deleted  bool `json:"deleted,omitempty"`  // a clone has put mysql.EmptyMark on the data, in order to delete it
}

// RestoresAccounts reports whether the agent with that data directory is cloning a MySQL server from outside its group. It then
// logs in with the donor's administrator to restore zero's accounts, so nobody else may change accounts.
func RestoresAccounts(stateDir string) (bool, error) {
	var r record
	_, err := statefile.CloneJournal.In(stateDir).Read(&r)
	return r.Plugin != nil && len(r.Plugin.Accounts) > 0, err
}

// kept is a work directory that outlives its clone.
type kept struct {
	Dir   string    `json:"dir"`
	Since time.Time `json:"since"`
}

// maxKept bounds the kept directories.
const maxKept = 256

// end closes the record of the running clone.
func (r *record) end(err error) {
	s := &r.Status
	s.State, s.Ended, s.Left, s.Error = Done, time.Now(), 0, ""
	if err != nil {
		s.State, s.Error, s.Lacks = Failed, err.Error(), ""
	}
	if errors.Is(err, errCancelled) {
		s.State = Cancelled
	}
	for _, p := range r.Places {
		if exists(p.Work) {
			r.Kept = append(slices.Clip(r.Kept), kept{p.Work, s.Ended})
		}
	}
	r.Places, r.Swapping, r.WasUp, r.Plugin, r.Memory = nil, false, false, nil, nil
}

// journal holds the record in memory and in a file. Readers never wait for the disk.
type journal struct {
	file    statefile.File
	writing sync.Mutex // taken before mu
	mu      sync.Mutex
	now     record
}

func (j *journal) read() record {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.now
}

// note changes the record in memory only.
func (j *journal) note(change func(*record)) { _ = j.update(change, false) }

// write changes the record on disk, and then in memory. An error leaves the memory unchanged.
func (j *journal) write(change func(*record)) error { return j.update(change, true) }

// writeOrRepeat changes the record in memory even if the disk fails. The agent then repeats the write.
func (j *journal) writeOrRepeat(change func(*record)) error {
	j.writing.Lock()
	defer j.writing.Unlock()
	next := j.read()
	change(&next)
	err := j.file.WriteOrRepeat(next)
	j.mu.Lock()
	defer j.mu.Unlock()
	j.now = next
	return err
}

func (j *journal) update(change func(*record), store bool) error {
	j.writing.Lock()
	defer j.writing.Unlock()
	next := j.read()
	change(&next)
	if store {
		if err := j.file.Write(next); err != nil {
			return fmt.Errorf("write the clone's journal: %w", err)
		}
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	j.now = next
	return nil
}

// expire deletes the directories kept since before a time, and forgets those that an operator deleted.
func (j *journal) expire(before time.Time) error {
	var errs []error
	for _, k := range j.read().Kept {
		if !k.Since.Before(before) && exists(k.Dir) {
			continue
		}
		err := os.RemoveAll(k.Dir)
		if err == nil {
			removeEmpty(filepath.Dir(k.Dir))
			err = j.write(func(r *record) {
				r.Kept = slices.DeleteFunc(slices.Clone(r.Kept), func(other kept) bool { return other.Dir == k.Dir })
				if filepath.Dir(r.Status.OldDir) == k.Dir {
					r.Status.OldDir = ""
				}
			})
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}
