package mysql

import (
	"context"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
)

// After a second without a command, a session saves its state as if it gave its pooled connection back. It then keeps the
// connection until another client needs one, so that its next read costs no login. Neither a switch nor the loss of that
// connection concerns the session any more.

// useUnchecked lets a command go to a kept connection at once, if it can be sent again should that connection be dead.
func (br *borrower) useUnchecked(x *exchange) {
	if br.kept != nil && br.ctl.ticket == nil && x.repeatable() {
		br.kept = nil
	}
}

// answers pings a connection that is still kept. A host may have vanished without closing it, and a write would then end in
// "outcome unknown". After false the caller closes b.
func (br *borrower) answers(ctx context.Context, b *backend.Conn) bool {
	if b != br.kept {
		return true
	}
	br.kept = nil
	err := during(ctx, b, func() error {
		if err := b.ReadWithin(br.srv.cfg.Dialer.Timeout); err != nil {
			return err
		}
		_, _, err := b.Ping()
		return err
	})
	if err != nil {
		br.srv.cfg.Logger.Debug("cannot reuse a connection", "address", b.Primary.Address, "error", err)
	}
	return err == nil
}
