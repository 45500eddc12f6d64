package fsm

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// zonedGroup publishes g9 beside the other groups. Its servers n0:1, n1:1, … are in the given zones, and n0:1 is the primary.
func (r *rig) zonedGroup(code uint16, change func(*Settings), zones ...string) {
	r.t.Helper()
	spec := group("g9")
	for i, zone := range zones {
		spec.Datasources = append(spec.Datasources, fmt.Sprintf("n%d:1", i))
		r.do(0, &RegisterAgent{Address: spec.Datasources[i], ID: spec.Datasources[i], Incarnation: "i", Zone: zone})
	}
	spec.Settings.Cooldown = 0
	change(&spec.Settings)
	specs := []GroupSpec{spec}
	for _, g := range r.m.State().Groups() {
		if g.Name != spec.Name {
			specs = append(specs, GroupSpec{Name: g.Name, Datasources: g.Datasources, Settings: g.Settings})
		}
	}
	r.publish(code, specs...)
}

func plainly(*Settings)       {}
func acrossZones(s *Settings) { s.CrossZoneAck = true }

func level9(r *rig) {
	r.do(0, &RegisterMember{ID: "m1", Name: "k1", Address: "127.0.0.1:7001", FeatureLevel: 9})
	r.do(0, &RaiseFeatureLevel{Level: 9})
}

func replicasApart(r *rig) {
	level9(r)
	zones := []string{"a", "a", "b", "b", "b"}
	r.zonedGroup(0, plainly, zones...)
	r.members("g9")
	r.zonedGroup(0, func(s *Settings) { s.CrossZoneAck, s.Observers = true, []string{"n4:1"} }, zones...)
	r.do(0, &SetHandsOff{Group: "g9", Address: "n3:1", On: true, By: "me", Reason: "a table", For: int64(time.Hour)})
	r.do(0, &RelaxZones{Group: "g9", On: true, By: "me", Reason: "zone b is down"})
}

func (r *rig) wantRows(want string) {
	r.t.Helper()
	var rows []string
	for _, row := range r.m.State().Group("g9").Recorded {
		rows = append(rows, row.Address[:2]+" "+row.State)
	}
	if got := strings.Join(rows, ", "); got != want {
		r.t.Errorf("the record is %q, want %q", got, want)
	}
}

// commitApart drives a switch of g9 from n0:1 to its commit point, with a confirmed fence.
func (r *rig) commitApart(code uint16, kind string, to int, prepared []string, enlist ...string) {
	r.t.Helper()
	id := string(r.do(0, &RequestSwitch{Group: "g9", To: to, Kind: kind, ByOperator: true}).Data)
	step := AdvanceSwitch{ID: id, Generation: r.m.State().Switch(id).Generation, To: StateRequested, Position: Position{GTIDPos: "0-1-5"}}
	for _, address := range prepared {
		step.Prepared = append(step.Prepared, Prepared{Address: address})
	}
	for _, next := range []string{StatePreflight, StateVoting, StateStopping, StateFencing, StateCatchingUp} {
		step.From, step.To = step.To, next
		r.do(0, &step)
	}
	step.From, step.To, step.Enlist = step.To, StatePromoting, enlist
	r.do(code, &step)
}

func apartRig(t *testing.T, zones ...string) *rig {
	r := newRig(t)
	level9(r)
	r.zonedGroup(0, plainly, zones...)
	r.members("g9")
	return r
}

// R20: a replica that is apart leaves at once, and does not join again.
func TestZoneRule(t *testing.T) {
	zones := []string{"a", "a", "b", "b", ""}
	r := apartRig(t, zones...)
	r.zonedGroup(0, acrossZones, zones...)
	r.wantRows("n1 leaving, n2 member, n3 member, n4 leaving")
	change := func(code uint16, address, to string) {
		t.Helper()
		r.do(code, &SetReplica{Group: "g9", Address: address, From: ReplicaLeaving, To: to, Version: r.m.State().Group("g9").RecordVersion})
	}
	change(CodeNotRecorded, "n1:1", ReplicaJoining)
	change(0, "n1:1", "")
	change(0, "n4:1", "")
	r.commitApart(0, KindPlanned, 2, []string{"n2:1"}, "n1:1", "n3:1", "n4:1")
	r.wantRows("n3 leaving, n0 member, n1 joining")
}

// R17: only a planned switch promotes a neighbour, and only beside a prepared member.
func TestNeighbourIsPromoted(t *testing.T) {
	for _, test := range []struct {
		code     uint16
		kind     string
		to       int
		prepared []string
	}{
		{0, KindPlanned, 1, []string{"n1:1", "n2:1"}},
		{CodeNotRecorded, KindPlanned, 1, []string{"n1:1"}},
		{CodeNotRecorded, KindFailover, 1, []string{"n1:1", "n2:1"}},
	} {
		zones := []string{"a", "a", "b", ""}
		r := apartRig(t, zones...)
		r.zonedGroup(0, acrossZones, zones...)
		r.commitApart(test.code, test.kind, test.to, test.prepared)
		if test.code == 0 {
			r.wantRows("n2 member, n3 leaving")
		}
	}
}

func TestLastAcknowledgerStays(t *testing.T) {
	zones := []string{"a", "a", "a"}
	r := apartRig(t, zones...)
	take := func(code uint16, address string) {
		t.Helper()
		r.do(code, &SetHandsOff{Group: "g9", Address: address, On: true, By: "me", Reason: "why"})
	}
	r.zonedGroup(CodeInvalidSwitch, acrossZones, zones...)
	r.zonedGroup(CodeConfigCheck, func(s *Settings) { s.Observers = []string{"n0:1"} }, zones...)
	take(CodeInvalidSwitch, "n0:1")
	take(CodeKeyMissing, "x:1")
	take(0, "n1:1")
	take(CodeInvalidSwitch, "n2:1")
	r.zonedGroup(CodeInvalidSwitch, func(s *Settings) { s.Observers = []string{"n2:1"} }, zones...)
	r.wantRows("n1 leaving, n2 member")

	first := r.m.State().Group("g9").Taken("n1:1").Index
	take(0, "n1:1")
	r.do(CodeStaleGeneration, &SetHandsOff{Group: "g9", Address: "n1:1", By: "keeper", Index: first})
	r.commitApart(CodeNotRecorded, KindFailover, 1, []string{"n1:1"})
	take(CodeSwitchInProgress, "n1:1")
}
