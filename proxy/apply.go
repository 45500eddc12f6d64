package proxy

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"slices"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/proxy/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/auth"
	"github.com/zerokeeper/zero/transport/clip"
	"github.com/zerokeeper/zero/transport/conf"
	"github.com/zerokeeper/zero/transport/wire"
)

// live is the applied configuration. It is immutable, so the data plane reads it at every statement
// without a lock.
type live struct {
	version
	secrets
	conf    *conf.Config // nil before the first configuration
	groups  map[string]*group
	flavors map[string]string           // by host group
	pools   map[string]mysql.PoolLimits // by host group
	warm    []string                    // see WarmUsers

	feeds, mayReplay []string // the host groups that have a user with read_binlog, and with replay

	userIndex  map[string]int      // each user's index in conf.Users, by name
	groupUsers map[string][]string // names by host group
}

// configured finds a user of the configuration, who may be locked out.
func (l *live) configured(name string) (conf.User, bool) {
	if i, ok := l.userIndex[name]; ok {
		return l.conf.Users[i], true
	}
	return conf.User{}, false
}

// account logs in to the servers of a host group.
type account struct {
	user, password string
	tls            *tls.Config // also for the users' connections; nil: no TLS
	byAuthority    bool        // the group has tls_authority
}

// maxConfError bounds the reason that heartbeats carry, in bytes.
const maxConfError = 2000

// PushConfigProcessor applies a configuration atomically, and stores it on disk before answering.
func (p *Proxy) PushConfigProcessor(_ context.Context, _ *wire.Request, body api.PushConfigRequest) (any, error) {
	p.applying.Lock()
	defer p.applying.Unlock()
	return nil, p.apply(version{body.ConfigID, body.Content})
}

// RollbackConfigProcessor restores the configuration from before the last push. A request that
// names any other version is refused.
func (p *Proxy) RollbackConfigProcessor(_ context.Context, _ *wire.Request, body api.RollbackConfigRequest) (any, error) {
	p.applying.Lock()
	defer p.applying.Unlock()
	applied, before := p.kept.Applied, p.kept.Previous
	if body.NewConfigID != "" && applied != nil && applied.ConfigID == body.NewConfigID {
		return nil, p.apply(*applied) // a retry
	}
	if before == nil || (body.ConfigID != "" && before.ConfigID != body.ConfigID) {
		return nil, api.Errorf(api.NothingToUndo, "this proxy did not keep the configuration %q to return to", body.ConfigID)
	}
	back := *before
	if body.NewConfigID != "" {
		back.ConfigID = body.NewConfigID
	}
	return nil, p.apply(back)
}

// apply checks a configuration, stores it, and makes it live. After a failure the old configuration
// stays, and heartbeats report the reason. The caller holds applying.
func (p *Proxy) apply(v version) error {
	err := p.change(v)
	p.mu.Lock()
	if err != nil {
		p.confError = clip.Head(err.Error(), maxConfError)
		p.retry.failed(&p.cfg, v, p.live.Load().conf != nil)
	} else {
		p.confError, p.retry = "", configRetry{}
	}
	p.mu.Unlock()
	p.poke()
	return err
}

func (p *Proxy) change(v version) error {
	again := p.kept.Applied != nil && *p.kept.Applied == v
	if again && p.live.Load().version == v {
		return nil
	}
	next, err := p.prepare(v)
	if err != nil {
		return err
	}
	if !again {
		keep := kept{Cluster: p.cfg.Cluster, Applied: &v, Previous: p.kept.Applied}
		if err := p.store.saveConfigs(keep); err != nil {
			return err
		}
		p.kept = keep
	}
	p.commit(next)
	p.log.Info("configuration applied", "config", v.ConfigID)
	return nil
}

// parse checks what depends only on the configuration's text.
func (v version) parse(cfg *Config) (*conf.Config, error) {
	if _, err := conf.ParseVersion(v.ConfigID); err != nil {
		return nil, api.Errorf(api.ConfigCheck, "the version %q: %v", clip.Head(v.ConfigID, 64), err)
	}
	parsed, err := conf.Parse(conf.FromKeepers([]byte(v.Content)), conf.Options{Dev: cfg.Dev})
	if err != nil {
		return nil, &api.Error{Code: api.ConfigCheck, Msg: err.Error()}
	}
	if parsed.Name != cfg.Cluster {
		return nil, api.Errorf(api.ConfigCheck, "the configuration is of cluster %q, this proxy of %q", parsed.Name, cfg.Cluster)
	}
	cfg.narrow(parsed)
	return parsed, nil
}

