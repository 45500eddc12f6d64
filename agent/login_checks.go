package agent

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

const (
	// reachEvery is the pause between two rounds of test logins.
	reachEvery = 5 * time.Second
	// reachLimit bounds each login.
	reachLimit = 2 * time.Second
)

// unreached are datasources that this host could not log in to, with the reason.
type unreached map[string]string

// rehearse periodically tests the logins that a switch or restart will need, until ctx ends. It logs in to other
// servers as replication, logs in locally as the agent, and unblocks hosts. Open connections hide a changed password or
// a broken name until writes depend on a new connection.
func (a *Agent) rehearse(ctx context.Context) {
	db, able := a.db.(repairs)
	if !able {
		return
	}
	var before unreached
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(reachEvery):
		}
		a.letHostsIn(ctx, db)
		a.tryLogin(ctx, db)
		before = a.tryMembers(ctx, db, before)
	}
}

// tryMembers logs in to the group's other servers. It reports two failures in a row to the keepers, which know whether
// that server runs.
func (a *Agent) tryMembers(ctx context.Context, db repairs, before unreached) unreached {
	a.mu.Lock()
	grants := a.grants
	a.mu.Unlock()
	now, twice := unreached{}, unreached{}
	for _, grant := range grants {
		for _, member := range grant.Members {
			if member.Address == a.db.Address() {
				continue
			}
			if err := a.reach(ctx, db, member); err != nil {
				now[member.Address] = mysql.Plain(err)
			}
			if before[member.Address] != "" && now[member.Address] != "" {
				twice[member.Address] = now[member.Address]
			}
		}
	}
	if ctx.Err() != nil {
		return before
	}
	a.mu.Lock()
	a.noFollow = twice
	a.mu.Unlock()
	return now
}

// reach fails if the replication account cannot log in to member, or another server answers at that name.
func (a *Agent) reach(ctx context.Context, db repairs, member api.Datasource) error {
	source, err := sourceOf(member)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, reachLimit)
	defer cancel()
	id, err := db.Reach(ctx, source)
	if err == nil && member.ServerID != "" && id != member.ServerID {
		err = fmt.Errorf("another server answers there at %s, with server_id %s instead of %s: see to DNS or /etc/hosts on that host", member.Address, id, member.ServerID)
	}
	return err
}

// letHostsIn prevents and lifts the blocking of hosts with aborted connections.
func (a *Agent) letHostsIn(ctx context.Context, db repairs) {
	ctx, cancel := context.WithTimeout(ctx, reachLimit)
	defer cancel()
	switch raised, err := db.UnblockHosts(ctx); {
	case err == nil:
		if a.warn(warnBlocked, ""); raised {
			a.log.Info("max_connect_errors was raised, so that a slow moment of the server does not block its proxies", "datasource", a.db.Address())
		}
	case mysql.Answered(err):
		a.warn(warnBlocked, "this server may block the hosts of proxies and replicas after a slow moment, and its agent cannot raise max_connect_errors ("+mysql.Plain(err)+"): set it to 4294967295 in my.cnf and by SET GLOBAL")
	}
}

// tryLogin raises an alarm when the agent's own account is refused.
func (a *Agent) tryLogin(ctx context.Context, db repairs) {
	ctx, cancel := context.WithTimeout(ctx, reachLimit)
	defer cancel()
	switch err := db.Login(ctx); {
	case err == nil:
		a.warn(warnLogin, "")
	case errors.Is(err, mysql.ErrLogin):
		a.warn(warnLogin, "the server refuses new connections of its agent, which goes on with those that are open: "+mysql.Plain(err)+"; give the agent's password file and the account the same password")
	}
}

// renewed judges a replica whose stored password or TLS settings are out of date, or that retries rarely
// (MASTER_CONNECT_RETRY defaults to 60 s). If the agent can log in, replication is set up again.
func (a *Agent) renewed(ctx context.Context, v verdict, primary api.Datasource) (verdict, error) {
	db, able := a.db.(repairs)
	v.do = nothing
	if !able {
		return v, nil
	}
	err := a.reach(ctx, db, primary)
	switch {
	case err == nil:
		a.log.Info("the primary lets this host in: setting replication up again", "primary", primary.Address, "why", v.alarm)
		return verdict{do: follow}, nil
	case errors.Is(err, mysql.ErrTLS): // the server's own error may be "Access denied"
		a.setAlarm("replication cannot be set up: " + mysql.Plain(err))
	case errors.Is(err, mysql.ErrLogin):
		a.setAlarm(v.alarm + "; the agents' password for it is refused as well: give their file and the account the same one")
	default:
		a.setAlarm(v.alarm)
	}
	return v, err
}
