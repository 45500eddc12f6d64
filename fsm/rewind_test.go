package fsm

import (
	"slices"
	"testing"
)

var rewindPath = []string{RewindRestoring, RewindStopping, RewindFencing, RewindArchiving, RewindSwapping, RewindCommitting, RewindRebuilding,
	RewindReopening, RewindFinishing, RewindDone}

func (r *rig) rewound() *HostGroup { return r.m.State().Group("g9") }

func (r *rig) startRewind(code uint16, address string) {
	r.t.Helper()
	r.do(code, &StartRewind{Group: "g9", Generation: r.rewound().Generation, Address: address, Target: RewindTarget{BeforeGTID: "0-1-6"}, KeyRef: "${env:K}"})
}

func (r *rig) stepRewind(code uint16, to string) {
	r.t.Helper()
	now := r.rewound().Rewind
	r.do(code, &AdvanceRewind{Group: "g9", ID: now.ID, From: now.State, To: to, Position: "0-1-5", Past: "0-1-9"})
}

func (r *rig) rewindTo(state string) {
	r.t.Helper()
	for r.rewound().Rewind.State != state {
		r.stepRewind(0, rewindPath[slices.Index(rewindPath, r.rewound().Rewind.State)+1])
	}
}

// rebuild records an ordered clone and its success.
func (r *rig) rebuild(address string) {
	r.t.Helper()
	id := r.do(0, &StartTask{Group: "g9", Generation: r.rewound().Generation, Address: address, Kind: TaskClone, By: "rewind"}).Data
	r.do(0, &RecordTask{Group: "g9", Key: TaskKey{address, TaskClone, string(id)}, Reported: true, Outcome: Outcome{State: TaskDone}})
}

func level10(r *rig) {
	r.do(0, &RegisterMember{ID: "m1", Name: "k1", Address: "127.0.0.1:7001", FeatureLevel: 10})
	r.do(0, &RaiseFeatureLevel{Level: 10})
}

// rewinds is the chapter of feature level 10.
func rewinds(r *rig) {
	level10(r)
	r.startRewind(0, "n0:1")
	r.do(0, &AbortRewind{Group: "g9", Reason: "the wrong time"})
	r.stepRewind(0, RewindUndone)
	r.startRewind(0, "n0:1")
	r.rewindTo(RewindRebuilding)
	r.rebuild("n2:1")
	r.rewindTo(RewindDone)
}

func rewindRig(t *testing.T, state string) *rig {
	r := apartRig(t, "a", "a", "a")
	level10(r)
	r.startRewind(0, "n0:1")
	r.rewindTo(state)
	return r
}

// Writes are closed from stopping until finishing, and nothing else may change the group meanwhile.
func TestRewindExcludesOtherChanges(t *testing.T) {
	for i, state := range rewindPath {
		r := rewindRig(t, state)
		g, closed := r.rewound(), i > 0 && i < slices.Index(rewindPath, RewindFinishing)
		if g.Open() == closed {
			t.Errorf("%s: open is %v", state, g.Open())
		}
		refused := func(c Command) bool { return r.with(Header{Term: r.term}, c).Code == CodeTaskInProgress }
		preview := func(kind string) bool {
			_, refusal := r.m.State().Preview(&RequestSwitch{Group: "g9", To: 1, Kind: kind, ByOperator: true}, r.now)
			return refusal != nil
		}
		if planned, failover := preview(KindPlanned), preview(KindFailover); planned != (closed || i == 0) || failover != closed {
			t.Errorf("%s: a planned switch is refused: %v, a failover: %v", state, planned, failover)
		}
		undecided := !g.Rewind.Committed()
		if refused(&StartTask{Group: "g9", Generation: g.Generation, Address: "n1:1", Kind: TaskClone}) != undecided {
			t.Errorf("%s: a clone must be refused exactly before the commit", state)
		}
		if undecided {
			r.startRewind(CodeTaskInProgress, "n0:1")
			r.zonedGroup(CodeTaskInProgress, plainly, "a", "a")
		}
	}
}

