package fsm

// restorations is the golden log's chapter for restored keepers. No command suspends a fleet.
func restorations(r *rig) {
	r.do(0, &RegisterMember{ID: "m1", Name: "k1", Address: "127.0.0.1:7001", FeatureLevel: restorationLevel})
	r.do(0, &RaiseFeatureLevel{Level: restorationLevel})
	r.do(CodeNotReady, &AdvanceRestoration{From: RestoreRebuilt, To: RestoreAdopted, Note: "adopted"})
	r.do(CodeBadRequest, &AdvanceRestoration{To: RestoreRebuilt})
	r.do(CodeBadRequest, &AdvanceRestoration{From: RestoreRebuilt})
}
