package fsm

import "testing"

// cleanStops is a chapter of level 15.
func cleanStops(r *rig) {
	r.do(0, &RegisterMember{ID: "m1", Name: "k1", Address: "127.0.0.1:7001", FeatureLevel: 15})
	r.do(0, &RaiseFeatureLevel{Level: 15})
	r.do(0, &SetBrake{By: "me"})
	r.do(0, &PublishConfig{Cluster: "stops", ConfigID: "1.0.0", Content: []byte("1"), Groups: []GroupSpec{auto("stops", "stop-a:1", "stop-b:1")}})
	for range 2 { // the second falls into the cooldown
		r.do(0, &RequestSwitch{Group: "stops", To: 1, Kind: KindPlanned, Reason: "it stops", RequestedBy: "agent a", CleanStop: true})
		r.advance(0, StateRequested, StateRolledBack)
	}
}

func TestCleanStopPassesOnlyCooldownAndAcknowledgement(t *testing.T) {
	for _, kind := range []string{KindPlanned, KindFailover} {
		r := newRig(t)
		r.do(0, &RaiseFeatureLevel{Level: 15})
		r.publish(0, auto("g1", "a:1", "b:1"))
		crash := r.failOver(0, 1, false)
		r.now = r.m.State().Group("g1").LastEnd + 1
		r.members("g1")
		stop := &RequestSwitch{Group: "g1", From: 1, Kind: kind, Reason: "it stops"}
		r.do(CodeTooFrequent, stop)
		stop.CleanStop = true

		r.do(0, &SetBrake{On: true, By: "me", Reason: "storm"})
		r.do(CodeBraked, stop)
		r.do(0, &SetBrake{By: "me"})
		r.do(0, &SetMaintenance{Group: "g1", On: true, By: "me", Reason: "disks"})
		r.do(CodeMaintenance, stop)
		r.do(0, &SetMaintenance{Group: "g1", By: "me"})

		r.do(0, stop)
		for state := StateRequested; state != StateDone; state = transitions[state][0] {
			r.advance(0, state, transitions[state][0])
		}
		if pending, _ := r.m.State().Group("g1").AckPending(r.now); pending != crash {
			t.Errorf("%s: %q awaits an acknowledgement, want only the crash %s", kind, pending, crash)
		}
		r.do(0, &AckSwitch{ID: crash, By: "me"})
		r.do(0, &RequestSwitch{Group: "g1", To: 1, Kind: KindFailover, Reason: "a crash right after the stop"})
	}
}
