package fsm

import (
	"fmt"
	"slices"
	"testing"
)

// toldIncidents is a chapter of level 20.
func toldIncidents(r *rig) {
	both := []string{"c/mail", "c/chat"}
	r.do(0, &RecordIncident{Incident: Incident{ID: "a", Key: "k", Level: 2, Since: 1, Told: both}, Content: []byte("text"), To: both})
	r.do(0, &SettleMessage{Number: Messages(r.m.State())[0].Number, Receiver: "c/mail"})
	r.do(0, &RecordIncident{Incident: Incident{ID: "b", Ended: 2}})
	r.do(0, &ForgetIncident{ID: "b"})
}

func TestIncidentsAndMessagesAreBounded(t *testing.T) {
	r := newRig(t)
	for _, chapter := range chapters {
		chapter.tell(r)
	}
	waiting := Messages(r.m.State())
	if len(waiting) != 1 || !slices.Equal(waiting[0].To, []string{"c/chat"}) {
		t.Fatalf("messages %+v", waiting)
	}
	r.do(CodeBadRequest, &RecordIncident{})
	r.do(CodeTooLarge, &RecordIncident{Incident: Incident{ID: "a"}, Content: make([]byte, maxMessageBytes+1)})
	for i := range maxIncidents - 1 {
		r.do(0, &RecordIncident{Incident: Incident{ID: fmt.Sprint(i)}, To: []string{"c/chat"}})
	}
	r.do(CodeRateLimited, &RecordIncident{Incident: Incident{ID: "more"}})
	waiting = Messages(r.m.State())
	if len(waiting) != maxMessages || waiting[maxMessages-1].Incident != fmt.Sprint(maxIncidents-2) {
		t.Fatalf("%d messages wait, want the newest %d", len(waiting), maxMessages)
	}
}
