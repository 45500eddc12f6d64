package mysql8

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/transport/gtid"
	"github.com/zerokeeper/zero/transport/wait"
)

// With both threads stopped, every CHANGE REPLICATION SOURCE deletes the relay log, and says nothing (L2). The relay log may
// hold the only copy of an acknowledged write. Starting a thread deletes nothing.
const (
	startReceiver = "START REPLICA IO_THREAD"
	startApplier  = "START REPLICA SQL_THREAD"
	stopApplier   = "STOP REPLICA SQL_THREAD"
	changeSource  = "CHANGE REPLICATION SOURCE TO "

	// nobody is an account that no source has. A receiver that logs in with it runs, and receives nothing.
	nobody = "zero-keeps-the-relay-log"
)

// StopReceiver never uses STOP REPLICA, which would wait for a blocked applier and delay every later stop (H10).
//
// A receiver that is connecting to a silent source stops only when the server repeats its signal, after 2 s. The agent
// sends that signal earlier.
func (t steps) StopReceiver(ctx context.Context, c *core.Session) error {
	return t.stopReceiver(ctx, c, "")
}

func (t steps) stopReceiver(ctx context.Context, c *core.Session, channel string) error {
	const pause = 30 * time.Millisecond
	return t.ExecWaking(ctx, c, "stop the receiver", "STOP REPLICA IO_THREAD"+channel,
		core.Waking{Signal: wakeSignal, After: pause, Every: pause, Threads: t.ThreadsOf(threadsWhere + receiverThread)})
}

// relay is a replica's status with its sets.
type relay struct {
	*core.Replication
	received, executed gtid.Set
}

func (r relay) drained() bool { return r.executed.Covers(r.received) }

func (r relay) positions() core.Received {
	return core.Received{GTID: r.received.String(), Applied: r.executed.String()}
}

func readRelay(ctx context.Context, c *core.Session) (r relay, err error) {
	if r.Replication, err = c.Replica(ctx); err != nil {
		return r, err
	}
	text, err := c.Value(ctx, "read gtid_executed", "SELECT @@global.gtid_executed")
	if err != nil {
		return r, err
	}
	executed, err1 := parseSet(text)
	received, err2 := parseSet(r.GtidIOPos)
	r.executed, r.received = executed, received.Union(executed)
	return r, cmp.Or(err1, err2)
}

func (steps) Received(ctx context.Context, c *core.Session) (core.Received, error) {
	r, err := readRelay(ctx, c)
	if err != nil {
		return core.Received{}, err
	}
	return r.positions(), nil
}

// Drain stops receiving and applies the relay log. It lifts SOURCE_DELAY and kills sessions that block the applier.
// After timeout it returns a *PositionTimeoutError, and the server keeps applying.
func (s *Server) Drain(ctx context.Context, timeout time.Duration) (rec core.Received, err error) {
	err = s.Change(ctx, "drain relay log", func(c *core.Session) (err error) {
		defer s.Unblock(ctx)()
		rec, err = s.drain(ctx, c, timeout)
		return err
	})
	return rec, err
}

func (s *Server) drain(ctx context.Context, c *core.Session, timeout time.Duration) (core.Received, error) {
	if err := s.EndReceiving(ctx, c); err != nil {
		return core.Received{}, err
	}
	r, err := readRelay(ctx, c)
	if err != nil {
		return core.Received{}, err
	}
	if r.drained() {
		return r.positions(), nil
	}
	if r.SQLDelay > 0 { // the delay only guards against mistakes on a live primary
		s.Lifts.LiftingDelay(r.Replication)
		err = s.changeDelay(ctx, c, 0)
	}
	if err == nil {
		err = s.startApplying(ctx, c)
	}
	if err == nil {
		err = s.AwaitPosition(ctx, c, r.received, timeout)
	}
	now, unread := readRelay(ctx, c)
	if unread != nil {
		return r.positions(), cmp.Or(err, unread)
	}
	if now.executed.Covers(r.received) { // 8.0 fails at a torn end of the relay log, after it has applied the whole transactions
		err = nil
	}
	return now.positions(), err
}

