package fsm

import "slices"

// announcedAbsences is a chapter of level 20.
func announcedAbsences(r *rig) {
	one := []Absence{{Work: 1, Subject: "stop-a:1", Incarnation: "i", Since: 1, Deadline: 3, Back: 2, Before: []string{"replica-lag"}}}
	r.do(CodeBadRequest, &SetAbsences{List: []Absence{{}}})
	r.do(CodeBadRequest, &SetAbsences{List: slices.Repeat([]Absence{{Subject: "a"}}, MaxAbsences+1)})
	r.do(0, &SetAbsences{})
	r.do(0, &SetAbsences{List: one})
}
