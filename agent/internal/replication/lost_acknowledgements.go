package replication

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
	// owedTimeout bounds a question and its answer. MariaDB scans a binary log for the answer, so the bound doubles with each
	// scan that it has cut short, up to owedLongest.
	owedTimeout = 15 * time.Second
	owedLongest = 8 * time.Minute
)

// errNotMine means that this replica must not acknowledge now.
var errNotMine = errors.New("another change of the server runs, or the record does not name it any more")

// ackCheck schedules a replica's checks for lost acknowledgements. A source whose commits wait sends nothing new, so only
// an idle replica checks.
type ackCheck struct {
	source, gtid string
	since        time.Time     // when the position last changed
	next         time.Duration // idle time at which to ask
	asked        time.Time
	running      atomic.Bool        // one question at a time
	longer       time.Duration      // added to owedTimeout; the running question owns it
	cancel       context.CancelFunc // ends the last question
	broken       bool               // the receiver was not acknowledging at the last look
}

// interrupted notes that the receiver has lost its connection, or acknowledges nothing. A question from before may hang in the
// same gap of the network.
func (o *ackCheck) interrupted() {
	o.broken = true
	if o.cancel != nil {
		o.cancel()
	}
}

// ended takes the result of a question.
func (o *ackCheck) ended(done mysql.Acknowledged, timedOut bool) {
	if timedOut && done.Waiting > 0 {
		o.longer = min(2*o.timeout(), owedLongest) - owedTimeout
	} else {
		o.longer = 0
	}
}

func (o *ackCheck) timeout() time.Duration { return owedTimeout + o.longer }

// due reports whether to ask now, and sets running if so.
func (o *ackCheck) due(r *mysql.Replication, now time.Time) bool {
	if o.broken && o.source == r.Source() { // acknowledgements are lost with a connection, so ask at once
		o.gtid, o.since, o.next, o.asked = r.GtidIOPos, now, 0, time.Time{}
	}
	o.broken = false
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

// AcknowledgeAgain makes an idle, recorded replica repeat its acknowledgement, in the background. A commit whose
// acknowledgement was lost would otherwise wait forever.
func (ss *SemiSync) AcknowledgeAgain(ctx context.Context, grants []api.Grant, s mysql.State) {
	r := s.Replication
	if r != nil && (!r.Receiving() || !s.SemiSync.ReplicaActive) {
		ss.ackCheck.interrupted()
		return
	}
	if len(grants) == 0 || !s.Reachable || r == nil || !ss.mayAcknowledge(grants[0], r.Source()) {
		return
	}
	if !ss.ackCheck.due(r, ss.Now()) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, ss.ackCheck.timeout())
	ss.ackCheck.cancel = cancel
	ss.asking.Go(func() {
		defer ss.ackCheck.running.Store(false)
		defer cancel()
		done, err := ss.Database.AcknowledgeReceived(ctx, ss.lockForAcknowledgement(r.Source()))
		ss.ackCheck.ended(done, ctx.Err() != nil)
		switch {
		case errors.Is(ctx.Err(), context.Canceled) || errors.Is(err, errNotMine):
		case errors.Is(err, mysql.ErrNotReceived): // usual for a distant replica; the source's agent reports commits that stay
			ss.Log.Debug("commits wait for what this replica has not received yet", "source", r.Source(), "error", err)
		case err != nil && done.Waiting > 0:
			ss.Log.Warn("commits wait at the source, and cannot be acknowledged from here now", "source", r.Source(), "error", err)
		case err != nil: // the source's own trouble is seen elsewhere
			ss.Log.Debug("whether commits wait at the source is not known", "source", r.Source(), "error", err)
		case done.File != "":
			ss.Log.Info("acknowledged again what was received: commits waited for it",
				"source", r.Source(), "gtid", done.GTID, "file", done.File, "position", done.Position)
		}
	})
}

// Wait returns when the question of AcknowledgeAgain has ended.
func (ss *SemiSync) Wait() { ss.asking.Wait() }

// mayAcknowledge requires a recorded replica (R20) that follows the primary and that no order has stopped (R19).
func (ss *SemiSync) mayAcknowledge(grant api.Grant, source string) bool {
	m := ss.Memory.Get()
	return m.Acks && grant.Acknowledge && grant.Primary.Address == source && !m.StoppedAt(grant.Stamp) && grant.Stamp.Compare(m.Stamp) >= 0
}

// lockForAcknowledgement takes the role lock for the acknowledgement, which excludes a concurrent stop or change of the record. An
// incoming order cancels the acknowledgement (R19, R20).
func (ss *SemiSync) lockForAcknowledgement(source string) mysql.Turn {
	return func(ctx context.Context) (context.Context, func(), error) {
		taken, release, free := ss.RoleLock.Try(ctx)
		if !free {
			return nil, nil, errNotMine
		}
		grants := ss.Keepers.Grants()
		if len(grants) == 0 || !ss.mayAcknowledge(grants[0], source) {
			release()
			return nil, nil, errNotMine
		}
		return taken, release, nil
	}
}
