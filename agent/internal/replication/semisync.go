package replication

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/zerokeeper/zero/agent/internal/health"
	"github.com/zerokeeper/zero/agent/internal/rolelock"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

const (
	// Commits count as stuck after ackStuck without any acknowledgement. The agent then sends extra heartbeats until
	// ackUrgent.
	ackStuck  = time.Second
	ackUrgent = 10 * time.Second
)

// SemiSyncDatabase is both sides of the server's semi-sync.
type SemiSyncDatabase interface {
	ManagesSemiSync() bool
	StopReceiving(ctx context.Context) (mysql.Received, error)
	Resume(ctx context.Context) error
	SemiSyncSource(ctx context.Context, on bool) error
	SemiSyncReplica(ctx context.Context, on bool) error
	AcknowledgeReceived(ctx context.Context, may mysql.Turn) (mysql.Acknowledged, error)
}

// SemiSync keeps the server's semi-sync as the keepers record it. Only the reconcile loop's goroutine calls its methods, except Hold.
type SemiSync struct {
	Env
	Database SemiSyncDatabase
	Replicas ReplicaDatabase // optional
	Memory   Memory
	RoleLock *rolelock.Lock
	Promised func() time.Duration // time left of the agent's promise
	Timeout  time.Duration        // of one change

	ackCheck ackCheck
	asking   sync.WaitGroup // the question of AcknowledgeAgain
	paused   bool           // pauseInGap has stopped the receiver
	pausedAt api.Stamp

	mu   sync.Mutex // taken before the server's lock; the reconcile loop's goroutine reads without it
	done api.Moment // of the newest fully applied answer
	lost lost
	// unstored means that the server has confirmed that it acknowledges nothing, and the memory could not be written.
	// The memory then only overstates, and the replica may leave the record with its full disk.
	unstored bool
}

// Applied is how far SemiSync has applied the keepers' answers.
type Applied struct {
	managed  bool
	moment   api.Moment
	absent   map[string]string
	unstored bool
}

// Hold returns the state, which cannot change before release.
func (ss *SemiSync) Hold() (_ Applied, release func()) {
	managed := ss.Database.ManagesSemiSync()
	ss.mu.Lock()
	return Applied{managed, ss.done, ss.lost.absent, ss.unstored}, ss.mu.Unlock
}

// Report builds a heartbeat's part about semi-sync.
func (p Applied) Report(now health.Status) api.SemiSync {
	s := now.State.SemiSync
	report := api.SemiSync{Managed: p.managed, Known: now.State.Reachable, Acted: p.moment, Replica: true}
	switch {
	case now.Dead: // my.cnf and Reconcile turn semi-sync off at the next start
		report.Known, report.Replica = true, now.Memory.Acks
	case now.State.Reachable:
		report.Source, report.Clients, report.Waiting = s.SourceEnabled && s.SourceActive, int(s.Clients), int(s.WaitSessions)
		report.WaitMS, report.Absent = now.Unacknowledged.Milliseconds(), p.absent
		report.Replica = now.Memory.Acks && !p.unstored || s.ReplicaEnabled || s.ReplicaActive
	}
	return report
}

