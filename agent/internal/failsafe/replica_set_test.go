package failsafe

import (
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	clock "github.com/zerokeeper/zero/transport/lease"
)

// R17: the stored replica set stays while anything relies on it.
func TestSetWaitsForLeases(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newRig(t, own)
		f := New(r.cfg)
		replaced := func() bool {
			m := r.memory
			f.TakeSet(&m, []string{own, other}, 2)
			return m != r.memory
		}
		if replaced() {
			t.Error("after a start the set is replaced at once")
		}
		f.before = clock.Now()
		for name, at := range map[string]*clock.Instant{"round": &f.asking, "lease": &f.until, "lent lease": &f.lent} {
			*at = clock.Now().Add(time.Minute)
			if replaced() {
				t.Errorf("the set is replaced while a %s is alive", name)
			}
			*at = 0
		}
		if !replaced() {
			t.Error("the set is never replaced")
		}
	})
}
