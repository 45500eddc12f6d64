package agent

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/zerokeeper/zero/transport/api"
)

// ErrSwitch is why a context of Lend ends when the server's role is about to change.
var ErrSwitch = errors.New("gave way to a switch or a fence, which must not wait for backup locks")

// catchUp is how long a preflight waits for an applier that a backup's lock has held.
const catchUp = time.Second

// hearEnd is how long a copy waits for the end of a switch.
const hearEnd = 2 * time.Second

// backupLoans are the running copies of the server's data: full backups, and donations to a clone.
type backupLoans struct {
	mu       sync.Mutex
	open     map[context.Context]context.CancelCauseFunc
	recalled time.Time // when a loan was last ended early
}

func (l *backupLoans) add(ctx context.Context) (_ context.Context, done func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.open == nil {
		l.open = map[context.Context]context.CancelCauseFunc{}
	}
	l.open[ctx] = cancel
	return ctx, func() {
		cancel(nil)
		l.mu.Lock()
		defer l.mu.Unlock()
		delete(l.open, ctx)
	}
}

// recall ends every loan without waiting, and reports whether a loan was ended just now.
func (l *backupLoans) recall(why error) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, cancel := range l.open {
		cancel(why)
		l.recalled = time.Now()
	}
	return time.Since(l.recalled) < catchUp
}

// recallAhead ends the loans before a preflight, which would refuse a candidate for the lag that they caused.
func (a *Agent) recallAhead(ctx context.Context) {
	if !a.backups.recall(ErrSwitch) {
		return
	}
	s, err := a.server.Probe(ctx)
	if err == nil && s.Replication != nil {
		err = a.db.WaitPosition(ctx, s.Replication.GtidIOPos, catchUp)
	}
	if err != nil {
		a.log.Debug("the server has not caught up after a backup; the preflight decides", "error", err)
	}
}

// Lend allows a copy of the server's data until done is called. The copy must release its locks as soon as the returned
// context ends. Lend refuses an unfit server, and every server during a switch.
func (a *Agent) Lend(ctx context.Context) (_ context.Context, done func(), err error) {
	// The keepers may order a copy before this agent has heard that the switch is over.
	for until := time.Now().Add(hearEnd); a.Switching() && ctx.Err() == nil && time.Now().Before(until); time.Sleep(suspendLook) {
		a.contact.Hurry()
	}
	ctx, done = a.backups.add(ctx) // before the checks, so that no recall is missed
	unfit := a.server.Status().Unfit
	switch p := a.place(); {
	case p.switching():
		err = p.errSwitch()
	case a.Abandoned(): // R31
		err = a.errAbandoned(api.TaskRefused)
	case unfit != "":
		err = api.Errorf(api.TaskRefused, "%s is unfit to be copied: %s", a.db.Address(), unfit)
	default:
		return ctx, done, nil
	}
	done()
	return nil, nil, err
}
