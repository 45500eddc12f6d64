package cluster

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"
	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"
)

const (
	walDir      = "wal"
	markFile    = "wal.mark"
	segmentSize = 16 << 20 // bytes; raft-wal frees whole segments
)

var errCutOff = errors.New("its last entries are gone")

// walLog keeps checksummed entries in raft-wal's segments. Term, vote and the
// segment list stay in the manifest in raft.db. An append is one write and one
// sync.
//
// raft-wal drops a damaged tail as if it were a torn append. So walMark records
// the last entry, and a shorter log is refused.
type walLog struct {
	*sealed // the manifest; its log is not used
	wal     *wal.WAL
	mark    *walMark

	changing sync.Mutex // one append or deletion at a time
	mu       sync.RWMutex
	first    uint64 // the current range; the manifest's may lag
	last     uint64

	broken atomic.Pointer[error] // an error of raft-wal's goroutine, which only logs it
}

// newWal sets up a WAL for an empty, unclaimed raft.db.
func newWal(dir string, s *sealed) error {
	if err := os.MkdirAll(filepath.Join(dir, walDir), 0o700); err != nil {
		return fmt.Errorf("make the log: %w", err)
	}
	mark, err := openMark(dir, true, false)
	if err != nil {
		return fmt.Errorf("make the log: %w", err)
	}
	if err := mark.file.Close(); err != nil {
		return fmt.Errorf("make the log: %w", err)
	}
	return s.setSegments([]byte("{}"))
}

// openWal opens a manifest's WAL. It refuses a log that ends before the manifest's
// range or the mark.
func openWal(dir string, s *sealed, files walFiles, log hclog.Logger) (*walLog, error) {
	if info, err := os.Stat(filepath.Join(dir, walDir)); errors.Is(err, fs.ErrNotExist) || (err == nil && !info.IsDir()) {
		return nil, fmt.Errorf("%w: %s is missing. %s", ErrWiped, filepath.Join(dir, walDir), rejoinHint)
	} else if err != nil {
		return nil, fmt.Errorf("open the log: %w", err)
	}
	mark, err := openMark(dir, false, files.readOnly)
	if errors.Is(err, errSeal) || errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%w: %w. %s", ErrDamaged, err, rejoinHint)
	} else if err != nil {
		return nil, fmt.Errorf("open the log: %w", err)
	}
	w := &walLog{sealed: s, mark: mark}
	if err := w.open(dir, files, log); err != nil {
		return nil, errors.Join(err, mark.file.Close())
	}
	return w, nil
}

func (w *walLog) open(dir string, files walFiles, log hclog.Logger) error {
	damaged := func(err error) error {
		return fmt.Errorf("%w: %s: %w. %s", ErrDamaged, filepath.Join(dir, walDir), err, rejoinHint)
	}
	meta := &walMeta{log: w, files: files}
	if err := json.Unmarshal(w.sealed.get().segments, &meta.state); err != nil {
		return damaged(err)
	}
	if err := w.recover(dir, meta); errors.Is(err, errCutOff) {
		return damaged(err)
	} else if err != nil {
		return fmt.Errorf("open the log: %w", err)
	}
	var err error
	w.wal, err = wal.Open(filepath.Join(dir, walDir), wal.WithSegmentSize(cmp.Or(files.size, segmentSize)), wal.WithLogger(log), wal.WithMetaStore(meta),
		wal.WithSegmentFiler(segment.NewFiler(filepath.Join(dir, walDir), files)))
	switch {
	case errors.Is(err, types.ErrCorrupt), errors.Is(err, fs.ErrNotExist):
		return damaged(err)
	case err != nil:
		return fmt.Errorf("open the log: %w", err)
	}
	if err := w.compare(); err != nil {
		return errors.Join(damaged(err), w.wal.Close())
	}
	return nil
}

