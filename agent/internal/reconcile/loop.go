package reconcile

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/internal/convert"
	"github.com/zerokeeper/zero/agent/internal/failsafe"
	"github.com/zerokeeper/zero/agent/internal/health"
	"github.com/zerokeeper/zero/agent/internal/keepers"
	"github.com/zerokeeper/zero/agent/internal/replication"
	"github.com/zerokeeper/zero/agent/internal/rolelock"
	"github.com/zerokeeper/zero/agent/internal/rolestate"
	"github.com/zerokeeper/zero/agent/internal/standby"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

// Database is what the loop asks of the server directly. The Follower sets up replication.
type Database interface {
	Address() string
	ManagesSemiSync() bool
	SetGroupTLS(api.ReplicationTLS)
	LacksTLS(*mysql.Replication) bool
	SetReadOnly(ctx context.Context) error
	StopReceiving(ctx context.Context) (mysql.Received, error)
}

// Config is what a Loop directs.
type Config struct {
	Database    Database
	NoTLS       bool         // the database keeps no TLS settings for replication
	Permit      mysql.Permit // to make the server writable
	RoleLock    *rolelock.Lock
	Memory      *rolestate.Store
	Remember    func(rolestate.Memory) error // writes the memory; needs the role lock
	Contact     *keepers.Contact
	Server      *health.Server
	Alarms      *health.Alarms
	Logins      *health.Logins // nil: the database tests no logins
	Failsafe    *failsafe.Failsafe
	Follower    *replication.Follower
	SemiSync    *replication.SemiSync
	Restarts    *replication.Restarts
	Log         hclog.Logger
	RoleTimeout time.Duration // bounds one action

	// Promote makes the server the primary of a group with that role, and returns the change of its state.
	Promote func(context.Context, api.SiteRole, mysql.Permit) (func(*mysql.State), error)
	Standby *standby.Channel
	// Examines is told the replication's state in each pass, and reports that a failed applier must stay stopped for now.
	Examines func(*mysql.Replication) bool

	CloseAlone func(context.Context) error // see mysql.CloseAlone; nil: the database cannot

	// PassOver is mysql8.Server.PassOver; nil: the database cannot.
	PassOver func(ctx context.Context, transactions string) error

	// These are optional, and concern what a person has done to the server.
	ReleaseApplier func()          // makes the applier's stop count as zero's
	Fences         func() uint64   // counts the agent's fences outside of switches
	Record         func(api.Event) // adds to the event log, and does not block
}

// Loop is the reconcile loop.
type Loop struct {
	Config
	wake   chan struct{}
	source primarySource
	byHand byHand

	passFailed bool // the last PassOver has, and the log says so
}

// New returns a loop that waits for Run and Wake.
func New(cfg Config) *Loop { return &Loop{Config: cfg, wake: make(chan struct{}, 1)} }

