package mysql

import (
	"context"

	"github.com/zerokeeper/zero/agent/mysql/internal/core"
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

// ForgetTLS drops the TLS settings that the server last replicated with. It refuses settings that are in use or configured.
func ForgetTLS(s *Server) error { return core.ForgetTLS(s.shared) }

// IgnoreSource keeps the TLS settings of the server's source out of Config.TLSMemory, while that source is a donor's.
func IgnoreSource(s *Server, on bool) { s.shared.IgnoreSource(on) }
