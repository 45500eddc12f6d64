package fsm

import (
	"fmt"
	"slices"
	"time"
)

// MaxVerifyItems bounds each list of a Verification.
const MaxVerifyItems = 64

const maxVerifyCursor = 16 << 10

// Verification is what the comparisons of one host group's data have found.
type Verification struct {
	Group   string
	Version uint64    // rises with each change
	Run     VerifyRun // the open run, or the last one
	Full    VerifyRun // the last run that went through all tables

	Differences []Difference // those that still stand
	Copies      []Copy       // the clones that may have inherited a difference

	Scheduled        int64         // when the schedule began; 0: there is none
	Attempted        int64         // when the last run over all tables was done or cancelled
	Complete         int64         // when the last such run ended that missed no comparable server
	Failure          string        // of the last automatic run, until a run succeeds
	Nontransactional []string      // tables whose engine has no transactions
	Starts           []ServerStart // the server processes on which those tables were compared

	// The state machine derives these two. RecordVerify cannot set them.
	Agreed []Agreement
	Doubts []Doubt

	RecentChecks []RecentCheck `level:"20"` // the last one of each server
	// Unlogged is when the primary was last found with rows that no replica has. The binary logs lack them too.
	Unlogged int64 `level:"26"`
}

// VerifyRun is one comparison. Its states are those of a task. The zero value means none.
type VerifyRun struct {
	ID               string
	By               string
	Auto             bool
	Only             []string // databases and tables; empty: all
	Nontransactional bool     // only tables without transactions
	Unthrottled      bool
	Servers          []ServerStart // the group's servers when the run began

	State   string
	Started int64
	Ended   int64
	Error   string

	Cursor      string // where the primary's agent goes on
	Table       string
	Tables      int
	TablesTotal int
	Rows        int64
	RowsTotal   int64

	Skipped    []Omission // servers
	Uncompared []Omission // tables and other objects
	Truncated  bool       // Uncompared is full, and more objects were not compared

	Recent RecentPass `level:"20"` // goes before the run's other work
}

// Running reports whether the run is open.
func (r VerifyRun) Running() bool { return r.State == TaskRunning }

// Whole reports whether the run is over all tables.
func (r VerifyRun) Whole() bool { return len(r.Only) == 0 && !r.Nontransactional }

// Skips reports whether the run has left a server out.
func (r VerifyRun) Skips(address string) bool {
	return slices.ContainsFunc(r.Skipped, func(o Omission) bool { return o.Name == address })
}

// Missed reports whether the run has left out this process of a server, for a cause that the next run may meet again.
// The end of a rebuild is no such cause.
func (r VerifyRun) Missed(s ServerStart) bool {
	return r.Skips(s.Address) && slices.Contains(r.Servers, s) && !r.skipsRebuilt(s.Address)
}

// Omission is a server or an object that a run did not compare.
type Omission struct {
	Name   string
	Reason string
	Chosen bool // the server is meant to have other data: it is delayed or filtered
}

// ServerStart identifies a server's process.
type ServerStart struct {
	Address string
	Started int64 // unix seconds; 0: unknown
}

// VerificationOf returns a host group's record. Its Version is 0 if none is stored. Callers must not change its lists in place.
func VerificationOf(s *State, g *HostGroup) Verification {
	t := &txn{Txn: s.txn()}
	return t.verificationOf(g)
}

func (t *txn) verificationOf(g *HostGroup) Verification {
	if row := first[Verification](t.Txn, tableVerifications, key(g.Name)); row != nil {
		return *row
	}
	return Verification{Group: g.Name}
}

// changeVerification stores a live group's record after change has accepted it. A new record learns the recorded clones.
func (t *txn) changeVerification(group string, change func(*Verification) *Refusal) *Refusal {
	g := first[HostGroup](t.Txn, tableGroups, key(group))
	if g == nil || g.Removed {
		return refuse(CodeKeyMissing, "no host group %q", clip(group))
	}
	v := t.verificationOf(g)
	full := v.Full.ID
	if refusal := change(&v); refusal != nil {
		return refusal
	}
	if v.Version == 0 {
		for _, task := range slices.Backward(t.tasks(g)) {
			if task.Key.Kind == TaskClone && task.Outcome.State == TaskDone {
				v.noteCopy(g, Copy{task.Key.Address, task.Donor, task.Ended})
				v.noteAgreement(g, task.Key.Address, task.Ended)
			}
		}
	}
	v.noteDoubts(g, t.header.Time)
	if v.Full.ID != full {
		v.noteFullRun(g)
	}
	v.Version++
	t.put(tableVerifications, &v)
	return nil
}

