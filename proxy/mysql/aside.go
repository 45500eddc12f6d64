package mysql

import (
	"context"
	"time"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/reserve"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// aside runs work on a new connection of a user, which has no session's settings or transaction. The end of ctx closes that
// connection. wait bounds the time in the server's dial queue, and the wait for a full server.
func (srv *Server) aside(ctx context.Context, server gate.Primary, user User, wait time.Duration, work func(*backend.Conn) error) error {
	var b *backend.Conn
	err := reserve.Retry(ctx, wait, func() error {
		release, err := srv.dialSlot(ctx, server.Address, wait)
		if err != nil {
			return err
		}
		defer release()
		b, err = srv.openAs(ctx, server, user, reserve.Commit, func(u User) backend.Login {
			p := srv.loginParams(u)
			p.Caps |= packet.CapMultiResults
			return p
		})
		return err
	})
	if err != nil {
		return err
	}
	defer srv.reserveOf(user.HostGroup, server.Address).Left()
	defer b.Leave()
	defer context.AfterFunc(ctx, func() { _ = b.Net.Close() })()
	if err := b.ReadWithin(srv.cfg.ReadTimeout); err != nil {
		return err
	}
	return work(b)
}