func TestRewindCommitsOrUndoes(t *testing.T) {
	r := rewindRig(t, RewindSwapping)
	before := *r.rewound()
	r.do(CodeStaleGeneration, &AdvanceRewind{Group: "g9", ID: "other", From: RewindSwapping, To: RewindCommitting})
	r.do(0, &AbortRewind{Group: "g9", Reason: "no"})
	r.stepRewind(CodeStaleGeneration, RewindCommitting)
	r.stepRewind(0, RewindUndoing)
	r.stepRewind(0, RewindUndone)
	if g := r.rewound(); !g.Open() || g.Committed != before.Committed || len(g.Recorded) != 2 || g.History.Rewound != 0 {
		t.Fatalf("after the undo: %+v", g)
	}
	r.startRewind(0, "n0:1")
	r.rewindTo(RewindCommitting)
	if g := r.rewound(); g.Generation != before.Generation+1 || g.Committed != g.Generation || g.Reign == before.Reign || len(g.Recorded) != 0 {
		t.Fatalf("after the commit: %+v", g)
	}
	r.stepRewind(CodeInvalidSwitch, RewindUndoing)
	r.do(CodeInvalidSwitch, &AbortRewind{Group: "g9", Reason: "too late"})
}

func TestFailoverEndsARestoringRewind(t *testing.T) {
	r := rewindRig(t, RewindRestoring)
	r.commitApart(0, KindFailover, 1, []string{"n1:1"})
	if g := r.rewound(); g.Rewind.State != RewindUndone || g.Step != StepPromoting {
		t.Fatalf("%+v", g)
	}
}

// R31
func TestAbandonedServersStayOut(t *testing.T) {
	r := rewindRig(t, RewindDone)
	r.replica(CodeNotRecorded, "g9", "n1:1", ReplicaJoining)
	r.do(0, &RecordTask{Group: "g9", Key: TaskKey{"n1:1", TaskClone, "of last week"}, Reported: true, Outcome: Outcome{State: TaskDone}})
	r.zonedGroup(0, plainly, "a", "a")
	r.zonedGroup(0, plainly, "a", "a", "a")
	if h := r.rewound().History; !h.Abandons("n1:1") || !h.Abandons("n2:1") || h.Abandons("n0:1") {
		t.Fatalf("a late report or a new configuration has changed the history: %+v", h)
	}
	r.rebuild("n2:1")
	r.replica(0, "g9", "n2:1", ReplicaJoining)
	r.commitApart(CodeNotRecorded, KindFailover, 1, []string{"n1:1"})
}

// R31: keepers that were restored from before a rewind learn it from the agents.
func TestThawKeepsAbandonedServersOut(t *testing.T) {
	r := rewindRig(t, RewindSwapping)
	r.do(0, &FreezeGroup{Group: "g9", Epoch: r.m.State().Epoch(), Generation: 50, By: "n0:1"})
	thaw := ThawGroup{Group: "g9", FrozenAt: r.rewound().FrozenAt, Primary: "n1:1", Rewound: 40, Abandoned: "n1:1"}
	r.do(CodeInvalidSwitch, &thaw)
	thaw.Primary = "n0:1"
	r.do(0, &thaw)
	r.wantRows("n2 joining")
	if !r.rewound().Open() || r.rewound().Rewind.IsOpen() {
		t.Errorf("%+v", r.rewound())
	}
}

func TestRewindReplacesALostRewoundPrimary(t *testing.T) {
	r := rewindRig(t, RewindRestoring)
	r.stepRewind(0, RewindUndone)
	r.startRewind(CodeInvalidSwitch, "n1:1")
	r.startRewind(0, "n0:1")
	r.rewindTo(RewindRebuilding)
	r.startRewind(0, "n1:1")
	r.stepRewind(0, RewindUndone)
	if r.rewound().Open() {
		t.Fatal("an undone rewind has opened a group without a replica")
	}
	r.startRewind(0, "n1:1")
	r.rewindTo(RewindDone)
	if g := r.rewound(); g.Writable != 1 || !slices.Equal(g.History.Abandoned, []string{"n0:1", "n2:1"}) {
		t.Errorf("%+v", g)
	}
}
