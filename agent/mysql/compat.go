package mysql

import (
	"context"
	"time"

	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/transport/api"
)

// These functions are released. The agent itself calls internal/database, where they are described in full.

// LockHolders returns the sessions that others wait for, the one with the most waiters first.
func LockHolders(ctx context.Context, s *Server) ([]api.LockHolder, error) {
	return s.inner().Greeted().LockHolders(ctx)
}

// EndOrphans kills the sessions of proxies whose hosts have fallen silent.
func EndOrphans(ctx context.Context, s *Server) error { return s.inner().Greeted().EndOrphans(ctx) }

// EndLongBlockade kills the sessions of proxies that have held up a replica's applier for long.
func EndLongBlockade(ctx context.Context, s *Server, since time.Time) (time.Time, error) {
	return s.inner().Greeted().EndLongBlockade(ctx, since)
}

// FencePending reports whether the statement of SetReadOnly waits in the server for its lock.
func FencePending(ctx context.Context, s *Server) (bool, error) {
	return s.inner().Greeted().FencePending(ctx)
}

// EndWrites kills the sessions whose running writes block that statement.
func EndWrites(ctx context.Context, s *Server, lossless bool) error {
	return s.inner().Greeted().EndWrites(ctx, lossless)
}

// TendReceiver restarts a replica's receiver whose source has fallen silent. lock must exclude changes of the server's role.
func TendReceiver(ctx context.Context, s *Server, lock func(context.Context) (held context.Context, release func(), err error)) error {
	return s.inner().Greeted().TendReceiver(ctx, lock)
}

// EndReplacedDumps kills the former dump threads of replicas that have connected again, and counts them.
func EndReplacedDumps(ctx context.Context, s *Server) (int, error) {
	return s.shared().EndReplacedDumps(ctx)
}

// RoundTrip returns the measured round-trip time to the server at address, or 0. It does no I/O.
func RoundTrip(s *Server, address string) time.Duration { return s.shared().RoundTrip(address) }

// ForgetTLS drops the TLS settings that the server last replicated with. It refuses settings that are in use or configured.
func ForgetTLS(s *Server) error { return core.ForgetTLS(s.shared()) }

// IgnoreSource keeps the TLS settings of the server's source out of Config.TLSMemory, while that source is a donor's.
func IgnoreSource(s *Server, on bool) { s.shared().IgnoreSource(on) }
