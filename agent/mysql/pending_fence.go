package mysql

import "context"

// FencePending reports whether the statement of SetReadOnly waits in the server for its lock. New writes then queue behind it.
func FencePending(ctx context.Context, s *Server) (bool, error) { return s.greeted().FencePending(ctx) }

// EndWrites kills the sessions whose running writes block that statement. With lossless, it kills none if that might release
// another session's commit without an acknowledgement (R22).
func EndWrites(ctx context.Context, s *Server, lossless bool) error {
	return s.greeted().EndWrites(ctx, lossless)
}
