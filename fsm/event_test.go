package fsm

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

var anna = Cause{Kind: EventChange, Role: "operator", Name: "anna", Proved: true, From: "10.0.0.1:5", Request: "BrakeSet", Subject: "on=false"}

func (r *rig) startEvents() {
	r.do(0, &RegisterMember{ID: "m1", Name: "k1", Address: "127.0.0.1:7001", FeatureLevel: EventLevel})
	r.do(0, &RaiseFeatureLevel{Level: EventLevel})
}

// events is the chapter of the event log.
func events(r *rig) {
	r.startEvents()
	r.with(Header{Cause: anna}, &SetBrake{By: "anna"})
	r.do(0, &RecordEvents{Events: []Event{{Cause: Cause{Kind: EventSections, Request: "SectionWrites"}, Outcome: EventOK, Count: 7}}})
}

func (r *rig) wantEvents(after uint64, want ...string) {
	r.t.Helper()
	list, _ := r.m.State().EventsAfter(r.m.State().Epoch(), after)
	var got []string
	for _, e := range list {
		got = append(got, strings.Join([]string{e.Cause.Role, e.Cause.Request, e.Cause.Subject, e.Outcome}, " | "))
	}
	if !slices.Equal(got, want) {
		r.t.Errorf("events:\n%s\nwant:\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func TestNoEventsBelowTheLevel(t *testing.T) {
	r := newRig(t)
	released(r)
	if list, _ := r.m.State().EventsAfter(0, 0); len(list) > 0 {
		t.Errorf("%d events, which an older keeper would lack", len(list))
	}
	if level, _ := Needs(Header{Cause: anna}, &SetBrake{}); level != EventLevel {
		t.Errorf("a cause needs level %d", level)
	}
}

func TestEventSharesTheEntryOfItsChange(t *testing.T) {
	r := newRig(t)
	r.startEvents()
	r.publish(0, group("g1", "a:1", "b:1"))
	asked := anna
	asked.Request, asked.Subject = "SwitchStart", "hostGroup=g1 toIndex=1"
	for range 2 { // the retry adds nothing
		r.with(Header{Session: "s", Seq: 1, Cause: asked}, &RequestSwitch{Group: "g1", To: 1, Kind: KindPlanned, ByOperator: true})
	}
	r.with(Header{Cause: asked}, &RequestSwitch{Group: "none"})
	r.advance(0, StateRequested, StatePreflight)
	r.advance(0, StatePreflight, StateRolledBack)
	r.do(0, &RecordHook{ID: "g1-1", Generation: 1, Closed: true})
	r.do(0, &PutSection{ID: "x"})
	r.wantEvents(0,
		"zero | FeatureLevel | level=11 | ok",
		"zero | ConfigPush | cluster=c configId=1.0.0 | ok",
		"operator | SwitchStart | hostGroup=g1 id=g1-1 kind=planned from=a:1 to=b:1 toIndex=1 | started",
		"zero | SwitchEnd | hostGroup=g1 id=g1-1 kind=planned from=a:1 to=b:1 | rolled-back")

	id := string(r.do(0, &StartTask{Group: "g1", Generation: 1, Address: "b:1", Kind: TaskClone, Donor: "a:1", By: "auto_clone", Auto: true}).Data)
	for range 2 { // an agent repeats its report
		r.do(0, &RecordTask{Group: "g1", Key: TaskKey{"b:1", TaskClone, id}, Reported: true, Outcome: Outcome{State: TaskFailed}})
	}
	r.wantEvents(4, "zero | CloneStart | hostGroup=g1 id="+id+" address=b:1 donor=a:1 | started", "zero | CloneEnd | hostGroup=g1 id="+id+" address=b:1 | failed")
}

// TestStoriesLeaveEvents tells the chapters of long changes with the log on.
func TestStoriesLeaveEvents(t *testing.T) {
	r, seen := newRig(t), map[string]bool{}
	r.startEvents()
	for _, entry := range story(t).log[2:] { // the rig's two entries take the place of the first two
		if _, c, err := Decode(entry); err != nil || c.commandType() == typeCompareState {
			entry = encode(t, Header{}, &MarkState{})
		}
		r.entry(entry)
	}
	list, _ := r.m.State().EventsAfter(0, 0)
	for _, e := range list {
		seen[e.Cause.Request] = true
	}
	for _, want := range []string{"GroupFreeze", "GroupThaw", "Restore", "SemiSync", "CloneEnd", "RewindStart", "RewindEnd", "MonitorTaskRun", "MonitorTaskEnd"} {
		if !seen[want] {
			t.Errorf("no event %s among %v", want, seen)
		}
	}
}

func TestRefusalsDisplaceNoChange(t *testing.T) {
	r := newRig(t)
	events(r)
	flood := slices.Repeat([]Event{{Cause: Cause{Kind: EventRefusal, Name: strings.Repeat("é", 400) + "\xff"}}}, 100)
	for range 21 {
		r.do(0, &RecordEvents{Events: flood})
	}
	list, dropped := r.m.State().EventsAfter(0, 0)
	if len(list) != 2003 || list[1].Cause != anna || list[3].Number != 104 || len(list[3].Cause.Name) != MaxEventText || fmt.Sprint(dropped) != "[refusal]" {
		t.Errorf("%d events, with %+v and %+v; dropped %v", len(list), list[1], list[3], dropped)
	}
	for after, want := range map[uint64]int{102: 1, 103: 0, 2103: 0} {
		if _, dropped := r.m.State().EventsAfter(0, after); len(dropped) != want {
			t.Errorf("after %d: dropped %v", after, dropped)
		}
	}
	r.do(CodeBadRequest, &RecordEvents{Events: []Event{flood[0], {}}})
	r.do(CodeTooLarge, &RecordEvents{Events: slices.Repeat(flood, 2)})
}

// A reader may hold a position that a restore has taken back.
func TestEventsAfterARestore(t *testing.T) {
	r := newRig(t)
	events(r)
	r.do(0, &RaiseClusterEpoch{Epoch: 1})
	if list, dropped := r.m.State().EventsAfter(0, 500); len(list) != 1 || list[0].Cause.Request != "Restore" || dropped != nil {
		t.Errorf("%+v, dropped %v", list, dropped)
	}
}

func TestARestoreHasItsDate(t *testing.T) {
	r := newRig(t)
	events(r)
	state, err := r.m.State().RecoveredAt(1000, 9, "new", 77)
	if err != nil {
		t.Fatal(err)
	}
	if list, _ := state.EventsAfter(1, 0); len(list) != 1 || list[0].Cause.Request != "Restore" || list[0].Time != 77 {
		t.Errorf("%+v", list)
	}
}
