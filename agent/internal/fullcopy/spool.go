package fullcopy

import (
	"fmt"
	"io"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/zerokeeper/zero/agent/mariabackup"
)

const (
	leastSpool, largestSpool = 32 << 20, 1 << 30
	spoolAfter               = 250 * time.Millisecond // of one blocked write
	maxSpooled               = 1 << 16                // writes
)

// Spooled is a writer that wants to know when nobody waits for it, although mariadb-backup has taken its locks.
type Spooled interface {
	// Spooling is called concurrently with Write. While on is true, a stall of the writer prolongs no lock.
	Spooling(on bool)
}

// spool keeps the end of a backup in memory while its writer stalls, so that mariadb-backup can finish and release its locks.
// Otherwise a short stall would leave the choice between blocked commits and the loss of the whole copy.
type spool struct {
	to     io.Writer
	size   int
	locked atomic.Bool
	failed atomic.Bool // the rest is not written

	memory  []byte // outside the heap; only the used pages become resident
	used    int
	pending int // writes whose result is not taken yet
	writes  chan []byte
	results chan error
	err     error
}

// Hurry implements mariabackup.Hurried.
func (s *spool) Hurry() {
	s.locked.Store(true)
	if w, ok := s.to.(mariabackup.Hurried); ok {
		w.Hurry()
	}
}

func (s *spool) tell(on bool) {
	if w, ok := s.to.(Spooled); ok {
		w.Spooling(on)
	}
}

func (s *spool) start() (err error) {
	s.memory, err = syscall.Mmap(-1, 0, s.size, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_ANON|syscall.MAP_PRIVATE|syscall.MAP_NORESERVE)
	if err != nil {
		return fmt.Errorf("reserve memory for the end of the backup: %w", err)
	}
	s.writes, s.results = make(chan []byte, maxSpooled), make(chan error, maxSpooled)
	go func() {
		defer close(s.results)
		var err error
		for p := range s.writes {
			if err == nil && !s.failed.Load() {
				_, err = s.to.Write(p)
			}
			s.results <- err
		}
	}()
	return nil
}

// Write takes at most s.size bytes at a time.
func (s *spool) Write(p []byte) (int, error) {
	if !s.locked.Load() {
		return s.to.Write(p)
	}
	if s.memory == nil {
		if err := s.start(); err != nil {
			return 0, err
		}
	}
	full := s.used+len(p) > s.size || s.pending == maxSpooled
	for s.tell(!full); s.pending > 0 && (full || len(s.results) > 0); s.pending-- {
		s.err = <-s.results
	}
	s.tell(true)
	if s.pending == 0 {
		s.used = 0
	}
	kept := s.memory[s.used:][:len(p)]
	s.used += copy(kept, p)
	s.writes <- kept
	if s.pending++; s.pending == 1 { // a writer that keeps up needs no memory
		select {
		case s.err = <-s.results:
			s.pending--
		case <-time.After(spoolAfter):
		}
	}
	return len(p), s.err
}

// finish waits until the writer has everything, and returns the first error. After a failure it drops the rest.
func (s *spool) finish(failure error) error {
	if s.memory == nil {
		return failure
	}
	defer syscall.Munmap(s.memory)
	s.failed.Store(failure != nil)
	close(s.writes)
	for s.err = range s.results {
	}
	if failure != nil {
		return failure
	}
	return s.err
}
