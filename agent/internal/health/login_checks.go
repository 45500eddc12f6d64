package health

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/internal/convert"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// reachEvery is the longest pause between two rounds of test logins.
	reachEvery = 5 * time.Second
	// reachLimit bounds each login.
	reachLimit = 2 * time.Second
)

// ErrOtherServer means that a member's name leads to a server with another server_id.
var ErrOtherServer = errors.New("another server answers there")

// LoginDatabase is a database that tests logins.
type LoginDatabase interface {
	Address() string
	// Reach logs in to another server as replication does, and returns its server_id.
	Reach(ctx context.Context, source mysql.Source) (serverID string, err error)
	// UnblockHosts lets hosts in whose logins failed too often.
	UnblockHosts(ctx context.Context) (raised bool, err error)
}

// Logins tests the logins that following another server will need, so that no switch chooses a primary that cannot be
// followed. Open connections hide a changed password or a broken name.
type Logins struct {
	Database LoginDatabase
	Grants   func() []api.Grant // the newest ones, which list the group's members
	Alarms   *Alarms
	Log      hclog.Logger
	Every    time.Duration // shortens reachEvery; optional

	failed map[string]string // in the last round; owned by Run

	mu        sync.Mutex // a leaf
	unreached map[string]string
}

// Unreached returns the members that this host failed to log in to twice in a row, with the reasons.
func (l *Logins) Unreached() map[string]string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.unreached
}

// Run logs in to the other servers as replication, and unblocks hosts, until ctx ends.
func (l *Logins) Run(ctx context.Context) {
	for wait.Sleep(ctx, min(cmp.Or(l.Every, reachEvery), reachEvery)) {
		l.letHostsIn(ctx)
		l.tryMembers(ctx)
	}
}

// tryMembers logs in to the group's other servers. It reports two failures in a row to the keepers, which know whether
// that server runs.
func (l *Logins) tryMembers(ctx context.Context) {
	now, twice := map[string]string{}, map[string]string{}
	for _, grant := range l.Grants() {
		for _, member := range grant.Members {
			if member.Address == l.Database.Address() || slices.Contains(grant.Avoid, member.Address) {
				continue
			}
			if err := l.Reach(ctx, member); err != nil {
				now[member.Address] = mysql.Plain(err)
			}
			if l.failed[member.Address] != "" && now[member.Address] != "" {
				twice[member.Address] = now[member.Address]
			}
		}
	}
	if ctx.Err() != nil {
		return
	}
	l.failed = now
	l.mu.Lock()
	defer l.mu.Unlock()
	l.unreached = twice
}

// Reach fails if the replication account cannot log in to member, or another server answers at that name.
func (l *Logins) Reach(ctx context.Context, member api.Datasource) error {
	source, err := convert.Source(member)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, reachLimit)
	defer cancel()
	id, err := l.Database.Reach(ctx, source)
	if err == nil && member.ServerID != "" && id != member.ServerID {
		err = fmt.Errorf("%w at %s, with server_id %s instead of %s: see to DNS or /etc/hosts on that host",
			ErrOtherServer, member.Address, id, member.ServerID)
	}
	return err
}

// letHostsIn prevents and lifts the blocking of hosts with aborted connections.
func (l *Logins) letHostsIn(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, reachLimit)
	defer cancel()
	switch raised, err := l.Database.UnblockHosts(ctx); {
	case err == nil:
		l.Alarms.SetWarning(finding.HostsBlockable, "")
		if raised {
			l.Log.Info("max_connect_errors was raised, so that a slow moment of the server does not block its proxies", "datasource", l.Database.Address())
		}
	case mysql.Answered(err):
		l.Alarms.SetWarning(finding.HostsBlockable, "this server may block the hosts of proxies and replicas after a slow moment, "+
			"and its agent cannot raise max_connect_errors ("+mysql.Plain(err)+"): set it to 4294967295 in my.cnf and by SET GLOBAL")
	}
}
