package fsm

// rollingRestarts is the golden log's chapter for RecordRestart.
func rollingRestarts(r *rig) {
	for _, m := range r.m.State().Members() {
		r.do(0, &RegisterMember{ID: m.ID, Name: m.Name, Address: m.Address, FeatureLevel: 24})
	}
	r.do(0, &RaiseFeatureLevel{Level: 24})
	begin := &RecordRestart{RollingRestart{Group: "brief", By: "me", Left: []RollingServer{{Address: "brief-a:1", Process: 7}}}}
	r.do(CodeKeyMissing, &RecordRestart{RollingRestart{Group: "none"}})
	r.do(0, begin)
	r.do(CodeTaskInProgress, begin)

	row := *RollingRestarts(r.m.State())[0]
	row.Step = "restarting"
	r.do(0, &RecordRestart{row})
	r.do(CodeConflict, &RecordRestart{row})

	row = *RollingRestarts(r.m.State())[0]
	row.State = TaskCancelled
	r.do(0, &RecordRestart{row})
	r.do(CodeConflict, &RecordRestart{*RollingRestarts(r.m.State())[0]})
	r.do(0, begin)
}
