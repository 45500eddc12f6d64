package fsm

import "testing"

// clonesAlone is a chapter of feature level 15.
func clonesAlone(r *rig) {
	r.do(0, &RegisterMember{ID: "m1", Name: "k1", Address: "127.0.0.1:7001", FeatureLevel: 15})
	r.do(0, &RaiseFeatureLevel{Level: 15})
	g := r.grow("pair", true, "first:1", "second:1")
	r.do(0, &StartTask{Group: g.Name, Generation: g.Generation, Address: "second:1", Kind: TaskClone, Donor: "first:1", By: "me", Closes: true})
}

// grow publishes a group without its last server, and then with it.
func (r *rig) grow(name string, cloneAlone bool, addresses ...string) *HostGroup {
	before, after := group(name, addresses[:len(addresses)-1]...), group(name, addresses...)
	after.Settings.CloneAlone = cloneAlone
	r.do(0, &PublishConfig{Cluster: name, ConfigID: "1.0.0", Content: []byte("1"), Groups: []GroupSpec{before}})
	r.do(0, &PublishConfig{Cluster: name, ConfigID: "2.0.0", Previous: "1.0.0", Content: []byte("2"), Groups: []GroupSpec{after}})
	return r.m.State().Group(name)
}

func TestOnlyASingleServerAwaitsItsFirstReplica(t *testing.T) {
	r := story(t)
	if g := r.m.State().Group("pair"); !g.AwaitsFirstReplica() || g.ClosingClone(r.m.State()) == nil {
		t.Errorf("the grown group is %+v", g)
	}
	for _, g := range []*HostGroup{r.grow("keyless", false, "k:1", "k:2"), r.grow("trio", true, "t:1", "t:2", "t:3")} {
		if g.Degraded.On() || g.ClosingClone(r.m.State()) != nil {
			t.Errorf("%s is %+v", g.Name, g)
		}
	}
}
