package fsm

import "testing"

func strangersAndShortfalls(r *rig) {
	r.do(0, &RegisterMember{ID: "m1", Name: "k1", Address: "127.0.0.1:7001", FeatureLevel: 8})
	r.do(0, &RaiseFeatureLevel{Level: 8})
	g := r.m.State().Group("g1")
	r.do(0, &MarkStranger{Group: "g1", Committed: g.Committed, Hosts: "dr:3306"})
	r.do(0, &SetShortfall{Group: "g1", Committed: g.Committed, Reign: g.Reign, Shortfall: Shortfall{Position: "0-1-12"}})
}

// R28: the mark keeps its age, yields to no stale decision, and ends with its primary.
func TestStranger(t *testing.T) {
	r := story(t)
	g := r.m.State().Group("g1")
	r.now += 5
	r.do(CodeStaleGeneration, &MarkStranger{Group: "g1", Committed: g.Committed})
	r.do(CodeStaleGeneration, &MarkStranger{Group: "g1", Committed: g.Committed + 1, Index: g.Stranger.Index})
	r.do(0, &MarkStranger{Group: "g1", Committed: g.Committed, Index: g.Stranger.Index, Hosts: "dr:3306", Until: "0-1-20"})
	if now := r.m.State().Group("g1").Stranger; now.Since != g.Stranger.Since || now.Until != "0-1-20" {
		t.Errorf("the stranger has stopped, and the mark is %+v", now)
	}
	r.do(0, &BeginReign{Group: "g1", Reign: g.Reign})
	now := r.m.State().Group("g1").Stranger
	if !now.Marked() || now.Until != "" {
		t.Errorf("a new history has the mark %+v", now)
	}
	r.do(0, &MarkStranger{Group: "g1", Committed: g.Committed, Index: now.Index})
	if now := r.m.State().Group("g1").Stranger; now != (Stranger{}) {
		t.Errorf("the cleared mark is %+v", now)
	}
}

// R29: a waiver ends the shortfall, and the replicas' positions with it.
func TestShortfall(t *testing.T) {
	r := story(t)
	g := r.m.State().Group("g1")
	if !g.Shortfall.Holds() {
		t.Fatalf("the shortfall is %+v", g.Shortfall)
	}
	waiver := SetShortfall{Group: "g1", Committed: g.Committed, Reign: g.Reign, Shortfall: Shortfall{Position: "0-1-12", Waived: 7}, Received: []Received{{"b:1", "0-1-9"}}}
	r.do(0, &waiver)
	if now := r.m.State().Group("g1"); now.Shortfall.Holds() || now.Reign == g.Reign || len(now.Received) != 1 || now.Received[0].Position != "0-1-9" {
		t.Errorf("after the waiver: %+v in reign %d with %v", now.Shortfall, now.Reign, now.Received)
	}
	r.do(CodeStaleGeneration, &waiver)
}
