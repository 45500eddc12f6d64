package incident

import (
	"slices"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

const (
	// patience is the time for a reboot with slow firmware, and for catching up afterwards.
	patience = 10 * time.Minute
	// clonePatience is the time for a clone.
	clonePatience = 6 * time.Hour
)

// Progress is how far the subject of an absence is.
type Progress uint8

// A subject is Unlisted when the fleet no longer expects it.
const (
	Away Progress = iota
	Back
	Failed
	Unlisted
)

// Ledger has a leader's absences and its last findings. It is not safe for concurrent use.
type Ledger struct {
	entries []entry
	last    Fleet // of the last Fold, with its result as Earlier
}

type entry struct {
	fsm.Absence
	whole time.Time // since when it has been back and has explained nothing
}

// NewLedger continues the absences that an earlier leader has recorded.
func NewLedger(recorded []fsm.Absence) *Ledger {
	l := &Ledger{}
	for _, a := range recorded {
		l.entries = append(l.entries, entry{Absence: a})
	}
	return l
}

// Absences returns a copy of the absences, the oldest first.
func (l *Ledger) Absences() (list []fsm.Absence) {
	for _, e := range l.entries {
		list = append(list, e.Absence)
	}
	return list
}

func (l *Ledger) find(work Work, subject string) int {
	return slices.IndexFunc(l.entries, func(e entry) bool { return Work(e.Work) == work && e.Subject == subject })
}

// Has reports whether such work is recorded.
func (l *Ledger) Has(work Work, subject string) bool { return l.find(work, subject) >= 0 }

// Begin notes that a subject goes away, or is still away. It gets a new deadline only if it was whole in between.
func (l *Ledger) Begin(work Work, subject, incarnation string, now time.Time) {
	if i := l.find(work, subject); i >= 0 {
		if e := &l.entries[i]; e.whole.IsZero() {
			e.Incarnation, e.Back = incarnation, 0
			return
		}
		l.entries = slices.Delete(l.entries, i, i+1)
	}
	if len(l.entries) >= fsm.MaxAbsences {
		return
	}
	deadline := now.Add(patience)
	if work == Clone {
		deadline = now.Add(clonePatience)
	}
	a := fsm.Absence{Work: uint16(work), Subject: subject, Incarnation: incarnation, Since: now.UnixNano(), Deadline: deadline.UnixNano()}
	l.entries = append(l.entries, entry{Absence: l.last.Dated(a, l.last.Earlier)})
}

// Fail makes such work overdue, if there is any.
func (l *Ledger) Fail(work Work, subject string, now time.Time) {
	if i := l.find(work, subject); i >= 0 {
		l.entries[i].Deadline = min(l.entries[i].Deadline, now.UnixNano())
	}
}

// Follow notes who is back, and forgets what is over. An overdue absence stays while its subject is away, so that it cannot begin again.
func (l *Ledger) Follow(now time.Time, progress func(fsm.Absence) Progress) {
	var kept []entry
	for _, e := range l.entries {
		switch p := progress(e.Absence); {
		case p == Unlisted:
			continue
		case e.Back != 0:
		case p == Back:
			e.Back = now.UnixNano()
		case p == Failed:
			e.Deadline = min(e.Deadline, now.UnixNano())
		}
		settled := !e.whole.IsZero() && now.Sub(e.whole) >= established
		if e.Back == 0 || !settled && now.UnixNano() < e.Deadline {
			kept = append(kept, e)
		}
	}
	l.entries = kept
}

// Fold calls [Fold] with its previous result, and notes which subjects are whole.
func (l *Ledger) Fold(found []api.Finding, fl Fleet) []api.Finding {
	for i, e := range l.entries {
		explained := func(f api.Finding) bool { return f.Severity != api.SeverityNote && fl.explains(e.Absence, f) }
		switch {
		case e.Back == 0 || slices.ContainsFunc(found, explained):
			l.entries[i].whole = time.Time{}
		case e.whole.IsZero():
			l.entries[i].whole = fl.Now
		}
	}
	fl.Earlier = l.last.Earlier
	fl.Earlier = Fold(found, fl)
	l.last = fl
	return slices.Clone(fl.Earlier)
}
