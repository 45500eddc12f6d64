package agent

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/agent/internal/health"
	"github.com/zerokeeper/zero/agent/internal/memory"
	"github.com/zerokeeper/zero/agent/internal/rolelock"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

const (
	// Commits count as stuck after ackStuck without any acknowledgement. The agent then sends extra heartbeats until
	// ackUrgent.
	ackStuck  = time.Second
	ackUrgent = 10 * time.Second
)

// semiSyncNow builds a heartbeat's semi-sync report. The caller holds mu.
func (a *Agent) semiSyncNow(st health.Status) api.SemiSync {
	s := st.State.SemiSync
	now := api.SemiSync{Managed: a.db.ManagesSemiSync(), Known: st.State.Reachable, Acted: a.done, Replica: true}
	switch {
	case st.Dead: // my.cnf and keepSemiSync turn semi-sync off at the next start
		now.Known, now.Replica = true, st.Memory.Acks
	case st.State.Reachable:
		now.Source, now.Clients, now.Waiting = s.SourceEnabled && s.SourceActive, int(s.Clients), int(s.WaitSessions)
		now.WaitMS, now.Absent = st.Unacknowledged.Milliseconds(), a.lost.absent
		now.Replica = st.Memory.Acks || s.ReplicaEnabled || s.ReplicaActive
	}
	return now
}

// takeSet copies the recorded replica set into a primary's memory, which is stored before it is reported (R16, R17). It
// clears Acks, because a primary acknowledges nothing.
func (a *Agent) takeSet(m *memory.Memory, set []string, version uint64) {
	m.Acks = false
	if slices.Equal(m.Set(), set) && m.ReplicaVersion == version || !a.setIsQuiet() {
		return
	}
	m.ReplicaSet, m.ReplicaVersion = strings.Join(set, ","), version
}

// setIsQuiet reports whether the stored replica set may be replaced, because no round or lease relies on it (R17).
func (a *Agent) setIsQuiet() bool { return a.failsafe.quiet() == 0 }

// keepSemiSync reconciles semi-sync with the newest answer (R20), then marks that answer as acted on. Only a recorded
// replica acknowledges. A primary waits for acknowledgements unless its group is recorded as degraded.
//
// Even before a keeper answers, keepSemiSync turns off acknowledgements that the memory does not allow. An operator or
// my.cnf may have enabled them.
func (a *Agent) keepSemiSync(ctx context.Context, grants []api.Grant, moment api.Moment, wait *backoff) {
	a.mu.Lock()
	now := a.server.Status()
	state, done, dead, looked, stuck := now.State, a.done, now.Dead, now.Probed, now.Unacknowledged
	if dead { // a dead server has no waiting commits
		stuck = 0
	}
	a.mu.Unlock()
	a.sayStuck(stuck, state.SemiSync)
	a.acknowledgeAgain(ctx, grants, state)
	told := moment != api.Moment{} && moment.Compare(done) >= 0
	if !state.Reachable && !(dead && told) || !a.db.ManagesSemiSync() && !told {
		return
	}
	taken, release, free := a.turn.Try(ctx)
	if !free {
		return
	}
	defer release()
	var stamp api.Stamp
	if len(grants) > 0 {
		stamp = grants[0].Stamp
	}
	m := a.memory.Get()
	if !wait.over(stamp) || stamp.Compare(m.Stamp) < 0 && len(grants) > 0 {
		return
	}
	ok, err := false, error(nil)
	ctx, cancel := context.WithTimeout(taken, a.cfg.RoleTimeout)
	defer cancel()
	switch {
	case !a.db.ManagesSemiSync():
		ok = true
	case len(grants) == 0 && told: // the server is in no group
		ok, err = a.acknowledge(ctx, false, state, dead)
	case len(grants) == 0:
		if !m.Acks {
			_, err = a.acknowledge(ctx, false, state, dead)
		}
	case !told || m.StoppedAt(stamp) || stamp.Step != api.StepRequested && stamp.Step != api.StepIdle:
		return // only orders act now (R19)
	case grants[0].Primary.Address == a.db.Address():
		if id := grants[0].Primary.ServerID; id != "" && id != state.Identity {
			return // R24: another server at this address; the level raises the alarm
		}
		if ok, err = a.await(ctx, grants[0], state, looked); ok {
			a.seeToLost(ctx, grants[0])
		}
	default:
		a.loseNobody()
		ok, err = a.acknowledge(ctx, grants[0].Acknowledge && !a.cutOff(state), a.replicating(grants[0], state), dead)
	}
	if rolelock.GaveWay(taken) {
		return // an order goes first
	}
	wait.ended(err)
	if err != nil {
		if taken.Err() == nil {
			a.log.Warn("semi-sync is not what the record says", "datasource", a.db.Address(), "error", err, "again_in", wait.pause)
		}
		return
	}
	if ok && told {
		a.mu.Lock()
		a.done = moment
		a.mu.Unlock()
		if len(grants) > 0 && grants[0].ReplicaVersion > done.Index {
			a.contact.Hurry() // the keepers wait for this confirmation
		}
	}
}