// Reconcile reconciles semi-sync with the newest answer (R20), then marks that answer as acted on. Only a recorded
// replica acknowledges. A primary waits for acknowledgements unless its group is recorded as degraded.
//
// Even before a keeper answers, Reconcile turns off acknowledgements that the memory does not allow. An operator or
// my.cnf may have enabled them.
func (ss *SemiSync) Reconcile(ctx context.Context, grants []api.Grant, moment api.Moment, retry *rolelock.Backoff) {
	now := ss.Server.Status()
	state, dead, done := now.State, now.Dead, ss.done
	ss.checkStuck(now)
	told := moment != api.Moment{} && moment.Compare(done) >= 0
	if !state.Reachable && !(dead && told) || !ss.Database.ManagesSemiSync() && !told {
		return
	}
	taken, release, free := ss.RoleLock.Try(ctx)
	if !free {
		return
	}
	defer release()
	var stamp api.Stamp
	if len(grants) > 0 {
		stamp = grants[0].Stamp
	}
	m := ss.Memory.Get()
	if !retry.Over(stamp) || stamp.Compare(m.Stamp) < 0 && len(grants) > 0 {
		return
	}
	ok, err := false, error(nil)
	ctx, cancel := context.WithTimeout(taken, ss.Timeout)
	defer cancel()
	switch {
	case !ss.Database.ManagesSemiSync():
		ok = true
	case len(grants) == 0 && told: // the server is in no group
		ok, err = ss.setReplicaSide(ctx, false, state, dead)
	case len(grants) == 0:
		if !m.Acks {
			_, err = ss.setReplicaSide(ctx, false, state, dead)
		}
	case !told || m.StoppedAt(stamp) || ss.awaitsOrders(grants[0]):
		return // only orders act now (R19)
	case grants[0].Primary.Address == ss.Address:
		if id := grants[0].Primary.ServerID; id != "" && id != state.Identity {
			return // R24: another server at this address; the reconcile loop raises the alarm
		}
		if ok, err = ss.setSourceSide(ctx, grants[0], state, now.Probed); ok {
			ss.checkLost(ctx, grants[0])
		}
	default:
		ss.forgetLost()
		unpaused := ss.pauseInGap(ctx, grants[0], state)
		if err = ss.stopUnapplied(ctx, grants[0], state); err == nil {
			ok, err = ss.setReplicaSide(ctx, grants[0].Acknowledge && !ss.cutOff(state), replicating(grants[0], state), dead)
		}
		err = errors.Join(err, unpaused)
	}
	if rolelock.GaveWay(taken) {
		return // an order goes first
	}
	retry.Ended(err)
	if err != nil {
		if taken.Err() == nil && !errors.Is(err, mysql.ErrUnsupported) { // a MySQL server outside every group is left alone
			ss.Log.Warn("semi-sync is not what the record says", "datasource", ss.Address, "error", err, "again_in", retry.Pause())
		}
		return
	}
	if ok && told {
		ss.mu.Lock()
		ss.done = moment
		ss.mu.Unlock()
		if len(grants) > 0 && grants[0].ReplicaVersion > done.Index {
			ss.Keepers.Hurry() // the keepers wait for this confirmation
		}
	}
}

// awaitsOrders reports whether a switch is working on the servers. A new primary without a replica need not wait for the
// switch's end, because the commit has recorded its group as degraded.
func (ss *SemiSync) awaitsOrders(grant api.Grant) bool {
	step := grant.Stamp.Step
	promotedAlone := step == api.StepPromoting && grant.Degraded && grant.Primary.Address == ss.Address
	return step != api.StepRequested && step != api.StepIdle && !promotedAlone
}

// replicating hides replication from a source other than the grant's primary. The reconcile loop must fix the source first.
func replicating(grant api.Grant, s mysql.State) mysql.State {
	if r := s.Replication; r != nil && r.Source() != grant.Primary.Address {
		s.Replication = nil
	}
	return s
}

// setReplicaSide turns a replica's acknowledgements on or off. They count as off once the server has confirmed. For a
// dead server the memory must be written.
func (ss *SemiSync) setReplicaSide(ctx context.Context, want bool, s mysql.State, dead bool) (bool, error) {
	r := s.Replication
	connecting := r.Connecting() // the status is then that of the last connection
	on := s.SemiSync.ReplicaEnabled || s.SemiSync.ReplicaActive && !connecting
	m := ss.Memory.Get()
	if want {
		ss.setUnstored(false)
		if !m.Acks { // R16: stored before acknowledging starts
			m.Acks = true
			if err := ss.Memory.Write(m); err != nil {
				return false, err
			}
		}
		runs := !dead && r != nil && (r.Receiving() || connecting) && (r.Applying() || r.StoppedByHand)
		if !runs || s.SemiSync.ReplicaEnabled && (s.SemiSync.ReplicaActive || connecting) {
			return true, nil // already on, or deferred until the replica receives
		}
		if err := ss.Database.SemiSyncReplica(ctx, true); err != nil {
			return false, err
		}
		ss.Server.Acted(func(s *mysql.State) { s.SemiSync.ReplicaEnabled, s.SemiSync.ReplicaActive = true, true })
		ss.Log.Info("acknowledges what it receives", "datasource", ss.Address)
		ss.Server.Recheck() // commits may wait for what it received before
		return true, nil
	}
	if on && !dead {
		if err := ss.Database.SemiSyncReplica(ctx, false); err != nil {
			return false, err
		}
		ss.Server.Acted(func(s *mysql.State) { s.SemiSync.ReplicaEnabled, s.SemiSync.ReplicaActive = false, false })
		ss.Log.Info("acknowledges nothing: the record does not name it, or it reaches neither its source nor a keeper", "datasource", ss.Address)
	}
	if !m.Acks {
		return true, nil
	}
	m.Acks = false
	err := ss.Memory.Write(m)
	if err != nil && dead {
		return false, err
	}
	if err != nil && !ss.unstored {
		ss.Log.Warn("this replica acknowledges nothing, and its agent cannot store that yet", "datasource", ss.Address, "error", err)
	}
	ss.setUnstored(err != nil)
	return true, nil
}

