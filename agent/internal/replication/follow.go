package replication

import (
	"context"
	"errors"
	"strconv"
	"sync"
	"time"

	"github.com/zerokeeper/zero/agent/internal/convert"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/gtid"
)

// FollowDatabase is what a Follower asks of the server and its source.
type FollowDatabase interface {
	Follow(ctx context.Context, source mysql.Source) (mysql.Following, error)
	StopReceiving(ctx context.Context) (mysql.Received, error)
	Drain(ctx context.Context, timeout time.Duration) (mysql.Received, error)
	SourceState(ctx context.Context, source mysql.Source) (string, error)
	SaveErrant(ctx context.Context, sourceState, dir string) (path string, err error)
	ManagesSemiSync() bool
}

// RepairDatabase is a database that can mend a replica.
type RepairDatabase interface {
	// Replicates reports whether the source of r is that server, whatever its name.
	Replicates(ctx context.Context, r *mysql.Replication, source mysql.Source) (bool, error)
	// TakeBack makes the server forget errant transactions without data.
	TakeBack(ctx context.Context, sourceState string) error
	// ReleaseApplier stops a replica's applier from waiting for acknowledgements.
	ReleaseApplier(ctx context.Context) error
}

// Follower makes the server a replica of the primary. Callers of methods that take a context hold the role lock.
type Follower struct {
	Env
	Database  FollowDatabase
	Repairs   RepairDatabase  // optional
	Accounts  AccountDatabase // optional
	Restarts  *Restarts
	Vouch     func(own gtid.Set) // takes the transactions of a MySQL replica's own UUID that the primary has
	SetParked func(bool)         // tells the guard; optional
	Dir       string             // the agent's data directory
	CanClone  bool               // a clone may rebuild this server

	// SavedByCut returns where a cut of the binary log has saved all these transactions, or "". It is optional.
	SavedByCut func(errant gtid.Set) (path string)

	claiming sync.Mutex // held while the claims and their file change; taken before mu

	// The role lock guards these.
	kept         refusal
	ahead        ahead
	onPrimary    onPrimary
	optionsDue   time.Time // of the next attempt of SetOptions
	optionsSince time.Time // when ReportOptions first saw other options

	mu     sync.Mutex // taken before the server's lock
	errant Errant     // writing needs the role lock and mu; reading needs either
	claims claims     // likewise
}

// Follow follows source unless the server has errant data. In that case it saves the errant transactions to files
// and leaves the server for a rebuild.
func (f *Follower) Follow(ctx context.Context, source mysql.Source) (mysql.Following, error) {
	if f.SetParked != nil {
		defer f.SetParked(false) // also after an error: the guard must not start the applier of an errant replica
	}
	source.Admitted = f.admitted(source)
	if err := f.endDetour(ctx, source); err != nil {
		return mysql.Following{}, err
	}
	if err := f.endParking(ctx, source); err != nil {
		return mysql.Following{}, err
	}
	result, err := mysql.Following{}, f.compare(ctx, &source)
	if err == nil {
		result, err = f.Database.Follow(ctx, source)
	}
	if errors.Is(err, mysql.ErrErrant) || errors.Is(err, mysql.ErrPurged) {
		if behind := f.sourceBehind(ctx, source); behind != nil {
			return result, behind
		}
	}
	if errors.Is(err, mysql.ErrErrant) && f.onlyAhead(ctx, source) {
		return result, ErrAhead
	}
	if errors.Is(err, mysql.ErrErrant) {
		if kept := f.takeBack(ctx, source); kept != nil {
			err = notTakenBack(err, kept)
		} else {
			source.GTIDState = "" // takeBack has compared the states
			result, err = f.Database.Follow(ctx, source)
		}
	}
	switch {
	case err == nil:
		f.ahead = ahead{}
		f.ClearErrant()
	case errors.Is(err, mysql.ErrErrant), errors.Is(err, mysql.ErrPurged):
		f.markErrant(ctx, f.Server.State(), source, err)
		if needsRebuild(err) { // the next attempt may settle an undecided case, and an unfit server leaves the record
			f.cannotFollow(source, err)
			f.silence(ctx)
		}
	}
	return result, err
}

// admitted returns the test of whether a process of source has passed R29. A switch compares its candidate itself, and its
// order to follow may overtake the grant. Older keepers give no verdict.
func (f *Follower) admitted(source mysql.Source) func(started int64) bool {
	return func(started int64) bool {
		grants := f.Keepers.Grants()
		if len(grants) == 0 {
			return false
		}
		g := grants[0]
		promoted := g.Primary.Address != addressOf(source) || g.Stamp.Step == api.StepPromoting && !PrimaryBehind(g)
		return promoted || g.Admission == nil || g.Admission.Started == started
	}
}

// silence stops the receiver of a MySQL replica that needs a rebuild. With a stopped applier such a replica would go on
// acknowledging, and could never leave the record.
func (f *Follower) silence(ctx context.Context) {
	if s := f.Server.State(); s.Flavor != mysql.MySQL || !s.Replication.ReceiverRuns() {
		return
	}
	defer f.Server.Recheck()
	if _, err := f.Database.StopReceiving(ctx); err != nil {
		f.Log.Error("a replica that needs a rebuild still receives, and may acknowledge", "datasource", f.Address, "error", err)
	}
}

