package mysql

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/internal/route"
	"github.com/zerokeeper/zero/proxy/mysql/internal/snapshot"
	"github.com/zerokeeper/zero/proxy/mysql/internal/state"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

const codeLockWaitTimeout = 1205

// splitCommand is the progress of one command of a user with SplitTransactions.
type splitCommand struct {
	x    *exchange
	step snapshot.Step

	over bool  // the client has its answer, or the session ends
	err  error // that of exchange, once over is set
	lost bool  // the primary's connection has failed, which session.onPrimary handles
}

// newSplitCommand connects a command to package snapshot.
func (s *session) newSplitCommand(x *exchange) *splitCommand {
	host := &snapshotHost{s: s, command: splitCommand{x: x}}
	t, sp := &host.command, &s.splitting
	t.step = snapshot.Step{Session: host, Tx: &sp.transaction, Router: sp.router, State: &s.state, Command: &x.Statement, Reader: s.routeReader(), KnowsID: sp.knowsID}
	return t
}

func (t *splitCommand) stopped() bool { return t.over || t.lost }

func (t *splitCommand) finish(err error) { t.over, t.err = true, err }

// settleSplit follows the command, wherever it ran.
func (s *session) settleSplit(t *splitCommand) {
	if st := &s.state; t.step.Tx.Phase == snapshot.Split && !st.InTransaction() && !st.Autocommit() {
		s.splitting.lastRead.again = nil // running it would open a transaction
	}
	t.step.Settle()
}

// failSplit answers the client's command with an error. The session ends instead if the client has a part of another answer.
func (s *session) failSplit(t *splitCommand, e *packet.Error, fatal bool) {
	s.splitting.lastRead = lastRead{}
	if t.x.began {
		t.finish(e)
	} else if fatal {
		t.finish(s.fatal(t.x.Cmd, e))
	} else {
		t.finish(s.reject(t.x.Cmd, e))
	}
}

// readInSnapshot is readOnReplica for the transaction's connection.
func (s *session) readInSnapshot(ctx context.Context, t *splitCommand, read sqltext.Read) route.Reason {
	tx, x, router := t.step.Tx, t.x, s.splitting.router
	b := s.splitPrimary(t)
	if b == nil {
		return route.NoLease
	}
	before, rowsBefore := s.state.BeforeRead(), s.activity.rows
	var sum snapshot.Sum
	hold := route.NewHold(&s.client.Link, t.step.Vouch)
	defer hold.Free()
	hold.Copy = &sum
	y := *x
	y.InTx = true
	if s.user.Replay {
		s.recovery.BeforeSplit(&x.Statement, s.group.Confirmed.History(b.Primary))
		y.tap = s.recovery.TapReplica(&x.Statement)
	}
	why, killed := s.performInSnapshot(t, &y, hold, tx.KeepAlive(b, s.srv.cfg.ReadTimeout))
	x.losses = y.losses
	if why == route.None && hold.Release() != nil {
		why = cmp.Or(hold.Why, route.Lost)
	}
	if y.Err != nil {
		router.Views.Forget(s.routeReader(), read.Tables)
	}
	switch stop := s.ctl.stopped(); {
	case hold.ClientErr != nil:
		t.finish(fmt.Errorf("client: %w", hold.ClientErr))
	case why == route.None:
		if y.Err == nil {
			tx.Locked(read.Tables)
			tx.Keep(x.Cmd.Data, x.Stmt, sum.Value)
		}
		if y.tap != nil {
			s.recovery.ReplicaAnswered(&x.Statement)
		}
		router.Served(tx.Choice.Address())
		s.servedByReplica(x, &y, read, s.activity.rows-rowsBefore)
		t.finish(s.settleTicket(b))
	case !s.client.Pipelined(x.Cmd) && link.Gone(s.client.Net):
		t.finish(errClientGone)
	case hold.Begun() && (killed || stop.immediate()):
		t.finish(errStopped)
	case stop.immediate():
		t.finish(s.refuse(x, errStopped))
	default:
		s.state.UndoRead(before)
		s.activity.rows = rowsBefore
		if killed {
			t.finish(cmp.Or(s.settleTicket(b), s.refuse(x, errQueryKilled)))
		} else if x.losses.Refusal() != nil {
			t.finish(s.endLostRead(x, hold))
		} else if hold.Begun() {
			router.OnPrimary(why)
			s.resumeSplit(ctx, t, hold)
		}
	}
	return why
}

