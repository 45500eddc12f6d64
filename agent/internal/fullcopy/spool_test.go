package fullcopy

import (
	"bytes"
	"errors"
	"io"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
)

const stall = 20 * time.Second

// stalling takes its first write late, and notes whether the locks waited for it.
type stalling struct {
	got      []byte
	err      error
	spooling atomic.Bool
	harmless bool
}

func (s *stalling) Spooling(on bool) { s.spooling.Store(on) }

func (s *stalling) Write(p []byte) (int, error) {
	if s.got == nil {
		<-time.After(stall)
		s.harmless = s.spooling.Load()
	}
	s.got = append(s.got, p...)
	return len(p), s.err
}

func TestAStallUnderLocks(t *testing.T) {
	for name, c := range map[string]struct {
		bytes int
		err   error
		locks time.Duration
	}{"fits": {4000, nil, spoolAfter}, "overflows": {20000, nil, stall}, "fails later": {4000, io.ErrClosedPipe, spoolAfter}} {
		t.Run(name, func(t *testing.T) {
			simnet.Bubble(t, func(t *testing.T) {
				to, data, began := &stalling{err: c.err}, testkit.RandomBytes(name, c.bytes), time.Now()
				s := &spool{to: to, size: 4096}
				s.Hurry()
				for p := range slices.Chunk(slices.Clone(data), 300) {
					if _, err := s.Write(p); err != nil {
						t.Error(err)
					}
					clear(p)
				}
				locks, err := time.Since(began), s.finish(nil)
				if locks != c.locks || to.harmless != (locks < stall) || !errors.Is(err, c.err) || err == nil && !bytes.Equal(to.got, data) {
					t.Errorf("locks for %s, harmless %t, %d bytes: %v", locks, to.harmless, len(to.got), err)
				}
			})
		})
	}
}
