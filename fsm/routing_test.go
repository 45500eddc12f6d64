package fsm

import "testing"

// routingKeys is a chapter of level 13.
func routingKeys(r *rig) {
	for _, m := range r.m.State().Members() {
		r.do(0, &RegisterMember{ID: m.ID, Name: m.Name, Address: m.Address, FeatureLevel: 13})
	}
	r.do(0, &RaiseFeatureLevel{Level: 13})
	r.do(0, &PublishConfig{Cluster: "pooled", ConfigID: "1.0.0", Routing: true})
}

func TestTheKeysOfRoutingNeedLevel13(t *testing.T) {
	if level, _ := Needs(Header{}, &PublishConfig{Routing: true}); level != 13 {
		t.Errorf("they need level %d", level)
	}
}
