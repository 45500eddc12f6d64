package fsm

import "testing"

const (
	uuidA = "3e11fa47-71ca-11e1-9e33-c80aa9429562"
	shut  = uuidA + ":1-9"
)

func flavored(flavor string) GroupSpec {
	spec := group("my", "m:1", "n:1")
	spec.Flavor = flavor
	return spec
}

// mysqlGroups is the chapter of level 12.
func mysqlGroups(r *rig) {
	for _, m := range r.m.State().Members() {
		r.do(0, &RegisterMember{ID: m.ID, Name: m.Name, Address: m.Address, FeatureLevel: 12})
	}
	r.do(0, &RaiseFeatureLevel{Level: 12})
	r.do(0, &PublishConfig{Cluster: "other", ConfigID: "1.0.0", Groups: []GroupSpec{flavored(FlavorMySQL)}})
	r.do(0, &RegisterAgent{Address: "m:1", ID: "m", ServerID: "1", ServerUUID: uuidA, Incarnation: "i"})
	r.do(0, &SetShutdown{Group: "my", Position: shut})
}

// Older keepers cannot parse the key, whatever its value.
func TestTheKeyFlavorNeedsLevel12(t *testing.T) {
	for flavor, want := range map[string]uint32{"": BaseLevel, FlavorMariaDB: 12, FlavorMySQL: 12} {
		if level, _ := Needs(Header{}, &PublishConfig{Groups: []GroupSpec{flavored(flavor)}}); level != want {
			t.Errorf("flavor %q needs level %d, want %d", flavor, level, want)
		}
	}
}

func TestOnlyAnUnusedGroupChangesItsFlavor(t *testing.T) {
	r := newRig(t)
	r.publish(CodeConfigCheck, flavored("oracle"))
	r.publish(0, flavored(FlavorMariaDB))
	if flavor := r.m.State().Group("my").Flavor; flavor != "" {
		t.Errorf("MariaDB is stored as %q", flavor)
	}
	r.publish(0, flavored(FlavorMySQL))
	r.members("my")
	r.publish(CodeConfigCheck, flavored(""))
	r.publish(CodeConfigCheck, flavored(FlavorMariaDB))
	r.publish(0, flavored(FlavorMySQL))
	if !r.m.State().Group("my").IsMySQL() {
		t.Error("the group lost its flavour")
	}
}

// R32: dropping a replica gives up nothing of the primary's closed log. A new reign does.
func TestAShutdownOutlastsADroppedReplica(t *testing.T) {
	r := newRig(t)
	r.publish(0, flavored(FlavorMySQL))
	r.members("my")
	r.do(CodeStaleGeneration, &SetShutdown{Group: "my", Committed: 1, Position: shut})
	r.do(0, &SetShutdown{Group: "my", Position: shut})
	r.do(CodeStaleGeneration, &SetShutdown{Group: "my"})
	r.do(0, &SetReplica{Group: "my", Address: "n:1", Force: true, Why: "lost", Received: []Received{{Address: "m:1", Position: uuidA + ":1"}}})
	g := r.m.State().Group("my")
	if g.Shutdown.Position != shut {
		t.Fatalf("after the drop: %+v", g.Shutdown)
	}
	r.do(0, &BeginReign{Group: "my", Reign: g.Reign})
	if g := r.m.State().Group("my"); g.Shutdown != (Shutdown{}) {
		t.Errorf("in a new reign: %+v", g.Shutdown)
	}
}