// performInSnapshot runs a read on the replica, where a KILL and the sweeper can reach it, and leaves the end of its answer in hold.
func (s *session) performInSnapshot(t *splitCommand, y *exchange, hold *route.Hold, stopPings func()) (why route.Reason, killed bool) {
	defer stopPings()
	c, status := t.step.Tx.Conn, s.state.Status()
	r := &reading{choice: t.step.Tx.Choice, conn: c}
	s.ctl.mu.Lock()
	s.ctl.reading = r
	s.ctl.mu.Unlock()
	err := s.performOnReplica(c, y, hold)
	s.ctl.mu.Lock()
	s.ctl.reading, c.Private, killed = nil, c.Private || r.discard, r.killed
	s.ctl.mu.Unlock()
	switch e := y.Err; {
	case err != nil:
		why = cmp.Or(hold.Why, route.Lost)
	case e != nil && !slices.Contains(interruptions, e.Code) && !t.step.Stands(e, hold.Begun()):
		why = route.Failed
	case s.state.Status() != status || s.state.RanHiddenCode():
		why = route.Doubt
	}
	if why != route.None { // an error may have ended the replica's transaction
		c.Busy = why != route.Failed
		t.step.Tx.Leave()
	}
	return why, killed
}

// resumeSplit completes a long answer whose replica was lost.
func (s *session) resumeSplit(ctx context.Context, t *splitCommand, hold *route.Hold) {
	t.x.began = true
	if !t.step.TryReturn(ctx) {
		t.finish(route.ErrDiffers)
		return
	}
	t.x.InTx = true
	s.recovery.Forbid("one of its answers came from two servers")
	t.finish(s.resumeOnPrimary(ctx, t.x, hold))
}

// splitPrimary returns the connection of the open transaction. If that is lost, it returns nil and leaves the rest to session.onPrimary.
func (s *session) splitPrimary(t *splitCommand) *backend.Conn {
	ctl := &s.ctl
	if ctl.backend == nil || ctl.ticket == nil || s.awaitLease() != nil || ctl.stopped().immediate() {
		t.lost = true
		if ctl.backend != nil {
			_ = ctl.backend.Net.Close() // a new lease must not let the command read another snapshot
		}
		return nil
	}
	ctl.ticket.Work()
	return ctl.backend
}

// runOwnOnPrimary runs a statement of the proxy's for the client's command, and reports whether that command can go on. A KILL or
// a timeout is meant for the command, so the client gets that error.
func (s *session) runOwnOnPrimary(ctx context.Context, t *splitCommand, own *state.Statement, answer io.Writer) bool {
	bound := s.state.Bound()
	defer func(rows uint64) { s.activity.rows = rows }(s.activity.rows)
	var b *backend.Conn
	var err error
	if bound {
		b = s.splitPrimary(t)
	} else if b, err = s.admit(ctx, t.x); err != nil {
		t.finish(s.refuse(t.x, err))
	}
	if b == nil {
		return false
	}
	if s.user.Replay {
		s.recovery.BeforeSplit(&t.x.Statement, s.group.Confirmed.History(b.Primary))
	}
	y := &exchange{Statement: *own, losses: t.x.losses}
	y.divert(snapshot.Sink(answer))
	y.InTx, y.sentAt, s.wrote = s.state.InTransaction(), time.Now(), s.wrote && bound
	err = s.perform(b, y)
	t.x.losses = y.losses
	if refusal, is := err.(*packet.Error); is && !y.sent { // of a preparation
		y.Err, err, b.Busy = refusal, nil, false
	}
	if err == nil && y.Err != nil {
		err = s.state.LearnStatus(b)
	}
	if err != nil {
		s.loseSplitPrimary(t, b, bound)
		return false
	}
	own.Err = y.Err
	if y.Stmt != nil {
		b.Forget(y.Stmt.ID)
	}
	s.state.Recorder(b).RecordAnswer(&y.Statement)
	b.Recounted = true
	switch err, e := s.settleTicket(b), y.Err; {
	case err != nil:
		t.finish(err)
	case e == nil:
	case e.Code == codeLockWaitTimeout || e.Code == codeDeadlock || slices.Contains(interruptions, e.Code) || y.InTx && !s.state.InTransaction():
		s.failSplit(t, e, false)
	}
	return !t.over
}

// loseSplitPrimary closes a connection that has failed. The client's command then finds it closed, like any other.
func (s *session) loseSplitPrimary(t *splitCommand, b *backend.Conn, bound bool) {
	b.PassTo(nil)
	t.lost, b.Split = true, false // the client has no part of that answer
	_ = b.Net.Close()
	if !bound {
		s.loseBackend()
		s.ctl.releaseTicket()
	}
	if !s.client.Pipelined(t.x.Cmd) && link.Gone(s.client.Net) {
		t.finish(errClientGone)
	}
}
