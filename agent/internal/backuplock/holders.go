package backuplock

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/internal/convert"
	"github.com/zerokeeper/zero/agent/internal/health"
	"github.com/zerokeeper/zero/agent/internal/keepers"
	"github.com/zerokeeper/zero/transport/api"
)

// ErrSwitch is why a context of Begin ends when the server's role is about to change.
var ErrSwitch = errors.New("gave way to a switch or a fence, which must not wait for backup locks")

// CatchUp is how long a preflight waits for an applier that a backup's lock has held.
const CatchUp = time.Second

// switchWait is how long a copy waits for the end of a switch.
const switchWait = 2 * time.Second

// switchPoll separates the heartbeats that ask whether the switch is over.
const switchPoll = 50 * time.Millisecond

// Holders are the running copies of the server's data: full backups, and donations to a clone.
type Holders struct {
	Database interface {
		Address() string
		WaitPosition(ctx context.Context, gtid string, timeout time.Duration) error
	}
	Server  *health.Server
	Contact *keepers.Contact
	Locator keepers.Locator
	Log     hclog.Logger

	mu        sync.Mutex
	open      map[context.Context]context.CancelCauseFunc
	cancelled time.Time // when Cancel last ended a copy
}

func (h *Holders) add(ctx context.Context) (_ context.Context, done func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.open == nil {
		h.open = map[context.Context]context.CancelCauseFunc{}
	}
	h.open[ctx] = cancel
	return ctx, func() {
		cancel(nil)
		h.mu.Lock()
		defer h.mu.Unlock()
		delete(h.open, ctx)
	}
}

// Cancel ends the context of every copy, and does not wait for the locks to be released. It reports whether this call, or
// one within the last CatchUp, has ended a copy.
func (h *Holders) Cancel(why error) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, cancel := range h.open {
		cancel(why)
		h.cancelled = time.Now()
	}
	return time.Since(h.cancelled) < CatchUp
}

// CancelAndCatchUp ends the copies, and lets the applier work off what their locks have held back. A switch's preflight
// would otherwise refuse the candidate for that lag.
func (h *Holders) CancelAndCatchUp(ctx context.Context) {
	if !h.Cancel(ErrSwitch) {
		return
	}
	s, err := h.Server.Probe(ctx)
	if err == nil && s.Replication != nil {
		err = h.Database.WaitPosition(ctx, s.Replication.GtidIOPos, CatchUp)
	}
	if err != nil {
		h.Log.Debug("the server has not caught up after a backup; the preflight decides", "error", err)
	}
}

// Begin allows a copy of the server's data until done is called. The copy must release its locks as soon as the returned
// context ends. Lend refuses an unfit server, and every server during a switch.
func (h *Holders) Begin(ctx context.Context) (_ context.Context, done func(), err error) {
	// The keepers may order a copy before this agent has heard that the switch is over.
	for until := time.Now().Add(switchWait); h.Locator.Place().Switching() && ctx.Err() == nil && time.Now().Before(until); time.Sleep(switchPoll) {
		h.Contact.Hurry()
	}
	ctx, done = h.add(ctx) // before the checks, so that no Cancel is missed
	unfit := h.Server.Status().Unfit
	switch p := h.Locator.Place(); {
	case p.Switching():
		err = p.ErrSwitch()
	case h.Server.Status().Memory.IsAbandoned(): // R31
		err = convert.Abandoned(api.TaskRefused, h.Database.Address())
	case unfit != "":
		err = api.Errorf(api.TaskRefused, "%s is unfit to be copied: %s", h.Database.Address(), unfit)
	default:
		return ctx, done, nil
	}
	done()
	return nil, nil, err
}
