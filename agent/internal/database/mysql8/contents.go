package mysql8

import (
	"context"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// Contents describes the server, even an unsupported one.
func (s *Server) Contents(ctx context.Context) (core.Contents, error) {
	c, err := s.Session(ctx, s.Work)
	if err != nil {
		return core.Contents{}, err
	}
	defer c.Close()
	return c.Contents(ctx)
}
