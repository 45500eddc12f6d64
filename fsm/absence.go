package fsm

import "slices"

// MaxAbsences bounds the absences, and MaxAbsenceFindings the findings that one of them lists.
const (
	MaxAbsences        = 128
	MaxAbsenceFindings = 16
)

// Absence records that a server or a daemon is away on purpose. It changes the severity of findings, and no decision.
type Absence struct {
	Work        uint16 // what is being done; the keepers' package incident has the values
	Subject     string // the address of a server or its agent, or the name of a keeper or proxy
	Incarnation string // of the daemon that stops
	Since       int64
	Deadline    int64
	Back        int64    // when it answered again; 0: not yet
	Before      []string // the findings that are older than the absence
}

// absences is the only row of its table.
type absences struct{ List []Absence }

// SetAbsences replaces all absences. A reboot often takes the leader along, and the next leader must know of it.
type SetAbsences struct{ List []Absence }

func (*SetAbsences) commandType() Type { return typeSetAbsences }

func (c *SetAbsences) apply(t *txn) ([]byte, *Refusal) {
	malformed := func(a Absence) bool { return !validName(a.Subject) || len(a.Before) > MaxAbsenceFindings }
	if len(c.List) > MaxAbsences || slices.ContainsFunc(c.List, malformed) {
		return nil, refuse(CodeBadRequest, "at most %d absences can be recorded, each with a subject and at most %d findings", MaxAbsences, MaxAbsenceFindings)
	}
	t.put(tableAbsences, &absences{c.List})
	return nil, nil
}

// Absences returns the recorded absences. The caller must not change them.
func (s *State) Absences() []Absence {
	if row := first[absences](s.txn(), tableAbsences, []byte{0}); row != nil {
		return row.List
	}
	return nil
}
