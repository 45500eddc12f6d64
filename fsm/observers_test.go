package fsm

import (
	"strings"
	"testing"
)

// withObservers has the primary a, the member b, and the observers c and d.
func withObservers(t *testing.T) *rig {
	r := newRig(t)
	r.do(0, &RaiseFeatureLevel{Level: 22})
	spec := group("g1", "a:1", "b:1", "c:1", "d:1")
	spec.Settings = Settings{AutoFailover: true, EnableSwitch: true, Observers: []string{"c:1", "d:1"}}
	r.publish(0, spec)
	r.admitAsMember("b:1")
	return r
}

func (r *rig) admitAsMember(address string) {
	for _, state := range []string{ReplicaJoining, ReplicaMember} {
		if r.m.State().Group("g1").Replica(address) != ReplicaMember {
			r.replica(0, "g1", address, state)
		}
	}
}

// switchWith runs a switch with those servers prepared, and wants a code from its commit.
func (r *rig) switchWith(code uint16, request *RequestSwitch, prepared ...string) {
	r.do(0, request)
	s := r.m.State().Switch(r.m.State().Group("g1").OpenSwitch)
	for i, to := range forward[1:] {
		c := &AdvanceSwitch{ID: s.ID, Generation: s.Generation, From: forward[i], To: to}
		for _, address := range prepared {
			c.Prepared = append(c.Prepared, Prepared{Address: address, Incarnation: "i"})
		}
		if request.Kind == KindPlanned {
			c.Position.GTIDPos = "0-3-9"
		}
		if to == StatePromoting && code != 0 {
			r.do(code, c)
			return
		}
		r.do(0, c)
	}
}

func toObserver(standIns ...string) *RequestSwitch {
	return &RequestSwitch{Group: "g1", To: 2, Kind: KindFailover, ByOperator: true, Policy: PolicyAvailable, StandIns: strings.Join(standIns, ",")}
}

func TestObserverIsRefused(t *testing.T) {
	automatic, lossless := toObserver("c:1"), toObserver("c:1")
	automatic.ByOperator, lossless.Policy = false, ""
	for _, request := range []*RequestSwitch{automatic, lossless, toObserver("d:1"), toObserver("c:1", "b:1")} {
		withObservers(t).do(CodeInvalidSwitch, request)
	}
	withObservers(t).switchWith(CodeNotRecorded, toObserver(), "b:1", "c:1") // as an older leader asks
	withObservers(t).switchWith(CodeNotRecorded, toObserver("c:1"), "c:1")   // R13: b may still promise
}

func TestObserversStandIn(t *testing.T) {
	r := withObservers(t)
	r.do(0, &SetReplica{Group: "g1", Address: "b:1", Force: true})
	r.switchWith(0, toObserver("c:1", "d:1"), "c:1", "d:1")
	r.wantRecord(map[string]string{"d:1": ReplicaJoining})
	if g := r.m.State().Group("g1"); g.MayDegrade() {
		t.Errorf("commits need not wait for the fellow: %+v", g.Degraded)
	}
	r.admitAsMember("a:1")
	r.switchWith(0, &RequestSwitch{Group: "g1", From: 2, Kind: KindPlanned, ByOperator: true}, "a:1")
	r.wantRecord(map[string]string{"c:1": ReplicaMember, "d:1": ReplicaJoining}) // nobody else could acknowledge
	r.admitAsMember("b:1")
	r.wantRecord(map[string]string{"b:1": ReplicaMember, "c:1": ReplicaLeaving, "d:1": ReplicaLeaving})
}

func TestSingleObserverWritesAlone(t *testing.T) {
	r := withObservers(t)
	r.do(0, &SetReplica{Group: "g1", Address: "b:1", Force: true})
	r.switchWith(0, toObserver("c:1"), "c:1")
	r.replica(CodeNotRecorded, "g1", "d:1", ReplicaJoining)
	for _, to := range []string{SemiSyncRestoring, SemiSyncOn} {
		g := r.m.State().Group("g1")
		if !g.Degraded.Alone || !g.MayWriteAlone() {
			t.Fatalf("before %s: %+v", to, g.Degraded)
		}
		r.do(0, &SetDegraded{Group: "g1", To: to, Version: g.RecordVersion})
	}
	if r.m.State().Group("g1").MayWriteAlone() {
		t.Error("the permission outlasts the first replica")
	}
}
