package fsm

import "testing"

// backupPolicies is a chapter of level 16.
func backupPolicies(r *rig) {
	for _, m := range r.m.State().Members() {
		r.do(0, &RegisterMember{ID: m.ID, Name: m.Name, Address: m.Address, FeatureLevel: 16})
	}
	r.do(0, &RaiseFeatureLevel{Level: 16})
	r.do(0, &PublishConfig{Cluster: "saved", ConfigID: "1.0.0", Backup: true})
}

func TestAReopenKeepsItsTime(t *testing.T) {
	r := story(t)
	for _, s := range []Shortfall{{Position: "0-1-12", Waived: 1}, {}} {
		g := r.m.State().Group("g1")
		r.do(0, &SetShortfall{Group: "g1", Committed: g.Committed, Reign: g.Reign, Shortfall: s})
		if r.m.State().Group("g1").Reopened == 0 {
			t.Errorf("no time after %+v", s)
		}
	}
}
