package agent

import (
	"cmp"
	"context"
	"errors"

	"github.com/zerokeeper/zero/agent/internal/convert"
	"github.com/zerokeeper/zero/agent/internal/memory"
	"github.com/zerokeeper/zero/agent/internal/replication"
	"github.com/zerokeeper/zero/agent/internal/rolelock"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

// reconcileLoop reconciles the server with the newest grants until ctx ends.
func (a *Agent) reconcileLoop(ctx context.Context) {
	var retry, semiSyncRetry rolelock.Backoff
	for {
		select {
		case <-ctx.Done():
			return
		case <-a.reconcileNow:
		}
		latest, reachable := a.contact.last(), a.server.State().Reachable
		if len(latest.grants) == 0 {
			a.alarms.SetAlarm("") // no host group: nothing is asked of this server
		}
		for _, grant := range latest.grants {
			if err := a.reconcile(ctx, grant, reachable, &retry); err != nil && ctx.Err() == nil {
				a.log.Warn("what the keepers answer cannot be done now", "group", grant.HostGroup, "stamp", grant.Stamp, "error", err, "again_in", retry.Pause())
			}
		}
		a.semiSync.AcknowledgeAgain(ctx, latest.grants, a.server.State())
		a.semiSync.Reconcile(ctx, latest.grants, latest.moment, &semiSyncRetry)
	}
}

// reconcile stores a grant and applies it to the server. It yields to orders.
func (a *Agent) reconcile(ctx context.Context, grant api.Grant, reachable bool, retry *rolelock.Backoff) (err error) {
	if !retry.Over(grant.Stamp) {
		return nil
	}
	taken, release, free := a.roleLock.Try(ctx)
	if !free {
		return nil // an order runs: retry at the next answer
	}
	defer release()
	defer func() {
		if rolelock.GaveWay(taken) {
			err = nil // the order takes over
		}
	}()
	reachable = reachable && !a.server.Status().Clone.Suspended
	before := a.memory.Get().Before
	m, ok, err := a.adopt(taken, grant)
	if after := a.memory.Get().Before; err == nil && reachable && after != before && after != "" {
		err = a.follower.Reconnect(taken)
	}
	if err != nil || !ok || !reachable {
		retry.Ended(err)
		return err
	}
	seen := a.server.State()
	v := compareWith(m, grant, seen)
	if v.do != nothing { // the cached state may be stale
		if seen, err = a.server.Probe(taken); err != nil {
			return err
		}
		v = compareWith(m, grant, seen)
	}
	a.follower.ReportOptions(grant, seen)
	if v.alone {
		retry.Ended(nil)
		a.alarms.SetAlarm("")
		return nil
	}
	if v, err = a.refine(taken, v, grant.Primary, seen); err != nil {
		retry.Ended(err)
		return err
	}
	switch v.do {
	case nothing:
		retry.Ended(nil)
		if !v.quiet {
			a.keepRole(taken, v, grant.Primary, seen)
			a.follower.SetOptions(taken, grant, a.cfg.RoleTimeout)
		}
		return nil
	case follow:
		if grant.Apart == "" && a.follower.NeedsRecord(grant.Acknowledge, seen) {
			a.follower.RecheckErrant(taken, grant.Primary, seen)
			return nil // R20: the keepers record the replica first
		}
	case promote:
		if (opening{a}).Holds() != nil {
			return nil // R14: only a lease makes the server writable
		}
		if err := a.restarts.Admit(taken, seen); errors.Is(err, api.ErrNotReady) {
			return nil // R29: the next answer decides
		} else if err != nil {
			retry.Ended(err)
			return err
		}
	}
	err = a.changeRole(ctx, taken, v.do, grant)
	if !rolelock.GaveWay(taken) {
		retry.Ended(err)
	}
	return err
}

// keepRole looks after a server whose role needs no change, and sets the verdict's alarm.
func (a *Agent) keepRole(ctx context.Context, v verdict, primary api.Datasource, s mysql.State) {
	if primary.Address != a.db.Address() {
		a.follower.KeepApplying(ctx, primary, s)
		if a.follower.StopErrant(ctx, primary, s) {
			return
		}
	}
	switch {
	case v.unfit:
		a.alarms.SetUnfit(v.alarm)
	case primary.Address != a.db.Address():
		a.alarms.SetBroken(v.alarm)
	default:
		a.alarms.SetAlarm(v.alarm)
	}
	if s.Replication != nil {
		a.follower.RecheckErrant(ctx, primary, s) // an operator may have rebuilt the server and set up replication
	}
}

// adopt stores a grant in the memory. ok is false if the grant is stale or names another server at this address.
func (a *Agent) adopt(ctx context.Context, grant api.Grant) (m memory.Memory, ok bool, err error) {
	m = a.memory.Get().In(grant.HostGroup)
	if m.Stale(grant.Stamp) { // R8
		return m, false, nil
	}
	if grant.ReplicationTLS != nil { // as the group's other servers have it
		a.db.SetGroupTLS(*grant.ReplicationTLS)
	}
	mine := grant.Primary.Address == a.db.Address()
	if mine {
		if err := a.isMe(ctx, grant.Primary); errors.Is(err, &api.Error{Code: api.IdentityMismatch}) {
			a.alarms.SetAlarm(err.Error())
			return m, false, nil
		}
	}
	defer a.failsafe.BlockRounds()()
	m = a.failsafe.Adopt(m, grant).WithHistory(grant.History) // R31
	m.Stamp, m.Committed, m.Primary = grant.Stamp, grant.Committed, grant.Primary.Address
	switch {
	case mine && (grant.Open || replication.PrimaryBehind(grant) && grant.Stamp.Step == api.StepIdle): // R29: a failover needs members
		m.Role, m.Acks = memory.RolePrimary, false
		a.failsafe.TakeSet(&m, grant.ReplicaSet, grant.ReplicaVersion)
	case !mine:
		m.Role, m.Lent, m.Acks = memory.RoleNotPrimary, 0, m.Acks || grant.Acknowledge && a.db.ManagesSemiSync() // R20: stored before acknowledging starts
	}
	now := a.server.Status()
	m.ServerID, m.DataDir = cmp.Or(now.Identity, m.ServerID), cmp.Or(now.State.DataDir, m.DataDir)
	if !m.StoppedAt(grant.Stamp) {
		m.Stopped = 0
	}
	m = a.restarts.NoteAdmission(replication.NoteReign(noteServer(m, grant, now.State), grant, now), grant)
	return m, true, a.remember(m) // R16
}

// changeRole changes the server's role. Orders do not interrupt a promotion, which is short and unsafe to leave half done.
func (a *Agent) changeRole(ctx, yielding context.Context, do action, grant api.Grant) error {
	if do == promote {
		yielding = ctx
	}
	ctx, cancel := context.WithTimeout(yielding, a.cfg.RoleTimeout)
	defer cancel()
	var (
		err   error
		now   func(*mysql.State)
		wrong string
	)
	primary := grant.Primary.Address
	switch do {
	case promote:
		a.log.Info("this server is the primary: making it writable", "stamp", grant.Stamp)
		_, err = a.db.Promote(ctx, opening{a})
		now, wrong = promoted, "this server should be writable and is not"
	case setReadOnly:
		if a.awaitScript(ctx) {
			return nil
		}
		a.log.Warn("this server is not the primary, but writable: making it read-only", "primary", primary, "stamp", grant.Stamp)
		err = a.db.SetReadOnly(ctx)
		now, wrong = func(s *mysql.State) { s.ReadOnly = true }, "this server is writable and should not be"
	case stopReceiving:
		why := cmp.Or(replication.IgnoresSource(a.server.State()), "the primary lacks what replicas have received")
		a.log.Warn("taking nothing more from the primary", "primary", primary, "why", why)
		_, err = a.db.StopReceiving(ctx)
		now, wrong = func(*mysql.State) {}, "this server still receives, although "+why
	case follow:
		var source mysql.Source
		var result mysql.Following
		if source, err = convert.Source(grant.Primary); err == nil {
			source.Async = !grant.Acknowledge // R20
			source.Unrecorded = replication.Unrecorded(grant, a.db.Address())
			var unseen error
			if source.Known, unseen = a.follower.Recognises(ctx, a.server.State().Replication, grant.Primary); unseen != nil {
				a.log.Debug("whether the source of before is the primary under another name is not known", "error", unseen)
			}
			result, err = a.follower.Follow(ctx, source)
		}
		now, wrong = a.follower.Followed(result, source), "this server does not follow "+primary
		if errors.Is(err, mysql.ErrWaitingForAck) {
			// R22: no replica will acknowledge an old primary's commits. Only killing the process ends them without an OK.
			err = errors.Join(err, a.server.Kill(ctx, "sessions wait for an acknowledgement that never comes"))
		}
	}
	late, _ := errors.AsType[*mysql.PositionTimeoutError](err)
	switch {
	case rolelock.GaveWay(yielding):
	case late != nil && late.Working: // R27: no alarm, which would tempt an operator to restart the replica
		a.log.Info("the replica applies what it has received before it follows: leave it alone", "primary", primary, "applied", late.Have, "of", late.Want)
	case a.server.Ending(yielding, err): // the keepers report that server
	case err != nil:
		if alarm := wrong + ": " + a.follower.Explain(err); errors.Is(err, mysql.ErrErrant) || errors.Is(err, mysql.ErrPurged) {
			a.alarms.SetUnfit(alarm)
		} else if do == follow {
			a.alarms.SetFailure(a.follower.Broken(alarm, err))
		} else {
			a.alarms.SetAlarm(alarm)
		}
	default:
		a.server.Acted(now)
		a.alarms.SetAlarm("")
		a.log.Info("the server is what the keepers say", "role", roleOf(a.server.State()), "primary", primary, "stamp", grant.Stamp)
		a.server.Recheck() // another action may be due
		if do == promote {
			a.contact.Hurry() // proxies without a lease wait for this heartbeat
		}
	}
	return convert.Error(err)
}

// wantWritable wakes the reconcile loop if the server is read-only. The memory stands in for the grant if no keeper has answered
// since the start.
func (a *Agent) wantWritable(m memory.Memory) {
	a.contact.standIn(api.Grant{
		HostGroup: m.HostGroup, Stamp: m.Stamp, Committed: m.Committed, Primary: api.Datasource{Address: m.Address, ServerID: m.ServerID}, Open: true,
		ReplicaSet: m.Set(), Failsafe: m.Failsafe, Peers: api.SplitPeers(m.Peers), Flavor: m.Flavor,
		Admission: &api.Admission{}, // R29: no keeper has admitted a restarted server
	})
	if !a.server.State().Open() {
		poke(a.reconcileNow)
	}
}
