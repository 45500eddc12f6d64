package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/zerokeeper/zero/agent/internal/convert"
	"github.com/zerokeeper/zero/agent/internal/memory"
	"github.com/zerokeeper/zero/agent/internal/replication"
	"github.com/zerokeeper/zero/agent/internal/rolelock"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

// deed is the action that a grant requires.
type deed int

const (
	nothing deed = iota
	promote
	setReadOnly
	stopReceiving
	follow
	rename // follow, if the source is the primary under another name
	renew  // follow, if the agent can log in while replication is refused or retries too rarely
)

// verdict is the result of comparing a server with a grant.
type verdict struct {
	do    deed
	alarm string // empty: no alarm
	unfit bool   // the alarm keeps this server from becoming the primary
	quiet bool   // keep the current alarm
}

// compareWith is the level's rule (R14): it derives the required action from the newest grant and the server's state.
// During a switch only orders act. The exception is a second writable server, which is always made read-only.
func compareWith(m memory.Memory, grant api.Grant, s mysql.State) verdict {
	r := s.Replication
	if grant.Primary.Address != m.Address {
		return asReplica(m, grant, s)
	}
	switch {
	case !grant.Open || memory.InSwitch(grant.Stamp.Step):
		return verdict{quiet: true}
	case r == nil && !s.ReadOnly:
		return verdict{}
	case r == nil, grant.Committed != 0 && m.Prepared == grant.Committed:
		return verdict{do: promote}
	}
	return verdict{alarm: fmt.Sprintf("the configuration names this server as writable, but it replicates from %s: correct active_write, or switch to it", r.Source())}
}

func asReplica(m memory.Memory, grant api.Grant, s mysql.State) verdict {
	r := s.Replication
	primary := grant.Primary.Address
	switch {
	case !s.ReadOnly:
		return verdict{do: setReadOnly, quiet: true}
	case memory.InSwitch(grant.Stamp.Step) || grant.Stamp.Step == api.StepRollingBack || m.StoppedAt(grant.Stamp):
		return verdict{quiet: true} // R19: replication that an order stopped stays stopped
	case r != nil && replication.PrimaryBehind(grant) && r.IORunning != "No": // R29: the primary's next GTIDs name other transactions
		return verdict{do: stopReceiving, quiet: true}
	case replication.PrimaryBehind(grant):
		return verdict{quiet: true}
	case r != nil && r.Source() == primary && r.IORunning == "Yes" && r.SourceServerID != 0 && grant.Primary.ServerID != "" && strconv.FormatUint(uint64(r.SourceServerID), 10) != grant.Primary.ServerID: // R24
		return verdict{unfit: true, alarm: fmt.Sprintf("the server that this host knows as %s has the server_id %d, and the primary has %s: fix the name or the server_id", primary, r.SourceServerID, grant.Primary.ServerID)}
	case r != nil && r.Source() == primary && r.IORunning != "No" && r.SQLRunning == "Yes":
		if err := r.Err(); err != nil { // the server keeps retrying
			v := verdict{alarm: fmt.Sprintf("this server does not receive from %s: %v%s", primary, err, replication.Remedy(err))}
			if errors.Is(err, mysql.ErrReplicationLogin) || errors.Is(err, mysql.ErrSourceUnreachable) && r.ConnectRetry > 1 {
				v.do = renew
			}
			return v
		}
		return verdict{}
	case r == nil && (grant.Committed == 0 || s.GTIDBinlogState == "" && s.GTIDSlavePos == ""):
		return verdict{unfit: true, alarm: fmt.Sprintf("this server does not replicate from %s, and nothing shows that it ever had the group's data: clone it, or set replication up", primary)}
	case r != nil && r.Source() != primary && grant.Committed == 0:
		return verdict{do: rename, unfit: true, alarm: fmt.Sprintf("this server replicates from %s, but %s is writable", r.Source(), primary)}
	}
	return verdict{do: follow}
}

