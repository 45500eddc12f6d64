package mysql

import (
	"context"
	"fmt"

	"github.com/zerokeeper/zero/transport/gtid"
)

// SetAdopter gives TakeBack its way to the primary on MySQL. adopt must lead to the primary's Adopt.
func (s *Server) SetAdopter(adopt func(context.Context, gtid.Set) error) {
	s.mysql8().SetAdopter(adopt)
}

// Adopt makes a MySQL primary commit an empty transaction for each GTID of a set that it lacks. It returns
// ErrFencedMeanwhile if the server is read-only or may does not hold, and ErrErrant for a GTID with the server's own UUID.
func (s *Server) Adopt(ctx context.Context, may Permit, set gtid.Set) error {
	f, err := s.flavor(ctx)
	if err != nil {
		return err
	}
	if f != s.mysql8() {
		return fmt.Errorf("%w: only MySQL adopts GTIDs, because MariaDB's replicas take them back", ErrUnsupported)
	}
	return s.mysql8().Adopt(ctx, may, set)
}

// WriteFirst makes a primary without any GTID log one transaction that changes no data. It returns ErrFencedMeanwhile if
// the server is read-only or may does not hold.
func WriteFirst(ctx context.Context, s *Server, may Permit) error {
	f, err := s.flavor(ctx)
	if err != nil {
		return err
	}
	return f.WriteFirst(ctx, may)
}
