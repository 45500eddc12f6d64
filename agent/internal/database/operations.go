package database

import (
	"context"
	"time"

	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/transport/api"
)

// Operations is every operation whose SQL differs between MariaDB and MySQL. The released ones are documented at mysql.Server.
type Operations interface {
	inspector
	fencer
	follower
	acknowledger
	repairer
	examiner
	accountTester
	copier
	standby
}

// standby leads a group that does not write.
type standby interface {
	Lead(ctx context.Context, may core.Permit) (core.Promoted, error)
	StartChannel(ctx context.Context, may core.Permit, src core.ChannelLogin, address string) error
	ApplyBacklog(ctx context.Context, may core.Permit) (left bool, err error)
	HoldChannel(ctx context.Context) error
	DropChannel(ctx context.Context) error
}

// inspector reads the state.
type inspector interface {
	State(ctx context.Context) (core.State, error)
	Binlog(ctx context.Context, role core.Role) (core.Binlog, error)
	Readers(ctx context.Context) (core.Readers, error)
	Absent(ctx context.Context, id, host string, cut bool) (upTo string, absent bool, err error)
	Backlog(ctx context.Context) (api.Backlog, error)
	Activity(ctx context.Context) (core.Activity, error)
	ClientView(ctx context.Context) (api.ClientView, error)
	Filters(ctx context.Context) (map[string]string, error)
}

// fencer takes and gives write access.
type fencer interface {
	Fence(ctx context.Context, o core.FenceOptions) (core.FenceResult, error)
	SetReadOnly(ctx context.Context) error
	Promote(ctx context.Context, may core.Permit) (core.Promoted, error)
	WriteFirst(ctx context.Context, may core.Permit) error
	WriteFirstFenced(ctx context.Context) error
	Unfence(ctx context.Context, may core.Permit) error
	StandBy(ctx context.Context) error
	Rotate(ctx context.Context, limit uint64) error
	Bypass(ctx context.Context) ([]string, error)
	WakeEvents(ctx context.Context, may core.Permit, names []string) (woken []string, err error)
	InheritScheduler(ctx context.Context, may core.Permit, stopped bool) error
}

// follower receives, drains, follows and waits.
type follower interface {
	StopReceiving(ctx context.Context) (core.Received, error)
	Resume(ctx context.Context) error
	Drain(ctx context.Context, timeout time.Duration) (core.Received, error)
	Follow(ctx context.Context, src core.Source) (core.Following, error)
	// LockHolders returns the sessions that others wait for, the one with the most waiters first. It reads the server's tables
	// of locks only if a statement has waited for a second. Call it every few seconds: BlocksMS counts from the first call that
	// saw a holder.
	LockHolders(ctx context.Context) ([]api.LockHolder, error)
	// EndOrphans kills and logs the sessions of proxies whose hosts have fallen silent: after 3 s those that block a live
	// client, and after 40 s the others. Call it twice a second, in the server's network namespace.
	EndOrphans(ctx context.Context) error
	// EndLongBlockade kills the sessions of proxies that have held up a replica's applier for 30 s, or for 3 s while other clients wait
	// too. Call it every second during lag, with its last result.
	EndLongBlockade(ctx context.Context, since time.Time) (time.Time, error)
	// TendReceiver raises a replica's net timeout while its silent source answers logins, as during a search for a GTID, and restores
	// it afterwards. If the source answers nothing and the receiver still waits, it restarts the receiver under the role lock.
	// Call it several times a second, from one goroutine. It does no I/O while State sees the receiver advance.
	// On MariaDB it also deletes a kept relay log that is no longer needed (see Config.KeptRelayLog).
	TendReceiver(ctx context.Context, may core.Turn) error
	// EndWrites kills the sessions whose running writes block the statement of SetReadOnly. With lossless, it kills none if that
	// might release another session's commit without an acknowledgement (R22).
	EndWrites(ctx context.Context, lossless bool) error
	// FencePending reports whether the statement of SetReadOnly waits in the server for its lock. New writes then queue behind it.
	FencePending(ctx context.Context) (bool, error)
	EndParking(ctx context.Context, now bool) (parked, promoted bool, err error)
	Park(ctx context.Context, src core.Source) (*core.Replication, error)
	WaitPosition(ctx context.Context, gtid string, timeout time.Duration) error
	Supply(ctx context.Context, timeout time.Duration) (core.Received, error)
	CatchUp(ctx context.Context, req core.CatchUpRequest) (core.Received, error)
	SetDelay(ctx context.Context, seconds int64) error
	Unblock(ctx context.Context) (stop func())
}

// acknowledger drives semi-sync.
type acknowledger interface {
	SemiSyncSource(ctx context.Context, on bool) error
	SemiSyncReplica(ctx context.Context, on bool) error
	ReleaseApplier(ctx context.Context) error
	AcknowledgeReceived(ctx context.Context, may core.Turn) (core.Acknowledged, error)
}

// repairer handles errant transactions and restarts.
type repairer interface {
	SourceState(ctx context.Context, src core.Source) (string, error)
	SaveErrant(ctx context.Context, sourceState, dir string) (path string, err error)
	TakeBack(ctx context.Context, sourceState string) error
	Crashed(ctx context.Context) (bool, error)
	LastRecovery(ctx context.Context) (int64, error)
	PositionAtStart(ctx context.Context) (core.GTIDPos, error)
	SkipSequence(ctx context.Context, past core.GTIDPos) error
}

// examiner judges whether a server can take a role.
type examiner interface {
	Preflight(ctx context.Context, o core.PreflightOptions) ([]core.Finding, error)
	Readiness(ctx context.Context, variables []string) (core.Readiness, error)
	LogsAfter(ctx context.Context) (core.GTIDPos, error)
}

// accountTester tries the accounts.
type accountTester interface {
	TryAgent(ctx context.Context) (core.Access, error)
	TryBackup(ctx context.Context, user string, password func() (string, error)) (core.Access, error)
	TrySource(ctx context.Context, src core.Source) (core.Access, error)
}

// copier serves clones, backups and rewinds.
type copier interface {
	Contents(ctx context.Context) (core.Contents, error)
	Unacknowledged(ctx context.Context) (bool, error)
	CloseAlone(ctx context.Context) error
	ContinueAt(ctx context.Context, position, donorState string) error
	Provenance(ctx context.Context) (core.Provenance, error)
	LoggedAt(ctx context.Context, file string, offset uint64) (core.GTIDPos, error)
	DataSettings(ctx context.Context) (core.DataSettings, error)
	TemporaryTables(ctx context.Context) (core.TemporaryTables, error)
	RewindAccounts(ctx context.Context, users ...string) (string, error)
	CanStopEvents(ctx context.Context) error
	Events(ctx context.Context) (map[string]string, error)
	BeginHistory(ctx context.Context, h core.NewHistory) (position string, notes []string, err error)
	CanBeginHistory(ctx context.Context) error
}
