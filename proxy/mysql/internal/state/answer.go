package state

import (
	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// Recorder updates a State from the answers on one server connection, and from the reports of its session trackers.
//
// The caller reports an answer in this order: RecordResult for each result, RecordError if the answer ends in an ERR packet,
// and then RecordAnswer.
type Recorder struct {
	state *State
	conn  *backend.Conn
}

// Recorder returns the recorder for the commands that run on b.
func (s *State) Recorder(b *backend.Conn) Recorder { return Recorder{s, b} }

// RecordResult records one successful result. ok comes from an OK packet if isOK is set, and else from the end of a result set.
func (rec Recorder) RecordResult(x *Statement, ok packet.OK, isOK bool) {
	s := rec.state
	if !isOK && rec.conn.Caps&packet.CapDeprecateEOF == 0 {
		rec.expectReport(x)
	} else {
		s.reportDue = false
	}
	if s.status&^ok.Status&packet.StatusInTrans != 0 { // also by a routine's XA COMMIT
		s.xa = false
	}
	s.noteStatus(ok.Status, x.Info)
	s.changedRows = ok.Affected > 0
	if !isOK {
		s.rowCount = -1
	} else if !x.Info.Counts.KeepsRowCount {
		s.rowCount = int64(ok.Affected)
	}
	if x.Info.Ends(x.Results) && !x.Info.Opaque {
		s.noteEnd()
	}
	if ok.InsertID != 0 {
		s.setInsertID(ok.InsertID)
		if rec.conn.Tracks() {
			s.left.made(sqltext.LeftReportedID)
		}
	}
	if x.Info.Effects != nil && !x.Info.Opaque && x.Results < len(x.Info.Effects) {
		rec.applyEffects(x, x.Info.Effects[x.Results])
	}
	x.Last = ok
	x.Results++
}

// RecordError records that an answer has ended in x.Err. An ERR packet has no status flags, so RecordError reports whether
// a transaction may have begun or ended. LearnStatus finds that out.
func (rec Recorder) RecordError(x *Statement) (statusUnknown bool) {
	rec.expectReport(x)
	rec.noteFailedPrepare(x)
	rec.state.rowCount = -1
	return x.InTx || !rec.state.Autocommit() || !x.Info.Settled() || rec.state.reportDue
}

// RecordAnswer records a complete answer. Inspector.CheckLocks follows it.
func (rec Recorder) RecordAnswer(x *Statement) {
	s := rec.state
	if x.Err != nil {
		rec.noteFailedXA(x)
	} else if x.Info.Opaque { // a CALL has any number of results, so RecordResult could not match them with statements
		for i := range x.Info.Count {
			if x.Info.Ends(i) {
				s.noteEnd()
			}
			if i < len(x.Info.Effects) {
				rec.applyEffects(x, x.Info.Effects[i])
			}
		}
	}
	if x.Info.Unseen != "" { // whether it succeeded or not
		s.clockUnknown = x.Info.Opaque || rec.conn.Tracking.Clock.Taken || s.clockUnknown && s.unseen != ""
		s.unseen = x.Info.Unseen
	}
	rec.noteReports(x)
	rec.doubtLogBin(x)
	rec.noteCaller(x)
	rec.noteLeftovers(x)
	if s.unseen != "" && s.Unpins {
		s.after.note(x)
	}
	s.savedCounts = nil
	rec.noteOneTimeSettings(x)
	s.unread = append(s.unread, x.captures...)
	rec.RecordCheck(x.Check)
	if x.Info.Class == sqltext.ClassBegin && x.Err == nil {
		s.tableLocks = false // BEGIN unlocks tables
	}
	s.warnings.note(x)
	s.warned = rec.conn.MySQL8 && (x.Err != nil || x.Last.Warnings > 0)
}

// CountedOn reports whether commands that the client has sent behind x may depend on its effect. Writes behind a refused
// BEGIN, for example, would commit one by one.
func (s *State) CountedOn(x *Statement) bool {
	info := x.Info
	if x.Prepares != nil {
		info = x.Prepares
	}
	return !s.InTransaction() && (info.CountedOn || info.Class > sqltext.ClassRead && !s.Autocommit())
}

// CannotHaveCommitted reports whether all work of an unanswered command belongs to a transaction that ends with the connection.
func (s *State) CannotHaveCommitted(x *Statement) bool {
	info := x.Info
	if !info.NeverCommits && (info.Class == sqltext.ClassWrite || x.EndsTransaction()) {
		return false
	}
	if info.Class < sqltext.ClassDML {
		return x.InTx
	}
	return s.defersCommit()
}
