package mysql

import (
	"context"

	"github.com/zerokeeper/zero/agent/internal/atrest"
	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// KeyFinder returns a function that asks the server where it keeps its encryption keys. Each call has a deadline.
func KeyFinder(ctx context.Context, s *Server) atrest.Finder {
	return func() (atrest.Source, error) { return core.KeysOf(ctx, s.shared()) }
}
