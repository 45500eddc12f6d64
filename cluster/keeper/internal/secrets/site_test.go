package secrets_test

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/cluster/keeper/internal/keepertest"
	"github.com/zerokeeper/zero/cluster/keeper/internal/secrets"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

const carried = "${file:/var/lib/zero/proxy/fleet-secrets/"

func configuration(probe string) string {
	return "basic:\n  config_name: shop\n  user: zero_probe\n  password: " + probe + "\nhost_groups:\n  - name: g\n    write: a:1, b:1\n"
}

// server is a host as the leader's orders change it.
type server struct {
	api.PasswordReport
	off          bool
	life         string
	accepts      []string // passwords of replication and of probes
	uses, stored string   // by its agent, and by its replication
	root, knows  api.AdminLogin
}

// site has a second Store on a real keeper's state, with simulated hosts. After each order it checks that nobody is locked out.
type site struct {
	feature.Agents
	*secrets.Store
	t        *testing.T
	rig      *rig
	operator func(api.Code, string, any) string

	mu       sync.Mutex
	a, b     server
	probe    string // of the proxy
	oldProxy bool
	level    uint32

	localOrders atomic.Int32
}

func newSite(t *testing.T) *site {
	r := start(t)
	s := &site{t: t, rig: r, operator: r.as(api.Identity{Role: api.RoleOperator}), probe: "probe", level: fsm.FeatureLevel()}
	s.operator(api.OK, api.TrustClose, api.CloseRequest{Force: true})
	keepertest.Eventually(t, "a closed fleet", func() bool { return r.holder.Mode() == api.TrustClosed })
	s.operator(api.OK, api.SecretCreate, api.Secret{Name: "probe", Cluster: "shop", Value: "probe"})
	for _, name := range []string{"g.agent", "g.replication", "g.tls"} {
		s.operator(api.OK, api.SecretCreate, api.Secret{Name: name, Value: "old"})
	}
	s.operator(api.OK, api.ConfigPush, api.ConfigPushRequest{Content: configuration(carried + "probe}")})
	node := r.Leader().Node
	must(feature.Refused(node.Propose(t.Context(), fsm.Header{}, &fsm.RegisterProxy{Cluster: "shop", ID: "p1", Address: "p1:1", Incarnation: "1"})))
	s.a, s.b = newServer(), newServer()
	s.Store = secrets.New(&feature.Env{
		Store: node, Trust: r.holder, Agents: s, Log: hclog.NewNullLogger(), Now: time.Now,
		Members: func() []api.Member { return []api.Member{{Name: "k1", FeatureLevel: s.level}} },
	}, s)
	return s
}

func newServer() server {
	return server{PasswordReport: api.PasswordReport{Source: api.PasswordsBySetup}, accepts: []string{"old", "probe"}, uses: "old", stored: "old"}
}

// lead runs one term of that length.
func (s *site) lead(d time.Duration) {
	ctx, cancel := context.WithTimeout(s.t.Context(), d)
	defer cancel()
	s.Lead(ctx, 1)
}

func (s *site) server(address string) *server {
	return map[string]*server{"a:1": &s.a, "b:1": &s.b}[address]
}

func (s *site) Beat(address string) (api.AgentHeartbeatRequest, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	h := s.server(address)
	return api.AgentHeartbeatRequest{Passwords: h.PasswordReport, Incarnation: h.life, MySQL: api.MySQLStatus{Status: 1}}, !h.off
}

func (s *site) Order(_ context.Context, address, _ string, body, answer any) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	h := s.server(address)
	switch order := body.(type) {
	case api.AdminLogins:
		if h.knows == h.root && len(order.Logins) > 0 {
			s.t.Errorf("%s gets logins that it does not need", address)
		}
		if h.knows != h.root && !slices.Contains(order.Logins, h.root) {
			return errors.New("access denied")
		}
		h.knows, *answer.(*api.AdminLogin) = h.root, h.root
	case api.PasswordOrder:
		h.obey(order)
		s.nobodyIsLockedOut()
	}
	return nil
}

func (h *server) obey(o api.PasswordOrder) {
	steps := []api.PasswordStep{api.PasswordsAccept, api.PasswordsUse, api.PasswordsReconnect, api.PasswordsDiscard}
	for _, take := range []func(){
		func() { h.accepts = append(h.accepts, o.Replication, o.Probe) },
		func() { h.uses, h.Generation = o.Replication, o.Generation },
		func() { h.stored = o.Replication },
		func() { h.accepts = []string{o.Replication, o.Probe} },
	}[:slices.Index(steps, o.Step)+1] {
		take()
	}
}

func (*site) HasProxy(*fsm.Proxy) bool { return true }

func (s *site) OrderProxy(_ context.Context, p *fsm.Proxy, _ string, _ wire.Meta, body, _ any) error {
	if p.IsLocal() {
		s.localOrders.Add(1)
		return errors.New("its disk is full")
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.oldProxy {
		return api.ErrUnknownRequest
	}
	if secret := body.(api.Secret); secret.Value != "" {
		s.probe = secret.Value
	}
	s.nobodyIsLockedOut()
	return nil
}

func (s *site) nobodyIsLockedOut() {
	for _, password := range []string{s.a.uses, s.a.stored, s.b.uses, s.b.stored, s.probe} {
		if s.b.life == "" && (!slices.Contains(s.a.accepts, password) || !slices.Contains(s.b.accepts, password)) {
			s.t.Errorf("a server refuses %s, which is in use", password)
		}
	}
}

// rotated checks that the servers accept exactly what a new host would get.
func (s *site) rotated() {
	s.t.Helper()
	get := func(name string) string { return s.operator(api.OK, api.SecretGet, api.SecretRequest{Name: name}) }
	want := []string{get("g.replication"), get("probe")}
	if want[0] == "old" || want[1] == "probe" || get("g.agent") == "old" || !slices.Equal(s.a.accepts, want) || !slices.Equal(s.b.accepts, want) {
		s.t.Errorf("the keepers have %v, and the servers accept %v and %v", want, s.a.accepts, s.b.accepts)
	}
	if r := must(s.Rotation(s.t.Context())); r.Step != api.PasswordsDone {
		s.t.Errorf("the rotation is %+v", r)
	}
}
