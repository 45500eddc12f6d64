package fsm

// losses is a chapter of level 16.
func losses(r *rig) {
	r.do(CodeKeyMissing, &SetLoss{Group: "nowhere", What: "0-1-7"})
	r.do(0, &SetLoss{Group: "choices", What: "0-1-7"})
	r.do(0, &SetLoss{Group: "choices"})
	r.do(0, &SetLoss{Group: "choices", What: "0-1-9", Breach: true})
}