func (r VerifyRun) bounded() bool {
	return max(len(r.Only), len(r.Uncompared)) <= MaxVerifyItems && max(len(r.Servers), len(r.Skipped), len(r.Recent.Servers)) <= 2*maxGroupSlots &&
		max(len(r.Cursor), len(r.Recent.Cursor)) <= maxVerifyCursor
}

func (t *txn) endVerifyRun(v *Verification, why string) {
	v.Run.State, v.Run.Ended, v.Run.Error, v.Run.Cursor = TaskCancelled, t.header.Time, clip(why), ""
	v.Run.Recent = RecentPass{}
}

// StartVerify opens a run. An operator's run replaces an automatic one over the tables without transactions, which is then
// due again. The result's data is the run's id.
type StartVerify struct {
	Group string
	Run   VerifyRun // without id, state and times
}

func (*StartVerify) commandType() Type { return typeStartVerify }

func (c *StartVerify) apply(t *txn) ([]byte, *Refusal) {
	run := c.Run
	run.ID = fmt.Sprint(time.Unix(0, t.header.Time).UTC().Format("20060102T150405Z"), "-", t.index)
	run.By, run.State, run.Started = clip(run.By), TaskRunning, t.header.Time
	refusal := t.changeVerification(c.Group, func(v *Verification) *Refusal {
		switch {
		case !run.bounded() || !validName(run.Only...):
			return refuse(CodeBadRequest, "a comparison takes at most %d names of 1 to %d bytes each", MaxVerifyItems, maxName)
		case v.Run.Running() && (run.Auto || !v.Run.Nontransactional):
			return refuse(CodeTaskInProgress, "comparison %s of host group %s is running: follow it with `zeroctl group verify %[2]s --follow`, or end it with --cancel",
				v.Run.ID, c.Group)
		}
		v.Run = run
		return nil
	})
	if refusal != nil {
		return nil, refusal
	}
	return []byte(run.ID), nil
}

// CancelVerify ends the open run. The differences that it has found stay.
type CancelVerify struct {
	Group string
	By    string
}

func (*CancelVerify) commandType() Type { return typeCancelVerify }

func (c *CancelVerify) apply(t *txn) ([]byte, *Refusal) {
	return nil, t.changeVerification(c.Group, func(v *Verification) *Refusal {
		if !v.Run.Running() {
			return refuse(CodeConflict, "no comparison of host group %s is running", c.Group)
		}
		t.endVerifyRun(v, "cancelled by "+c.By)
		if v.Run.Whole() {
			v.Attempted = t.header.Time
		}
		return nil
	})
}

// RecordVerify stores the leader's progress and verdicts. It is compare-and-set on the version, so that a result from before
// a rebuild cannot bar the rebuilt server.
type RecordVerify struct {
	Record Verification
}

func (*RecordVerify) commandType() Type { return typeRecordVerify }

func (c *RecordVerify) apply(t *txn) ([]byte, *Refusal) {
	return nil, t.changeVerification(c.Record.Group, func(v *Verification) *Refusal {
		switch r := c.Record; {
		case r.Version != v.Version:
			return refuse(CodeStaleGeneration, "the comparisons of host group %s are at version %d, not %d", r.Group, v.Version, r.Version)
		case !r.Run.bounded() || !r.Full.bounded() || max(len(r.Differences), len(r.Nontransactional)) > MaxVerifyItems ||
			max(len(r.Copies), len(r.Starts), len(r.RecentChecks)) > maxGroupSlots:
			return refuse(CodeTooLarge, "a list in the comparisons of host group %s is too long", r.Group)
		}
		next := c.Record
		next.Agreed, next.Doubts = v.Agreed, v.Doubts
		*v = next
		return nil
	})
}

// noteVerifyEnd records the end of the run that the entry has ended or replaced.
func (t *txn) noteVerifyEnd(v *Verification) {
	old := first[Verification](t.base.db.Txn(false), tableVerifications, key(v.Group))
	if old == nil || !old.Run.Running() || v.Run.Running() && v.Run.ID == old.Run.ID {
		return
	}
	outcome, detail := v.Run.State, v.Run.Error
	switch outcome {
	case TaskRunning:
		outcome, detail = StateSuperseded, "superseded by "+v.Run.ID
	case TaskDone:
		detail = fmt.Sprintf("differences: %d; not compared: %d", len(v.Differences), len(v.Run.Skipped)+len(v.Run.Uncompared))
	}
	t.record(verifyEvent(old.Run, own("VerifyEnd", outcome, detail, "hostGroup=%s id=%s", v.Group, old.Run.ID)))
}

// verifyEvent keeps frequent automatic runs from pushing operators' changes out of the event log.
func verifyEvent(r VerifyRun, e Event) Event {
	if r.Auto {
		e.Cause.Kind = EventRoutine
	}
	return e
}
