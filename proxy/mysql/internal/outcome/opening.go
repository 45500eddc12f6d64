package outcome

import (
	"errors"
	"fmt"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// A wrapped write is sent directly behind the statements that open its transaction, so it runs even if one of them fails. It
// must not commit alone then (R40). Two statements prevent that independently, and autocommit=0 also outlasts a deadlock or
// innodb_rollback_on_timeout at the marker.

const (
	autocommitOff = "SET autocommit=0"
	autocommitOn  = "SET autocommit=1"
	// autocommitAfterCommit is sent behind COMMIT. ROW_COUNT() is -1 after an error, so it never commits what COMMIT has left open.
	autocommitAfterCommit = "SET autocommit=(ROW_COUNT()=0)"
)

var (
	errNoTransaction = errors.New("the server has run the write outside the marker's transaction")
	errNoAutocommit  = errors.New("the server has not turned autocommit on again")
	errInterrupted   = packet.Errorf(packet.CodeQueryInterrupted, "70100", "Query execution was interrupted")
)

// opening is the progress of the statements before a wrapped write.
type opening struct {
	sent, answered bool
	guarded        bool // the server has confirmed that the write cannot commit alone
	faltered       bool // it has refused one of the first two statements
	refused        bool // the connection has autocommit, and no transaction
	noRow          bool // the update has changed nothing, for a reason that is still to be asked
}

// admitsOpening returns an *UnmarkedError if the client would see the transaction.
func admitsOpening(b *backend.Conn) error {
	if b.Tracking.Proxy == 0 { // this also reads the client's own trackers
		if err := b.SetTrackers(b.UsualTrackers()); err != nil {
			return err
		}
	}
	if b.Tracking.Client&backend.TrackTransactions != 0 {
		return &UnmarkedError{ErrUnsuited}
	}
	return nil
}

// Opens reports whether the server has accepted the account's latest opening. Otherwise the write must wait for AwaitOpening,
// because a firewall or a limit of the account may refuse the opening and admit the write.
func (a *Attempt) Opens(b *backend.Conn) bool {
	on := a.marker.stock.opensOn.Load()
	return on != nil && on.Same(b.Primary)
}

// DoubtOpenings makes Attempt.Opens false until an opening has succeeded again.
func (s *Stock) DoubtOpenings() { s.opensOn.Store(nil) }

// Lost follows the loss of a wrapped write's connection. killed says that a KILL was aimed at it. Unless the server has
// confirmed the transaction, any sign of a failed opening puts the write in doubt.
func (a *Attempt) Lost(killed bool) {
	if !a.opening.guarded && (killed || a.opening.faltered) {
		a.mayCommitAlone()
	}
}

// Open queues the statements that open a wrapped write's transaction and change its marker, unless they were sent. The marker
// precedes the write, because its update would clear the write's warnings.
func (a *Attempt) Open(b *backend.Conn) {
	if !a.Wrapped || a.opening.sent {
		return
	}
	a.opening.sent, a.known = true, false
	b.Queue(queries(b, autocommitOff, begin, a.update()))
}

// AwaitOpening reads the answers to Open, unless they were read. After an error the connection is unusable.
func (a *Attempt) AwaitOpening(b *backend.Conn) error {
	if a.opening.answered {
		return nil
	}
	a.opening.answered = true
	var refusals [3]error
	var r reply
	for i := range refusals {
		var err error
		r, err = readReply(b)
		if failure := Interruption(err); failure != nil && codeOf(err) != packet.CodeReadOnly {
			return failure
		}
		refusals[i], a.Killed = err, a.Killed || codeOf(err) == packet.CodeQueryInterrupted
		a.opening.guarded = refusals[0] == nil || i == 2 && refusals[1] == nil && err == nil
		if i < 2 && err != nil {
			a.opening.faltered = true
			a.marker.stock.DoubtOpenings()
		}
	}
	if !a.opening.guarded {
		a.mayCommitAlone()
	}
	if refusals[0] == nil && refusals[1] == nil && !a.Opens(b) {
		a.marker.stock.opensOn.Store(new(b.Primary))
	}
	a.opening.refused = refusals[0] != nil && refusals[1] != nil
	if refusals[2] == nil && r.Affected != 1 {
		a.opening.noRow, a.stray, b.Recounted = true, true, b.Recounted || !b.MariaDB
		return nil
	}
	return a.judgeUpdate(b, r, refusals[2])
}

// mayCommitAlone records that the marker says nothing about a write that may have lasted.
func (a *Attempt) mayCommitAlone() {
	a.Unmarked, a.stray, a.Answer.InDoubt = errNoTransaction, true, true
}

// judgeUpdate is judge for a write that is already on its way. Without a marker it goes on as for a user without replay. To
// send it again would repeat what no rollback undoes, such as a change of a MyISAM table or of a user variable.
func (a *Attempt) judgeUpdate(b *backend.Conn, r reply, refusal error) error {
	err := a.judge(b, r, refusal)
	if e, unmarked := errors.AsType[*UnmarkedError](err); unmarked {
		a.Unmarked, a.stray = e.Err, !a.known
		return nil
	}
	return err
}

// RollBack undoes Open, if the write was not sent.
func (a *Attempt) RollBack(b *backend.Conn) error {
	if !a.opening.sent {
		return nil
	}
	if _, err := run(b, rollback); err != nil {
		return err
	}
	a.known = true
	return restoreAutocommit(b)
}

// restoreAutocommit follows the end of the transaction. After an error the connection is unusable.
func restoreAutocommit(b *backend.Conn) error {
	if _, err := run(b, autocommitOn); err != nil {
		return fmt.Errorf("%w: %v", errNoAutocommit, err) // not wrapped: a refusal is not the answer to the client's command
	}
	return nil
}

// commitWrapped commits, and turns autocommit on again unless COMMIT fails. If only autocommit fails, the commit stands. The
// connection is closed then, because the session's next write would stay uncommitted on it.
func (a *Attempt) commitWrapped(b *backend.Conn) (reply, error) {
	r, err := a.runChecked(b, commit, autocommitAfterCommit)
	if err != nil && codeOf(err) == 0 {
		return r, err
	}
	after, failure := readReply(b)
	answered := failure == nil || codeOf(failure) != 0
	if err == nil && answered && after.Status&packet.StatusAutocommit == 0 {
		answered = restoreAutocommit(b) == nil
	}
	if !answered {
		b.Discard()
		_ = b.Net.Close() // the next command finds it closed
	}
	return r, err
}

// asAlone returns the flags that a wrapped write would have had without its transaction.
func asAlone(status uint16) uint16 { return status&^packet.StatusInTrans | packet.StatusAutocommit }