// prepare checks a configuration, resolves its secrets and makes its new host
// groups. It changes nothing.
func (p *Proxy) prepare(v version) (*live, error) {
	parsed, err := v.parse(&p.cfg)
	if err != nil {
		return nil, err
	}
	next := &live{version: v, conf: parsed, secrets: p.readSecrets(parsed), groups: map[string]*group{}, flavors: map[string]string{}}
	for i := range parsed.HostGroups {
		next.flavors[parsed.HostGroups[i].Name] = parsed.HostGroups[i].Flavor
	}
	next.pools, next.warm = poolsOf(parsed)
	next.userIndex, next.groupUsers = make(map[string]int, len(parsed.Users)), map[string][]string{}
	for i, u := range parsed.Users {
		next.userIndex[u.Name], next.groupUsers[u.HostGroup] = i, append(next.groupUsers[u.HostGroup], u.Name)
	}
	if err := unusable(p.live.Load(), next); err != nil {
		return nil, &api.Error{Code: api.ConfigCheck, Msg: err.Error()}
	}
	old := p.live.Load().groups
	for i := range parsed.HostGroups {
		hg := &parsed.HostGroups[i]
		g := old[hg.Name]
		if g == nil {
			g, err = p.newGroup(hg)
		} else {
			err = gateConfig(hg.Switch).Validate()
		}
		if err != nil {
			return nil, api.Errorf(api.ConfigCheck, "host group %s: %v", hg.Name, err)
		}
		next.groups[hg.Name] = g
	}
	return next, nil
}

// commit makes a prepared configuration live. Remaining host groups keep their gates and their work
// in flight. Removed groups refuse their waiting statements, and removed users lose their sessions.
func (p *Proxy) commit(next *live) {
	for i := range next.conf.HostGroups {
		hg := &next.conf.HostGroups[i]
		if err := next.groups[hg.Name].configure(hg); err != nil {
			p.log.Error("a host group keeps its former limits", "group", hg.Name, "error", err) // prepare has checked them
		}
	}
	next.splitReads()
	next.feeds = groupsWith(next.conf, func(u *conf.User) bool { return u.ReadBinlog })
	next.mayReplay = groupsWith(next.conf, func(u *conf.User) bool { return u.Replay })
	before := p.live.Swap(next)
	for name, g := range before.groups {
		if next.groups[name] == nil {
			g.gate.Close()
		}
	}
	p.dismiss(before, next)
	if clients, ok := p.clients.(visited); ok {
		if n := clients.CloseStrangers(); n > 0 {
			p.log.Info("sessions that the configuration no longer admits are closed", "sessions", n)
		}
	}
	p.logLockouts(before, next)
	p.reprobe()
}

// groupsWith names the host groups that have a user with a key.
func groupsWith(c *conf.Config, hasKey func(*conf.User) bool) (groups []string) {
	for i := range c.Users {
		if u := &c.Users[i]; hasKey(u) && !slices.Contains(groups, u.HostGroup) {
			groups = append(groups, u.HostGroup)
		}
	}
	return groups
}

// dismiss ends the sessions of the users whom next has removed, or has moved to another host group.
func (p *Proxy) dismiss(before, next *live) {
	sessions, ok := p.clients.(userCloser)
	if !ok || before.conf == nil {
		return
	}
	for _, was := range before.conf.Users {
		if is, ok := next.configured(was.Name); ok && is.HostGroup == was.HostGroup {
			continue
		}
		if n := sessions.CloseUser(was.Name); n > 0 {
			p.log.Info("a user has left its host group, and its sessions are closed", "user", was.Name, "group", was.HostGroup, "sessions", n)
		}
	}
}

// serversTLS returns the TLS configuration for a host group's servers, or nil without TLS.
func serversTLS(g *conf.HostGroup) (*tls.Config, error) {
	if !g.TLS && g.TLSAuthority == "" {
		return nil, nil
	}
	// A resumed session spares both sides the certificate and its signature. A new CA gets a new cache, and a server drops its
	// sessions with its certificate.
	cfg := &tls.Config{MinVersion: tls.VersionTLS12, ClientSessionCache: tls.NewLRUClientSessionCache(0)}
	if g.TLSCA == "" && g.TLSAuthority != "" {
		ca, err := g.Authority()
		if err != nil {
			return nil, fmt.Errorf("tls_authority of host group %s: %w", g.Name, err)
		}
		cfg.RootCAs = x509.NewCertPool()
		cfg.RootCAs.AddCert(ca)
	}
	if g.TLSCA != "" {
		pool, err := auth.ReadCA(g.TLSCA)
		if err != nil {
			return nil, fmt.Errorf("tls_ca of host group %s: %w", g.Name, err)
		}
		cfg.RootCAs = pool
	}
	return cfg, nil
}

// newGroup creates a held host group with its state from the disk.
func (p *Proxy) newGroup(hg *conf.HostGroup) (*group, error) {
	state, err := p.store.group(hg.Name)
	if err != nil {
		return nil, err
	}
	// R11: a new gate is held and inherits no lease from an earlier run.
	gt, err := gate.New(hg.Name, gateConfig(hg.Switch))
	if err != nil {
		return nil, err
	}
	g := &group{
		name: hg.Name, gate: gt, log: p.log, serving: &p.serving, poke: p.poke, state: state, write: hg.Addresses(),
		save: func(s groupState) error { return p.store.saveGroup(hg.Name, s) }, probed: make(chan struct{}),
		rewound: func() int { return p.closeRewound(hg.Name) },
		demoted: func(role api.SiteRole) int { return p.closeDemoted(hg.Name, role) },
	}
	g.greeted(state.Greeting)
	return g, g.start(hg)
}
