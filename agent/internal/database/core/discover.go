package core

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/transport/api"
)

// MaxReplicas is the most replicas that Discover accepts.
const MaxReplicas = 64

// Login holds the credentials for a server that Discover examines.
type Login struct {
	User     string
	Password func() (string, error)
	// TLS, if set, takes the place of Secure.
	TLS *tls.Config
	// Secure encrypts and verifies the login as a replica with these settings would. The zero value uses TLS if the
	// server offers it, and verifies nothing.
	Secure ReplicationTLS
}

// Member is a server that Discover found.
type Member struct {
	Address  string `json:"address,omitempty"` // empty without report_host
	ServerID uint32 `json:"serverId"`
	State    State  `json:"state"` // Reachable is false if the server did not answer

	Clients  *api.ClientView `json:"clients,omitempty"` // what clients depend on; nil: not known
	Findings []Finding       `json:"findings"`

	guessed bool // the address is derived from the replica's connection
}

// OK reports whether nothing is wrong with the member.
func (m Member) OK() bool {
	return !slices.ContainsFunc(m.Findings, func(f Finding) bool { return !f.OK })
}

// Topology is a primary and its replicas, by address.
type Topology struct {
	Primary  Member   `json:"primary"`
	Replicas []Member `json:"replicas"`
}

// DiscoverOptions configures Discover.
type DiscoverOptions struct {
	// Login gives the login for a server by its address.
	Login func(address string) (Login, error)
	// SemiSync asks for semi-sync on every member.
	SemiSync bool
	// Timeout bounds each statement and connect; 0 means DefaultStatementTimeout.
	Timeout time.Duration
	Logger  hclog.Logger
}

// Discover finds the replicas of the primary at address, examines each server and reports the problems. An error means
// that the primary could not be examined. The login needs the grants of the agent's account or the import account
// (InitSQL).
func Discover(ctx context.Context, address string, o DiscoverOptions, dialects Dialects) (Topology, error) {
	var t Topology
	if o.Login == nil {
		return t, errors.New("discover: no login")
	}
	if o.Timeout == 0 {
		o.Timeout = DefaultStatementTimeout
	}
	if o.Logger == nil {
		o.Logger = hclog.NewNullLogger()
	}
	var found []Member
	var dumps []string
	err := o.visit(ctx, dialects, address, func(c *Session) error {
		st, err := c.dialect.State(ctx, c)
		if err != nil {
			return err
		}
		st.Address = address
		t.Primary = Member{Address: address, ServerID: st.ServerID, State: st, Findings: o.primaryFindings(c.dialect, st)}
		if t.Primary.Clients, err = c.dialect.ClientView(ctx, c); err != nil {
			return err
		}
		hazards, err := c.dialect.Hazards(ctx, c)
		if err != nil {
			return err
		}
		t.Primary.Findings = append(t.Primary.Findings, hazards...)
		found, dumps, err = c.registered(ctx, address)
		return err
	})
	if err != nil {
		return t, fmt.Errorf("discover %s: %w", address, err)
	}
	if len(found) > MaxReplicas {
		return t, fmt.Errorf("discover %s: it has %d replicas, more than %d", address, len(found), MaxReplicas)
	}
	if n := len(dumps) - len(found); n > 0 {
		t.Primary.Findings = append(t.Primary.Findings, Finding{Rule: RuleReportHost, Input: Listed(dumps),
			Detail: fmt.Sprintf("%d of these readers of the binary log are not registered as replicas", n)})
	}
	var visits sync.WaitGroup
	for i := range found {
		visits.Go(func() { o.examine(ctx, dialects, &found[i], t.Primary, dumps) })
	}
	visits.Wait()
	slices.SortFunc(found, func(a, b Member) int {
		return strings.Compare(a.Address, b.Address)
	})
	t.Replicas = found
	markClashes(&t)
	return t, nil
}

// registered lists the replicas registered at the primary, and the hosts that read its binary log.
func (c *Session) registered(ctx context.Context, address string) (found []Member, dumps []string, err error) {
	hosts, err := c.dialect.Replicas(ctx, c)
	if ErrNumber(err) == NumSpecificAccess { // the required privilege also allows changes
		return c.readers(ctx, address)
	}
	if err != nil {
		return nil, nil, err
	}
	for _, r := range hosts {
		m := Member{ServerID: uint32(r.Uint("Server_id"))}
		if r["Host"] != "" {
			m.Address = net.JoinHostPort(r["Host"], strconv.FormatUint(r.Uint("Port"), 10))
		}
		found = append(found, m)
	}
	now, err := c.Clients(ctx, ClientsQuery)
	for _, p := range now {
		if strings.HasPrefix(p.Command, "Binlog Dump") {
			dumps = append(dumps, p.Host)
		}
	}
	return found, dumps, err
}

// visit runs f on a temporary connection to a server.
func (o DiscoverOptions) visit(ctx context.Context, dialects Dialects, address string, f func(*Session) error) error {
	host, _, err := SplitAddress(address)
	if err != nil {
		return err
	}
	l, err := o.Login(address)
	if err != nil {
		return fmt.Errorf("login for %s: %w", address, err)
	}
	client, err := l.client(host)
	if err != nil {
		return fmt.Errorf("login for %s: %w", address, err)
	}
	r, err := logIn(ctx, dialConfig{address: address, user: l.User, password: l.Password, tls: l.TLS, timeout: o.Timeout, log: o.Logger, dialects: dialects}, client)
	if err != nil {
		return err
	}
	defer r.End()
	return f(r.Session)
}

