package fsm

// operatorChoices is a chapter of level 15.
func operatorChoices(r *rig) {
	r.do(0, &PublishConfig{Cluster: "choices", ConfigID: "1.0.0", Content: []byte("1"), Groups: []GroupSpec{auto("choices", "choice-a:1", "choice-b:1")}})
	r.do(0, &RequestSwitch{Group: "choices", To: 1, Kind: KindPlanned, Reason: "patch", ByOperator: true, AcceptDifferences: true, CloseLockHolders: true})
	r.advance(0, StateRequested, StateRolledBack)
}
