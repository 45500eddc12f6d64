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
	"github.com/zerokeeper/zero/proxy/mysql/internal/route"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

// replicaLimit bounds the connections to one replica, unless the host group has a pool.
const replicaLimit = 1024

// interruptions are the errors of a read that was meant to stop, so the primary does not run it again: a KILL QUERY
// by anyone, MariaDB's max_statement_time and MySQL's max_execution_time.
var interruptions = []uint16{packet.CodeQueryInterrupted, 1969, 3024}

// reading is a read that is on its way to a replica, or runs there. The session's mu guards it.
type reading struct {
	choice route.Choice
	conn   *route.Conn // nil: none yet
	sweeps int
	killed bool // the read must not run again
	spent  bool // a KILL or a hang-up may still reach conn, so no other read gets it

	deserted bool // the replica was told that the client has gone
}

// readOnReplica is tryReplica for a read that may leave the primary.
func (s *session) readOnReplica(ctx context.Context, x *exchange, read sqltext.Read, by route.Reader, need route.Need) (route.Reason, error) {
	r, router, before := new(reading), s.splitting.router, s.beforeRead()
	hold := route.NewHold(&s.client, func() route.Reason {
		group, _ := s.srv.cfg.Directory.LookupGroup(s.user.HostGroup)
		return r.choice.Vouch((*route.List)(group.Reads))
	})
	defer hold.Free()
	defer s.endReading(r) // after a panic
	s.mu.Lock()
	s.reading = r
	s.mu.Unlock()

	y := *x
	why := s.runOnReplica(ctx, r, &y, hold, read, by, need)
	conn := r.conn
	if why == route.None && hold.Release() != nil {
		why = cmp.Or(hold.Why, route.Lost)
	}
	killed := s.endReading(r)
	switch stop := s.stopped(); {
	case hold.ClientErr != nil:
		return route.None, fmt.Errorf("client: %w", hold.ClientErr)
	case why == route.None:
		router.Served(conn.Primary.Address)
		s.servedByReplica(x, &y, read, s.activity.rows-before.rows)
		return route.None, nil
	case conn != nil && !s.pipelined(x.cmd) && link.Gone(s.client.Net):
		return route.None, errClientGone
	case hold.Begun() && (killed || stop != stopNone && stop != stopDrain):
		return route.None, errStopped
	case stop != stopNone && stop != stopDrain:
		return route.None, s.refuse(x, errStopped)
	}
	s.undoRead(before)
	switch {
	case killed:
		return route.None, s.refuse(x, errQueryKilled)
	case hold.Begun():
		router.OnPrimary(why)
		return route.None, s.resumeOnPrimary(ctx, x, hold)
	}
	return why, nil
}

// readMarks is what the relay of an answer changes in a session.
type readMarks struct {
	status                     uint16
	rows                       uint64
	changedRows, changedUnseen bool
}

func (s *session) beforeRead() readMarks {
	return readMarks{s.status, s.activity.rows, s.changedRows, s.state.changedUnseen}
}

// undoRead forgets an answer that the primary replaces. What a replica has reported concerns its own connection.
func (s *session) undoRead(m readMarks) {
	s.status, s.activity.rows, s.changedRows, s.state.changedUnseen = m.status, m.rows, m.changedRows, m.changedUnseen
	s.state.unseen, s.state.scopeUnknown, s.state.falseModes = "", false, 0 // as boundToPrimary has found them
}

// runOnReplica runs a read, and leaves the end of its answer in hold.
func (s *session) runOnReplica(ctx context.Context, r *reading, x *exchange, hold *route.Hold, read sqltext.Read, by route.Reader, need route.Need) route.Reason {
	router := s.splitting.router
	choice, why := router.Choose((*route.List)(s.group.Reads), need)
	if why != route.None {
		return why
	}
	order := route.Order{Address: choice.Address(), Key: s.replicaSettings().key, Since: s.splitting.began, Limit: replicaLimit,
		Open: func() (*backend.Conn, route.Reason) { return s.openReplica(ctx, choice) }}
	if s.group.Pool.Max > 0 { // clients share connections
		order.Since, order.Limit = 0, s.group.Pool.Max
	}
	order.Since = max(order.Since, choice.DefaultsSince())
	c, why := router.Shelf.Take(order)
	if why != route.None {
		return why
	}
	s.mu.Lock()
	r.choice, r.conn = choice, c
	s.mu.Unlock()
	if why := choice.Admit(c); why != route.None {
		return why
	}
	plain, err := router.Views.Plain(c, by, read.Tables)
	s.mu.Lock()
	ended := r.killed || s.stop != stopNone && s.stop != stopDrain
	s.mu.Unlock()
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
	case refused && !x.sent: // the preparation
		return route.Failed
	case err != nil, x.err != nil && slices.Contains(farewells, x.err.Code):
		c.Busy = true
		return cmp.Or(hold.Why, route.Lost)
	case x.err != nil && !slices.Contains(interruptions, x.err.Code) && !hold.Begun():
		router.Views.Forget(by, read.Tables)
		return route.Failed
	case s.inTransaction() || s.state.unseen != "": // init_connect or a new view has changed the connection
		c.Busy = true
		return route.Doubt
	}
	return route.None
}

