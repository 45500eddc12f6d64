package fsm

import "testing"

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

// A keeper of a release cannot parse a later edition, so that must need a level which the release does not know.
func TestLevelsOfEditions(t *testing.T) {
	for edition, want := range map[int]uint32{1: 19, 2: 20, 3: 21, 4: 25} {
		spec := GroupSpec{}
		spec.Settings.Edition = edition
		if level, what := Needs(Header{}, &PublishConfig{Groups: []GroupSpec{spec}}); level != want {
			t.Errorf("edition %d needs level %d, for %s", edition, level, what)
		}
	}
}
