package outcome

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/confirmed"
	"github.com/zerokeeper/zero/transport/gtid"
	"github.com/zerokeeper/zero/transport/wait"
)

// historyPatience is how long an open primary's history may be unknown. An order and a grant can disagree until the next heartbeat.
const historyPatience = 3 * time.Second

var (
	// ErrCancelled is a Host's report that the client has left, or has killed its statement.
	ErrCancelled = errors.New("the statement was cancelled")

	errHistoryEnded = errors.New("the host group was restored in place, or may have lost writes")
	errNotProven    = errors.New("the keepers have not confirmed that no write was lost")

	pauses = wait.Backoff{Min: 20 * time.Millisecond, Max: 500 * time.Millisecond}
)

// Host is what an examination needs from its session.
type Host interface {
	// WithTicket waits for a writable primary, and runs work under a ticket, whose end cancels work's context. It fails unless
	// the ticket is still valid afterwards.
	WithTicket(ctx context.Context, work func(context.Context, gate.Primary) error) error
	// Connect is a Connect to the ticket's primary.
	Connect(ctx context.Context, work func(*backend.Conn) error) error
	// Evict ends the first attempt's thread, if the server of b still has it and it is not committing.
	Evict(ctx context.Context, b *backend.Conn) error
	// Pause waits for d, or until the gate changes.
	Pause(ctx context.Context, d time.Duration) error
}

// Examiner decides the attempts of a session.
type Examiner struct {
	Host
	Confirmed *confirmed.Position
	Wait      time.Duration // bounds an examination

	// Executed is an expression for a MySQL server's own transactions, and ReadExecuted reads its value.
	Executed     string
	ReadExecuted func(string) gtid.Set
}

// Decide asks the marker on whichever server is the primary, until it has a verdict. Without an error, false means that the
// attempt has not committed, and never will. After true, the caller calls Session.Committed.
func (e Examiner) Decide(ctx context.Context, a *Attempt) (committed bool, _ error) {
	if !proves {
		return false, nil
	}
	ctx, cancel := context.WithTimeout(ctx, min(e.Wait, maxDoubt))
	defer cancel()
	var unproven time.Time
	for pause := pauses.Min; ; pause = pauses.After(pause) {
		err := e.WithTicket(ctx, func(ctx context.Context, primary gate.Primary) (err error) {
			committed, err = e.decideOn(ctx, a, primary)
			return err
		})
		switch {
		case err == nil:
			a.known = !committed
			return committed, nil
		case errors.Is(err, errMissing), errors.Is(err, errHistoryEnded), errors.Is(err, ErrCancelled):
			return false, err
		case !errors.Is(err, errNotProven):
			unproven = time.Time{}
		case unproven.IsZero():
			unproven = time.Now()
		case time.Since(unproven) > historyPatience:
			return false, err
		}
		if over := e.Pause(ctx, pause); over != nil {
			return false, fmt.Errorf("%w; last failure: %w", over, err)
		}
	}
}

func (e Examiner) decideOn(ctx context.Context, a *Attempt, primary gate.Primary) (committed bool, _ error) {
	if now := e.Confirmed.History(primary); !now.Known() {
		return false, errNotProven
	} else if now != a.history {
		return false, errHistoryEnded
	}
	commit := e.Confirmed.Begin(primary)
	err := e.Connect(ctx, func(b *backend.Conn) error {
		position := e.Executed
		if b.MariaDB {
			position = "@@last_gtid"
		}
		alone := e.Confirmed.Alone(primary)
		v, err := a.examine(b, position, alone)
		committed = v.committed
		switch {
		case codeOf(err) == codeLockWait: // the server may not have noticed the broken connection
			return errors.Join(err, e.Evict(ctx, b))
		case err != nil:
			return err
		case !e.Confirmed.Prove(ctx, a.history, primary): // R40: after the bar
			return errNotProven
		case alone && !e.Confirmed.Alone(primary): // R44
			return errUnacknowledged
		case b.MariaDB:
			commit.Logged(v.position) // R39: the bar follows the commit in the binary log
		default:
			commit.Within(e.ReadExecuted(v.position))
		}
		return nil
	})
	return committed, err
}
