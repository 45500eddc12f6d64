package mysql

import (
	"context"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// ErrChannelStopping means that replication from a standby's source still works on a transaction, or waits for its acknowledgement.
var ErrChannelStopping = core.ErrChannelStopping

// Standby drives a server as the primary of a host group that does not write (R49). Such a primary replicates from the group's
// source on a named channel. Fence and SetReadOnly stop that channel, and Promote and Follow remove it.
type Standby struct{ s *Server }

// ChannelLogin is how a standby's primary logs in to its source.
type ChannelLogin core.ChannelLogin

// StandbyOf does no I/O.
func StandbyOf(s *Server) Standby { return Standby{s} }

// Lead is Promote, except that the server is read-only and State.Following afterwards. It never calls the source.
func (b Standby) Lead(ctx context.Context, may Permit) (Promoted, error) {
	f, err := b.s.flavor(ctx)
	if err != nil {
		return Promoted{}, err
	}
	return f.Lead(ctx, may)
}

// StartChannel starts replication from an address, and does not wait for the connection. The channel keeps its
// present address while it has unapplied transactions. After a fence the error is ErrFencedMeanwhile.
func (b Standby) StartChannel(ctx context.Context, may Permit, src ChannelLogin, address string) error {
	return b.s.inner().Greeted().StartChannel(ctx, may, core.ChannelLogin(src), address)
}

// ApplyBacklog makes a channel that does not receive apply its relay log, and reports whether any of that is left. After a fence
// or a restart of MariaDB, StartChannel would delete that log.
func (b Standby) ApplyBacklog(ctx context.Context, may Permit) (left bool, err error) {
	return b.s.inner().Greeted().ApplyBacklog(ctx, may)
}

// HoldChannel stops the channel's receiver, and keeps the relay log.
func (b Standby) HoldChannel(ctx context.Context) error {
	return b.s.inner().Greeted().HoldChannel(ctx)
}

// DropChannel removes the channel with its relay log and its password.
func (b Standby) DropChannel(ctx context.Context) error {
	return b.s.inner().Greeted().DropChannel(ctx)
}
