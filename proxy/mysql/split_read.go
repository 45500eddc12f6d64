package mysql

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/internal/reserve"
	"github.com/zerokeeper/zero/proxy/mysql/internal/route"
	"github.com/zerokeeper/zero/proxy/mysql/internal/state"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// replicaLimit bounds the connections to one replica, unless the host group has a pool.
const replicaLimit = 1024

// interruptions are the errors of a read that was meant to stop, so the primary does not run it again: a KILL QUERY
// by anyone, MariaDB's max_statement_time and MySQL's max_execution_time.
var interruptions = []uint16{packet.CodeQueryInterrupted, 1969, 3024}

// reading is a read that is on its way to a replica, or runs there. control.mu guards it.
type reading struct {
	choice  route.Choice
	conn    *route.Conn // nil: none yet
	sweeps  int         // how often the sweeper has seen the read
	killed  bool        // the read must not run again
	discard bool        // a KILL or a hang-up may still reach conn, so no other read gets it

	halfClosed bool // the replica was told that the client has gone
}

// readOnReplica runs a read on a replica, and returns as tryReplica does. It holds the answer back from the client, so that the
// primary can still replace it if the replica fails.
func (s *session) readOnReplica(ctx context.Context, x *exchange, read sqltext.Read, by route.Reader, need route.Need) (route.Reason, error) {
	r, router := new(reading), s.splitting.router
	unlocked, free := router.Locks.Free()
	if !free {
		return route.Locked, nil
	}
	need.Since = max(need.Since, unlocked.Since)
	before, rowsBefore := s.state.BeforeRead(), s.activity.rows
	hold := route.NewHold(&s.client.Link, func() route.Reason {
		if !unlocked.Lasts() { // the replica may have applied the first writes under that lock
			return route.Locked
		}
		group, _ := s.srv.cfg.Directory.LookupGroup(s.user.HostGroup)
		return r.choice.Vouch((*route.List)(group.Reads))
	})
	defer hold.Free()
	defer s.ctl.endReading(r, &router.Conns) // after a panic
	s.ctl.mu.Lock()
	s.ctl.reading = r
	s.ctl.mu.Unlock()

	y := *x
	why := s.runOnReplica(ctx, r, &y, hold, read, by, need)
	x.losses = y.losses
	conn := r.conn
	if why == route.None && hold.Release() != nil {
		why = cmp.Or(hold.Why, route.Lost)
	}
	killed := s.ctl.endReading(r, &router.Conns)
	switch stop := s.ctl.stopped(); {
	case hold.ClientErr != nil:
		return route.None, fmt.Errorf("client: %w", hold.ClientErr)
	case why == route.None:
		router.Served(conn.Primary.Address)
		s.servedByReplica(x, &y, read, s.activity.rows-rowsBefore)
		return route.None, nil
	case conn != nil && !s.client.Pipelined(x.Cmd) && link.Gone(s.client.Net):
		return route.None, errClientGone
	case hold.Begun() && (killed || stop.immediate()):
		return route.None, errStopped
	case stop.immediate():
		return route.None, s.refuse(x, errStopped)
	}
	s.state.UndoRead(before)
	s.activity.rows = rowsBefore
	switch {
	case killed:
		return route.None, s.refuse(x, errQueryKilled)
	case x.losses.Refusal() != nil:
		return route.None, s.endLostRead(x, hold)
	case hold.Begun():
		router.OnPrimary(why)
		return route.None, s.resumeOnPrimary(ctx, x, hold)
	}
	return why, nil
}

// endLostRead ends the session of a read that has lost its replica and must not go to the primary, as one server would.
func (s *session) endLostRead(x *exchange, hold *route.Hold) error {
	e := errReadLost(s.group.Name, s.notResent(x.losses.Refusal()))
	if hold.Begun() { // the client may have half a packet
		return fmt.Errorf("%w: %w", errSessionOver, e)
	}
	return s.fatal(x.Cmd, e)
}

