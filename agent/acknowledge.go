package agent

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

const (
	// owedQuiet is how long a replica is idle before asking whether commits wait at its source. The pause doubles up to
	// owedPause.
	owedQuiet = 250 * time.Millisecond
	owedPause = 30 * time.Second
	// owedApart is the least time between two queries, for a source with occasional writes.
	owedApart = time.Second
	// owedTimeout bounds a question and its answer.
	owedTimeout = 15 * time.Second
)

// errNotMine means that this replica must not acknowledge now.
var errNotMine = errors.New("another change of the server runs, or the record does not name it any more")

// owed schedules a replica's checks for lost acknowledgements. A source whose commits wait sends nothing new, so only
// an idle replica checks.
type owed struct {
	source, gtid string
	since        time.Time     // when the position last changed
	next         time.Duration // idle time at which to ask
	asked        time.Time
	running      atomic.Bool // one question at a time
}

// due reports whether to ask now, and sets running if so.
func (o *owed) due(r *mysql.Replication, now time.Time) bool {
	if o.source != r.Source() || o.gtid != r.GtidIOPos {
		o.source, o.gtid, o.since, o.next = r.Source(), r.GtidIOPos, now, owedQuiet
		return false
	}
	quiet := now.Sub(o.since)
	if quiet < o.next || now.Sub(o.asked) < owedApart || !o.running.CompareAndSwap(false, true) {
		return false
	}
	o.asked, o.next = now, quiet+min(quiet, owedPause)
	return true
}

// acknowledgeAgain makes an idle, recorded replica repeat its acknowledgement, in the background. A commit whose
// acknowledgement was lost would otherwise wait forever. Only enforce's goroutine may call it.
func (a *Agent) acknowledgeAgain(ctx context.Context, grants []api.Grant, s mysql.State) {
	r := s.Replication
	if len(grants) == 0 || !s.Reachable || r == nil || r.IORunning != "Yes" || !s.SemiSync.ReplicaActive || !a.mayAcknowledge(grants[0], r.Source()) {
		return
	}
	if !a.owed.due(r, time.Now()) {
		return
	}
	a.ahead.Go(func() {
		defer a.owed.running.Store(false)
		ctx, cancel := context.WithTimeout(ctx, owedTimeout)
		defer cancel()
		done, err := a.db.AcknowledgeReceived(ctx, a.acknowledgeTurn(r.Source()))
		switch {
		case ctx.Err() != nil || errors.Is(err, errNotMine):
		case err != nil && done.Waiting > 0:
			a.log.Warn("commits wait at the source, and cannot be acknowledged from here now", "source", r.Source(), "error", err)
		case err != nil: // the source's own trouble is seen elsewhere
			a.log.Debug("whether commits wait at the source is not known", "source", r.Source(), "error", err)
		case done.File != "":
			a.log.Info("acknowledged again what was received: commits waited for it", "source", r.Source(), "gtid", done.GTID, "file", done.File, "position", done.Position)
		}
	})
}

// mayAcknowledge requires a recorded replica (R20) that follows the primary and that no order has stopped (R19).
func (a *Agent) mayAcknowledge(grant api.Grant, source string) bool {
	m := a.memory.Get()
	return m.Acks && grant.Acknowledge && grant.Primary.Address == source && !m.StoppedAt(grant.Stamp) && grant.Stamp.Compare(m.Stamp) >= 0
}

// acknowledgeTurn takes the turn for the acknowledgement, which excludes a concurrent stop or change of the record. An
// incoming order cancels the acknowledgement (R19, R20).
func (a *Agent) acknowledgeTurn(source string) mysql.Turn {
	return func(ctx context.Context) (context.Context, func(), error) {
		taken, release, free := a.turn.Try(ctx)
		if !free {
			return nil, nil, errNotMine
		}
		a.mu.Lock()
		grants := a.contact.Grants()
		a.mu.Unlock()
		if len(grants) == 0 || !a.mayAcknowledge(grants[0], source) {
			release()
			return nil, nil, errNotMine
		}
		return taken, release, nil
	}
}