// changeDelay sets SOURCE_DELAY and keeps the relay log. The change needs a stopped applier, so the receiver must run.
// It logs in as nobody, because this replica has promised to receive nothing more (R19). The server stores no such login.
func (s *Server) changeDelay(ctx context.Context, c *core.Session, seconds int64) (err error) {
	if err := c.Exec(ctx, "start a receiver that gets nothing", startReceiver+" USER='"+nobody+"' PASSWORD='"+rand.Text()+"'"); err != nil {
		return err
	}
	defer func() {
		dctx, cancel := s.Detached(ctx)
		defer cancel()
		err = errors.Join(err, steps{s}.StopReceiver(dctx, c))
	}()
	r, err := s.stopApplying(ctx, c)
	if err != nil {
		return err
	}
	if !r.ReceiverRuns() {
		return fmt.Errorf("%w: the receiver has stopped, so changing the delay would delete the relay log: %s", core.ErrReplication, r.IOError)
	}
	return c.Exec(ctx, "change the delay", changeSource+"SOURCE_DELAY="+strconv.FormatInt(seconds, 10))
}

// restoreDelay gives a replica its lifted delay back. It keeps the relay log, and whether the applier runs.
func (s *Server) restoreDelay(ctx context.Context, c *core.Session) error {
	seconds, err := s.Lifts.OwedDelay(ctx, c)
	if err != nil {
		return err
	}
	if seconds > 0 {
		was, err := c.Replica(ctx)
		if err == nil {
			err = s.changeDelay(ctx, c, seconds)
		}
		if err == nil && was.Applying() {
			err = s.startApplying(ctx, c)
		}
		if err != nil {
			return err
		}
	}
	s.Lifts.ForgetDelay()
	return nil
}

// startApplying starts the applier unless it runs. With the semi-sync source on, it would wait for acknowledgements (H10).
func (s *Server) startApplying(ctx context.Context, c *core.Session) error {
	if err := (steps{s}).StopSource(ctx, c); err != nil {
		return err
	}
	return c.Exec(ctx, "start the applier", startApplier)
}

func (t steps) StopDrained(ctx context.Context, c *core.Session) error {
	if err := refuseIncomplete(ctx, c); err != nil {
		return err
	}
	_, err := t.stopApplying(ctx, c)
	return err
}

// errLockedForBackup refuses STOP REPLICA while a session holds LOCK INSTANCE FOR BACKUP, as backup tools do for hours.
const errLockedForBackup = 3857

// stopApplying stops the applier of a replica that receives nothing, and returns the status afterwards.
//
// With half a transaction in the relay log, STOP REPLICA waits a minute for the rest, and no KILL shortens that wait (H1).
// A KILL in its place stops the applier at once and rolls the half back. The applier then shows an error until its next start.
func (s *Server) stopApplying(ctx context.Context, c *core.Session) (relay, error) {
	r, err := awaitApplier(ctx, c, time.Second, func(r relay) bool { // only then a half from before a restart shows
		return !r.Applying() || !r.drained() || strings.Contains(r.SQLState, "has read all relay log")
	})
	if err != nil || !r.Applying() {
		return r, err
	}
	if err := s.endApplier(ctx, c, r, ""); err != nil {
		return r, err
	}
	r, err = awaitApplier(ctx, c, s.Cfg.StatementTimeout, func(r relay) bool { return !r.Applying() })
	if err == nil && r.Applying() {
		err = fmt.Errorf("stop the applier: %w: it still rolls half a transaction back", core.ErrUnknown)
	}
	return r, err
}

// endApplier stops or kills the applier, and does not wait for a killed one.
func (s *Server) endApplier(ctx context.Context, c *core.Session, r relay, channel string) error {
	s.Stops.ReleaseApplier() // for a KILL
	half, err := endsWithHalf(ctx, c, r)
	if err == nil && half {
		s.Log.Info("the relay log ends with half a transaction, which nobody has acknowledged: killing the applier")
		err = killApplier(ctx, c)
	} else if err == nil {
		if err = c.Exec(ctx, "stop the applier", stopApplier+channel); core.ErrNumber(err) == errLockedForBackup {
			s.Log.Info("a backup lock forbids stopping the applier: killing the applier")
			err = killApplier(ctx, c)
		}
	}
	return err
}