// Wake requests one pass. It never blocks.
func (l *Loop) Wake() {
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

// Run reconciles the server with the newest grants until ctx ends.
func (l *Loop) Run(ctx context.Context) {
	var retry, semiSyncRetry rolelock.Backoff
	var admitted int64 // the primary's process
	for {
		select {
		case <-ctx.Done():
			return
		case <-l.wake:
		}
		latest, reachable := l.Contact.Last(), l.Server.State().Reachable
		if len(latest.Grants) == 0 {
			l.Alarms.SetAlarm("") // no host group: nothing is asked of this server
		}
		for _, grant := range latest.Grants {
			if a := grant.Admission; a != nil && a.Started != admitted {
				admitted = a.Started
				retry.Ended(nil) // R53: a primary that is back waits for this replica
			}
			if err := l.Apply(ctx, grant, reachable, &retry); err != nil && ctx.Err() == nil {
				l.Log.Warn("what the keepers answer cannot be done now", "group", grant.HostGroup, "stamp", grant.Stamp, "error", err, "again_in", retry.Pause())
			}
		}
		l.SemiSync.AcknowledgeAgain(ctx, latest.Grants, l.Server.State())
		l.SemiSync.Reconcile(ctx, latest.Grants, latest.Moment, &semiSyncRetry)
	}
}

// Apply stores a grant and applies it to the server. It yields to orders.
func (l *Loop) Apply(ctx context.Context, grant api.Grant, reachable bool, retry *rolelock.Backoff) (err error) {
	if !retry.Over(grant.Stamp) {
		return nil
	}
	taken, release, free := l.RoleLock.Try(ctx)
	if !free {
		return nil // an order runs: retry at the next answer
	}
	defer release()
	defer func() {
		if rolelock.GaveWay(taken) {
			err = nil // the order takes over
		}
	}()
	reachable = reachable && !l.Server.Status().Clone.Suspended
	before := l.Memory.Get().Before
	m, ok, err := l.Adopt(taken, grant)
	if after := l.Memory.Get().Before; err == nil && reachable && after != before && after != "" {
		err = l.Follower.Reconnect(taken)
	}
	if err != nil || !ok || !reachable {
		retry.Ended(err)
		return err
	}
	seen := l.Server.State()
	p := compareWith(m, grant, seen)
	if p.do != nothing { // the cached state may be stale
		if seen, err = l.Server.Probe(taken); err != nil {
			return err
		}
		p = compareWith(m, grant, seen)
	}
	l.watchSource(grant, seen)
	l.watchApplier(grant, seen)
	reopens := l.closedByHand(p, grant, seen)
	l.Follower.ReportOptions(grant, seen)
	if r := seen.Replication; m.Lost() && r != nil && r.Running() && r.Source() == m.Primary {
		if err := l.Memory.EndTruncation(); err != nil { // server-conf-unwritable tells the operator, and the next answer tries again
			l.Log.Debug("init_rpl_role stays in the file of --server-conf", "error", err)
		}
	}
	if p.unmanaged {
		retry.Ended(nil)
		l.Alarms.SetAlarm("")
		return nil
	}
	l.passOverDump(taken, grant, seen)
	if p, err = l.refine(taken, p, grant.Primary, seen); err != nil {
		retry.Ended(err)
		return err
	}
	if l.Examines(cmp.Or(seen.Replication, seen.Channel)) && (p.channel || p.do == follow) {
		return nil // R51: the cause may be an account of this site
	}
	switch p.do {
	case nothing:
		retry.Ended(nil)
		if p.channel {
			bounded, cancel := context.WithTimeout(taken, l.RoleTimeout)
			defer cancel()
			l.Standby.Tend(bounded, grant, seen)
		}
		if !p.paused {
			l.keepRole(taken, p, grant.Primary, seen)
			l.Follower.SetOptions(taken, grant, l.RoleTimeout)
		}
		return nil
	case follow:
		if paused, err := l.SemiSync.TendPause(taken, grant, seen); paused {
			return err
		}
		if grant.Apart == "" && l.Follower.NeedsRecord(grant.Acknowledge, seen) {
			l.Follower.RecheckErrant(taken, grant.Primary, seen)
			return nil // R20: the keepers record the replica first
		}
	case promote:
		if l.Permit.Holds() != nil {
			return nil // R14: only a lease makes the server writable
		}
		if err := l.Restarts.Admit(taken, seen); errors.Is(err, api.ErrNotReady) {
			return nil // R29: the next answer decides
		} else if err != nil {
			retry.Ended(err)
			return err
		}
		l.reportForeignSource(grant, seen)
	case closeForClone:
		if l.CloseAlone == nil {
			return nil
		}
	case setReadOnly, stopReceiving, followIfSameServer, followIfLoginWorks: // needs no further check
	}
	err = l.changeRole(ctx, taken, p, grant)
	if err == nil && reopens {
		l.reportReopening()
	}
	if !rolelock.GaveWay(taken) {
		retry.Ended(err)
	}
	return err
}

// passOverDump lets a replica that lacks a loaded dump connect again. A failure delays nothing else, and the next grant repeats it.
func (l *Loop) passOverDump(ctx context.Context, grant api.Grant, s mysql.State) {
	if grant.LoadedDump == "" || l.PassOver == nil || s.Replication == nil || s.Flavor != mysql.MySQL {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, l.RoleTimeout)
	defer cancel()
	err := l.PassOver(ctx, grant.LoadedDump)
	if err != nil && !l.passFailed {
		l.Log.Warn("the replica lacks the GTIDs of a loaded dump, so the primary will refuse its next connection", "error", err)
	}
	l.passFailed = err != nil
	l.Server.Recheck()
}

// keepRole looks after a server whose role needs no change, and sets the plan's alarm.
func (l *Loop) keepRole(ctx context.Context, p plan, primary api.Datasource, s mysql.State) {
	if primary.Address != l.Database.Address() {
		l.Follower.KeepApplying(ctx, primary, s)
		if l.Follower.StopErrant(ctx, primary, s) {
			return
		}
	}
	switch {
	case p.unfit:
		l.Alarms.SetUnfit(p.alarm)
	case primary.Address != l.Database.Address():
		l.Alarms.SetBroken(p.alarm)
	default:
		l.Alarms.SetAlarm(p.alarm)
	}
	if s.Replication != nil {
		l.Follower.RecheckErrant(ctx, primary, s) // an operator may have rebuilt the server and set up replication
	}
}

// Adopt stores a grant in the memory. ok is false if the grant is stale or names another server at this address.
func (l *Loop) Adopt(ctx context.Context, grant api.Grant) (m rolestate.Memory, ok bool, err error) {
	m = l.Memory.Get().In(grant.HostGroup)
	if m.Stale(grant.Stamp) { // R8
		return m, false, nil
	}
	if grant.ReplicationTLS != nil { // as the group's other servers have it
		l.Database.SetGroupTLS(*grant.ReplicationTLS)
	}
	mine := grant.Primary.Address == l.Database.Address()
	empty := l.Server.Status().Empty
	if mine && !empty { // the keepers keep the identity of the server that had the data
		if err := l.Server.CheckIdentity(ctx, grant.Primary); errors.Is(err, &api.Error{Code: api.IdentityMismatch}) {
			l.Alarms.SetAlarm(err.Error())
			return m, false, nil
		}
	}
	defer l.Failsafe.BlockRounds()()
	m = l.Failsafe.Adopt(m, grant).WithHistory(grant.History) // R31
	m.Stamp, m.Committed, m.Primary = grant.Stamp, grant.Committed, grant.Primary.Address
	m.Site = grant.Site // R48
	switch {
	case mine && empty: // R42: it takes neither the role nor the replica set
	case mine && (grant.Open || replication.PrimaryBehind(grant) && grant.Stamp.Step == api.StepIdle): // R29: a failover needs members
		m.Role, m.Acks = rolestate.RolePrimary, false
		l.Failsafe.TakeSet(&m, grant.ReplicaSet, grant.ReplicaVersion)
	case !mine:
		m.Role, m.Lent, m.Acks = rolestate.RoleNotPrimary, 0, m.Acks || grant.Acknowledge && l.Database.ManagesSemiSync() // R20: stored before acknowledging starts
	}
	now := l.Server.Status()
	m.ServerID, m.DataDir = cmp.Or(now.Identity, m.ServerID), cmp.Or(now.State.DataDir, m.DataDir)
	if !m.StoppedAt(grant.Stamp) {
		m.Stopped = 0
	}
	m = l.Restarts.NoteAdmission(replication.NoteReign(noteServer(m, grant, now.State), grant, now), grant)
	return m, true, l.Remember(m) // R16
}

// changeRole changes the server's role. Orders do not interrupt a promotion, which is short and unsafe to leave half done.
func (l *Loop) changeRole(ctx, yielding context.Context, p plan, grant api.Grant) error {
	do := p.do
	if do == promote {
		yielding = ctx
	}
	ctx, cancel := context.WithTimeout(yielding, l.RoleTimeout)
	defer cancel()
	var (
		err   error
		now   func(*mysql.State)
		wrong string
	)
	primary := grant.Primary.Address
	switch do {
	case promote:
		wrong = "this server should lead its read-only site and does not"
		if grant.Site.Writes() {
			l.Log.Info("this server is the primary: making it writable", "stamp", grant.Stamp)
			wrong = "this server should be writable and is not"
		}
		now, err = l.Promote(ctx, grant.Site, l.Permit)
	case setReadOnly:
		if l.awaitScript(ctx) {
			return nil
		}
		if grant.Site.Writes() {
			l.Log.Warn("this server is not the primary, but writable: making it read-only", "primary", primary, "stamp", grant.Stamp)
		} else {
			l.Log.Warn("this server is writable, or follows the source without being the primary: fencing it", "site", grant.Site.Role, "stamp", grant.Stamp)
		}
		err = l.Database.SetReadOnly(ctx)
		now, wrong = health.Fenced, "this server is writable and should not be"
	case closeForClone:
		l.Log.Warn("no replica acknowledges: this primary is read-only until the clone ends")
		err = l.CloseAlone(ctx)
		now, wrong = health.Fenced, "this server should be read-only for a clone, and is not"
	case stopReceiving:
		why := cmp.Or(p.why, replication.IgnoresSource(l.Server.State()), "the primary lacks what replicas have received")
		l.Log.Warn("taking nothing more from the primary", "primary", primary, "why", why)
		_, err = l.Database.StopReceiving(ctx)
		now, wrong = func(*mysql.State) {}, "this server still receives, although "+why
	case follow:
		var source mysql.Source
		var result mysql.Following
		if source, err = convert.Source(grant.Primary); err == nil {
			source.Async = !grant.Acknowledge // R20
			source.Unrecorded = replication.Unrecorded(grant, l.Database.Address())
			var unseen error
			if source.Known, unseen = l.Follower.Recognises(ctx, l.Server.State().Replication, grant.Primary); unseen != nil {
				l.Log.Debug("whether the source of before is the primary under another name is not known", "error", unseen)
			}
			result, err = l.Follower.Follow(ctx, source)
			if unstored := l.Follower.StoreLostSource(ctx, grant, source, err); unstored != nil {
				err = errors.Join(err, unstored)
			}
		}
		now, wrong = l.Follower.Followed(result, source), "this server does not follow "+primary
		if errors.Is(err, mysql.ErrWaitingForAck) {
			// R22: no replica will acknowledge an old primary's commits. Only killing the process ends them without an OK.
			err = errors.Join(err, l.Server.Kill(ctx, "sessions wait for an acknowledgement that never comes"))
		}
	case nothing, followIfSameServer, followIfLoginWorks: // no change of role
	}
	late, _ := errors.AsType[*mysql.PositionTimeoutError](err)
	switch {
	case rolelock.GaveWay(yielding):
	case late != nil && late.Working: // R27: no alarm, which would tempt an operator to restart the replica
		l.Log.Info("the replica applies what it has received before it follows: leave it alone", "primary", primary, "applied", late.Have, "of", late.Want)
	case errors.Is(err, replication.ErrAhead): // ends by itself, or as an errant server
	case l.Server.Ending(yielding, err): // the keepers report that server
	case err != nil:
		if alarm := wrong + ": " + l.Follower.Explain(err); errors.Is(err, mysql.ErrErrant) || errors.Is(err, mysql.ErrPurged) {
			l.Alarms.SetUnfit(alarm)
		} else if do == follow {
			l.Alarms.SetFailure(l.Follower.Broken(alarm, err))
		} else {
			l.Alarms.SetAlarm(alarm)
		}
	default:
		l.Server.Acted(now)
		l.Alarms.SetAlarm("")
		l.Log.Info("the server is what the keepers say", "role", convert.Role(l.Server.State()), "primary", primary, "stamp", grant.Stamp)
		l.Server.Recheck() // another action may be due
		if do == promote || do == closeForClone {
			l.Contact.Hurry() // proxies without a lease, or the clone, wait for this heartbeat
		}
	}
	return convert.Error(err)
}

// WantWritable wakes the reconcile loop if the server is read-only. The memory stands in for the grant if no keeper has answered
// since the start.
func (l *Loop) WantWritable(m rolestate.Memory) {
	l.Contact.StandIn(api.Grant{
		HostGroup: m.HostGroup, Stamp: m.Stamp, Committed: m.Committed, Primary: api.Datasource{Address: m.Address, ServerID: m.ServerID}, Open: true,
		ReplicaSet: m.Set(), Failsafe: m.Failsafe, Peers: api.SplitPeers(m.Peers), Flavor: m.Flavor, Site: m.Site,
		Admission: &api.Admission{}, // R29: no keeper has admitted a restarted server
	})
	if !l.Server.State().Leads() {
		l.Wake()
	}
}
