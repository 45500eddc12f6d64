package settings

import (
	"context"
	"errors"
	"maps"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/tuning"
	"github.com/zerokeeper/zero/transport/wait"
	"github.com/zerokeeper/zero/transport/wire"
)

const (
	lookEvery    = 250 * time.Millisecond
	retryAfter   = 2 * time.Second
	orderTimeout = 30 * time.Second
)

// Rollouts is the feature.
type Rollouts struct {
	env *feature.Env

	parsed      sync.Map // of parsedConfig, by cluster
	listed      sync.Map // of proxyHosts, by cluster
	undelivered sync.Map // of the last order's error, by datasource
}

type parsedConfig struct {
	digest string
	groups map[string]map[string]string
	auto   map[string]bool // the groups with client_address: auto
	hosts  []string        // the database hosts, if there is such a group
}

// New returns the feature.
func New(env *feature.Env) *Rollouts { return &Rollouts{env: env} }

// Handlers implements feature.Feature.
func (f *Rollouts) Handlers() wire.Handlers {
	return wire.Handlers{
		api.SettingsShow: rpc.Handle(f.show, []string{"hostGroup"}),
		api.SettingsTry:  rpc.Handle(f.try, []string{"hostGroup"}),
	}
}

// of returns a group's rollout. known is false if the group is gone, or its configuration cannot be read.
func (f *Rollouts) of(state *fsm.State, g *fsm.HostGroup) (r rollout, known bool) {
	if g == nil || g.Removed || state.LiveConfig(g.Cluster) == nil {
		return r, false
	}
	live := state.LiveConfig(g.Cluster)
	cached, _ := f.parsed.Load(g.Cluster)
	c, ok := cached.(parsedConfig)
	if !ok || c.digest != live.Digest {
		c = parsedConfig{digest: live.Digest, groups: map[string]map[string]string{}, auto: map[string]bool{}}
		if parsed, err := conf.Parse(live.Content, conf.Options{Dev: true}); err == nil {
			for _, g := range parsed.HostGroups {
				c.groups[g.Name], c.auto[g.Name] = g.Settings, g.ClientAddressAuto
				if g.ClientAddressAuto {
					c.hosts = parsed.DatabaseHosts()
				}
			}
		}
		f.parsed.Store(g.Cluster, c)
	}
	r = rollout{group: g.Name, primary: g.Writable}
	r.values, known = c.groups[g.Name]
	if c.auto[g.Name] {
		list, resolved := f.listOf(g.Cluster, c.hosts)
		r.proxyHosts, r.unresolved = list, !resolved
	}
	for _, address := range g.Datasources {
		beat, fresh := f.env.Agents.Beat(address)
		r.servers = append(r.servers, serverOf(address, beat, fresh))
	}
	r = r.withDefaults(int(g.Settings.Edition))
	for i, s := range r.servers {
		if why, failed := f.undelivered.Load(s.Address); failed && s.ID != r.order(r.values).ID {
			r.servers[i].Problem = why.(string)
		}
	}
	return r, known
}

// due returns a group's orders. A frozen group's configuration may be older than what its agents have.
func (f *Rollouts) due(state *fsm.State, g *fsm.HostGroup) map[string]api.SettingsOrder {
	r, known := f.of(state, g)
	if !known || r.unresolved || g.IsFrozen() || g.OpenSwitch != "" {
		return nil
	}
	return r.due()
}

// Lead implements feature.Feature.
func (f *Rollouts) Lead(ctx context.Context, _ uint64) {
	defer f.undelivered.Clear()
	var orders sync.WaitGroup
	defer orders.Wait()
	orders.Go(func() { f.keepProxyHosts(ctx) })
	var busy sync.Map
	for wait.Tick(ctx, lookEvery) {
		state := f.env.Store.State()
		for _, g := range state.Groups() {
			for address := range f.due(state, g) {
				if _, taken := busy.LoadOrStore(address, true); !taken {
					orders.Go(func() {
						defer busy.Delete(address)
						f.deliver(ctx, g.Name, address)
					})
				}
			}
		}
	}
}

func (f *Rollouts) deliver(ctx context.Context, group, address string) {
	ctx, cancel := context.WithTimeout(ctx, orderTimeout)
	defer cancel()
	state, err := f.env.Store.Linearizable(ctx)
	if err != nil {
		return // the term is ending, and a former leader's settings may be stale
	}
	order, due := f.due(state, state.Group(group))[address]
	if !due {
		return
	}
	if err := f.env.Agents.Order(ctx, address, api.FollowSettings, order, nil); err != nil {
		f.undelivered.Store(address, err.Error())
		wait.Sleep(ctx, retryAfter)
		return
	}
	f.undelivered.Delete(address)
}

func (f *Rollouts) show(ctx context.Context, c *rpc.Request[api.SettingsRequest]) (answer api.SettingsAnswer, _ error) {
	if err := f.env.Leads(); err != nil {
		return answer, err
	}
	state, err := f.env.Store.Linearizable(ctx)
	if err != nil {
		return answer, err
	}
	r, known := f.of(state, state.Group(c.Body.HostGroup))
	if !known {
		return answer, api.Errorf(api.KeyMissing, "no host group %.64q: `zeroctl group list` shows them", c.Body.HostGroup)
	}
	answer = api.SettingsAnswer{HostGroup: r.group, Values: map[string]string{}}
	maps.Copy(answer.Values, r.values)
	for _, s := range r.servers {
		s.Done, s.Failed = s.has(r.order(r.values)), r.failed(s)
		answer.Servers = append(answer.Servers, s.ServerSettings)
	}
	return answer, nil
}

func (f *Rollouts) try(ctx context.Context, c *rpc.Request[api.SettingsRequest]) (api.SettingsAnswer, error) {
	answer, err := f.show(ctx, c)
	g := f.env.Store.State().Group(c.Body.HostGroup)
	if err != nil || g == nil {
		return answer, err
	}
	for name, value := range c.Body.Values {
		if err := tuning.Check(g.Flavor, name, value); err != nil {
			return answer, api.Errorf(api.ConfigCheck, "%v", err)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, orderTimeout)
	defer cancel()
	var calls sync.WaitGroup
	for i := range answer.Servers {
		s := &answer.Servers[i]
		s.SettingsReport = api.SettingsReport{}
		if s.Away != "" {
			continue
		}
		calls.Go(func() {
			switch err := f.env.Agents.Order(ctx, s.Address, api.JudgeSettings, c.Body, &s.SettingsReport); {
			case errors.Is(err, wire.ErrNotConnected): // it judges the values when it returns
				s.Away = "its agent is not connected"
			case err != nil:
				s.Problem = err.Error()
			}
			s.Refused = refusalsOf(s.SettingsReport)
		})
	}
	calls.Wait()
	return answer, nil
}
