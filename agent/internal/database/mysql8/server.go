package mysql8

import (
	"context"
	"sync/atomic"

	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/transport/gtid"
)

// Server runs the operations on MySQL.
type Server struct {
	*core.Server
	*core.Roles

	adopter atomic.Pointer[func(context.Context, gtid.Set) error]

	filters atomic.Pointer[map[string]string] // of the binary log, as last seen

	passed passed
}

// New does no I/O.
func New(shared *core.Server) *Server {
	s := &Server{Server: shared}
	s.Roles = core.NewRoles(shared, steps{s}, statements)
	return s
}

// Dialect is MySQL's core.Dialect.
type Dialect struct{}
