package fsm

import "testing"

func lonePair(name string) GroupSpec {
	spec := group(name, name+":1", name+":2")
	spec.Settings.WriteAlone = true
	return spec
}

// loneWriters is a chapter of level 20.
func loneWriters(r *rig) {
	r.do(0, &PublishConfig{Cluster: "lone", ConfigID: "1.0.0", Content: []byte("1"), Groups: []GroupSpec{lonePair("lone")}})
	r.do(0, &WriteAlone{Off: SetDegraded{Group: "lone", To: SemiSyncOff, Why: "w"}, Received: []Received{{"lone:2", "0-1-5"}}})
	r.do(0, &PublishConfig{Cluster: "lone", Previous: "1.0.0", ConfigID: "1.0.1", Content: []byte("2"), Groups: []GroupSpec{group("lone", "lone:1", "lone:2")}})
	r.do(0, &AllowAlone{Group: "lone", For: hour, By: "ada", Reason: "rack"})
}

func loneRig(t *testing.T) *rig {
	r := newRig(t)
	r.do(0, &RaiseFeatureLevel{Level: 20})
	r.publish(0, lonePair("g9"))
	r.members("g9")
	return r
}

func TestLoneWriterIsReplacedOnlyWithItsWrites(t *testing.T) {
	for name, c := range map[string]struct {
		before, after, kept bool
		request             RequestSwitch
		fenced              string
		code                uint16
	}{
		"failover of a whole pair": {false, true, true, RequestSwitch{Kind: KindFailover}, "", 0},
		"failover":                 {true, true, true, RequestSwitch{Kind: KindFailover}, "", CodeInvalidSwitch},
		"death in a switchover":    {true, true, true, RequestSwitch{Kind: KindPlanned}, "", CodeInvalidSwitch},
		"switchover":               {true, false, true, RequestSwitch{Kind: KindPlanned}, "0-1-5", 0},
		"forced failover":          {true, true, false, RequestSwitch{Kind: KindFailover, Policy: PolicyAvailable}, "", 0},
	} {
		t.Run(name, func(t *testing.T) {
			r := loneRig(t)
			history := r.rewound().Lossless(r.m.State())
			if c.before {
				r.degrade(0, "g9", SemiSyncOff)
			}
			c.request.Group, c.request.To, c.request.ByOperator = "g9", 1, true
			id := string(r.do(0, &c.request).Data)
			for i, to := range forward[1:7] {
				var code uint16
				if to == StatePromoting {
					code = c.code
				}
				r.do(code, &AdvanceSwitch{ID: id, Generation: r.rewound().Generation, From: forward[i], To: to, Position: Position{GTIDPos: c.fenced}})
			}
			if g := r.rewound(); g.Degraded.Alone != c.after || (g.Lossless(r.m.State()) == history) != c.kept {
				t.Errorf("%+v", g)
			}
		})
	}
}

func TestAloneOutlastsTheKeyAndARestore(t *testing.T) {
	r := loneRig(t)
	r.do(0, &FreezeGroup{Group: "g9", Generation: 8, Step: StepIdle, By: "agent g9:1"})
	r.do(0, &ThawGroup{Group: "g9", FrozenAt: r.rewound().FrozenAt, Primary: "g9:1", By: "operator", ByOperator: true})
	r.publish(0, group("g9", "g9:1", "g9:2"))
	if d := r.rewound().Degraded; !d.Alone || !d.Restoring {
		t.Errorf("after a thaw, without the key: %+v", d)
	}
	r.degrade(CodeInvalidSwitch, "g9", SemiSyncOff)
	r.publish(0, group("g9", "g9:1"))
	if d := r.rewound().Degraded; d.On() {
		t.Errorf("a single server: %+v", d)
	}
	r.publish(0, lonePair("g9"))
	if d := r.rewound().Degraded; !d.Alone {
		t.Errorf("with its former replica: %+v", d)
	}
}

func TestAloneForATime(t *testing.T) {
	r := loneRig(t)
	allow := &AllowAlone{Group: "g9", For: hour, By: "ada", Reason: "rack"}
	r.do(CodeConflict, allow)
	r.publish(0, group("g9", "g9:1", "g9:2"))
	r.degrade(CodeInvalidSwitch, "g9", SemiSyncOff)
	r.do(0, allow)
	r.do(CodeStaleGeneration, &AllowAlone{Group: "g9", By: "keeper", RunOut: true})
	r.publish(0, group("g9", "g9:1", "g9:2", "g9:3"))
	r.degrade(0, "g9", SemiSyncOff)
	r.do(0, &AllowAlone{Group: "g9", By: "ada"})
	if g := r.rewound(); g.MayDegrade() || !g.Degraded.Alone {
		t.Errorf("commits must wait again, and no replica has the lone writes: %+v", g)
	}
}
