package mysql

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/internal/pool"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// errNoRoom: a pool has no connection for a session that must not wait.
var errNoRoom = errors.New("the pool has no room")

// serverLimits are ER_CON_COUNT_ERROR, ER_TOO_MANY_USER_CONNECTIONS and ER_USER_LIMIT_REACHED.
var serverLimits = []uint16{packet.CodeConCount, packet.CodeTooManyUserConns, 1226}

// poolFull reports whether a pool has refused a session.
func poolFull(err error) bool {
	return errors.Is(err, pool.ErrQueueFull) || errors.Is(err, pool.ErrTimeout)
}

func errPoolFull(group Group, why error) *packet.Error {
	return packet.Errorf(packet.CodeConCount, "08004",
		"Too many connections: the %d of host group [%s] (max_conn) are in use, and %v; nothing was executed, try again", group.Pool.Max, group.Name, why)
}

// borrow takes a connection from a server's pool, as after a login of the session. With most above 0 it does not wait,
// and fails if that many connections are taken.
func (s *session) borrow(ctx context.Context, server gate.Primary, most int) (*backend.Conn, error) {
	p, login := s.srv.poolOf(s.group, server.Address), s.loginParams(s.srv.account(s.user))
	s.noteModel(p, keyOf(server, login), login)
	began, patience := time.Now(), s.srv.cfg.Dialer.Timeout
	for pause := retryMin; ; pause = min(2*pause, retryMax) {
		b, err := s.tryBorrow(ctx, p, server, login, most)
		// A server counts a closed connection until its thread has ended.
		if at := p.yielded.Load(); !atServerLimit(err) || most > 0 || at == nil || time.Since(*at) > patience || time.Since(began) > patience {
			return b, err
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return nil, err
		}
	}
}

// atServerLimit reports whether a server has refused a login for the number of connections.
func atServerLimit(err error) bool {
	e, ok := errors.AsType[*packet.Error](err)
	return ok && slices.Contains(serverLimits, e.Code) && !poolFull(err)
}

// tryBorrow is one try of borrow. At a server's limit it closes the idle connections that count against that limit.
func (s *session) tryBorrow(ctx context.Context, p *connPool, server gate.Primary, login backend.Login, most int) (*backend.Conn, error) {
	key := keyOf(server, login)
	slot, err := s.takeSlot(ctx, p, key, most)
	if err != nil {
		return nil, err
	}
	if b := slot.Conn; b != nil {
		b.Slot, b.Unused, slot.Conn = slot, false, nil
		err := errServerGone
		if link.Quiet(b.Net) && !b.Severed(s.group.Gate) {
			err = during(ctx, b, func() error { return b.Renew(login, b.Tracks() && !s.state.setsTrackers(), s.srv.cfg.Dialer.Timeout) })
		}
		if b.Renewed = err == nil; b.Renewed {
			return b, nil
		}
		s.log.Debug("cannot reuse a connection", "address", server.Address, "error", err)
		b.Slot = nil
		b.Close()
		p.yielded.Store(new(time.Now()))
		if _, refused := errors.AsType[*packet.Error](err); refused && !unknownDatabase(err) {
			p.Drop(func(k any, _ *backend.Conn) bool { return k == key }) // MariaDB delays each such refusal by a second
		}
	}
	// A new login also gets the server's own answer to a refused account.
	release, err := s.srv.dialSlot(ctx, server.Address, s.backendWait())
	if err != nil {
		slot.Free()
		return nil, err
	}
	defer release()
	b, err := s.srv.openInto(ctx, slot, server, s.user, s.loginParams)
	if e, _ := errors.AsType[*packet.Error](err); atServerLimit(err) {
		p.Drop(func(k any, _ *backend.Conn) bool {
			counts := e.Code == packet.CodeConCount || k.(poolKey).user == key.user
			if counts {
				p.yielded.Store(new(time.Now()))
			}
			return counts
		})
	}
	return b, err
}

// unknownDatabase reports ER_DBACCESS_DENIED_ERROR and ER_BAD_DB_ERROR.
func unknownDatabase(err error) bool {
	e, ok := errors.AsType[*packet.Error](err)
	return ok && (e.Code == 1044 || e.Code == 1049)
}

// takeSlot waits for a slot, unless most is above 0. A statement whose client has gone meanwhile does not run.
func (s *session) takeSlot(ctx context.Context, p *connPool, key poolKey, most int) (*backend.Slot, error) {
	if most > 0 {
		if slot := p.TryGet(key, most); slot != nil {
			return slot, nil
		}
		return nil, errNoRoom
	}
	if s.wait == nil {
		waiting, done, err := s.waiting(ctx)
		if err != nil {
			return nil, err
		}
		defer done()
		ctx = waiting
	}
	slot, err := p.Get(ctx, key, s.backendWait())
	switch {
	case err != nil && s.start.told || errors.Is(err, errStopped):
		return nil, err
	case errors.Is(err, pool.ErrQueueFull):
		return nil, fmt.Errorf("%w: %w", err, errPoolFull(s.group, err))
	case err != nil: // a login goes on without a connection, because it may have come to send a KILL
		return nil, fmt.Errorf("wait for a connection of the pool: %w", err)
	case s.start.told && link.Gone(s.client.Net):
		if slot.Conn != nil {
			slot.Put(key, slot.Conn)
		} else {
			slot.Free()
		}
		return nil, errClientGone
	}
	return slot, nil
}

// noteModel makes the connections of init_conn like this session's. The first client replaces those that were guessed.
func (s *session) noteModel(p *connPool, key poolKey, login backend.Login) {
	if s.pooling.group == nil {
		s.pooling.group = s.srv.pools.of(s.group.Name)
	}
	_, s.pooling.careful = s.pooling.group.careful.Load(s.user.Name)
	if s.group.Pool.Init > 0 && s.pooling.group.model.Swap(&model{s.user, login}) == nil {
		p.Drop(func(k any, b *backend.Conn) bool { return b.Unused && k != key })
	}
}

// setsTrackers reports whether a replay sets one of the server's trackers.
func (s *sessionState) setsTrackers() bool {
	for key := range s.records {
		if strings.HasPrefix(key, "session_track_") {
			return true
		}
	}
	return false
}

// handBack ends the session's use of a connection that no other goroutine can find any more. The connection goes to its
// pool if it has one, and is closed otherwise.
func (s *session) handBack(b *backend.Conn) {
	slot := b.Slot
	// MariaDB hands a prepared XA transaction to other sessions only when its connection closes. After a reset its locks stay.
	mayBePrepared := s.state.xa || s.state.unseen != "" && s.inTransaction()
	if slot == nil || mayBePrepared || b.Busy || b.Private || b.Deserted || len(b.Unread()) > 0 {
		b.Leave()
		return
	}
	// The next owner's login clears everything. A reset frees at once what others may wait for.
	holds := s.pooling.wrote || s.inTransaction() || len(b.Stmts) > 0 || s.state.countPrepared() > 0 || s.unmovable() != ""
	if group, _ := s.srv.cfg.Directory.LookupGroup(s.group.Name); !reusable(group, b) || holds && b.Reset(s.srv.cfg.Dialer.Timeout) != nil {
		b.Leave()
		return
	}
	key := slot.Key().(poolKey)
	if b == s.pooling.optioned {
		key.caps = s.caps &^ unkeyedCaps
	}
	b.PassTo(nil)
	b.Settle()
	b.Slot, b.Stmts, s.pooling.optioned = nil, nil, nil
	slot.Put(key, b)
}
