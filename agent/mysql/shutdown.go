package mysql

import (
	"context"
	"errors"
	"fmt"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// ShuttingDown reports whether an error shows a server in its shutdown: the server says so, or has removed its socket.
func ShuttingDown(err error) bool { return core.ShuttingDown(err) }

// FenceAtShutdown waits for a MySQL server's shutdown, and then makes the server read-only. begun without an error means
// that the server commits nothing more, although its process may run for minutes. The wait holds four connections. It ends
// early when wanted returns false, or when a connection is lost. MariaDB is refused with [errors.ErrUnsupported].
func (s *Server) FenceAtShutdown(ctx context.Context, wanted func() bool) (begun bool, err error) {
	if s.Flavor() != MySQL {
		return false, fmt.Errorf("a fence in the shutdown of %s needs MySQL: %w", s.Address(), errors.ErrUnsupported)
	}
	if err := s.shared().Unclaimed(); err != nil {
		return false, err
	}
	return s.shared().FenceAtShutdown(ctx, wanted)
}

// EndIdleSessions kills the clients' sessions that have neither a statement nor a transaction. MySQL's shutdown would wait for them.
func (s *Server) EndIdleSessions(ctx context.Context) error { return s.shared().EndIdleSessions(ctx) }

// InterruptApplier stops a MariaDB replica's applier that does not catch up at once, and rolls its long transactions back, for
// which a shutdown would wait. It does nothing to MySQL.
func (s *Server) InterruptApplier(ctx context.Context) (busy bool, err error) {
	if s.Flavor() != MariaDB {
		return false, nil
	}
	return s.mariadb().InterruptApplier(ctx)
}
