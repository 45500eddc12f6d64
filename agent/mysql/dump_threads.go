package mysql

import "context"

// EndReplacedDumps kills the dump threads that keep their replicas' new connections waiting, and counts them.
func EndReplacedDumps(ctx context.Context, s *Server) (int, error) {
	return s.shared.EndReplacedDumps(ctx)
}
