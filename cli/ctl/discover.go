package ctl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/cli/ctl/internal/importer"
	"github.com/zerokeeper/zero/cli/ctl/internal/lists"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
	"github.com/zerokeeper/zero/transport/fit"
)

// Discover inspects a primary and its replicas. It changes nothing.
type Discover func(ctx context.Context, r DiscoverRequest) (*Topology, error)

// DiscoverRequest names the primary and the login.
type DiscoverRequest struct {
	Primary  string // host:port
	User     string
	Password conf.Secret
	TLS      api.ReplicationTLS // of the logins; zero: TLS if a server offers it
}

// Topology is a replication setup.
type Topology struct {
	Flavor   string    `json:"flavor,omitempty"` // api.FlavorMySQL, or empty for MariaDB
	Primary  Server    `json:"primary"`
	Replicas []Server  `json:"replicas"`
	Findings []Finding `json:"findings"`
}

// Server is a database server of a setup.
type Server struct {
	Address   string `json:"address"` // host:port, as the proxies would reach it
	Version   string `json:"version"`
	ReadOnly  bool   `json:"readOnly"`
	Reachable bool   `json:"reachable"`        // from here
	DelayS    int64  `json:"delayS,omitempty"` // MASTER_DELAY of a replica

	ReplicationTLS *api.ReplicationTLS `json:"replicationTls,omitempty"` // of a replica; nil: clear text
}

// Finding is a requirement of zero that a server does not meet.
type Finding struct {
	Server  string `json:"server"`
	Rule    string `json:"rule"`
	Problem bool   `json:"problem"` // a switch would fail or be unsafe; false for advice
	Input   string `json:"input"`   // what was found
	Detail  string `json:"detail,omitempty"`
}

// forImport is d with the types of package importer.
func (d Discover) forImport(ctx context.Context, r importer.DiscoverRequest) (*importer.Topology, error) {
	found, err := d(ctx, DiscoverRequest(r))
	if err != nil {
		return nil, err
	}
	t := &importer.Topology{Flavor: found.Flavor, Primary: importer.Server(found.Primary)}
	// A nil list stays nil, because JSON tells it from an empty one.
	if found.Replicas != nil {
		t.Replicas = lists.Map(found.Replicas, func(s Server) importer.Server { return importer.Server(s) })
	}
	if found.Findings != nil {
		t.Findings = lists.Map(found.Findings, func(f Finding) importer.Finding { return importer.Finding(f) })
	}
	return t, nil
}

// DiscoverMySQL is Discover on real servers.
func DiscoverMySQL(ctx context.Context, r DiscoverRequest) (*Topology, error) {
	login := mysql.Login{User: r.User, Password: func() (string, error) { return r.Password.Reveal(), nil }, Secure: mysql.ReplicationTLS(r.TLS)}
	found, err := mysql.Discover(ctx, r.Primary, mysql.DiscoverOptions{
		Login:    func(string) (mysql.Login, error) { return login, nil },
		SemiSync: true,
	})
	switch {
	case errors.Is(err, mysql.ErrUnreachable):
		return nil, exit.Failedf(api.MySQLUnreachable, "%w", err)
	case err != nil:
		return nil, exit.Failedf(api.MySQLQuery, "%w", err)
	}
	return topologyOf(found), nil
}

// topologyOf reduces a discovery to the servers and their failed rules.
func topologyOf(found mysql.Topology) *Topology {
	t := &Topology{Primary: serverOf(found.Primary), Replicas: []Server{}, Findings: findingsAbout(found.Primary)}
	if found.Primary.State.Flavor == mysql.MySQL {
		t.Flavor = api.FlavorMySQL
	}
	for _, m := range found.Replicas {
		if m.Address != "" {
			t.Replicas = append(t.Replicas, serverOf(m))
		}
		t.Findings = append(t.Findings, findingsAbout(m)...)
		for _, d := range fit.Compare(found.Primary.Clients, m.Clients) {
			t.Findings = append(t.Findings, Finding{Server: m.Address, Rule: d.Name, Problem: d.Refuses, Input: cmp.Or(d.Candidate, "empty") + ", on the primary " + cmp.Or(d.Primary, "empty"), Detail: d.Effect})
		}
	}
	return t
}

func serverOf(m mysql.Member) Server {
	s := Server{Address: m.Address, Version: m.State.Version, ReadOnly: m.State.ReadOnly, Reachable: m.State.Reachable}
	if r := m.State.Replication; r != nil {
		s.DelayS = r.SQLDelay
	}
	if r := m.State.Replication; r != nil && r.TLS {
		s.ReplicationTLS = new(api.ReplicationTLS(r.TLSSettings))
	}
	return s
}

// findingsAbout lists a server's failed rules. Three are only advice: the agent enables semi-sync, an old patch
// level costs only a rebuild, and the agent sees the events that the import could not.
func findingsAbout(m mysql.Member) []Finding {
	name := m.Address
	if name == "" {
		name = fmt.Sprintf("server_id %d", m.ServerID)
	}
	out, advice := []Finding{}, []string{mysql.RuleSemiSync, mysql.RulePatchLevel, mysql.RuleEvents}
	for _, f := range m.Findings {
		if !f.OK {
			out = append(out, Finding{Server: name, Rule: f.Rule, Problem: !slices.Contains(advice, f.Rule), Input: f.Input, Detail: f.Detail})
		}
	}
	return out
}
