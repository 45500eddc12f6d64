package slowlog

import (
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hashicorp/go-hclog"
)

const (
	maxQueued = 1024     // entries
	maxBatch  = 64 << 10 // bytes of one write, about
	closeWait = time.Second
)

// Log is an open slow log.
type Log struct {
	path    string
	maxSize int64
	log     hclog.Logger
	write   func(*os.File, []byte) (int, error)

	queue            chan Entry
	quit, done       chan struct{}
	closing          sync.Once
	written, dropped atomic.Uint64

	// Only the writing goroutine uses the rest.
	file    *os.File
	torn    bool // the file may end within a line
	failing bool
}

// Open opens or creates the file. A file that reaches maxSize bytes is renamed to path.1, and replaces the one before.
func Open(path string, maxSize int64, log hclog.Logger) (*Log, error) {
	return open(path, maxSize, log, (*os.File).Write)
}

func open(path string, maxSize int64, log hclog.Logger, write func(*os.File, []byte) (int, error)) (*Log, error) {
	l := &Log{path: path, maxSize: maxSize, log: log, write: write,
		queue: make(chan Entry, maxQueued), quit: make(chan struct{}), done: make(chan struct{})}
	if err := l.reopen(); err != nil {
		return nil, fmt.Errorf("open the slow log: %w", err)
	}
	go l.run()
	return l, nil
}

// Add queues an entry, or drops it if the queue is full.
func (l *Log) Add(e Entry) {
	select {
	case l.queue <- e:
	default:
		l.dropped.Add(1)
	}
}

// Counts returns how many entries were written, and how many were lost.
func (l *Log) Counts() (written, dropped uint64) { return l.written.Load(), l.dropped.Load() }

// Close writes the queued entries and closes the file. It waits at most a second for a disk that hangs.
func (l *Log) Close() {
	l.closing.Do(func() { close(l.quit) })
	timer := time.NewTimer(closeWait)
	defer timer.Stop()
	select {
	case <-l.done:
	case <-timer.C:
		l.log.Warn("the slow log's disk does not answer: its last entries may be lost", "file", l.path)
	}
}

func (l *Log) run() {
	defer close(l.done)
	defer func() { l.report(l.file.Close()) }()
	var batch []byte
	for {
		var first Entry
		select {
		case first = <-l.queue:
		case <-l.quit:
			if len(l.queue) == 0 {
				return
			}
			continue
		}
		batch = batch[:0]
		if l.torn {
			batch = append(batch, ";\n"...)
		}
		n := uint64(1)
		for batch = first.appendTo(batch); len(l.queue) > 0 && len(batch) < maxBatch; n++ {
			next := <-l.queue
			batch = next.appendTo(batch)
		}
		err := l.store(batch)
		l.report(err)
		if err != nil {
			l.dropped.Add(n)
		} else {
			l.written.Add(n)
		}
	}
}

// report logs the beginning and the end of a failure.
func (l *Log) report(err error) {
	switch {
	case err != nil && !l.failing:
		l.log.Warn("cannot write the slow log: entries are dropped, and statements are not affected", "file", l.path, "error", err)
	case err == nil && l.failing:
		l.log.Info("the slow log is written again", "file", l.path, "dropped", l.dropped.Load())
	}
	l.failing = err != nil
}

// store appends whole entries with one write, so that two processes do not mix theirs.
func (l *Log) store(batch []byte) error {
	if err := l.follow(); err != nil {
		return err
	}
	n, err := l.write(l.file, batch)
	if n > 0 {
		l.torn = err != nil && !l.takeBack(n)
	}
	return err
}

// takeBack removes the n bytes that a full disk took of a batch, unless another process has written since.
func (l *Log) takeBack(n int) bool {
	end, err := l.file.Seek(0, io.SeekCurrent)
	if err != nil {
		return false
	}
	info, err := l.file.Stat()
	return err == nil && info.Size() == end && l.file.Truncate(end-int64(n)) == nil
}

// follow opens the file anew if it was renamed or removed, and rotates it if it is full.
func (l *Log) follow() error {
	info, current, err := l.current()
	switch {
	case err != nil:
		return err
	case current && (!info.Mode().IsRegular() || info.Size() < l.maxSize):
		return nil
	case current:
		if err := l.rotate(); err != nil {
			return fmt.Errorf("rotate: %w", err)
		}
	}
	return l.reopen()
}

// current reports whether the path still names the open file.
func (l *Log) current() (os.FileInfo, bool, error) {
	open, err := l.file.Stat()
	if err != nil {
		return nil, false, err
	}
	named, err := os.Stat(l.path)
	if errors.Is(err, os.ErrNotExist) {
		return open, false, nil
	}
	return open, err == nil && os.SameFile(open, named), err
}

// rotate renames the full file. The lock keeps a second process from renaming the fresh file over it.
func (l *Log) rotate() error {
	fd := int(l.file.Fd())
	if err := syscall.Flock(fd, syscall.LOCK_EX|syscall.LOCK_NB); errors.Is(err, syscall.EWOULDBLOCK) {
		return nil // the other process rotates
	} else if err != nil {
		return err
	}
	defer func() { _ = syscall.Flock(fd, syscall.LOCK_UN) }() // closing the file unlocks it too
	if _, current, err := l.current(); !current {
		return err
	}
	return os.Rename(l.path, l.path+".1")
}

func (l *Log) reopen() error {
	// Without O_NONBLOCK, a pipe without a reader would hold the start.
	file, err := os.OpenFile(l.path, os.O_WRONLY|os.O_APPEND|os.O_CREATE|syscall.O_NONBLOCK, 0o640)
	if err != nil {
		return err
	}
	old := l.file
	l.file = file
	if old != nil {
		return old.Close()
	}
	return nil
}
