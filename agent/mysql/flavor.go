package mysql

import (
	"context"
	"database/sql"
	"time"

	"github.com/zerokeeper/zero/agent/mysql/internal/core"
	"github.com/zerokeeper/zero/transport/api"
)

// flavor is every operation whose SQL differs between MariaDB and MySQL. Server documents them.
type flavor interface {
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
	Lead(ctx context.Context, may Permit) (Promoted, error)
	StartChannel(ctx context.Context, may Permit, src core.ChannelLogin, address string) error
	ApplyBacklog(ctx context.Context, may Permit) (left bool, err error)
	HoldChannel(ctx context.Context) error
	DropChannel(ctx context.Context) error
}

// inspector reads the state.
type inspector interface {
	State(ctx context.Context) (State, error)
	Binlog(ctx context.Context, role Role) (Binlog, error)
	Readers(ctx context.Context) (Readers, error)
	Absent(ctx context.Context, id, host string, cut bool) (upTo string, absent bool, err error)
	Backlog(ctx context.Context) (api.Backlog, error)
	Activity(ctx context.Context) (Activity, error)
	ClientView(ctx context.Context) (api.ClientView, error)
	Filters(ctx context.Context) (map[string]string, error)
}

// fencer takes and gives write access.
type fencer interface {
	Fence(ctx context.Context, o FenceOptions) (FenceResult, error)
	SetReadOnly(ctx context.Context) error
	Promote(ctx context.Context, may Permit) (Promoted, error)
	WriteFirst(ctx context.Context, may Permit) error
	WriteFirstFenced(ctx context.Context) error
	Unfence(ctx context.Context, may Permit) error
	StandBy(ctx context.Context) error
	Rotate(ctx context.Context, limit uint64) error
	Bypass(ctx context.Context) ([]string, error)
	WakeEvents(ctx context.Context, may Permit, names []string) (woken []string, err error)
}

// follower receives, drains, follows and waits.
type follower interface {
	StopReceiving(ctx context.Context) (Received, error)
	Resume(ctx context.Context) error
	Drain(ctx context.Context, timeout time.Duration) (Received, error)
	Follow(ctx context.Context, src Source) (Following, error)
	LockHolders(ctx context.Context) ([]api.LockHolder, error)
	EndOrphans(ctx context.Context) error
	EndLongBlockade(ctx context.Context, since time.Time) (time.Time, error)
	TendReceiver(ctx context.Context, may Turn) error
	EndWrites(ctx context.Context, lossless bool) error
	FencePending(ctx context.Context) (bool, error)
	EndParking(ctx context.Context, now bool) (parked, promoted bool, err error)
	Park(ctx context.Context, src Source) (*Replication, error)
	WaitPosition(ctx context.Context, gtid string, timeout time.Duration) error
	Supply(ctx context.Context, timeout time.Duration) (Received, error)
	CatchUp(ctx context.Context, req CatchUpRequest) (Received, error)
	SetDelay(ctx context.Context, seconds int64) error
	Unblock(ctx context.Context) (stop func())
}

// acknowledger drives semi-sync.
type acknowledger interface {
	SemiSyncSource(ctx context.Context, on bool) error
	SemiSyncReplica(ctx context.Context, on bool) error
	ReleaseApplier(ctx context.Context) error
	AcknowledgeReceived(ctx context.Context, may Turn) (Acknowledged, error)
}

// repairer handles errant transactions and restarts.
type repairer interface {
	SourceState(ctx context.Context, src Source) (string, error)
	SaveErrant(ctx context.Context, sourceState, dir string) (path string, err error)
	TakeBack(ctx context.Context, sourceState string) error
	Crashed(ctx context.Context) (bool, error)
	LastRecovery(ctx context.Context) (int64, error)
	PositionAtStart(ctx context.Context) (GTIDPos, error)
	SkipSequence(ctx context.Context, past GTIDPos) error
}

// examiner judges whether a server can take a role.
type examiner interface {
	Preflight(ctx context.Context, o PreflightOptions) ([]Finding, error)
	Readiness(ctx context.Context, variables []string) (Readiness, error)
	LogsAfter(ctx context.Context) (GTIDPos, error)
}

// accountTester tries the accounts.
type accountTester interface {
	TryAgent(ctx context.Context) (Access, error)
	TryBackup(ctx context.Context, user string, password func() (string, error)) (Access, error)
	TrySource(ctx context.Context, src Source) (Access, error)
}

// copier serves clones, backups and rewinds.
type copier interface {
	Contents(ctx context.Context) (Contents, error)
	Unacknowledged(ctx context.Context) (bool, error)
	CloseAlone(ctx context.Context) error
	ContinueAt(ctx context.Context, position, donorState string) error
	Provenance(ctx context.Context) (Provenance, error)
	LoggedAt(ctx context.Context, file string, offset uint64) (GTIDPos, error)
	DataSettings(ctx context.Context) (DataSettings, error)
	TemporaryTables(ctx context.Context) (TemporaryTables, error)
	RewindAccounts(ctx context.Context, users ...string) (string, error)
	CanStopEvents(ctx context.Context) error
	Events(ctx context.Context) (map[string]string, error)
	BeginHistory(ctx context.Context, h NewHistory) (position string, notes []string, err error)
	CanBeginHistory(ctx context.Context) error
}

// flavor returns the flavor of the server that last greeted. If none has, it first connects through the work lane.
func (s *Server) flavor(ctx context.Context) (flavor, error) {
	return s.flavorThrough(ctx, s.shared.Work)
}

// flavorThrough is flavor with another lane. The connection stays in the lane, so the operation needs no second one.
func (s *Server) flavorThrough(ctx context.Context, lane *sql.DB) (flavor, error) {
	if s.shared.Flavor() == "" {
		c, err := s.shared.Session(ctx, lane)
		if err == nil {
			c.Close()
		} else if s.shared.Flavor() == "" { // a server that greets and refuses the login is the operation's to report
			return nil, err
		}
	}
	return s.greeted(), nil
}

// greeted returns the flavor of the server that last greeted, and MariaDB if none has.
func (s *Server) greeted() flavor {
	if s.shared.Flavor() == MySQL {
		return s.mysql8
	}
	return s.mariadb
}

// accountTester never fails. A trial only reads, and it must name its account and classify the failure even if no server greets.
func (s *Server) accountTester(ctx context.Context) accountTester {
	_, _ = s.flavor(ctx) // the trial meets the same error
	return s.greeted()
}