// recover checks the log's tail before raft-wal opens it, and repairs the
// remains of a crash.
func (w *walLog) recover(dir string, meta *walMeta) error {
	var tail walTail
	var path string
	state := &meta.state
	if n := len(state.Segments); n > 0 && state.Segments[n-1].SealTime.IsZero() {
		var err error
		path = segmentPath(dir, state.Segments[n-1])
		if tail, err = readTail(path); err != nil {
			return err
		}
	}
	first, last, err := ends(*state, tail)
	if err != nil {
		return fmt.Errorf("%w: %w", errCutOff, err)
	}
	l := w.sealed.get()
	if first > last {
		first, last = l.first, l.first-1
	}
	if held := max(l.last, w.mark.index); held >= first && held > last {
		return fmt.Errorf("%w: it ends with entry %d, and held entry %d", errCutOff, last, held)
	}
	w.first, w.last, w.sealed.span = first, last, w.span
	if meta.files.readOnly || path == "" {
		return nil
	}
	if err := mendTail(path, tail); err != nil {
		return err
	}
	if tail.index != 0 {
		finishSeal(state, tail)
		return meta.CommitState(*state)
	}
	return nil
}

// compare checks raft-wal's range against recover's, and the marked entry
// against the mark.
func (w *walLog) compare() error {
	first, err := w.wal.FirstIndex()
	last, err2 := w.wal.LastIndex()
	if err = errors.Join(err, err2); err != nil {
		return err
	}
	if noSums && first != 0 {
		w.setSpan(first, last)
		return nil
	}
	if (first != w.first || last != w.last) && (first != 0 || w.first <= w.last) {
		return fmt.Errorf("%w: it has entries %d to %d, and held %d to %d", errCutOff, first, last, w.first, w.last)
	}
	if w.mark.index < w.first || w.first > w.last {
		return nil
	}
	var e raft.Log
	if err := w.GetLog(w.mark.index, &e); err != nil {
		return fmt.Errorf("entry %d: %w", w.mark.index, err)
	}
	if e.Term != w.mark.term {
		return fmt.Errorf("entry %d is of term %d, and was of term %d", e.Index, e.Term, w.mark.term)
	}
	return nil
}

// get returns the manifest with the current range.
func (w *walLog) get() manifest {
	l := w.sealed.get()
	l.first, l.last = w.span()
	return l
}

func (w *walLog) span() (first, last uint64) {
	w.mu.RLock()
	defer w.mu.RUnlock()
	return w.first, w.last
}

func (w *walLog) setSpan(first, last uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.first, w.last = first, last
}

// FirstIndex is 0 when there is no entry.
func (w *walLog) FirstIndex() (uint64, error) { return w.wal.FirstIndex() }

// LastIndex is 0 when there is no entry.
func (w *walLog) LastIndex() (uint64, error) { return w.wal.LastIndex() }

// GetLog reads an entry and checks it.
func (w *walLog) GetLog(index uint64, log *raft.Log) (err error) {
	defer func() {
		if p := recover(); p != nil { // raft-wal v0.4.2 panics on an invalid length
			err = fmt.Errorf("it cannot be read: %v", p)
		}
	}()
	if err := w.wal.GetLog(index, log); err != nil {
		return err
	}
	if log.Index != index {
		return fmt.Errorf("it says it is %d", log.Index)
	}
	return unseal(log)
}

// StoreLog stores one entry.
func (w *walLog) StoreLog(log *raft.Log) error { return w.StoreLogs([]*raft.Log{log}) }

// StoreLogs appends consecutive entries. As in sealed, entries after a gap
// replace the whole log.
func (w *walLog) StoreLogs(logs []*raft.Log) error {
	if len(logs) == 0 {
		return nil
	}
	w.changing.Lock()
	defer w.changing.Unlock()
	first, last := w.span()
	begin, end := logs[0].Index, logs[len(logs)-1]
	switch empty := first > last; {
	case !empty && begin <= last:
		return fmt.Errorf("entry %d would replace one, the last is %d", begin, last)
	case begin != last+1:
		w.setSpan(begin, begin-1)
		if !empty {
			if err := w.cause(w.wal.DeleteRange(first, last)); err != nil {
				return err
			}
		}
	}
	if err := w.append(logs); err != nil {
		return err
	}
	return w.mark.set(end.Index, end.Term)
}