// awaitApplier reads the status until it is good or the time is over.
func awaitApplier(ctx context.Context, c *core.Session, timeout time.Duration, good func(relay) bool) (relay, error) {
	end := time.Now().Add(timeout)
	for pauses := (wait.Backoff{Min: time.Millisecond, Max: 20 * time.Millisecond}); ; {
		r, err := readRelay(ctx, c)
		if err != nil || good(r) || time.Now().After(end) {
			return r, err
		}
		if !wait.Sleep(ctx, pauses.Next()) {
			return r, ctx.Err()
		}
	}
}

// endsWithHalf reports whether the receiver or the applier has begun a transaction that was not received.
func endsWithHalf(ctx context.Context, c *core.Session, r relay) (bool, error) {
	list, err := c.Query(ctx, "look for half a transaction", `SELECT QUEUEING_TRANSACTION AS id FROM performance_schema.replication_connection_status
UNION ALL SELECT PROCESSING_TRANSACTION FROM performance_schema.replication_applier_status_by_coordinator`)
	return slices.ContainsFunc(list, func(row core.Record) bool {
		begun, _ := parseSet(row["id"]) // an anonymous transaction is unknown, and counts
		return !r.received.Covers(begun)
	}), err
}

func killApplier(ctx context.Context, c *core.Session) error {
	threads, err := c.Query(ctx, "look for the applier", "SELECT PROCESSLIST_ID AS ID FROM performance_schema.threads WHERE "+coordinatorThread)
	for _, t := range threads {
		err = errors.Join(err, c.Kill(ctx, []core.Killed{{ID: t.Uint("ID"), User: "the applier"}}))
	}
	return err
}

// discardRelayLog deletes the relay log of a replica that receives nothing.
func (s *Server) discardRelayLog(ctx context.Context, c *core.Session) error {
	if _, err := s.stopApplying(ctx, c); err != nil {
		return err
	}
	return c.Exec(ctx, "delete the relay log", changeSource+"SOURCE_RETRY_COUNT=0")
}

// Resume starts a replica's stopped threads after a restart or a rolled-back switch. If both are stopped and no delay is
// set, it first applies a relay log whose end may be torn, because 8.0 cannot read past that end. If applying outlasts the
// statement timeout, Resume returns a *PositionTimeoutError: call it again.
func (s *Server) Resume(ctx context.Context) error {
	return s.Change(ctx, "resume replication", func(c *core.Session) error {
		if err := refuseIncomplete(ctx, c); err != nil {
			return err
		}
		r, err := c.Replica(ctx)
		switch {
		case err != nil:
			return err
		case r.UsingGTID != core.UsingSlavePos:
			return fmt.Errorf("%w: SOURCE_AUTO_POSITION is 0: make it follow its source again", core.ErrNotGTID)
		case r.StoppedByHand && !s.readsOn(ctx, c):
			return core.NeedsApplier(errors.New("a crash may have torn its end"))
		case r.StoppedByHand:
			return c.Exec(ctx, "start the receiver", startReceiver)
		case r.SourceUser == nobody: // an agent ended within changeDelay
			err = steps{s}.StopReceiver(ctx, c)
		case !r.ReceiverRuns() && !r.Applying() && r.SQLDelay == 0 && !s.readsOn(ctx, c):
			if _, err = s.drain(ctx, c, s.Cfg.StatementTimeout); err == nil {
				err = s.discardRelayLog(ctx, c)
			}
		}
		if err == nil {
			err = s.restoreDelay(ctx, c)
		}
		if err == nil {
			err = c.Exec(ctx, "start the receiver", startReceiver)
		}
		if err != nil {
			return err
		}
		return s.startApplying(ctx, c)
	})
}

// SetDelay sets the SOURCE_DELAY of a server whose replication is stopped, or not set up yet. Follow keeps the delay.
// The statement deletes the relay log.
func (s *Server) SetDelay(ctx context.Context, seconds int64) error {
	return s.Change(ctx, "setting the delay", func(c *core.Session) error {
		return c.Exec(ctx, "set the delay", changeSource+"SOURCE_DELAY="+strconv.FormatInt(seconds, 10))
	})
}