// runOnReplica runs a read, and leaves the end of its answer in hold.
func (s *session) runOnReplica(ctx context.Context, r *reading, x *exchange, hold *route.Hold, read sqltext.Read, by route.Reader, need route.Need) route.Reason {
	router := s.splitting.router
	choice, why := s.chooseReplica(ctx, need, by, read.Tables)
	if why != route.None {
		return why
	}
	c, why := router.Conns.Take(s.replicaOrder(ctx, choice), func() (route.Choice, route.Reason) { return choice, route.None })
	if why != route.None {
		return why
	}
	s.ctl.mu.Lock()
	r.choice, r.conn = choice, c
	s.ctl.mu.Unlock()
	if why := choice.Admit(c); why != route.None {
		return why
	}
	switch uncommitted, err := c.ReadsUncommitted(); {
	case err != nil:
		c.Busy = true
		return route.Lost
	case uncommitted:
		s.replicaSettings().uncommitted = s.replicaSettings().OwnIsolation // a default may change
		return route.Isolation
	}
	plain, err := router.Views.Plain(c, by, read.Tables)
	s.ctl.mu.Lock()
	ended := r.killed || s.ctl.stop.immediate()
	s.ctl.mu.Unlock()
	switch {
	case err != nil || ended:
		c.Busy = err != nil
		return route.Lost
	case !plain:
		return route.View
	}
	err = s.performOnReplica(c, x, hold)
	_, refused := errors.AsType[*packet.Error](err)
	switch {
	case refused && !x.sent: // the replica has refused to prepare the statement
		return route.Failed
	case err != nil:
		c.Busy = true
		return cmp.Or(hold.Why, route.Lost)
	case x.Err != nil && !slices.Contains(interruptions, x.Err.Code) && !hold.Begun():
		router.Views.Forget(by, read.Tables)
		return route.Failed
	case s.state.InTransaction() || s.state.RanHiddenCode(): // init_connect or a new view has changed the connection
		c.Busy = true
		return route.Doubt
	}
	return route.None
}

// firstReads is how many reads of a session reckon with a login. By then it has probably met each replica.
const firstReads = 16

func (s *session) chooseReplica(ctx context.Context, need route.Need, by route.Reader, tables []string) (route.Choice, route.Reason) {
	sp, list := &s.splitting, (*route.List)(s.group.Reads)
	if sp.reads == firstReads {
		return sp.router.Choose(list, need)
	}
	sp.reads++
	return sp.router.ChooseAndConnect(ctx, list, route.FirstRead{Need: need, By: by, Tables: tables, Order: s.replicaOrder})
}

// replicaOrder describes the connection that a session needs to a replica.
func (s *session) replicaOrder(ctx context.Context, choice route.Choice) route.Order {
	order := route.Order{Address: choice.Address(), Key: s.replicaSettings().key, Since: s.splitting.began, Limit: replicaLimit,
		Open: func(first *route.FirstQuestions) (*backend.Conn, route.Reason) {
			return s.openReplica(ctx, choice, first)
		}}
	if s.group.Pool.Max > 0 { // clients share connections
		order.Since, order.Limit = order.Since.Add(-route.SharedLogin), s.group.Pool.Max
	}
	order.Granted = order.Since.Add(-s.splitting.user.MaxStaleness)
	order.Since = max(order.Since, choice.DefaultsSince())
	return order
}

// performOnReplica sends the read, and relays the answer into hold. Sessions share the connection, so it finds a prepared
// statement by its text and not by the client's id.
func (s *session) performOnReplica(c *route.Conn, x *exchange, hold *route.Hold) error {
	x.divert(hold.Sink())
	st := x.Stmt
	if st == nil {
		return s.perform(c.Conn, x)
	}
	x.Stmt = st.Copy(c.StatementFor(st.Text, x.Cmd.Data, st.Types(), st.Params))
	err := s.perform(c.Conn, x)
	st.TakeTypes(x.Stmt)
	return err
}

// endReading gives the read's connection back, and reports whether a KILL has ended the read. Further calls do nothing.
func (ctl *control) endReading(r *reading, conns *route.ConnPool) (killed bool) {
	ctl.mu.Lock()
	c, discard, killed := r.conn, r.discard, r.killed
	ctl.reading, r.conn = nil, nil
	ctl.mu.Unlock()
	switch {
	case c == nil:
	case discard || c.Busy:
		conns.Drop(c)
	default:
		conns.Put(c)
	}
	return killed
}

