package mysql

import (
	"context"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// ErrNotParked is returned by Park if the replica or its next source is behind. The replica keeps its source.
var ErrNotParked = core.ErrNotParked

// Park makes a replica receive from src, the candidate of a planned switch, with a stopped applier. The replica can then
// acknowledge the new primary's first commit, and Follow only starts the applier. It applies nothing of src before that.
//
// Park deletes the relay log only after both servers have applied all of it (R27). An error may leave both threads stopped.
func (s *Server) Park(ctx context.Context, src Source) (*Replication, error) {
	f, err := s.flavor(ctx)
	if err != nil {
		return nil, err
	}
	return f.Park(ctx, src)
}

// EndParking is for the guard of a parked replica whose agent has died. It reports whether the replica is still parked,
// and whether its source is writable. If both hold and now is set, it starts the applier.
func EndParking(ctx context.Context, s *Server, now bool) (parked, promoted bool, err error) {
	f, err := s.flavor(ctx)
	if err != nil {
		return false, false, err
	}
	return f.EndParking(ctx, now)
}