func (w *walLog) append(logs []*raft.Log) error {
	out := make([]*raft.Log, len(logs))
	for i, l := range logs {
		out[i] = seal(l)
	}
	if err := w.cause(w.wal.StoreLogs(out)); err != nil {
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.last = logs[len(logs)-1].Index
	return nil
}

// DeleteRange deletes entries from the beginning or the end. For the end it
// first moves the mark back, durably. A crash may then leave extra entries, but
// never a mark beyond the log.
func (w *walLog) DeleteRange(from, to uint64) error {
	w.changing.Lock()
	defer w.changing.Unlock()
	first, last := w.span()
	from, to = max(from, first), min(to, last)
	switch {
	case from > to:
		return nil
	case to == last:
		var before raft.Log
		if from > first {
			if err := w.GetLog(from-1, &before); err != nil {
				return fmt.Errorf("entry %d: %w", from-1, err)
			}
		}
		if err := errors.Join(w.mark.set(from-1, before.Term), w.mark.sync()); err != nil {
			return err
		}
		w.setSpan(first, from-1)
	case from == first:
		w.setSpan(to+1, last)
	default:
		return fmt.Errorf("entries %d to %d are in the middle of %d to %d", from, to, first, last)
	}
	return w.cause(w.wal.DeleteRange(from, to))
}

// replace overwrites an entry and rewrites all later entries. The mark stays,
// so a start refuses the log after an interrupted replace.
func (w *walLog) replace(entry *raft.Log) error {
	w.changing.Lock()
	defer w.changing.Unlock()
	first, last := w.span()
	logs := []*raft.Log{entry}
	for i := entry.Index + 1; i <= last; i++ {
		var e raft.Log
		if err := w.GetLog(i, &e); err != nil {
			return fmt.Errorf("entry %d: %w", i, err)
		}
		logs = append(logs, &e)
	}
	if err := w.mark.sync(); err != nil {
		return err
	}
	w.setSpan(first, entry.Index-1)
	if err := w.cause(w.wal.DeleteRange(entry.Index, last)); err != nil {
		return err
	}
	return w.append(logs)
}

// clean has nothing to do: raft-wal deletes what is left over.
func (w *walLog) clean() error { return nil }

// close closes the WAL, and leaves the manifest open.
func (w *walLog) close() error {
	return errors.Join(w.wal.Close(), w.mark.sync(), w.mark.file.Close())
}

// cause prefixes err with its root cause from raft-wal's goroutine, if any.
func (w *walLog) cause(err error) error {
	if broken := w.broken.Load(); err != nil && broken != nil {
		return fmt.Errorf("%w (%w)", *broken, err)
	}
	return err
}

// walMeta keeps raft-wal's list of segments in the manifest.
type walMeta struct {
	log   *walLog
	files walFiles
	state types.PersistentState // at the start
}

// Load is what the manifest had at the start.
func (m *walMeta) Load(string) (types.PersistentState, error) { return m.state, nil }

// CommitState replaces the list, and with it the manifest's range of the log.
func (m *walMeta) CommitState(state types.PersistentState) error {
	if m.files.readOnly {
		return nil
	}
	data, err := json.Marshal(state)
	if err != nil {
		return fmt.Errorf("list the segments: %w", err)
	}
	err = m.log.setSegments(data)
	if noRoom(err) && m.files.room() {
		err = m.log.setSegments(data)
	}
	if err != nil {
		err = fmt.Errorf("list the segments: %w", err)
		m.log.broken.CompareAndSwap(nil, &err)
	}
	return err
}

// GetStable is not used: the manifest holds term and vote.
func (m *walMeta) GetStable([]byte) ([]byte, error) { return nil, errors.ErrUnsupported }

// SetStable is not used.
func (m *walMeta) SetStable(_, _ []byte) error { return errors.ErrUnsupported }

// Close leaves the manifest open.
func (m *walMeta) Close() error { return nil }
