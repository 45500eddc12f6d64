package fsm

import (
	"fmt"
	"strings"
	"testing"
)

func (r *rig) moveServer(code uint16, from, to string, servers ...string) {
	r.t.Helper()
	live := r.m.State().LiveConfig("c")
	r.do(code, &PublishConfig{
		Cluster: "c", ConfigID: fmt.Sprintf("%d.0.0", live.Number+1), Previous: live.ConfigID, Groups: []GroupSpec{group("g9", servers...)}, MovedFrom: from, MovedTo: to,
	})
}

func TestMovedServerKeepsItsPlaceAndMarks(t *testing.T) {
	r := newRig(t)
	r.do(0, &RaiseFeatureLevel{Level: 20})
	r.publish(0, group("g9", "a:1", "b:1", "old:1"))
	r.members("g9")
	r.do(0, &RegisterAgent{Address: "old:1", ID: "db3", ServerID: "3"})
	r.do(0, &BeginReign{Group: "g9", Received: []Received{{"old:1", "0-1-5"}}})
	r.do(0, &RecordVerify{Verification{Group: "g9", Differences: []Difference{{Sides: []Side{{Servers: []string{"a:1", "b:1"}}, {Servers: []string{"old:1"}}}, Drifted: []string{"old:1"}}}}})
	before := r.m.State()

	r.moveServer(CodeConflict, "old:1", "b:1", "a:1", "b:1")
	r.moveServer(CodeKeyMissing, "none:1", "new:1", "a:1", "b:1", "new:1")
	r.moveServer(CodeConfigCheck, "old:1", "new:1", "a:1", "b:1", "new:1", "old:1")
	r.moveServer(0, "old:1", "new:1", "a:1", "b:1", "new:1")
	now, g := r.m.State(), r.rewound()
	if rows := fmt.Sprint(g, VerificationOf(now, g)); strings.Contains(rows, "old:1") || now.Agent("old:1") != nil {
		t.Errorf("the former address still counts: %s", rows)
	}
	if g.Replica("new:1") != ReplicaMember || g.Received[0] != (Received{"new:1", "0-1-5"}) || Drift(now, "new:1") == "" || now.Agent("new:1").ServerID != "3" {
		t.Errorf("the server has lost its place or a mark: %+v", g)
	}
	if was := before.Group("g9"); was.Replica("old:1") != ReplicaMember || Drift(before, "old:1") == "" || g.Generation <= was.Generation {
		t.Errorf("the earlier state has changed, or its orders still count: %+v", was)
	}

	r.moveServer(0, "a:1", "primary:1", "primary:1", "b:1", "new:1")
	if moved := r.rewound(); moved.Datasources[moved.Writable] != "primary:1" || g.PrimaryMoved || !moved.PrimaryMoved || moved.Lossless(r.m.State()) != g.Lossless(now) {
		t.Errorf("the moved primary: %+v", moved)
	}
	r.do(0, &RequestSwitch{Group: "g9", Kind: KindPlanned, To: 1, ByOperator: true})
	r.moveServer(CodeSwitchInProgress, "b:1", "late:1", "primary:1", "late:1", "new:1")
}
