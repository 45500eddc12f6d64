package state

import "testing"

// Dashboards select by these labels, so their spelling stays.
func TestPinLabels(t *testing.T) {
	const hiddenCode = "it has run a routine, a trigger or dynamic SQL"
	for _, tt := range []struct {
		prepare     func(*State)
		text, label string
	}{
		{func(*State) {}, "", ""},
		{func(s *State) { s.unseen = "CALL p" }, "it has run CALL p, whose effects on the session are not seen", hiddenCode},
		{func(s *State) {
			s.unread = []string{"@a"}
			s.Detach()
		}, "the value of @a could not be read before its server was gone", "the value of a variable could not be read"},
		{func(s *State) { s.pin("it has run this, and that") }, "it has run this, and that", "it has run this, and that"},
	} {
		var s State
		tt.prepare(&s)
		if pin := s.Obstacle(); pin.Text != tt.text || pin.Label() != tt.label {
			t.Errorf("%q has the label %q, want %q with %q", pin.Text, pin.Label(), tt.text, tt.label)
		}
	}
}

func TestEveryKeptReasonHasAText(t *testing.T) {
	for r := range keptReasons {
		if (r.String() == "") != (r == notKept) {
			t.Errorf("reason %d has the text %q", r, r)
		}
	}
}
