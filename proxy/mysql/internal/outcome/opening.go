package outcome

import (
	"errors"
	"fmt"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// A wrapped write must not commit alone while the proxy counts on its marker (R40). A firewall or a limit of the account can
// refuse any statement and admit the next, so the write waits for the answers to the statements that open its transaction.
// It then travels behind the marker's update: autocommit=0 outlasts a deadlock or innodb_rollback_on_timeout there.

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
	begun          bool // Begin has run
	sent, answered bool // the marker's update
	guarded        bool // the server has confirmed autocommit=0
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

// Begin opens a wrapped write's transaction. Unless guarded is true, a failure of the marker's update could end that transaction,
// so the write must also wait for AwaitUpdate. After an error the connection is unusable.
func (a *Attempt) Begin(b *backend.Conn) (guarded bool, _ error) {
	a.opening.begun = true
	b.Queue(queries(b, autocommitOff, begin))
	var refusals [2]error
	for i := range refusals {
		_, refusals[i] = readReply(b)
		if err := a.noteRefusal(refusals[i]); err != nil {
			return false, err
		}
	}
	a.opening.guarded = refusals[0] == nil
	a.opening.refused = refusals[0] != nil && refusals[1] != nil
	return a.opening.guarded, nil
}

// noteRefusal takes the result of a statement before the write, and returns an error if the connection has ended.
func (a *Attempt) noteRefusal(err error) error {
	a.Killed = a.Killed || codeOf(err) == packet.CodeQueryInterrupted
	if codeOf(err) == packet.CodeReadOnly {
		return nil
	}
	return Interruption(err)
}

// QueueUpdate queues the update of a wrapped write's marker, unless it was sent. It precedes the write, because it would clear
// the write's warnings.
func (a *Attempt) QueueUpdate(b *backend.Conn) {
	if !a.Wrapped || a.opening.sent {
		return
	}
	a.opening.sent, a.known = true, false
	b.Queue(queries(b, a.update()))
}

// AwaitUpdate reads the answer to QueueUpdate, unless it was read. After an error the connection is unusable.
func (a *Attempt) AwaitUpdate(b *backend.Conn) error {
	if a.opening.answered {
		return nil
	}
	a.opening.answered = true
	r, refusal := readReply(b)
	if err := a.noteRefusal(refusal); err != nil {
		return err
	}
	if a.opening.refused || !a.opening.guarded && refusal != nil {
		a.mayCommitAlone()
	}
	if refusal == nil && r.Affected != 1 {
		a.opening.noRow, a.stray, b.Recounted = true, true, b.Recounted || !b.MariaDB
		return nil
	}
	return a.judgeUpdate(b, r, refusal)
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

// RollBack undoes Begin, if the write was not sent.
func (a *Attempt) RollBack(b *backend.Conn) error {
	if !a.opening.begun {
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
