package cluster

import (
	"fmt"
	"testing"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
)

// slowWriter takes a millisecond for each piece.
type slowWriter struct {
	pieces int
	during func()
}

func (w *slowWriter) Write(p []byte) (int, error) {
	w.pieces++
	w.during()
	time.Sleep(time.Millisecond)
	return len(p), nil
}

// TestStateReadsRest: who reads a whole state works for a quarter of the time, alone, and no
// longer rests when the node stops.
func TestStateReadsRest(t *testing.T) {
	m := fsm.New()
	for i := uint64(1); i <= 20; i++ {
		entry, err := fsm.Encode(fsm.Header{Time: 1}, &fsm.PutSection{ID: fmt.Sprint(i), Data: make([]byte, 65_000)})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := m.Apply(i, 1, entry); err != nil {
			t.Fatal(err)
		}
	}
	simnet.Bubble(t, func(t *testing.T) {
		dead := make(chan struct{})
		r := &stateReads{dead: dead}
		took := func() (pieces, milliseconds int) {
			w := slowWriter{during: func() {
				if r.one.TryLock() {
					t.Error("another may read at the same time")
				}
			}}
			begun := time.Now()
			r.do(m.State(), func(s *fsm.State) {
				if _, err := s.WriteTo(&w); err != nil {
					t.Error(err)
				}
			})
			return w.pieces, int(time.Since(begun).Milliseconds())
		}
		if pieces, ms := took(); pieces < 10 || ms < 7*pieces/2 {
			t.Errorf("%d pieces of a millisecond took %d ms", pieces, ms)
		}
		close(dead)
		if pieces, ms := took(); ms != pieces {
			t.Errorf("%d pieces of a millisecond took %d ms at the end", pieces, ms)
		}
	})
}
