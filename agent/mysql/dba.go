package mysql

import (
	"context"

	"github.com/zerokeeper/zero/agent/mysql/internal/core"
	"github.com/zerokeeper/zero/transport/api"
)

// DBA is an administrator's account, with which an agent manages the applications' accounts.
type DBA struct {
	User     string
	Password func() (string, error) // may return "", as for a login by the socket's user
}

// Apply carries out a request, and returns the hosts of the user's accounts before it. Without an action it only reads.
// A change returns ErrFencedMeanwhile if the server is read-only or may does not hold.
func (d DBA) Apply(ctx context.Context, s *Server, may Permit, r api.AccountRequest) ([]string, error) {
	return core.DBA(d).Apply(ctx, s.shared, may, r)
}
