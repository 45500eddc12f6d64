package mysql

import (
	"context"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// The operations of this file are MySQL's. On MariaDB those that reach the server return ErrUnsupported.

// CloneDonor is the MySQL server that a clone copies.
type CloneDonor = core.CloneDonor

// CanClone returns an error that wraps ErrUnsupported if the server lacks the clone plugin or TLS.
func (s *Server) CanClone(ctx context.Context) error { return s.mysql8().CanClone(ctx) }

// PrepareDonor refuses a server whose copy could not follow the server's source. It waits up to 20 s for a replica to apply
// what earlier primaries wrote. It sets clone_donor_timeout_after_network_failure to 0.
func (s *Server) PrepareDonor(ctx context.Context) error {
	if err := s.CanClone(ctx); err != nil {
		return err
	}
	return s.mysql8().PrepareDonor(ctx)
}

// LoginDigest returns a salted digest of Config.User and its password. A clone replaces the recipient's accounts with the
// donor's, so both agents need the same digest.
func (s *Server) LoginDigest(salt string) (string, error) { return s.mysql8().LoginDigest(salt) }

// BeginClone stops replication, and marks the server's data as incomplete until EndClone. A marked server neither follows
// nor becomes the primary, and its next start gives it a new UUID. wasComplete is false if the mark existed.
func (s *Server) BeginClone(ctx context.Context) (wasComplete bool, err error) {
	return s.mysql8().BeginClone(ctx)
}

// CloneFrom runs CLONE INSTANCE, which deletes the server's data, copies the donor's, and ends the server.
// A nil error is no success, because the connection may end with the server: ask PluginStatus.
// With donor.Into, the server keeps its data, and a nil error means that the copy is complete.
func (s *Server) CloneFrom(ctx context.Context, donor CloneDonor) error {
	return s.mysql8().CloneFrom(ctx, donor)
}

// CloneInstance is CloneFrom for a donor outside the group, without a limit of the rate.
func (s *Server) CloneInstance(ctx context.Context, donor, user, password string) error {
	return s.CloneFrom(ctx, CloneDonor{Address: donor, User: user, Password: password})
}

// PluginStatus reads the state of the clone plugin.
func (s *Server) PluginStatus(ctx context.Context) (PluginStatus, error) {
	return s.mysql8().PluginStatus(ctx)
}

// GuardClone keeps writers from a server whose clone runs, as far as the clone's stage allows. Call it when that stage changes.
func (s *Server) GuardClone(ctx context.Context, of PluginStatus) error {
	return s.mysql8().GuardClone(ctx, of)
}

// KillClone interrupts the CLONE statement of a PluginStatus.
func (s *Server) KillClone(ctx context.Context, of PluginStatus) error {
	return s.mysql8().KillClone(ctx, of)
}

// EndClone follows each BeginClone. It removes the mark if the data is complete: it is the finished copy, or the clone has
// deleted nothing.
func (s *Server) EndClone(ctx context.Context, complete bool) error {
	return s.mysql8().EndClone(ctx, complete)
}

// SaveAccounts returns statements that create the agent's and the replication account again. The statements hold password hashes.
func (s *Server) SaveAccounts(ctx context.Context) (statements []string, err error) {
	return s.mysql8().SaveAccounts(ctx)
}

// RestoreAccounts runs the statements of SaveAccounts without the binary log, and turns super_read_only on.
func (s *Server) RestoreAccounts(ctx context.Context, statements []string) error {
	return s.mysql8().RestoreAccounts(ctx, statements)
}
