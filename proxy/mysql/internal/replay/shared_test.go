package replay

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/zerokeeper/zero/proxy/gate"
)

func TestHeadStartLastsWhileReplaysEnd(t *testing.T) {
	const apart = headStart * 3 / 4
	for ending, want := range map[int]time.Duration{0: headStart, 1: apart + headStart, 3: longestHeadStart} {
		synctest.Test(t, func(t *testing.T) {
			s, g, began := NewShared(), new(gate.Gate), time.Now()
			defer s.Join(g).Leave()
			for i := range ending {
				time.AfterFunc(time.Duration(i+1)*apart, s.Join(g).Leave)
			}
			s.Yield(t.Context(), g, gate.Primary{Address: "db2", Generation: 1})
			if got := time.Since(began); got != want {
				t.Errorf("with %d replays that end, new work waits %v, want %v", ending, got, want)
			}
		})
	}
}
