package agent

import (
	"errors"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

// encrypting is an optional part of Database, which mysql.Server implements. No method does I/O.
type encrypting interface {
	// OwnTLS returns the TLS settings that the server replicates with, or last did; nil: unknown.
	OwnTLS() *api.ReplicationTLS
	// SetGroupTLS gives the settings for a server that has none of its own.
	SetGroupTLS(api.ReplicationTLS)
	// LacksTLS reports whether replication lacks a configured setting.
	LacksTLS(*mysql.Replication) bool
}

// ownTLS is what heartbeats say about the TLS of replication.
func (a *Agent) ownTLS() *api.ReplicationTLS {
	if db, able := a.db.(encrypting); able {
		return db.OwnTLS()
	}
	return nil
}

// learnTLS passes on the settings that a grant has from the group's other servers.
func (a *Agent) learnTLS(group *api.ReplicationTLS) {
	if db, able := a.db.(encrypting); able && group != nil {
		db.SetGroupTLS(*group)
	}
}

// withTLS amends the verdict on a replica of primary whose TLS fails, or lacks a setting of the agent. Replication is set
// up again once the agent's own login with the settings works. Until then a running replica goes on.
func (a *Agent) withTLS(v verdict, primary api.Datasource, r *mysql.Replication) verdict {
	db, able := a.db.(encrypting)
	if !able || v.do != nothing || v.quiet || v.unfit || r == nil || r.Source() != primary.Address {
		return v
	}
	switch {
	case errors.Is(r.Err(), mysql.ErrTLS):
		v.do = renew
	case v.alarm == "" && db.LacksTLS(r):
		v.do, v.alarm = renew, "replication lacks TLS settings that its agent was given"
	}
	return v
}