// openReplica logs in to a replica, and gives the connection the session's settings.
func (s *session) openReplica(ctx context.Context, choice route.Choice, first *route.FirstQuestions) (*backend.Conn, route.Reason) {
	server := gate.Primary{Address: choice.Address()}
	release, err := s.srv.dialSlot(ctx, server.Address, s.srv.cfg.Dialer.Timeout)
	if err != nil {
		return nil, route.Busy
	}
	defer release()
	setUp := state.NewReplicaSetUp(&s.state, s.replicaSettings().Settings)
	b, err := s.srv.openAs(ctx, server, s.user, reserve.New, func(user User) backend.Login {
		p := s.replicaLogin(user)
		p.BeforeAuth = first.AwaitPrivileges
		p.SetUp = func(batch *backend.Batch) {
			if setUp.Begin(batch) {
				first.Ask(batch)
			}
		}
		return p
	})
	if err == nil {
		err = during(ctx, b, func() error {
			presumed, err := setUp.Finish(b)
			if !presumed {
				first.Forget()
			}
			return err
		})
		if err == nil {
			return b, route.None
		}
		b.Leave()
	}
	if ctx.Err() != nil { // that says nothing about the replica
		return nil, route.Lost
	}
	if _, refused := errors.AsType[*packet.Error](err); !refused && !errors.Is(err, backend.ErrUnsupported) {
		choice.Lose(err)
		return nil, route.Lost
	}
	s.srv.warn("a replica refuses a session, whose reads go to the primary", "address", server.Address, "user", s.user.Name, "code", codeOf(err))
	return nil, route.Refused
}

// codeOf returns a refusal's number. Its message may quote the value of a setting.
func codeOf(err error) uint16 {
	if e, ok := errors.AsType[*packet.Error](err); ok {
		return e.Code
	}
	return 0
}

// resumeOnPrimary completes a long answer whose replica was lost. The client gets the primary's answer from where the
// replica's ended, if both begin with the same bytes. Otherwise the session ends, as after the loss of any server.
func (s *session) resumeOnPrimary(ctx context.Context, x *exchange, hold *route.Hold) error {
	hold.Resume()
	x.divert(hold.Sink())
	s.splitting.lastRead = lastRead{}
	var b *backend.Conn
	err := s.awaitCurrentPrimary(ctx, x)
	if err == nil {
		b, err = s.admit(ctx, x)
	}
	if err == nil {
		err = s.perform(b, x)
	}
	if err = cmp.Or(err, hold.Resumed()); err != nil {
		return fmt.Errorf("resume a read on the primary: %v", err)
	}
	return s.afterAnswer(b, x)
}

// killRead kills a read that is with a replica. It reports false if the session has none.
func (srv *Server) killRead(ctx context.Context, target *session, by User, login backend.Login, query bool) (found bool, _ error) {
	target.ctl.mu.Lock()
	r, own := target.ctl.reading, target.user.Name == by.Name
	if r == nil || r.conn == nil && !own {
		target.ctl.mu.Unlock()
		return false, nil
	}
	c := r.conn
	r.killed, r.discard = r.killed || own, true // only the server knows whether another user may
	target.ctl.mu.Unlock()
	if c != nil {
		e := srv.killThread(ctx, login, serverThread{address: c.Primary.Address, id: c.ThreadID, kills: new(killWatch)}, query)
		if e != nil && !own {
			return true, e
		}
		if e != nil {
			_ = c.Net.Close() // the replica may hang, or be full
		}
	}
	if !query {
		target.ctl.end(stopKilled)
	}
	return true, nil
}

// abortRead closes the connection of a read on a replica. The caller holds mu.
func (ctl *control) abortRead() {
	if r := ctl.reading; r != nil && r.conn != nil {
		r.discard = true
		_ = r.conn.Net.Close()
	}
}

// watchRead aborts a long read whose replica has fallen silent, and tells the replica if the client has gone. A server
// finishes most such reads, so the session stays listed and keeps its connection, as in passOnHangUp. The caller holds mu.
func (ctl *control) watchRead() {
	r := ctl.reading
	if r == nil || r.conn == nil {
		return
	}
	switch r.sweeps++; {
	case r.sweeps > 1 && r.choice.Silent():
		ctl.abortRead()
	case !r.halfClosed && ctl.awaiting.Load() && link.Gone(ctl.client.Net):
		r.halfClosed, r.discard = true, true
		link.CloseWrite(r.conn.Net)
	}
}
