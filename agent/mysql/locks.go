package mysql

import (
	"context"
	"time"

	"github.com/zerokeeper/zero/transport/api"
)

// LockHolders returns the sessions that others wait for, the one with the most waiters first. It reads the server's tables
// of locks only if a statement has waited for a second. Call it every few seconds: BlocksMS counts from the first call that
// saw a holder.
func LockHolders(ctx context.Context, s *Server) ([]api.LockHolder, error) {
	return s.greeted().LockHolders(ctx)
}

// EndOrphans kills and logs the sessions of proxies whose hosts have fallen silent: after 3 s those that block a live
// client, and after 40 s the others. Call it twice a second, in the server's network namespace.
func EndOrphans(ctx context.Context, s *Server) error { return s.greeted().EndOrphans(ctx) }

// EndLongBlockade kills the sessions of proxies that have held up a replica's applier for 30 s, or for 3 s while other clients wait
// too. Call it every second during lag, with its last result.
func EndLongBlockade(ctx context.Context, s *Server, since time.Time) (time.Time, error) {
	return s.greeted().EndLongBlockade(ctx, since)
}
