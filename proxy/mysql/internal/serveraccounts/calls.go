package serveraccounts

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/transport/accounts"
)

// maxRows bounds the accounts and grants of one name.
const maxRows = 200_000

// settings keep a server's defaults from leaving a snapshot open, or from refusing the procedures' joins.
const settings = "SET autocommit=1, sql_big_selects=1"

// listing is a server's answer about one name.
type listing struct {
	*accounts.List
	proxy accounts.Origin // as that server sees it
	asked time.Time
}

// Readable returns why a connection of a group's probe account cannot list accounts, or nil. It needs packet.CapMultiResults.
func Readable(b *backend.Conn, timeout time.Duration) error {
	if err := b.Exec(settings, timeout); err != nil {
		return err
	}
	_, err := readList(b, "")
	return err
}

func readList(b *backend.Conn, user string) (l listing, _ error) {
	l.asked = time.Now()
	rows, err := call(b, accounts.CallList(user))
	if err != nil {
		return l, err
	}
	l.List, err = accounts.Parse(rows)
	if err != nil {
		return l, packet.Errorf(packet.CodeUnknownError, packet.StateGeneral, "%v", err)
	}
	if seen, err := netip.ParseAddr(l.Caller); err == nil {
		l.proxy = accounts.Origin{Addr: seen.Unmap(), Nameless: true}
		return l, nil
	}
	local, err := netip.ParseAddrPort(b.Net.LocalAddr().String())
	l.proxy = accounts.Origin{Addr: local.Addr().Unmap(), Name: l.Caller}
	return l, err
}

// call runs a procedure that has one result. The connection stays usable after a *packet.Error.
func call(b *backend.Conn, text string) (rows [][]string, _ error) {
	defer b.Settle()
	if err := b.Write(packet.AppendQuery(nil, b.Caps, text)); err != nil {
		return nil, err
	}
	ends := 0 // of the columns, and of the rows
	for range maxRows {
		switch p, _, err := b.ReadPayload(packet.MaxLoginPacket); {
		case err != nil:
			return nil, err
		case len(p) == 0:
			return nil, packet.ErrMalformed
		case p[0] == packet.HeadERR:
			return nil, backend.ServerError(p)
		case p[0] == packet.HeadEOF:
			ends++
		case ends == 1:
			var row []string
			for _, value := range packet.SplitRow(p) {
				row = append(row, string(value))
			}
			rows = append(rows, row)
		case p[0] == packet.HeadOK:
			return rows, nil
		}
	}
	return nil, fmt.Errorf("%w: one name has over %d accounts and grants", backend.ErrUnsupported, maxRows)
}

// Lasting reports whether a server has refused a question for a cause that waiting does not mend.
func Lasting(err error) bool {
	const lockWaitTimeout = 1205
	e, said := errors.AsType[*packet.Error](err)
	if !said {
		return errors.Is(err, backend.ErrUnsupported)
	}
	switch e.Code {
	case packet.CodeConCount, packet.CodeServerShutdown, packet.CodeHostBlocked, packet.CodeConnectionKilled, packet.CodeQueryInterrupted, lockWaitTimeout:
		return false
	}
	return true
}

// lane is a connection that one caller at a time uses.
type lane struct {
	conn *backend.Conn // nil: not open
	used time.Time
}

// run calls work with the lane's connection. A switch closes idle connections, so a kept one that fails is replaced once.
func (l *lane) run(ctx context.Context, s *source, work func(*backend.Conn) error) (err error) {
	l.used = time.Now()
	if l.conn != nil {
		err = l.try(ctx, s.book.Timeout, work)
		if l.conn != nil || ctx.Err() != nil {
			return err
		}
	}
	l.conn, err = s.book.Dial(ctx, s.group, s.address, nil)
	if err != nil {
		return err
	}
	return l.try(ctx, s.book.Timeout, func(b *backend.Conn) error {
		if err := b.Exec(settings, s.book.Timeout); err != nil {
			return err
		}
		return work(b)
	})
}

// try closes the connection after any failure.
func (l *lane) try(ctx context.Context, timeout time.Duration, work func(*backend.Conn) error) error {
	b := l.conn
	stop := context.AfterFunc(ctx, func() { _ = b.Net.Close() }) // work then fails
	err := b.ReadWithin(timeout)
	if err == nil {
		err = work(b)
	}
	if !stop() || err != nil {
		l.close()
	}
	return err
}

func (l *lane) close() {
	if l.conn != nil {
		l.conn.Leave()
		l.conn = nil
	}
}

// passwordCheck asks a server whether a response fits an account's password.
type passwordCheck struct {
	account             *accounts.Account
	challenge, response []byte
}

// confirm tries the procedure without a key second, because a server has only that one until its agent has got the key.
func (s *source) confirm(b *backend.Conn, c passwordCheck) ([][]string, error) {
	const codeNoProcedure = 1305
	if key := s.book.Group(s.group).CheckKey; key != "" {
		rows, err := call(b, key.Call(c.account, c.challenge, c.response))
		if e, said := errors.AsType[*packet.Error](err); !said || e.Code != codeNoProcedure {
			return rows, err
		}
	}
	if c.account.Plugin == accounts.Native {
		return call(b, accounts.CallNative(c.account, c.challenge, c.response))
	}
	return call(b, accounts.CallSHA2(c.account, c.challenge, c.response))
}
