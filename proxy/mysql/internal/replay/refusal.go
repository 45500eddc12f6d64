package replay

import (
	"errors"

	"github.com/zerokeeper/zero/proxy/mysql/internal/resend"
)

// Reason is a kind of refusal, and a metric's label.
type Reason string

// The reasons. docs/proxy/replay.md says what to do about each.
const (
	Changed     Reason = "changed"
	Lasting     Reason = "lasting"
	NoCatalog   Reason = "catalog"
	Session     Reason = "session"
	TooLarge    Reason = "size"
	NoMemory    Reason = "memory"
	History     Reason = "history"
	Commit      Reason = "commit"
	Ended       Reason = "ended"
	Unavailable Reason = "unavailable"
)

var reasons = [...]Reason{Changed, Lasting, NoCatalog, Session, TooLarge, NoMemory, History, Commit, Ended, Unavailable}

// Refusal says why a transaction is not replayed. Why holds no value of a statement or a row.
type Refusal struct {
	Reason Reason
	Why    string
}

func (r *Refusal) Error() string { return r.Why }

// Refuse returns a refusal.
func Refuse(reason Reason, why string) *Refusal { return &Refusal{reason, why} }

// notResent converts a refusal of package resend.
func notResent(why error) *Refusal {
	if errors.Is(why, resend.ErrKilled) {
		return Refuse(Ended, why.Error())
	}
	return Refuse(Unavailable, why.Error())
}

// The refusals that need no details.
var (
	ErrChanged = Refuse(Changed, "an answer has changed")
	ErrHistory = Refuse(History, "the keepers do not confirm that the primary has every earlier write")
	ErrCommit  = Refuse(Commit, "the unanswered statement may have committed")
	ErrEnded   = Refuse(Ended, "the session was killed or stopped, or its client has gone")

	errCutInPacket   = Refuse(TooLarge, "the connection failed within a command or a row of more than 1 MiB")
	errTooManyLosses = Refuse(Unavailable, "the same statement has lost its connection again and again")
	errLate          = Refuse(Unavailable, "the replay did not finish within hold_timeout")
	errTooLarge      = Refuse(TooLarge, "its statements exceed the bound of one transaction")
	errNoMemory      = Refuse(NoMemory, "the open transactions of this proxy exceed their bound")
	errUnseen        = Refuse(Session, "the proxy has not seen its beginning")
	errChain         = Refuse(Session, "it may have inherited an isolation level that the session no longer has")
	errSnapshot      = Refuse(Session, "it began WITH CONSISTENT SNAPSHOT, and that snapshot is lost")
	errUpload        = Refuse(Lasting, "it has LOAD DATA LOCAL, whose file is not kept")
	errXA            = Refuse(Lasting, "it is an XA transaction")
	errLocks         = Refuse(Session, "the session has used GET_LOCK or LOCK TABLES")
)
