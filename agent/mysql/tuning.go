package mysql

import (
	"context"

	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/transport/tuning"
)

// Reasons why Tuning has not changed a variable.
var (
	ErrNeedsRestart = core.ErrNeedsRestart
	ErrNotNow       = core.ErrNotNow
)

// Tuning reads and changes the variables that a host group may set.
type Tuning struct {
	Server *Server
	DBA    DBA // optional
}

// Variables reads them all.
func (t Tuning) Variables(ctx context.Context) (tuning.Variables, error) {
	return t.Server.shared().TuningVariables(ctx)
}

// TryTimeZone fails for a zone that the server does not know.
func (t Tuning) TryTimeZone(ctx context.Context, zone string) error {
	return t.Server.shared().TryTimeZone(ctx, zone)
}

// Set runs SET GLOBAL. Errors include ErrNeedsRestart and ErrNotNow.
func (t Tuning) Set(ctx context.Context, name, value string) error {
	return t.Server.shared().SetGlobal(ctx, name, value)
}

// SetAppliers is Set for the number of the applier's threads. It stops a running applier for a moment.
func (t Tuning) SetAppliers(ctx context.Context, name, value string) error {
	return t.Server.shared().SetAppliers(ctx, name, value)
}

// ResetPersist removes a value of MySQL's SET PERSIST, and leaves the running value.
func (t Tuning) ResetPersist(ctx context.Context, name string) error {
	return t.Server.shared().ResetPersist(ctx, core.DBA(t.DBA), name)
}
