package outcome

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/confirmed"
	"github.com/zerokeeper/zero/proxy/mysql/internal/state"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

const (
	// These do not depend on completion_type or sql_mode.
	begin    = "START TRANSACTION"
	commit   = "COMMIT AND NO CHAIN NO RELEASE"
	rollback = "ROLLBACK AND NO CHAIN NO RELEASE"
)

// UnmarkedError says why a statement gets no marker. The connection is as it was, so the statement can run without one.
type UnmarkedError struct{ Err error }

func (e *UnmarkedError) Error() string { return "no marker: " + e.Err.Error() }

var (
	// ErrUnsuited is the reason of an UnmarkedError that needs no administrator's attention.
	ErrUnsuited = errors.New("the session's settings or the statement's tables rule a marker out")
	// errMissing means that the marker proves nothing, now or later.
	errMissing = errors.New("the marker is missing, or somebody else has changed it")
)

// Attempt is one try to commit a transaction together with a marker. Finish must end it.
type Attempt struct {
	Wrapped bool         // the command is a write with autocommit, in a transaction of the proxy's own
	Answer  Answer       // to that write
	Check   *state.Check // precedes the commit; may be nil

	Unmarked error // why the marker has not changed with the wrapped write, and proves nothing; nil: it has
	Killed   bool  // a KILL QUERY has come before the wrapped write, which Conclude then rolls back

	opening opening
	history confirmed.History
	marker  *Marker
	begins  bool // the command also opens a transaction
	began   time.Time
	earlier *knownCommit // the stock's latest at that time, or nil
	known   bool         // the row is unlocked, has marker.commits, and no statement for it is on its way
	stray   bool         // the row may differ all the same: a bar may still run, or COMMIT has failed
}

// Use gives the attempt its marker.
func (a *Attempt) Use(m *Marker) { a.marker, a.began, a.earlier = m, time.Now(), m.stock.latest.Load() }

// Finish gives the marker back, once nobody will examine it any more. a may be nil.
func (a *Attempt) Finish() {
	if a != nil && a.marker != nil {
		a.marker.release(a.known && !a.stray) // R40: only now can another transaction get the marker
		a.marker = nil
	}
}

// update raises the count. It has only numbers and plain names, which every sql_mode and character set read alike. It locks
// one row by its key, and no gap. Without sql_log_bin it changes nothing, because no replica would get the change.
func (a *Attempt) update() string {
	m := a.marker
	return fmt.Sprintf("UPDATE %s SET commits=%d,used=%d WHERE slot=%d AND owner=%d AND commits=%d AND @@sql_log_bin",
		m.stock.table, m.commits+1, a.began.Unix(), m.slot, m.owner, m.commits)
}

// mark changes the marker in the client's open transaction, which is not older than began. The next statement must commit.
// After any error but an *UnmarkedError, the transaction is lost.
func (a *Attempt) mark(st *state.State, b *backend.Conn, began time.Time) error {
	a.known = false
	a.planCheck(st, false)
	var r reply
	var err error // R40: COMMIT waits for this answer, because it would run even if the update failed
	if b.MariaDB && !a.marker.freed.Before(began) {
		r, err = a.runPastSnapshot(b, a.update())
	} else {
		r, err = a.runChecked(b, a.update())
	}
	st.Recorder(b).RecordCheck(a.Check)
	if codeOf(err) != 0 {
		status, _, pingErr := b.Ping()
		if pingErr != nil {
			return fmt.Errorf("%w: %v", ErrDismissed, err)
		}
		if status.Status&packet.StatusInTrans == 0 {
			return fmt.Errorf("the transaction ended at the update of its marker: %v", err)
		}
	}
	return a.judge(b, r, err)
}

// judge returns nil if the answer to the update shows that the marker has changed.
func (a *Attempt) judge(b *backend.Conn, r reply, err error) error {
	b.Recounted = b.Recounted || !b.MariaDB
	switch {
	case err == nil && r.Affected == 1:
		return nil
	case unusable(err):
		a.marker.stock.distrust()
		return &UnmarkedError{err}
	case codeOf(err) != 0:
		a.known = codeOf(err) != codeLockWait
		return &UnmarkedError{err}
	case err != nil:
		return err
	}
	logs, err := b.QueryRow("SELECT CAST(@@sql_log_bin+0 AS BINARY) LIMIT 1", 1, queryTimeout)
	if err != nil && codeOf(err) == 0 {
		return err
	}
	if a.known = err == nil && string(logs[0]) == "0"; a.known {
		return &UnmarkedError{ErrUnsuited}
	}
	a.marker.stock.distrust()
	return &UnmarkedError{errMissing}
}

// runPastSnapshot is run for the update of a row that may be newer than the transaction's snapshot. With
// innodb_snapshot_isolation, MariaDB would roll the transaction back.
func (a *Attempt) runPastSnapshot(b *backend.Conn, update string) (reply, error) {
	r, err := a.runChecked(b, "SET STATEMENT innodb_snapshot_isolation=0 FOR "+update)
	if codeOf(err) == codeUnknownVariable { // before 10.11.8
		return run(b, update)
	}
	// SET STATEMENT leaves a report of a changed session to the next OK that reports anything. The relay drops that from a plain
	// COMMIT, unless the client has asked for such reports. In the other cases a SET fetches it.
	t := b.Tracking
	if err == nil && r.Affected == 1 && !a.begins && t.Proxy&packet.TrackLastGTID != 0 && t.Client&packet.TrackState == 0 {
		return r, nil
	}
	if err == nil || codeOf(err) != 0 {
		if _, failure := run(b, "SET sql_notes=@@sql_notes"); codeOf(failure) == 0 {
			err = cmp.Or(err, failure)
		}
	}
	return r, err
}
