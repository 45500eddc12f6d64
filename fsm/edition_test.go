package fsm

// firstEdition is a chapter of level 19.
func firstEdition(r *rig) {
	for _, m := range r.m.State().Members() {
		r.do(0, &RegisterMember{ID: m.ID, Name: m.Name, Address: m.Address, FeatureLevel: 19})
	}
	r.do(0, &RaiseFeatureLevel{Level: 19})
	spec := group("edition", "edition-a:1", "edition-b:1")
	spec.Settings.Edition = 1
	r.do(0, &PublishConfig{Cluster: "edition", ConfigID: "1.0.0", Groups: []GroupSpec{spec}})
}
