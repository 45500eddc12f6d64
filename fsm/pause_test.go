package fsm

// pauses is a chapter of level 20.
func pauses(r *rig) {
	r.do(0, &PublishConfig{Cluster: "pauses", ConfigID: "1.0.0", Content: []byte("1"), Groups: []GroupSpec{auto("pauses", "pause-a:1", "pause-b:1")}})
	r.do(0, &RequestSwitch{Group: "pauses", To: 1, Kind: KindPlanned, Reason: "patch", ByOperator: true})
	r.advance(0, StateRequested, StatePreflight)
	r.advance(0, StatePreflight, StateVoting)
	r.advance(0, StateVoting, StateStopping)
	pause := Pause{Began: r.now, CommitsWaited: true}
	r.do(0, &AdvanceSwitch{ID: "pauses-1", Generation: 1, From: StateStopping, To: StateRollingBack, Pause: pause})
	r.advance(0, StateRollingBack, StateRolledBack)
	if got := r.m.State().Switch("pauses-1").Pause; got != pause {
		r.t.Errorf("after a later step the pause is %+v, want %+v", got, pause)
	}
}
