package mysql

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/sqltext"
)

var (
	// errHeldMeanwhile: the gate was held during a connection attempt.
	errHeldMeanwhile = errors.New("the host group was held meanwhile")
	// errNamedMeanwhile: the primary changed during a connection attempt.
	errNamedMeanwhile = errors.New("the host group has another primary meanwhile")
)

// whileNamed returns a context for connecting to primary. The context ends when the gate neither names
// nor expects that primary or, with mustBeOpen, when the gate is held and lets nothing through.
// A dead host never answers, and waiting for it would delay the move. The caller must call stop afterwards.
func (s *session) whileNamed(ctx context.Context, primary gate.Primary, mustBeOpen bool) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	g := s.group.Gate
	var watch sync.WaitGroup
	watch.Go(func() {
		for {
			changed := g.Changed()
			upcoming, _ := g.Upcoming()
			switch now, open, known := g.Current(); {
			case mustBeOpen && !open && !g.Passing():
				cancel(errHeldMeanwhile)
				return
			case known && !now.Same(primary) && !upcoming.Same(primary):
				cancel(errNamedMeanwhile)
				return
			}
			select {
			case <-changed:
			case <-ctx.Done():
				return
			}
		}
	})
	return ctx, func() {
		cancel(nil)
		watch.Wait()
	}
}

// connectionWhile calls connection under whileNamed. An unsent command must not keep a switch, or
// its own client, waiting for a dead server.
func (s *session) connectionWhile(ctx context.Context, primary gate.Primary, mustBeOpen bool) (*backend.Conn, error) {
	if b := s.backend; b != nil && s.next == nil && b.Primary.Same(primary) && link.Quiet(b.Net) {
		return b, nil
	}
	if mustBeOpen {
		waiting, done, err := s.waiting(ctx)
		if err != nil {
			return nil, err
		}
		defer done()
		ctx = waiting
	}
	ctx, stop := s.whileNamed(ctx, primary, mustBeOpen)
	defer stop()
	b, err := s.connection(ctx, primary)
	if why := context.Cause(ctx); err != nil && why != nil {
		err = fmt.Errorf("%w: %w", why, err)
	}
	return b, err
}

// freshAnswer is shorter than any wait_timeout.
const freshAnswer = 100 * time.Millisecond

// needsNoPeek reports whether a command may use the session's connection without a look for the server's farewell. A
// plain read that meets a dead connection is retried, which ends like the look, and saves a system call for each query.
func (s *session) needsNoPeek(x *exchange, primary gate.Primary) bool {
	b := s.backend
	if b == nil || s.next != nil || s.ticket != nil || !b.Primary.Same(primary) || x.info.Class != sqltext.ClassRead || x.tries > 0 || !x.repeatable() {
		return false
	}
	now := time.Now() // the lease's clock takes a system call
	fresh := now.Sub(b.Asked) < freshAnswer
	b.Asked = now
	return fresh && x.info.Variables == nil && x.info.Reads == 0 && (x.stmt == nil || b.Stmt(x.stmt.id) != nil)
}

// restoreWhile calls restore and aborts it when ctx ends.
func (s *session) restoreWhile(ctx context.Context, b *backend.Conn) error {
	stop := context.AfterFunc(ctx, func() { _ = b.Net.SetDeadline(past) })
	err := s.restore(b)
	if !stop() && err == nil {
		err = context.Cause(ctx)
	}
	return err
}
