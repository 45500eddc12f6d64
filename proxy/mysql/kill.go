package mysql

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/frontend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
	"github.com/zerokeeper/zero/transport/wait"
)

// The proxy's connection ids are 0x70000000 to 0x7fffffff. They stay below 2^31, because many
// connectors read ids as signed. A server counts from 1, so the range shows which kind of id a KILL
// names. Each proxy starts at a random id, and forwards unknown ids to the other proxies.
const (
	proxyIDs     = 0x7000_0000
	proxyIDCount = 1 << 28
)

func isProxyID(id uint64) bool { return id >= proxyIDs && id < proxyIDs+proxyIDCount }

// processKill serves COM_PROCESS_KILL.
func (s *session) processKill(ctx context.Context, cmd *frontend.Command) error {
	if len(cmd.Data) >= 5 {
		if id := binary.LittleEndian.Uint32(cmd.Data[1:5]); isProxyID(uint64(id)) {
			return s.kill(ctx, cmd, id, false)
		}
	}
	return s.exchange(ctx, newExchange(cmd, sqltext.InfoSession, answerOne))
}

// kill serves a KILL of a proxy connection id. It kills the target's server connection with the
// caller's privileges, and relays the server's answer. The proxy itself kills a target that is held
// or has no server connection. Such a target must belong to the same user.
func (s *session) kill(ctx context.Context, cmd *frontend.Command, id uint32, query bool) error {
	if id == s.client.ID { // as a server does when a connection kills itself
		e := packet.Errorf(packet.CodeQueryInterrupted, "70100", "Query execution was interrupted")
		if query {
			return s.reject(cmd, e)
		}
		return s.fatal(cmd, e)
	}
	if e := s.srv.killSession(ctx, s, id, query); e != nil {
		return s.reject(cmd, e)
	}
	return s.sendOK(cmd)
}

// killSession kills a session or its current statement on behalf of by. The session may be on
// another proxy.
func (srv *Server) killSession(ctx context.Context, by *session, id uint32, query bool) *packet.Error {
	if !by.user.pass.Certain() {
		return packet.Errorf(packet.CodeNotOwner, packet.StateGeneral, "KILL was not sent: the primary has not checked this login yet; log in again")
	}
	found, err := srv.killFor(ctx, by.user, by.loginParams(srv.account(by.user)), id, query)
	if elsewhere := srv.cfg.KillElsewhere; !found && elsewhere != nil {
		found, err = elsewhere(ctx, by.user.killName(), id, query)
	}
	switch {
	case err != nil:
		return killError(err)
	case !found:
		return packet.Errorf(packet.CodeNoSuchThread, packet.StateGeneral, "Unknown thread id: %d", id)
	}
	return nil
}

// KillFor kills a local session or its current statement for a user of another proxy. It returns a
// *MySQLError if the server refuses.
func (srv *Server) KillFor(ctx context.Context, user string, id uint32, query bool) (found bool, err error) {
	by, ok := srv.cfg.Directory.LookupUser(user)
	if !ok {
		return srv.killAsOwner(ctx, user, id, query)
	}
	if target := srv.session(id); target != nil {
		owner := target.owner()
		if g, _ := srv.cfg.Directory.LookupGroup(by.HostGroup); owner.Name == by.Name {
			by = owner // with its address and its key
		} else if g.ClientAddress {
			return true, packet.Errorf(packet.CodeNotOwner, packet.StateGeneral,
				"You are not owner of thread %d, and its proxy does not know your address: use the server's id, or zeroctl proxy sessions kill", id)
		}
	}
	return srv.killFor(ctx, by, srv.loginParams(srv.account(by)), id, query)
}

