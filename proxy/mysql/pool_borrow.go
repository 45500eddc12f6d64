package mysql

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/internal/pool"
	"github.com/zerokeeper/zero/proxy/mysql/internal/state"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// borrower is a session's side of the pool. It takes a connection (this file), and decides when that may go back
// (pool_return.go).
type borrower struct {
	srv   *Server
	ctl   *control
	state *state.State

	group  *groupPools // nil until the session first borrows
	recall func()      // wakes the idle session; kept here so that a query does not allocate it

	kept            *backend.Conn // unused since the session saved its state; see pool_keep.go
	optionSetOn     *backend.Conn // the connection on which the client has run COM_SET_OPTION
	idReadOn        *backend.Conn // the connection whose CONNECTION_ID() the client has read
	giveBackFailure state.Pin     // why giveBack has failed; valid until the next answer
	wrote           bool          // the session has written since it borrowed the connection

	readsCounts bool // some session of the user has read a value that cannot follow a session, as in SELECT ROW_COUNT()+1
	counting    bool // the latest query had SQL_CALC_FOUND_ROWS, so FOUND_ROWS() probably follows
	grace       grace
}

// borrowRequest describes the connection that a session needs.
type borrowRequest struct {
	group  *Group
	server gate.Primary
	user   *User
	params func(User) backend.Login // the session's login with one of the user's passwords
	wait   time.Duration            // for a full pool
	most   int                      // if above 0, do not wait, and fail if this many connections are taken
}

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

// borrow takes a connection from a server's pool. The connection is as after a new login of the session.
func (br *borrower) borrow(ctx context.Context, r borrowRequest) (*backend.Conn, error) {
	p, login := br.srv.poolOf(*r.group, r.server.Address), r.params(br.srv.account(*r.user))
	br.joinGroup(p, r, keyOf(r.server, login), login)
	began, patience := time.Now(), br.srv.cfg.Dialer.Timeout
	for pause := retryMin; ; pause = retryPauses.After(pause) {
		b, err := br.tryBorrow(ctx, p, r, login)
		// A server counts a closed connection until its thread has ended.
		if at := p.yielded.Load(); !atServerLimit(err) || r.most > 0 || at == nil || time.Since(*at) > patience || time.Since(began) > patience {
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
func (br *borrower) tryBorrow(ctx context.Context, p *connPool, r borrowRequest, login backend.Login) (*backend.Conn, error) {
	key := keyOf(r.server, login)
	slot, err := br.takeSlot(ctx, p, r, key)
	if err != nil {
		return nil, err
	}
	if b := slot.Conn; b != nil {
		b.Slot, b.Unused, slot.Conn = slot, false, nil
		err := errServerGone
		if link.Quiet(b.Net) && !b.Severed(r.group.Gate) {
			track := b.Tracks() && !br.state.SetsTrackers()
			check := func(batch *backend.Batch) { br.srv.checkLogin(batch, login) }
			err = r.user.pass.Before(ctx, r.server.Address)
			if err == nil {
				err = during(ctx, b, func() error { return b.Renew(login, track, check, br.srv.cfg.Dialer.Timeout) })
			}
		}
		if err == nil {
			return b, nil
		}
		br.srv.cfg.Logger.Debug("cannot reuse a connection", "address", r.server.Address, "error", err)
		b.Slot = nil
		b.Close()
		p.yielded.Store(new(time.Now()))
		if _, refused := errors.AsType[*packet.Error](err); refused && !unknownDatabase(err) {
			p.Drop(func(k any, _ *backend.Conn) bool { return k == key }) // MariaDB delays each such refusal by a second
		}
	}
	// A new login also gets the server's own answer to a refused account.
	release, err := br.srv.dialSlot(ctx, r.server.Address, r.wait)
	if err != nil {
		slot.Free()
		return nil, err
	}
	defer release()
	b, err := br.srv.openInto(ctx, slot, r.server, *r.user, r.params)
	if e, _ := errors.AsType[*packet.Error](err); atServerLimit(err) {
		if p.RecallKept() { // the next try finds them idle
			p.yielded.Store(new(time.Now()))
		}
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

// takeSlot waits for a slot, unless r.most is above 0. A statement whose client has gone meanwhile does not run.
func (br *borrower) takeSlot(ctx context.Context, p *connPool, r borrowRequest, key poolKey) (*backend.Slot, error) {
	if r.most > 0 {
		if slot := p.TryGet(key, r.most); slot != nil {
			return slot, nil
		}
		return nil, errNoRoom
	}
	if br.ctl.wait == nil {
		waiting, done, err := br.ctl.beginWait(ctx)
		if err != nil {
			return nil, err
		}
		defer done()
		ctx = waiting
	}
	slot, err := p.Get(ctx, key, r.wait)
	switch {
	case err != nil && br.state.FlagsTold() || errors.Is(err, errStopped):
		return nil, err
	case errors.Is(err, pool.ErrQueueFull):
		return nil, fmt.Errorf("%w: %w", err, errPoolFull(*r.group, err))
	case err != nil: // a login goes on without a connection, because it may have come to send a KILL
		return nil, fmt.Errorf("wait for a connection of the pool: %w", err)
	case br.state.FlagsTold() && link.Gone(br.ctl.client.Net):
		if slot.Conn != nil {
			slot.Put(key, slot.Conn)
		} else {
			slot.Free()
		}
		return nil, errClientGone
	}
	return slot, nil
}

// joinGroup shares what the sessions of a host group learn from each other. Connections of init_conn are opened with the
// options of the latest client, so the first client closes those that were opened with guessed options.
func (br *borrower) joinGroup(p *connPool, r borrowRequest, key poolKey, login backend.Login) {
	if br.group == nil {
		br.group = br.srv.pools.of(r.group.Name)
	}
	_, br.readsCounts = br.group.readsCounts.Load(r.user.Name)
	if r.group.Pool.Init > 0 && br.group.latest.Swap(&warmLogin{*r.user, login}) == nil {
		p.Drop(func(k any, b *backend.Conn) bool { return b.Unused && k != key })
	}
}