// enforce runs the level: it reconciles the server with the newest grants until ctx ends.
func (a *Agent) enforce(ctx context.Context) {
	var wait, ackWait rolelock.Backoff
	for {
		select {
		case <-ctx.Done():
			return
		case <-a.act:
		}
		word, reachable := a.contact.last(), a.server.State().Reachable
		if len(word.grants) == 0 {
			a.alarms.SetAlarm("") // no host group: nothing is asked of this server
		}
		for _, grant := range word.grants {
			if err := a.obey(ctx, grant, reachable, &wait); err != nil && ctx.Err() == nil {
				a.log.Warn("what the keepers answer cannot be done now", "group", grant.HostGroup, "stamp", grant.Stamp, "error", err, "again_in", wait.Pause())
			}
		}
		a.semiSync.AcknowledgeAgain(ctx, word.grants, a.server.State())
		a.semiSync.Reconcile(ctx, word.grants, word.moment, &ackWait)
	}
}

// obey stores a grant and applies it to the server. It yields to orders.
func (a *Agent) obey(ctx context.Context, grant api.Grant, reachable bool, wait *rolelock.Backoff) (err error) {
	if !wait.Over(grant.Stamp) {
		return nil
	}
	taken, release, free := a.turn.Try(ctx)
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
	if err == nil && reachable && a.memory.Get().Before != before && a.memory.Get().Before != "" {
		err = a.follower.Reconnect(taken)
	}
	if err != nil || !ok || !reachable {
		wait.Ended(err)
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
	if v.do == rename {
		if v, err = a.renamed(taken, v, grant.Primary, seen); err != nil {
			wait.Ended(err)
			return err
		}
	}
	if v = a.withTLS(v, grant.Primary, seen.Replication); v.do == renew {
		if v, err = a.renewed(taken, v, grant.Primary); err != nil {
			wait.Ended(err)
			return err
		}
	}
	if v.do == nothing && !v.quiet && grant.Primary.Address != a.db.Address() {
		a.follower.KeepApplying(taken, grant.Primary, seen)
	}
	if v.do == follow && a.follower.NeedsRecord(grant.Acknowledge, seen) {
		a.follower.RecheckErrant(taken, grant.Primary, seen)
		return nil // R20: the keepers record the replica first
	}
	if v.do == promote && a.lease.Holds() != nil {
		return nil // R14: only a lease makes the server writable
	}
	if v.do == promote {
		if err := a.restarts.Admit(taken, seen); errors.Is(err, api.ErrNotReady) {
			return nil // R29: the next answer decides
		} else if err != nil {
			wait.Ended(err)
			return err
		}
	}
	if v.do == nothing {
		wait.Ended(nil)
		if !v.quiet {
			if v.unfit {
				a.alarms.SetUnfit(v.alarm)
			} else {
				a.alarms.SetAlarm(v.alarm)
			}
			if seen.Replication != nil {
				a.follower.RecheckErrant(taken, grant.Primary, seen) // an operator may have rebuilt the server and set up replication
			}
		}
		return nil
	}
	err = a.do(ctx, taken, v.do, grant)
	if !rolelock.GaveWay(taken) {
		wait.Ended(err)
	}
	return err
}

// adopt stores a grant in the memory. ok is false if the grant is stale or names another server at this address.
func (a *Agent) adopt(ctx context.Context, grant api.Grant) (m memory.Memory, ok bool, err error) {
	m = a.memory.Get().In(grant.HostGroup)
	if m.Stale(grant.Stamp) { // R8
		return m, false, nil
	}
	a.learnTLS(grant.ReplicationTLS)
	mine := grant.Primary.Address == a.db.Address()
	if mine {
		if err := a.isMe(ctx, grant.Primary); errors.Is(err, &api.Error{Code: api.IdentityMismatch}) {
			a.alarms.SetAlarm(err.Error())
			return m, false, nil
		}
	}
	defer a.failsafe.BlockRounds()()
	m = a.failsafe.Adopt(m, grant)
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
	m = a.restarts.NoteAdmission(replication.NoteReign(m, grant, now), grant)
	return m, true, a.remember(m) // R16
}

// do changes the server's role. Orders do not interrupt a promotion, which is short and unsafe to leave half done.
func (a *Agent) do(ctx, yielding context.Context, d deed, grant api.Grant) error {
	if d == promote {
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
	switch d {
	case promote:
		a.log.Info("this server is the primary: making it writable", "stamp", grant.Stamp)
		_, err = a.db.Promote(ctx, a.lease)
		now, wrong = promoted, "this server should be writable and is not"
	case setReadOnly:
		a.log.Warn("this server is not the primary, but writable: making it read-only", "primary", primary, "stamp", grant.Stamp)
		err = a.db.SetReadOnly(ctx)
		now, wrong = func(s *mysql.State) { s.ReadOnly = true }, "this server is writable and should not be"
	case stopReceiving:
		a.log.Warn("the primary lacks what replicas have received: taking nothing more from it", "primary", primary)
		_, err = a.db.StopReceiving(ctx)
		now, wrong = func(*mysql.State) {}, "this server receives from a primary that lacks transactions"
	case follow:
		var source mysql.Source
		var result mysql.Following
		if source, err = convert.Source(grant.Primary); err == nil {
			source.Async = !grant.Acknowledge // R20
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
	case err != nil:
		if alarm := wrong + ": " + a.follower.Explain(err); errors.Is(err, mysql.ErrErrant) || errors.Is(err, mysql.ErrPurged) {
			a.alarms.SetUnfit(alarm)
		} else {
			a.alarms.SetAlarm(alarm)
		}
	default:
		a.server.Acted(now)
		a.alarms.SetAlarm("")
		a.log.Info("the server is what the keepers say", "role", roleOf(a.server.State()), "primary", primary, "stamp", grant.Stamp)
		a.server.Recheck() // another action may be due
		if d == promote {
			a.contact.Hurry() // proxies without a lease wait for this heartbeat
		}
	}
	return convert.Error(err)
}

// renewed judges a replica whose stored password or TLS settings are out of date, or that retries rarely
// (MASTER_CONNECT_RETRY defaults to 60 s). If the agent can log in, replication is set up again.
func (a *Agent) renewed(ctx context.Context, v verdict, primary api.Datasource) (verdict, error) {
	v.do = nothing
	if a.logins == nil {
		return v, nil
	}
	err := a.logins.Reach(ctx, primary)
	switch {
	case err == nil:
		a.log.Info("the primary lets this host in: setting replication up again", "primary", primary.Address, "why", v.alarm)
		return verdict{do: follow}, nil
	case errors.Is(err, mysql.ErrTLS): // the server's own error may be "Access denied"
		a.alarms.SetAlarm("replication cannot be set up: " + mysql.Plain(err))
	case errors.Is(err, mysql.ErrLogin):
		a.alarms.SetAlarm(v.alarm + "; the agents' password for it is refused as well: give their file and the account the same one")
	default:
		a.alarms.SetAlarm(v.alarm)
	}
	return v, err
}

// renamed judges a replica whose source's name differs from the primary's. If both are one server, the replica moves to
// the configured name, which keepers compare.
func (a *Agent) renamed(ctx context.Context, v verdict, primary api.Datasource, s mysql.State) (verdict, error) {
	known, err := a.follower.Recognises(ctx, s.Replication, primary)
	if known {
		a.log.Info("replication was set up with another name for the primary", "name", s.Replication.Source(), "primary", primary.Address)
		return verdict{do: follow}, nil
	}
	v.do = nothing
	if err != nil {
		a.alarms.SetUnfit(v.alarm + "; whether they are one server cannot be seen from here: " + err.Error())
	}
	return v, err
}

// wantWritable wakes the level if the server is read-only. The memory stands in for the grant if no keeper has answered
// since the start.
func (a *Agent) wantWritable(m memory.Memory) {
	a.contact.standIn(api.Grant{
		HostGroup: m.HostGroup, Stamp: m.Stamp, Committed: m.Committed, Primary: api.Datasource{Address: m.Address, ServerID: m.ServerID}, Open: true,
		ReplicaSet: m.Set(), Failsafe: m.Failsafe, Peers: api.SplitPeers(m.Peers),
		Admission: &api.Admission{}, // R29: no keeper has admitted a restarted server
	})
	if a.server.State().ReadOnly {
		poke(a.act)
	}
}