func (l Login) client(host string) (*tlsClient, error) {
	switch {
	case l.TLS != nil:
		return nil, nil // the driver handles TLS
	case !l.Secure.Enabled:
		return anyTLS(), nil
	}
	return l.Secure.client(host)
}

func (o DiscoverOptions) primaryFindings(dialect Dialect, st State) []Finding {
	list := dialect.Findings(st)
	source := "none"
	if st.Replication != nil {
		source = st.Replication.Source()
	}
	list = append(list,
		Check(RuleSource, st.Replication == nil, source, "it is a replica itself: name its primary"),
		Check(RuleReadOnly, !st.ReadOnly, OnOff(st.ReadOnly), "the primary is read-only"))
	if o.SemiSync {
		list = append(list, SemiSyncFinding(st.SemiSync))
	}
	return list
}

// examine fills in one replica's state and findings.
func (o DiscoverOptions) examine(ctx context.Context, dialects Dialects, m *Member, primary Member, dumps []string) {
	if m.Address == "" {
		m.Findings = []Finding{{Rule: RuleReportHost, Input: "readers from " + Listed(dumps),
			Detail: "the replica does not say where it is: set report_host and report_port and restart it"}}
		return
	}
	var hazards []Finding
	err := o.visit(ctx, dialects, m.Address, func(c *Session) error {
		st, err := c.dialect.State(ctx, c)
		st.Address = m.Address
		m.State = st
		if err == nil {
			m.Clients, err = c.dialect.ClientView(ctx, c)
		}
		if err == nil {
			hazards, err = c.dialect.Hazards(ctx, c)
		}
		if err == nil && m.guessed {
			err = c.introduce(ctx, m)
		}
		return err
	})
	if err != nil {
		rule := RuleReachable
		if errors.Is(err, ErrUnsupported) {
			rule = RuleVersion
		}
		m.Findings = []Finding{{Rule: rule, Input: m.Address, Detail: err.Error()}}
		return
	}
	st := m.State
	if st.Flavor != primary.State.Flavor {
		m.Findings = []Finding{{Rule: "flavor", Input: fmt.Sprintf("%s, on the primary %s", st.Flavor, primary.State.Flavor),
			Detail: "a group has one flavor, because their GTIDs cannot be compared: leave this server out of the group"}}
		return
	}
	privilege, fence := "REPLICATION MASTER ADMIN", ""
	if st.Flavor == MySQL {
		privilege, fence = "REPLICATION SLAVE", ": set super_read_only, because read_only lets administrators write"
	}
	if m.guessed && m.ServerID == primary.ServerID {
		m.Findings = []Finding{{Rule: RuleReportHost, Input: "readers from " + Listed(dumps),
			Detail: "a replica on the primary's own host, or behind its address, cannot be found with this account: it needs " + privilege + " for that"}}
		m.Address, m.ServerID, m.State = "", 0, State{}
		return
	}
	dialect := dialects[st.Flavor]
	m.Findings = append(append(dialect.Findings(st), hazards...),
		Check(RuleReportHost, st.ServerID == m.ServerID, m.Address+" has server_id "+st.Identity,
			fmt.Sprintf("report_host leads to another server than the one that reads with server_id %d", m.ServerID)),
		Check(RuleReadOnly, st.ReadOnly, OnOff(st.ReadOnly), "a replica must be read-only"+fence),
		Check(RuleVersion, st.Parsed.Series() == primary.State.Parsed.Series(), st.Version+", primary "+primary.State.Version,
			"the servers of a group must have the same major version"))
	if o.SemiSync {
		m.Findings = append(m.Findings, Check(RuleSemiSync, st.SemiSync.ReplicaActive, "replica "+OnOff(st.SemiSync.ReplicaActive),
			"the replica is asynchronous: zero turns it on when the group is imported"))
	}
	r := st.Replication
	if r == nil {
		m.Findings = append(m.Findings, Finding{Rule: RuleSource, Input: "none", Detail: ErrNotReplica.Error()})
		return
	}
	running, detail := r.Running(), "start replication"
	if err := r.Err(); err != nil {
		running, detail = false, err.Error()
	}
	m.Findings = append(m.Findings,
		Check(RuleSource, r.SourceServerID == primary.ServerID, r.Source(), "it replicates from another server than the primary"),
		Check(RuleReplication, running, "io "+r.IORunning+", sql "+r.SQLRunning, detail),
		dialect.GTIDFinding(r))
}

// markClashes adds a finding to each replica whose server_id or server_uuid another member has.
func markClashes(t *Topology) {
	seen := map[uint32]string{t.Primary.ServerID: t.Primary.Address}
	uuids := map[string]string{t.Primary.State.ServerUUID: t.Primary.Address}
	for i := range t.Replicas {
		m := &t.Replicas[i]
		if other, ok := seen[m.ServerID]; ok {
			m.Findings = append(m.Findings, Finding{Rule: RuleServerID, Input: strconv.FormatUint(uint64(m.ServerID), 10),
				Detail: "the server_id is also that of " + OrNone(other)})
		}
		if other, ok := uuids[m.State.ServerUUID]; ok && m.State.ServerUUID != "" {
			m.Findings = append(m.Findings, Finding{Rule: "server_uuid", Input: m.State.ServerUUID,
				Detail: "the server_uuid is also that of " + OrNone(other) + ": import the group without this server, and rebuild it with a clone"})
		}
		seen[m.ServerID], uuids[m.State.ServerUUID] = m.Address, m.Address
	}
}
