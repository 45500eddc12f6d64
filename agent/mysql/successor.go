package mysql

import "context"

// SuccessorState is [Server.SourceState] for a dead MySQL server that was the primary. It needs no answer of that server,
// and logs in to src with the remembered TLS settings.
func SuccessorState(ctx context.Context, s *Server, src Source) (string, error) {
	s.shared().AssumeNoSource()
	return s.mysql8().SourceState(ctx, src)
}
