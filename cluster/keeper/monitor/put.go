package monitor

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/fsm/codec"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wire"
)

func (f *Feature) put(ctx context.Context, c *rpc.Request[api.MonitorPutRequest]) (answer api.MonitorPutAnswer, err error) {
	r := &c.Body
	if n := len(r.Proxies) + len(r.Hosts) + len(r.Items) + len(r.Macros) + len(r.Rules); n == 0 || n > api.MaxMonitorPut {
		return answer, api.Errorf(api.BadRequest, "the request has %d objects: want 1 to %d", n, api.MaxMonitorPut)
	}
	if err := r.Normalize(); err != nil {
		return answer, err
	}
	state, err := feature.Read(ctx, f.env, c)
	if err != nil {
		return answer, err
	}
	if err := f.admit(state, r); err != nil {
		return answer, err
	}
	result, err := f.env.Propose(ctx, c.Raw, &fsm.PutMonitor{
		Proxies: convert(r.Proxies, func(p api.MonitorProxy) fsm.MonitorProxy { return fsm.MonitorProxy(p) }),
		Hosts:   convert(r.Hosts, hostRow),
		Items:   convert(r.Items, func(i api.MonitorItem) fsm.MonitorItem { return itemRow(i, c.Caller) }),
		Macros:  convert(r.Macros, func(m api.MonitorMacro) fsm.MonitorMacro { return fsm.MonitorMacro(m) }),
		Rules:   convert(r.Rules, ruleRow),
		Replace: r.Replace,
	})
	if err != nil {
		return answer, err
	}
	var n fsm.MonitorCounts
	if err := codec.Decode(result.Data, &n); err != nil {
		return answer, fmt.Errorf("read the result of entry %d: %w", result.Index, err)
	}
	if n.Added+n.Changed > 0 {
		f.audit(c.Caller, "monitoring was changed", "index", result.Index, "added", n.Added, "changed", n.Changed)
		for _, p := range r.Proxies {
			if old := state.MonitorProxy(p.Name); p.Commands && (old == nil || !old.Commands) {
				f.audit(c.Caller, "a Zabbix proxy may now run commands", "proxy", p.Name)
			}
		}
	}
	return api.MonitorPutAnswer{Index: result.Index, Added: n.Added, Changed: n.Changed, Unchanged: n.Unchanged}, nil
}

// admit checks the objects against the host groups and this keeper's flags.
func (f *Feature) admit(state *fsm.State, r *api.MonitorPutRequest) error {
	for _, h := range r.Hosts {
		if h.Datasource == "" {
			continue
		}
		if g, _ := state.GroupOf(h.Datasource); g == nil {
			return api.Errorf(api.KeyMissing, "host %s: no host group has the server %s: write the address as in the configuration", h.Name, h.Datasource)
		}
	}
	for _, rule := range r.Rules {
		if slices.ContainsFunc(rule.Checks, func(c api.MonitorCheck) bool { return fsm.RunsCommand(c.Key) }) {
			return api.Errorf(api.Forbidden, "rule %s: a discovery check cannot run commands", rule.Name)
		}
	}
	return f.permits(
		slices.ContainsFunc(r.Items, func(i api.MonitorItem) bool { return fsm.RunsCommand(i.Key) && !i.Disabled }),
		slices.ContainsFunc(r.Macros, func(m api.MonitorMacro) bool { return m.Secret != "" }),
	)
}

// permits refuses commands or secrets that this keeper would not send.
func (f *Feature) permits(commands, secrets bool) error {
	switch {
	case commands && !f.cfg.Exchange.AllowCommands:
		return api.Errorf(api.Forbidden, "remote commands and system.run are off: start every keeper with --monitor-commands")
	case secrets && f.cfg.Exchange.SecretsDir == "":
		return api.Errorf(api.Forbidden, "keeper %s has no secrets: start every keeper with --monitor-secrets-dir", f.env.Name())
	}
	return nil
}

func (f *Feature) remove(ctx context.Context, c *rpc.Request[api.MonitorRemoveRequest]) (api.Written, error) {
	if err := inUse(ctx, f.env); err != nil {
		return api.Written{}, err
	}
	result, err := f.env.Propose(ctx, c.Raw, (*fsm.RemoveMonitor)(&c.Body))
	if err == nil {
		name, _, _ := strings.Cut(c.Body.Name, "[") // the parameters of a key may hold a password
		f.audit(c.Caller, "a monitoring object was removed", "index", result.Index, "kind", c.Body.Kind, "host", c.Body.Host, "name", name)
	}
	return api.Written{Index: result.Index}, err
}

// inUse fails on a follower, and before the first object is added. Even a refused command would raise the
// feature level, which prevents a downgrade.
func inUse(ctx context.Context, env *feature.Env) error {
	state, err := env.Store.Linearizable(ctx)
	if err == nil && state.MonitorRevision() == 0 {
		return api.Errorf(api.KeyMissing, "nothing is monitored yet: add a proxy or a host first")
	}
	return err
}

func (f *Feature) audit(caller wire.Principal, event string, about ...any) {
	f.env.Log.Info(event, append(about, "by", caller.ID, "from", fmt.Sprint(caller.Remote))...)
}

func hostRow(h api.MonitorHost) fsm.MonitorHost {
	return fsm.MonitorHost{ID: h.ID, Name: h.Name, Proxy: h.Proxy, InterfaceID: h.InterfaceID, Address: h.Address, Allow: h.Allow, Datasource: h.Datasource, Disabled: h.Disabled}
}

func itemRow(i api.MonitorItem, caller wire.Principal) fsm.MonitorItem {
	row := fsm.MonitorItem{ID: i.ID, Host: i.Host, Key: i.Key, Type: api.MonitorItemTypes[i.Type], ValueType: api.MonitorValueTypes[i.ValueType], DelayS: i.DelayS, Disabled: i.Disabled}
	row.TimeoutS = i.TimeoutS
	for _, s := range i.Steps {
		row.Steps = append(row.Steps, fsm.MonitorStep{Type: api.MonitorStepTypes[s.Type], Params: strings.Join(s.Params, "\n")})
	}
	if fsm.RunsCommand(i.Key) {
		row.By = fmt.Sprintf("%s from %v", caller.ID, caller.Remote)
	}
	return row
}

func ruleRow(r api.MonitorRule) fsm.MonitorRule {
	row := fsm.MonitorRule{ID: r.ID, Name: r.Name, Proxy: r.Proxy, Range: r.Range, DelayS: r.DelayS}
	for _, c := range r.Checks {
		row.Checks = append(row.Checks, fsm.MonitorCheck{ID: c.ID, Type: api.MonitorCheckTypes[c.Type], Ports: c.Ports, Key: c.Key})
	}
	return row
}

func convert[A, B any](from []A, f func(A) B) []B {
	to := make([]B, len(from))
	for i, a := range from {
		to[i] = f(a)
	}
	return to
}
