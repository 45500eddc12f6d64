package roster

import (
	"net/netip"
	"slices"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/access"
	"github.com/zerokeeper/zero/transport/api"
)

// obstacles lists the daemons and callers that closing the fleet would lock out.
type obstacles struct {
	api.CloseObstacles
	moving bool // a daemon has its certificate, and may have moved its links in a moment
}

func (o obstacles) none() bool { return len(o.Unenrolled)+len(o.Callers)+len(o.Silent) == 0 }

// daemon is a proxy, an agent or a node that the keepers know from its registration.
type daemon struct {
	name
	identity api.Identity
	up       bool
}

// registered lists the daemons that the fleet counts on.
func registered(state *fsm.State) (list []daemon) {
	for _, p := range state.Proxies("") {
		if p.Status != fsm.StatusUnreg && !p.IsInstance() {
			id := api.Identity{Role: api.RoleProxy, Name: p.ID, Cluster: p.Cluster}
			list = append(list, daemon{name{id.Role, p.Cluster, p.ID}, id, p.Status != fsm.StatusLost})
		}
	}
	configured := map[string]bool{}
	for _, g := range state.Groups() {
		for _, address := range g.Datasources {
			configured[address] = true
		}
	}
	for _, a := range state.Agents() {
		if up := a.Status != fsm.StatusLost; up || configured[a.Address] { // the row of a retired server's agent stays
			list = append(list, daemon{name{role: api.RoleAgent, id: a.Address}, api.Identity{Role: api.RoleAgent, Name: a.ID, Datasource: a.Address}, up})
		}
	}
	for _, n := range state.Nodes() {
		if n.Status == fsm.NodeOnline {
			list = append(list, daemon{name{role: api.RoleNode, id: n.ID}, api.Identity{Role: api.RoleNode, Name: n.ID}, true})
		}
	}
	return list
}

// obstacles finds who would be locked out under that rule. A caller that has been gone for the quiet time does not count.
func (r *Registrar) obstacles(keepers []report, rule api.PlainRule, quiet time.Duration) (o obstacles) {
	v, state := r.refresh(), r.env.Store.State()
	for _, d := range registered(state) {
		if !v.linked(d.name) {
			o.Unenrolled, o.moving = append(o.Unenrolled, d.identity), o.moving || len(v.valid[d.name]) > 0
		}
	}
	enrolled := map[string]bool{} // the names of daemons, whose further links declare other roles
	for _, c := range state.Credentials() {
		enrolled[c.Name] = enrolled[c.Name] || c.Linked && c.Revoked == 0
	}
	for _, k := range keepers {
		enrolled[k.Name] = enrolled[k.Name] || k.Identity != nil
	}
	for _, k := range keepers {
		if k.Error != "" || k.Unlisted {
			o.Silent = append(o.Silent, k.Name)
		}
		if k.Error == "" && k.Identity == nil {
			o.Unenrolled = append(o.Unenrolled, api.Identity{Role: api.RoleKeeper, Name: k.Name})
		}
		for _, c := range k.Callers {
			c.Keeper = k.Name
			switch moved := enrolled[c.Name] && c.Role != api.RoleClient; {
			case c.AgeMs >= quiet.Milliseconds() || moved && !c.Command || passes(rule, c):
			case c.Protocol == api.PlainOp0:
				o.add(c)
				if network, err := networkOf(c.From); err == nil {
					o.propose(rule, api.PlainSections{From: network, Prefixes: c.IDs})
				}
			case slices.ContainsFunc(o.Unenrolled, func(id api.Identity) bool { return id.Role == c.Role && id.Name == c.Name }):
			default:
				o.add(c)
				o.moving = o.moving || moved
			}
		}
	}
	return o
}

// add lists a caller once, however many keepers it has called. The entry names the keeper that saw it last.
func (o *obstacles) add(c api.PlainCaller) {
	i := slices.IndexFunc(o.Callers, func(k api.PlainCaller) bool {
		return k.Protocol == c.Protocol && k.From == c.From && k.Role == c.Role && k.Name == c.Name
	})
	if i < 0 {
		o.Callers = append(o.Callers, c)
		return
	}
	known := &o.Callers[i]
	known.IDs = slices.Compact(slices.Sorted(slices.Values(slices.Concat(known.IDs, c.IDs))))
	known.More, known.Command = known.More || c.More, known.Command || c.Command
	if c.AgeMs < known.AgeMs {
		known.Keeper, known.Last, known.AgeMs = c.Keeper, c.Last, c.AgeMs
	}
}

// propose adds an entry to the proposal, with what the rule allows its network already: a new entry replaces a stored one.
func (o *obstacles) propose(rule api.PlainRule, entry api.PlainSections) {
	o.Proposed = widen(o.Proposed, entry)
	for _, stored := range rule.Sections {
		if stored.From == entry.From {
			o.Proposed = widen(o.Proposed, stored)
		}
	}
}

// passes reports whether a closed fleet with that rule would serve all that the caller has sent.
func passes(rule api.PlainRule, c api.PlainCaller) bool {
	if c.Protocol != api.PlainOp0 {
		return c.Protocol == api.PlainZabbix && rule.Zabbix
	}
	from, err := netip.ParseAddr(c.From)
	allowed := access.PlainIDsOf(rule, from)
	return err == nil && !slices.ContainsFunc(c.IDs, func(id string) bool { return !allowed.Has([]byte(id)) })
}
