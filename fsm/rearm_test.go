package fsm

import (
	"testing"
	"time"
)

// rearming publishes a group whose failover arms itself twice an hour.
func (r *rig) rearming() {
	for _, m := range r.m.State().Members() {
		r.do(0, &RegisterMember{ID: m.ID, Name: m.Name, Address: m.Address, FeatureLevel: 20})
	}
	r.do(0, &RaiseFeatureLevel{Level: 20})
	spec := auto("rearm", "rearm-a:1", "rearm-b:1", "rearm-c:1")
	spec.Settings.Edition, spec.Settings.FailoversPerHour = 2, 2
	r.do(0, &PublishConfig{Cluster: "rearm", ConfigID: "1.0.0", Groups: []GroupSpec{spec}})
}

func (r *rig) nextCrash() *RequestSwitch {
	from := r.m.State().Group("rearm").Writable
	return &RequestSwitch{Group: "rearm", From: from, To: (from + 1) % 3, Kind: KindFailover, Reason: "gone"}
}

// crashUpTo takes an automatic failover of that group to a state.
func (r *rig) crashUpTo(end, mayBeLost string) *MarkWhole {
	r.t.Helper()
	if r.m.State().Group("rearm").OpenSwitch == "" {
		r.members("rearm")
	}
	id := string(r.do(0, r.nextCrash()).Data)
	s := r.m.State().Switch(id)
	for state := StateRequested; state != end; state = transitions[state][0] {
		r.do(0, &AdvanceSwitch{ID: s.ID, Generation: s.Generation, From: state, To: transitions[state][0], MayBeLost: mayBeLost})
	}
	return &MarkWhole{Group: "rearm", Switch: s.ID}
}

// rearmedFailovers is a chapter of level 20.
func rearmedFailovers(r *rig) {
	r.rearming()
	r.do(CodeKeyMissing, &MarkWhole{Group: "nowhere"})
	r.do(CodeStaleGeneration, &MarkWhole{Group: "rearm"})
	r.do(0, r.crashUpTo(StateDone, ""))
}

func TestRearmUpToTheLimit(t *testing.T) {
	r := newRig(t)
	r.rearming()
	whole := r.crashUpTo(StateDone, "")
	first := r.now
	r.do(CodeTooFrequent, r.nextCrash())
	r.do(0, whole)
	if _, refusal := r.m.State().Preview(r.nextCrash(), r.now); refusal != nil {
		t.Fatalf("within the cooldown, but whole: %s", refusal.Msg)
	}
	r.now += hour / 2
	second := r.crashUpTo(StateDone, "")
	r.do(CodeStaleGeneration, whole)
	r.do(0, second)
	r.do(CodeTooFrequent, r.nextCrash())
	r.now = first + hour - 1
	r.wantRefusal(CodeAckPending, "failovers_per_hour (2); the next automatic failover is allowed from "+utc(first+hour), r.nextCrash())
	r.now++
	third := r.crashUpTo(StateDone, "")
	r.now += hour / 2
	r.wantRefusal(CodeAckPending, "has not had all its servers back", r.nextCrash())
	r.do(0, &AckSwitch{ID: third.Switch, By: "ada"})
	r.do(0, r.nextCrash())
}

func TestRearmNeverAfterALoss(t *testing.T) {
	for name, lose := range map[string]func(*rig){
		"in the failover": func(r *rig) { r.do(CodeStaleGeneration, r.crashUpTo(StateDone, "0-1-7")) },
		"in a superseded one": func(r *rig) {
			r.crashUpTo(StatePromoting, "0-1-7")
			r.do(CodeStaleGeneration, r.crashUpTo(StateDone, ""))
		},
		"found later": func(r *rig) {
			r.do(0, r.crashUpTo(StateDone, ""))
			r.do(0, &SetLoss{Group: "rearm", What: "0-1-7"})
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			r.rearming()
			lose(r)
			r.now += int64(time.Minute)
			r.wantRefusal(CodeAckPending, "nobody has acknowledged", r.nextCrash())
		})
	}
}
