package fsm

// unconfirmedRetention is the golden log's chapter for the configuration's fields of feature level 23.
func unconfirmedRetention(r *rig) {
	for _, m := range r.m.State().Members() {
		r.do(0, &RegisterMember{ID: m.ID, Name: m.Name, Address: m.Address, FeatureLevel: 23})
	}
	r.do(0, &RaiseFeatureLevel{Level: 23})
	groups := []GroupSpec{group("brief", "brief-a:1")}
	r.do(0, &PublishConfig{Cluster: "brief", ConfigID: "1.0.0", Groups: groups, LaterValues: true, UnconfirmedRetention: []string{"brief"}})
}