func (srv *Server) killFor(ctx context.Context, by User, login backend.Login, id uint32, query bool) (found bool, _ error) {
	target := srv.session(id)
	if target == nil {
		return false, nil
	}
	if by.pass != nil && target.owner().HostGroup != by.HostGroup { // another group may have an account of the same name
		return true, packet.Errorf(packet.CodeNotOwner, packet.StateGeneral, "You are not owner of thread %d", id)
	}
	if found, err := srv.killRead(ctx, target, by, login, query); found {
		return true, err
	}
	target.ctl.mu.Lock()
	owner := target.user.Name
	held := target.ctl.wait
	var address string
	var threadID uint32
	var mariaDB bool
	if b := target.ctl.backend; b != nil && held == nil {
		address, threadID, mariaDB = b.Primary.Address, b.ThreadID, b.MariaDB
		target.ctl.killing = target.ctl.killing || !query
		b.Private = true // the KILL must not reach the connection's next owner
	}
	if address == "" && owner == by.Name && query && held != nil {
		held(errQueryKilled)
	}
	target.ctl.mu.Unlock()

	if address != "" {
		e := srv.killThread(ctx, login, serverThread{address, threadID, mariaDB, &target.ctl.kills}, query)
		if e == errCommitting && !query && owner == by.Name {
			e = nil // the commit goes on waiting, and only the client's connection ends
		}
		if e != nil {
			if !query {
				target.ctl.mu.Lock()
				target.ctl.killing = false
				target.ctl.mu.Unlock()
			}
			return true, e
		}
	} else if owner != by.Name {
		return true, packet.Errorf(packet.CodeNotOwner, packet.StateGeneral, "You are not owner of thread %d", id)
	}
	if !query {
		target.ctl.end(stopKilled)
	}
	return true, nil
}

// serverThread is the server's side of a session.
type serverThread struct {
	address string
	id      uint32
	mariaDB bool
	kills   *killWatch
}

// killThread sends a KILL to a server on a connection of its own, unless the thread is committing.
func (srv *Server) killThread(ctx context.Context, p backend.Login, t serverThread, query bool) *packet.Error {
	p.Database, p.Attrs, p.Caps, p.Extended, p.ChangedTo = "", nil, 0, 0, nil
	nc, res, err := srv.cfg.Dialer.dial(ctx, t.address, p)
	if err != nil {
		return killError(err)
	}
	l := &backend.Conn{Link: link.Link{Net: nc, WriteTimeout: srv.cfg.WriteTimeout}, Caps: res.Caps, MariaDB: t.mariaDB}
	l.Primary.Address = t.address
	defer l.Close()
	if isProxyID(uint64(res.ThreadID)) {
		return packet.Errorf(packet.CodeUnknownError, packet.StateGeneral, "KILL was not sent: after %d connections to %s its ids are like "+
			"those of the proxy, and the id may be of either; use KILL on the server itself", res.ThreadID, t.address)
	}
	defer l.Quit()
	timeout := srv.cfg.Dialer.withDefaults().Timeout
	if p.Check != nil {
		batch := l.NewBatch()
		p.Check(batch, p)
		if err := batch.Run(timeout); err != nil {
			return killError(err)
		}
	}
	if _, err := awaitKillable(ctx, l, t.id, timeout); err != nil {
		return killError(err)
	}
	if err := l.ReadWithin(timeout); err != nil {
		return killError(err)
	}
	done, refused := t.kills.begin(), false
	defer func() { done(!refused) }()
	verb := "KILL "
	if query {
		verb = "KILL QUERY "
	}
	if err := l.Write(packet.AppendQuery(nil, res.Caps, fmt.Sprint(verb, t.id))); err != nil {
		return killError(err)
	}
	payload, _, err := l.ReadPayload(packet.MaxLoginPacket)
	if err != nil {
		return killError(err)
	}
	if len(payload) > 0 && payload[0] == packet.HeadERR {
		refused = true
		e, err := packet.ParseERR(payload)
		if err != nil {
			return killError(err)
		}
		return e
	}
	return nil
}

// repeatKill sends KILL QUERY for the session's own statement, at most killRepeats times, because a server forgets one that comes
// before the statement has begun. stop waits for the KILL that is underway, so that it cannot hit the next statement.
func (s *session) repeatKill(b *backend.Conn) (stop func()) {
	const killRepeats, pause = 10, time.Second
	login := s.loginParams(s.srv.account(s.user))
	thread := serverThread{address: b.Primary.Address, id: b.ThreadID, mariaDB: b.MariaDB, kills: &s.ctl.kills}
	running, ended := context.WithCancel(s.srv.ctx)
	var killer sync.WaitGroup
	killer.Go(func() {
		for range killRepeats {
			// Not with running: the server counts an abandoned login against max_connect_errors.
			if e := s.srv.killThread(s.srv.ctx, login, thread, true); e != nil {
				s.log.Debug("cannot repeat a KILL QUERY", "address", thread.address, "error", e)
			}
			if !wait.Sleep(running, pause) {
				return
			}
		}
	})
	return func() {
		ended()
		killer.Wait()
	}
}

func killError(err error) *packet.Error {
	var e *packet.Error
	if errors.As(err, &e) {
		return e
	}
	return packet.Errorf(packet.CodeUnknownError, packet.StateGeneral, "KILL could not be passed to the server: %v", err)
}
