package mysql

import "context"

// FencePending reports whether the statement of SetReadOnly waits in the server for its lock. New writes then queue behind it.
func FencePending(ctx context.Context, s *Server) (bool, error) { return s.greeted().FencePending(ctx) }