// compare refuses a server that must not follow source, and notes the source's state if the database must compare it.
func (f *Follower) compare(ctx context.Context, source *mysql.Source) error {
	if f.Server.Status().OnMySQL() {
		return f.vet(ctx, source)
	}
	// On a replica, transactions that arrive during the comparison would seem errant.
	if _, givenUp := f.givenUp(); f.Server.State().Replication == nil || !givenUp.Empty() {
		state, err := f.sourceState(ctx, *source)
		if err != nil {
			f.Log.Debug("the source does not say what it has; it will refuse what it lacks", "error", err)
		} else {
			source.GTIDState = state
		}
	}
	return f.lacksOwnWrites(*source)
}

// detourWait is how long one attempt to follow waits for the applier. It exceeds the time in which locks are cleared.
const detourWait = 3 * time.Second

// endDetour applies what a rolled-back failover has fetched from another replica, before the return to the primary
// deletes the relay log (R27). The primary and that replica may both be gone. If the primary is back with all of it, Follow
// keeps the relay log instead (R53).
func (f *Follower) endDetour(ctx context.Context, source mysql.Source) error {
	now := f.Server.Status()
	if r := now.State.Replication; r == nil || r.Source() != now.Memory.Detour || addressOf(source) != now.Memory.Primary {
		return nil
	}
	if f.isBack(ctx, source, now.HighWater) {
		return nil
	}
	_, err := f.Database.Drain(ctx, detourWait)
	return err
}

// isBack reports whether the primary has passed R29, and says that it has what this replica has received.
func (f *Follower) isBack(ctx context.Context, source mysql.Source, received gtid.Set) bool {
	grants := f.Keepers.Grants()
	if len(grants) == 0 || grants[0].Admission == nil || grants[0].Admission.Started == 0 {
		return false
	}
	text, silent := f.sourceState(ctx, source)
	has, unreadable := gtid.ParseState(text)
	return silent == nil && unreadable == nil && has.Covers(received.State())
}

// Recognises reports whether a replica's source is the primary under another name. A different server_id rules that out
// without a query.
func (f *Follower) Recognises(ctx context.Context, r *mysql.Replication, primary api.Datasource) (bool, error) {
	source, err := convert.Source(primary)
	if err != nil || f.Repairs == nil || r == nil || r.Source() == primary.Address {
		return false, err
	}
	if OtherSource(r, primary) {
		return false, nil
	}
	return f.Repairs.Replicates(ctx, r, source)
}

// OtherSource reports whether the server_ids prove that a replica's source is not the primary.
func OtherSource(r *mysql.Replication, primary api.Datasource) bool {
	return r.SourceServerID != 0 && primary.ServerID != "" && strconv.FormatUint(uint64(r.SourceServerID), 10) != primary.ServerID
}

// KeepApplying fixes two causes of stalled replication. The applier may be waiting for acknowledgements, or a local
// write may clash with the primary's next write.
func (f *Follower) KeepApplying(ctx context.Context, primary api.Datasource, s mysql.State) {
	if f.Repairs != nil && s.Replication != nil && s.SemiSync.SourceEnabled {
		if err := f.Repairs.ReleaseApplier(ctx); err != nil {
			f.Log.Warn("this replica waits for acknowledgements of what it applies", "error", err)
			return
		}
		f.Server.Acted(func(s *mysql.State) {
			s.SemiSync.SourceEnabled, s.SemiSync.SourceActive, s.SemiSync.WaitSessions = false, false, 0
		})
		f.Log.Warn("this replica was a semi-sync source, and waited for acknowledgements of what it applied: turned off. "+
			named(s, "Set rpl_semi_sync_master_enabled=0 in my.cnf"), "datasource", f.Address)
	}
	source, err := convert.Source(primary)
	if err != nil || !s.OwnWrites() || !s.Replication.Receiving() {
		return
	}
	if err := f.takeBack(ctx, source); err == nil {
		f.Server.Recheck()
	}
}

// Followed returns the change of the cached state after a successful Follow.
func (f *Follower) Followed(result mysql.Following, source mysql.Source) func(*mysql.State) {
	managed := f.Database.ManagesSemiSync()
	return func(s *mysql.State) {
		s.Reachable, s.ReadOnly, s.Replication, s.SemiSync.SourceEnabled = true, true, result.Replication, false
		s.Following, s.Channel = false, nil
		if managed {
			s.SemiSync.ReplicaEnabled, s.SemiSync.ReplicaActive = !source.Async, !source.Async
		}
	}
}

// NeedsRecord reports whether a server must be recorded before it follows. An old primary with a truncated binary log must
// receive transactions with its own server_id. In GTID strict mode MariaDB accepts those only over a semi-sync
// connection, and otherwise skips them silently. MySQL skips them on any connection, so a record would not help.
func (f *Follower) NeedsRecord(named bool, s mysql.State) bool {
	return !named && s.Replication == nil && f.Database.ManagesSemiSync() && !f.Server.Status().OnMySQL()
}

// Reconnect drops the connection to a primary whose history was deleted, because that connection stays open and silent.
// The reconcile loop then follows again, and the primary checks the position. Otherwise a replica that needs a rebuild would
// seem the best failover candidate.
func (f *Follower) Reconnect(ctx context.Context) error {
	defer f.Server.Recheck()
	f.Log.Info("connecting to the primary again: a reign began, and its history may be another", "had", f.Server.Status().Memory.Before)
	_, err := f.Database.StopReceiving(ctx)
	return convert.Error(err)
}
