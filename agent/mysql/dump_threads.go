package mysql

import "context"

// EndReplacedDumps kills the former dump threads of replicas that have connected again, and counts them.
func EndReplacedDumps(ctx context.Context, s *Server) (int, error) {
	return s.shared.EndReplacedDumps(ctx)
}
