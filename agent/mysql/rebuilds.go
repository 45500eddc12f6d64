package mysql

import (
	"context"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// ErrCloneDirectory means that a MySQL server cannot create the files of a copy in CloneDonor.Into.
var ErrCloneDirectory = core.ErrCloneDirectory

// CloseAlone makes a primary read-only although its commits may wait for an acknowledgement that no replica will send.
// Those commits complete, but all clients lose their connections first, and none gets an OK. Promote undoes CloseAlone.
func CloseAlone(ctx context.Context, s *Server) error {
	f, err := s.flavor(ctx)
	if err != nil {
		return err
	}
	return f.CloseAlone(ctx)
}
