package agent

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// Absent is what the test says of replicas of this server.
func (d *fakeDatabase) Absent(ctx context.Context, id, host string, cut bool) (string, bool, error) {
	what := "Absent " + id
	if cut {
		what += " cut"
	}
	err := d.begin(ctx, what)
	d.mu.Lock()
	defer d.mu.Unlock()
	upTo, absent := d.absent[id]
	return upTo, absent, err
}

// TestLostReplicas (R20): the primary's agent tells who is not connected. The connection of a recorded one is ended
// once, since its host may be gone, and that of one that is not recorded each time.
func TestLostReplicas(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newLeased(t, writable())
		g := grant(stamp(1, api.StepIdle), 1, own, true)
		g.ReplicaSet, g.Lost = []string{"10.0.0.8:3306"}, []api.Datasource{{Address: "10.0.0.8:3306", ServerID: "8"}, {Address: "10.0.0.9:3306", ServerID: "9"}}
		for i := range 3 {
			r.keep(uint64(i+1), g)
		}
		if a, b := r.db.called("Absent 8 cut"), r.db.called("Absent 9 cut"); a != 1 || b != 3 {
			t.Errorf("cut %d and %d times, want 1 and 3", a, b)
		}
		if s := r.says(); len(s.Absent) != 0 {
			t.Errorf("while they are connected it says %v", s.Absent)
		}
		r.db.set(func() { r.db.absent = map[string]string{"8": "0-1-5"} })
		r.keep(4, g)
		if s := r.says(); len(s.Absent) != 1 || s.Absent["10.0.0.8:3306"] != "0-1-5" {
			t.Errorf("it says %v", s.Absent)
		}
		g.Lost = nil
		r.keep(5, g)
		if s := r.says(); len(s.Absent) != 0 {
			t.Errorf("when none is lost it says %v", s.Absent)
		}
	})
}

// TestFullReplicaIsCutEachTime: its receiver may connect again after the first time, and only then wait for room.
func TestFullReplicaIsCutEachTime(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newLeased(t, writable())
		g := grant(stamp(1, api.StepIdle), 1, own, true)
		g.ReplicaSet, g.Full = []string{"10.0.0.8:3306"}, []string{"10.0.0.8:3306"}
		g.Lost = []api.Datasource{{Address: "10.0.0.8:3306", ServerID: "8"}}
		for i := range 3 {
			r.keep(uint64(i+1), g)
		}
		if n := r.db.called("Absent 8 cut"); n != 3 {
			t.Errorf("cut %d times, want 3", n)
		}
	})
}

// TestCutOffReplicaStops (R20): one that has lost its source and the keepers may be unrecorded when it connects again.
func TestCutOffReplicaStops(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newLeased(t, replica())
		r.keep(1, replicaSays(true))
		r.db.set(func() { r.db.state.Replication.IORunning = "Connecting" })
		r.granted()
		r.keep(2, replicaSays(true))
		if r.db.called("SemiSyncReplica false") != 0 {
			t.Error("it stopped while keepers answer")
		}
		<-time.After(time.Minute)
		r.keep(3, replicaSays(true))
		if s := r.says(); r.db.called("SemiSyncReplica false") != 1 || s.Replica {
			t.Errorf("it says %+v after %v", s, slices.Compact(r.db.calls))
		}
	})
}
