package mysql8

import (
	"context"
	"fmt"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// PositionAtStart is MariaDB's. SetAtStart takes its place.
func (s *Server) PositionAtStart(context.Context) (core.GTIDPos, error) {
	return nil, fmt.Errorf("%w: a GTIDPos cannot hold a MySQL set: use SetAtStart", core.ErrUnsupported)
}

// SkipSequence is MariaDB's.
func (s *Server) SkipSequence(context.Context, core.GTIDPos) error {
	return fmt.Errorf("%w: MySQL takes the lowest free number for a GTID, and cannot leave a gap", core.ErrUnsupported)
}