// performOnReplica is perform. The connection keeps a prepared statement for any session.
func (s *session) performOnReplica(c *route.Conn, x *exchange, hold *route.Hold) error {
	x.read = relayResultsTo(hold.Sink())
	st := x.stmt
	if st == nil {
		return s.perform(c.Conn, x)
	}
	x.stmt = &stmt{id: c.StatementFor(st.text, x.cmd.data, st.types, st.params), text: st.text, scope: st.scope, params: st.params, types: st.types}
	err := s.perform(c.Conn, x)
	st.types, st.typesOn = x.stmt.types, nil // the primary has not seen these types
	return err
}

// relayResultsTo is relayResults with another destination than the client. Nil drops the answer.
func relayResultsTo(to *link.Link) func(*session, *backend.Conn, *exchange) error {
	return func(s *session, b *backend.Conn, x *exchange) error {
		b.PassTo(to)
		return relayResults(s, b, x)
	}
}

// endReading gives the read's connection back, and reports whether a KILL has ended the read. Further calls do nothing.
func (s *session) endReading(r *reading) (killed bool) {
	s.mu.Lock()
	c, spent, killed := r.conn, r.spent, r.killed
	s.reading, r.conn = nil, nil
	s.mu.Unlock()
	switch shelf := &s.splitting.router.Shelf; {
	case c == nil:
	case spent || c.Busy:
		shelf.Drop(c)
	default:
		shelf.Put(c)
	}
	return killed
}

// openReplica logs in to a replica, and gives the connection the session's settings.
func (s *session) openReplica(ctx context.Context, choice route.Choice) (*backend.Conn, route.Reason) {
	server := gate.Primary{Address: choice.Address()}
	release, err := s.srv.dialSlot(ctx, server.Address, s.srv.cfg.Dialer.Timeout)
	if err != nil {
		return nil, route.Busy
	}
	defer release()
	nc, res, err := s.srv.logInAs(ctx, server.Address, s.user, s.replicaLogin)
	if err == nil {
		b := backend.NewConn(nc, res, server, s.srv.cfg.WriteTimeout)
		if err = during(ctx, b, func() error { return s.setUpReplica(b) }); err == nil {
			return b, route.None
		}
		b.Leave()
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

// setUpReplica makes the connection read-only, so that no hidden write succeeds: neither after a promotion, nor for an
// account that bypasses read_only.
func (s *session) setUpReplica(b *backend.Conn) error {
	if err := b.ReadWithin(s.srv.cfg.Dialer.Timeout); err != nil {
		return err
	}
	if err := s.begin(b); err != nil {
		return err
	}
	if err := s.adopt(b, backend.ModeFlags, s.start.flags); err != nil {
		return err
	}
	texts := slices.Concat(s.replicaSettings().texts, []string{setAutocommit(true), "SET SESSION TRANSACTION READ ONLY"})
	// The primary runs a read again that has waited in vain, because the table may be locked only here.
	texts = append(texts, "SET SESSION lock_wait_timeout=1")
	if b.MariaDB { // the cache can keep an old result after the position has passed a commit
		texts = append(texts, "SET SESSION query_cache_type=OFF")
	}
	if _, err := b.RunAll(texts); err != nil {
		return err
	}
	if (b.Status^s.status)&backend.SessionFlags != 0 {
		return fmt.Errorf("%w: the replica reads quotes otherwise than the primary", backend.ErrUnsupported)
	}
	return nil
}

// resumeOnPrimary completes a long answer whose replica was lost. The client gets the primary's answer from where the
// replica's ended, if both begin with the same bytes. Otherwise the session ends, as after the loss of any server.
func (s *session) resumeOnPrimary(ctx context.Context, x *exchange, hold *route.Hold) error {
	hold.Resume()
	x.read, s.state.lastRead = relayResultsTo(hold.Sink()), lastRead{}
	var b *backend.Conn
	err := s.awaitTruePrimary(ctx, x)
	if err == nil {
		b, err = s.admit(ctx, x)
	}
	if err == nil {
		err = s.perform(b, x)
	}
	if err = cmp.Or(err, hold.Resumed()); err != nil {
		return fmt.Errorf("resume a read on the primary: %v", err)
	}
	return s.concluded(b, x)
}

// killRead kills a read that is with a replica. It reports false if the session has none.
func (srv *Server) killRead(ctx context.Context, target *session, by User, login backend.Login, query bool) (found bool, _ error) {
	target.mu.Lock()
	r, own := target.reading, target.user.Name == by.Name
	if r == nil || r.conn == nil && !own {
		target.mu.Unlock()
		return false, nil
	}
	c := r.conn
	r.killed, r.spent = r.killed || own, true // only the server knows whether another user may
	target.mu.Unlock()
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
		target.end(stopKilled)
	}
	return true, nil
}

// abortRead closes the connection of a read on a replica. The caller holds mu.
func (s *session) abortRead() {
	if r := s.reading; r != nil && r.conn != nil {
		r.spent = true
		_ = r.conn.Net.Close()
	}
}

// watchRead aborts a long read whose replica has fallen silent, and tells the replica if the client has gone. A server
// finishes most such reads, so the session stays listed and keeps its connection, as in passOnHangUp. The caller holds mu.
func (s *session) watchRead() {
	r := s.reading
	if r == nil || r.conn == nil {
		return
	}
	switch r.sweeps++; {
	case r.sweeps > 1 && r.choice.Silent():
		s.abortRead()
	case !r.deserted && s.awaiting.Load() && link.Gone(s.client.Net):
		r.deserted, r.spent = true, true
		link.CloseWrite(r.conn.Net)
	}
}
