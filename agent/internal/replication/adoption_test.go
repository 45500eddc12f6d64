package replication

import (
	"context"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/gtid"
)

// repairs answers every TakeBack with err.
type repairs struct {
	RepairDatabase
	err error
}

func (r repairs) TakeBack(context.Context, string) error { return r.err }

// A FLUSH is no reason to stop acknowledging while the keepers cannot pass it on. A write after it still is.
func TestUnadoptedFlushKeepsTheReceiver(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		const all, flush = primaryUUID + "1-7", primaryUUID + "1-7," + ownUUID + "1"
		r, now, mark := newReplica(), time.Now(), gtid.Set{}
		f := r.follower(t, t.TempDir())
		f.Now, f.Repairs, f.Vouch = func() time.Time { return now }, repairs{err: ErrUnadopted}, func(own gtid.Set) { mark = own }
		for i, asks := range []bool{true, false, true} {
			if i == 2 {
				now = now.Add(adoptionPause + time.Second)
			}
			if r.asked = 0; f.StopErrant(t.Context(), primaryAt, r.has(flush, all, all)) || (r.asked > 0) != asks || !mark.Empty() {
				t.Fatalf("look %d: receiver %s, %d questions, vouched for %s", i, r.State().Replication.IORunning, r.asked, mark)
			}
		}
		now = now.Add(adoptionPause + time.Second)
		if f.StopErrant(t.Context(), primaryAt, r.has(flush, all, flush)) || mark.String() != ownUUID+"1" {
			t.Fatalf("after the adoption the mark has %q", mark)
		}
		f.StopErrant(t.Context(), primaryAt, r.has(flush+"-2", all, flush))
		f.Repairs = (repairs{err: mysql.ErrErrantData})
		if !f.StopErrant(t.Context(), primaryAt, r.has(flush+"-3", all, flush)) {
			t.Error("a write after an unadopted FLUSH goes unnoticed")
		}
	})
}
