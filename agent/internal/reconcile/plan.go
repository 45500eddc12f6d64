package reconcile

import (
	"context"
	"errors"
	"fmt"

	"github.com/zerokeeper/zero/agent/internal/replication"
	"github.com/zerokeeper/zero/agent/internal/rolestate"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

// action is the change to the server that a grant requires.
type action int

const (
	nothing action = iota
	promote
	setReadOnly
	closeForClone
	stopReceiving
	// follow points replication at the primary and starts stopped threads, except an applier that a person has stopped.
	// It refuses errant transactions, and skips no failed one.
	follow
	followIfSameServer // the source may be the primary under another name
	followIfLoginWorks // replication is refused or retries too rarely, so it gets new options once the agent can log in
)

// plan is what the loop does about a server, after comparing it with a grant. The zero plan changes no role: the loop clears the
// alarm and does its routine checks.
type plan struct {
	do        action
	alarm     string // empty: no alarm
	why       string // for stopReceiving; empty: the grant or the server's state shows it
	unfit     bool   // the alarm keeps this server from becoming the primary
	paused    bool   // keep the current alarm, and skip the routine checks and the repair of options
	unmanaged bool   // the agent leaves the server's replication as it is

	channel bool // the server leads a group that does not write, so its channel needs care
}

// compareWith is the reconcile loop's rule (R14): it derives the required action from the newest grant and the server's state.
// During a switch only orders act. The exception is a second writable server, which is always made read-only.
func compareWith(m rolestate.Memory, grant api.Grant, s mysql.State) plan {
	r := s.Replication
	if s.Empty {
		return asEmpty(s)
	}
	if m.IsAbandoned() {
		return asAbandoned(grant, s)
	}
	if grant.Primary.Address != m.Address {
		return asReplica(m, grant, s)
	}
	switch {
	case !grant.Site.Writes() && !s.ReadOnly: // R48
		return plan{do: setReadOnly, paused: true}
	case !grant.Open || rolestate.InSwitch(grant.Stamp.Step):
		return plan{paused: true}
	case grant.ClosedForClone && s.Fenced():
		return plan{paused: true}
	case grant.ClosedForClone:
		return plan{do: closeForClone}
	case r == nil && s.Following && !grant.Site.Writes():
		return plan{channel: true}
	case r == nil && s.Open() && s.Channel == nil:
		return plan{}
	case r == nil, grant.Committed != 0 && m.Prepared == grant.Committed:
		return plan{do: promote}
	}
	return plan{alarm: fmt.Sprintf("the configuration names this server as writable, but it replicates from %s: "+
		"correct active_write, switch to it, or remove a source that was set by hand", r.Source())}
}

// asAbandoned keeps a server of an abandoned history from writing and from following (R31). A replica that the primary has
// accepted is left alone: that is a new clone, of which the keepers have not heard yet.
func asAbandoned(grant api.Grant, s mysql.State) plan {
	switch r := s.Replication; {
	case !s.Fenced():
		return plan{do: setReadOnly, paused: true}
	case r == nil, !r.ReceiverRuns(), grant.Apart == api.ApartHandsOff, r.Receiving() && r.Source() == grant.Primary.Address:
		return plan{unmanaged: true}
	}
	return plan{do: stopReceiving, paused: true}
}

// asReplica plans for a server that the grant does not name as the primary.
func asReplica(m rolestate.Memory, grant api.Grant, s mysql.State) plan {
	r, primary := s.Replication, grant.Primary.Address
	switch {
	case !s.Fenced(): // a later pass sets up replication
		return plan{do: setReadOnly, paused: true}
	case rolestate.InSwitch(grant.Stamp.Step) || m.StoppedAt(grant.Stamp):
		return plan{paused: true} // R19: replication that an order stopped stays stopped
	case grant.Stamp.Step == api.StepRollingBack && !leftByFailover(m, r, primary):
		return plan{paused: true} // a rollback repairs only the replicas that the failover has stopped or repointed
	case replication.PrimaryBehind(grant) && r.ReceiverRuns(): // R29: the primary's next GTIDs name other transactions
		return plan{do: stopReceiving, paused: true}
	case grant.Apart == api.ApartHandsOff:
		return plan{unmanaged: true}
	case replication.PrimaryBehind(grant):
		return plan{paused: true}
	}

	switch replicaStateOf(m, grant, s) {
	case replicates:
		return plan{}
	case stoppedOrRefused, lostItsSource, hasFormerSource, hasStandbyChannel:
		return plan{do: follow}
	case retriesWithError:
		return plan{alarm: notReceiving(r, primary)}
	case retriesWithStaleOptions:
		return plan{do: followIfLoginWorks, alarm: notReceiving(r, primary)}
	case needsSetup:
		return plan{unfit: true, alarm: fmt.Sprintf("this server does not replicate from %s, and nothing shows that it ever had the group's data: "+
			"clone it, or set replication up", primary)}
	case hasSourceSetByHand:
		return plan{do: followIfSameServer, unfit: true, alarm: fmt.Sprintf("this server replicates from %s, but %s is writable", r.Source(), primary)}
	case reachesWrongServer:
		return plan{unfit: true, alarm: fmt.Sprintf("the server that this host knows as %s has the server_id %d, and the primary has %s: "+
			"fix the name or the server_id", primary, r.SourceServerID, grant.Primary.ServerID)}
	case dropsTransactions:
		return plan{do: stopReceiving, paused: true}
	case wouldDropTransactions:
		return plan{unfit: true, alarm: replication.IgnoresSource(s)}
	}
	return plan{paused: true}
}

func notReceiving(r *mysql.Replication, primary string) string {
	return fmt.Sprintf("this server does not receive from %s: %v%s", primary, r.Err(), replication.Remedy(r.Err()))
}

// leftByFailover reports whether a replica is as a failover leaves it: stopped, or fetching from another replica. The primary's
// commits wait for it, so it waits neither for an order nor for the rollback's end (R53).
func leftByFailover(m rolestate.Memory, r *mysql.Replication, primary string) bool {
	return r != nil && (r.Source() == primary && !r.ReceiverRuns() || r.Source() == m.Detour)
}

// refine decides the actions that need a query or a test login: followIfSameServer and followIfLoginWorks.
func (l *Loop) refine(ctx context.Context, p plan, primary api.Datasource, s mysql.State) (_ plan, err error) {
	if p, err = l.withEmptySource(ctx, p, primary, s); err != nil {
		return p, err
	}
	if p.do == followIfSameServer {
		if p, err = l.renamed(ctx, p, primary, s); err != nil {
			return p, err
		}
	}
	if r := s.Replication; s.Flavor == mysql.MySQL && r.Receiving() && r.StoppedByHand && p.do == nothing {
		return p, nil // new options would delete the relay log
	}
	p = withAddress(p, primary, s.Replication)
	p = withLogin(p, primary, s.Replication)
	if p = l.withTLS(p, primary, s.Replication); p.do == followIfLoginWorks {
		return l.renewed(ctx, p, primary)
	}
	return p, nil
}

// renamed judges a replica whose source's name differs from the primary's. If both are one server, the replica moves to
// the configured name, which keepers compare.
func (l *Loop) renamed(ctx context.Context, p plan, primary api.Datasource, s mysql.State) (plan, error) {
	known, err := l.Follower.Recognises(ctx, s.Replication, primary)
	if known {
		l.Log.Info("replication was set up with another name for the primary", "name", s.Replication.Source(), "primary", primary.Address)
		return plan{do: follow}, nil
	}
	p.do = nothing
	if err != nil {
		l.Alarms.SetUnfit(p.alarm + "; whether they are one server cannot be seen from here: " + err.Error())
	}
	return p, err
}

// renewed judges a replica whose stored password or TLS settings are out of date, or that retries rarely
// (MASTER_CONNECT_RETRY defaults to 60 s). If the agent can log in, replication is set up again.
func (l *Loop) renewed(ctx context.Context, p plan, primary api.Datasource) (plan, error) {
	p.do = nothing
	if l.Logins == nil {
		return p, nil
	}
	err := l.Logins.Reach(ctx, primary)
	switch {
	case err == nil:
		l.Log.Info("the primary lets this host in: setting replication up again", "primary", primary.Address, "why", p.alarm)
		return plan{do: follow}, nil
	case errors.Is(err, mysql.ErrTLS): // the server's own error may be "Access denied"
		l.Alarms.SetBroken("replication cannot be set up: " + mysql.Plain(err))
	case errors.Is(err, mysql.ErrLogin):
		l.Alarms.SetBroken(p.alarm + "; the agents' password for it is refused as well: give their file and the account the same one")
	default:
		l.Alarms.SetBroken(p.alarm)
	}
	return p, err
}