// replicating hides replication from a source other than the grant's primary. The level must fix the source first.
func (a *Agent) replicating(grant api.Grant, s mysql.State) mysql.State {
	if r := s.Replication; r != nil && r.Source() != grant.Primary.Address {
		s.Replication = nil
	}
	return s
}

// acknowledge turns a replica's acknowledgements on or off. They count as off once the server has confirmed and the
// memory is written.
func (a *Agent) acknowledge(ctx context.Context, want bool, s mysql.State, dead bool) (bool, error) {
	on := s.SemiSync.ReplicaEnabled || s.SemiSync.ReplicaActive
	m := a.memory.Get()
	if want {
		if !m.Acks { // R16: stored before acknowledging starts
			m.Acks = true
			if err := a.remember(m); err != nil {
				return false, err
			}
		}
		r := s.Replication
		if dead || r == nil || r.IORunning != "Yes" || r.SQLRunning != "Yes" || s.SemiSync.ReplicaEnabled && s.SemiSync.ReplicaActive {
			return true, nil // already on, or deferred until the replica receives
		}
		if err := a.db.SemiSyncReplica(ctx, true); err != nil {
			return false, err
		}
		a.server.Acted(func(s *mysql.State) { s.SemiSync.ReplicaEnabled, s.SemiSync.ReplicaActive = true, true })
		a.log.Info("acknowledges what it receives", "datasource", a.db.Address())
		return true, nil
	}
	if on && !dead {
		if err := a.db.SemiSyncReplica(ctx, false); err != nil {
			return false, err
		}
		a.server.Acted(func(s *mysql.State) { s.SemiSync.ReplicaEnabled, s.SemiSync.ReplicaActive = false, false })
		a.log.Info("acknowledges nothing: the record does not name it", "datasource", a.db.Address())
	}
	if !m.Acks {
		return true, nil
	}
	m.Acks = false
	err := a.remember(m)
	return err == nil, err
}

// await turns a primary's wait for acknowledgements on or off, as recorded. looked means that s comes from a query, so
// SourceActive is reliable.
func (a *Agent) await(ctx context.Context, grant api.Grant, s mysql.State, looked bool) (bool, error) {
	if !grant.Open || s.ReadOnly || s.Replication != nil || !s.Reachable {
		return false, nil // the promotion comes first, and turns semi-sync on
	}
	sound, why := s.SemiSync.Sound()
	switch {
	case grant.Degraded && s.SemiSync.SourceEnabled: // R20: degraded is recorded first
		a.log.Warn("semi-sync is turned off: the group is recorded as degraded, or has one server", "group", grant.HostGroup, "waiting", s.SemiSync.WaitSessions)
		if err := a.db.SemiSyncSource(ctx, false); err != nil {
			return false, err
		}
		a.server.StoppedWaiting()
	case !grant.Degraded && (!s.SemiSync.SourceEnabled || !sound):
		if err := a.db.SemiSyncSource(ctx, true); err != nil {
			return false, err
		}
		a.server.Acted(func(s *mysql.State) { s.SemiSync = s.SemiSync.SourceOn() })
		a.log.Info("semi-sync is on", "group", grant.HostGroup, "was_on", s.SemiSync.SourceEnabled, "why", why)
		a.server.Recheck() // only the server knows whether commits wait
	}
	if !looked {
		return true, nil // only a queried state changes the alarm
	}
	text := ""
	if !grant.Degraded && s.SemiSync.SourceEnabled && sound && !s.SemiSync.SourceActive {
		text = "semi-sync has turned itself off: writes are acknowledged that nobody else has; look at rpl_semi_sync_master_timeout and rpl_semi_sync_master_wait_no_slave"
	}
	a.alarms.SetWarning(warnUnsynced, text)
	return true, nil
}

// sayStuck raises or clears the alarm for unacknowledged commits, and reports it to the keepers at once.
func (a *Agent) sayStuck(waited time.Duration, s mysql.SemiSync) {
	if waited < ackStuck {
		a.alarms.SetWarning(warnUnacked, "")
		return
	}
	why := fmt.Sprintf("%d replicas that acknowledge are connected, and none answers", s.Clients)
	if s.Clients == 0 {
		why = "no replica that acknowledges is connected"
	}
	a.alarms.SetWarning(warnUnacked, "commits wait for an acknowledgement: "+why)
	if waited < ackUrgent {
		a.contact.Hurry()
	}
}

// notYet reports whether a server must be recorded before it follows. An old primary with a truncated binary log must
// receive transactions with its own server_id. In GTID strict mode MariaDB accepts those only over a semi-sync
// connection, and otherwise skips them silently.
func (a *Agent) notYet(named bool, s mysql.State) bool {
	return !named && s.Replication == nil && a.db.ManagesSemiSync()
}

const (
	warnUnacked   = "unacknowledged"
	warnUnsynced  = "unsynced"
	warnRewound   = "rewound"
	warnStrangers = "strangers"
)