func (ss *SemiSync) setUnstored(unstored bool) {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	ss.unstored = unstored
}

// setSourceSide turns a primary's wait for acknowledgements on or off, as recorded. probed means that s comes from a query, so
// SourceActive is reliable.
func (ss *SemiSync) setSourceSide(ctx context.Context, grant api.Grant, s mysql.State, probed bool) (bool, error) {
	if !grant.Open || s.Fenced() || s.Replication != nil || !s.Reachable {
		return false, nil // the promotion comes first, and turns semi-sync on
	}
	sound, why := s.SemiSync.Sound()
	switch {
	case grant.Degraded && s.SemiSync.SourceEnabled: // R20: degraded is recorded first
		ss.Log.Warn("semi-sync is turned off: the group is recorded as degraded, or has one server", "group", grant.HostGroup, "waiting", s.SemiSync.WaitSessions)
		if err := ss.Database.SemiSyncSource(ctx, false); err != nil {
			return false, err
		}
		ss.Server.StoppedWaiting()
	case !grant.Degraded && (!s.SemiSync.SourceEnabled || !sound):
		if err := ss.Database.SemiSyncSource(ctx, true); err != nil {
			return false, err
		}
		ss.Server.Acted(func(s *mysql.State) { s.SemiSync = s.SemiSync.SourceOn() })
		ss.Log.Info("semi-sync is on", "group", grant.HostGroup, "was_on", s.SemiSync.SourceEnabled, "why", why)
		ss.Server.Recheck() // only the server knows whether commits wait
	}
	if !probed {
		return true, nil // only a queried state changes the alarm
	}
	text := ""
	if !grant.Degraded && s.SemiSync.SourceEnabled && sound && !s.SemiSync.SourceActive {
		text = "semi-sync has turned itself off: writes are acknowledged that nobody else has; look at " +
			named(s, "rpl_semi_sync_master_timeout and rpl_semi_sync_master_wait_no_slave")
	}
	ss.Alarms.SetWarning(finding.SemiSyncOff, text)
	return true, nil
}

// checkStuck raises or clears the alarm for unacknowledged commits, and reports it to the keepers at once.
func (ss *SemiSync) checkStuck(now health.Status) {
	waited, s := now.Unacknowledged, now.State.SemiSync
	if waited < ackStuck || now.Dead {
		ss.Alarms.SetWarning(finding.CommitsWait, "")
		return
	}
	why := fmt.Sprintf("%d replicas that acknowledge are connected, and none answers", s.Clients)
	if s.Clients == 0 {
		why = "no replica that acknowledges is connected"
	}
	ss.Alarms.SetWarning(finding.CommitsWait, "commits wait for an acknowledgement: "+why)
	if waited < ackUrgent {
		ss.Keepers.Hurry()
	}
}

// named renames the semi-sync variables in a message for MySQL, which says source and replica for master and slave.
func named(s mysql.State, text string) string {
	if s.Flavor != mysql.MySQL {
		return text
	}
	return strings.NewReplacer("_master_", "_source_", "_slave", "_replica").Replace(text)
}
