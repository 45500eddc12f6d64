package settings

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/tuning"
)

// packetLimit must not be lower on a replica than on its source, so a lower value reaches the primary first.
const packetLimit = "max_allowed_packet"

// server is what the last heartbeat says of a server.
type server struct {
	api.ServerSettings
	listens bool   // its agent takes orders
	old     bool   // its agent knows no settings
	empty   bool   // it awaits a clone, which brings the tables of time zones
	packet  string // its packetLimit
}

func serverOf(address string, beat api.AgentHeartbeatRequest, fresh bool) server {
	s := server{listens: fresh && beat.Settings != nil, old: fresh && beat.Settings == nil, empty: beat.Empty}
	s.Address = address
	if beat.Settings != nil {
		s.SettingsReport = *beat.Settings
		s.Refused = refusalsOf(s.SettingsReport)
	}
	if beat.Clients != nil {
		s.packet = beat.Clients.Settings[packetLimit]
	}
	switch {
	case !fresh:
		s.Away = "its agent is silent"
	case s.old:
		s.Away = "its agent is too old for the group's settings: upgrade it"
	case beat.MySQL.Status != 1:
		s.Away = "its server does not answer"
	}
	return s
}

// refusalsOf corrects the reasons of an older agent, which says of a name that it does not know that no group may set it.
func refusalsOf(report api.SettingsReport) map[string]string {
	refused := maps.Clone(report.Refused)
	for name := range refused {
		if tuning.Advised(name) && !report.KnowsAdvised {
			refused[name] = "its agent is too old to set " + name + ": upgrade it"
		}
	}
	return refused
}

func (s server) has(order api.SettingsOrder) bool { return s.ID == order.ID && s.Done }

// rollout is a host group's settings and servers at one moment.
type rollout struct {
	group   string
	values  map[string]string
	servers []server
	primary int
	trusts  bool // the orders have tuning.TrustCreators, although values lacks it

	proxyHosts string // the orders' tuning.ProxyHosts; empty: none
	unresolved bool   // that value is not known yet
}

// trustEdition is the first edition in which applications create triggers and functions.
const trustEdition = 3

// withDefaults turns tuning.TrustCreators on once every server can take it, because a replica without it stops at some
// CREATE FUNCTION. It then stays on, also while a server is away.
func (r rollout) withDefaults(edition int) rollout {
	if _, set := r.values[tuning.TrustCreators]; set || edition < trustEdition {
		return r
	}
	r.trusts = true
	id := r.order(r.values).ID
	has := func(s server) bool { return s.ID == id || s.MayTrust && s.Running[tuning.TrustCreators] == "ON" }
	r.trusts = slices.ContainsFunc(r.servers, has) || !slices.ContainsFunc(r.servers, func(s server) bool { return !s.MayTrust })
	return r
}

// failed returns the group's present values with which a server did not start.
func (r rollout) failed(s server) map[string]string {
	failed := maps.Clone(s.Failed)
	maps.DeleteFunc(failed, func(name, value string) bool {
		wanted, set := r.values[name]
		return set && wanted != value || !set && value != tuning.Default
	})
	return failed
}

// order returns the order for some values, which holds back those with which a server did not start.
func (r rollout) order(values map[string]string) api.SettingsOrder {
	held := map[string]string{}
	for _, s := range r.servers {
		maps.Copy(held, r.failed(s))
	}
	if r.trusts {
		values = maps.Collect(maps.All(values))
		values[tuning.TrustCreators] = "ON"
	}
	if r.proxyHosts != "" {
		values = maps.Collect(maps.All(values))
		values[tuning.ProxyHosts] = r.proxyHosts
	}
	order := api.SettingsOrder{Values: values, Held: slices.Sorted(maps.Keys(held))}
	if len(values)+len(held) > 0 {
		text, _ := json.Marshal(order) // only strings
		order.ID = fmt.Sprintf("%.8x", sha256.Sum256(text))
	}
	return order
}

// due returns the orders to send now, by address. The primary waits for every replica that can take its order.
func (r rollout) due() map[string]api.SettingsOrder {
	final, primary := r.order(r.values), r.servers[r.primary]
	first := final
	wanted, set := tuning.Number(r.values[packetLimit])
	running, _ := tuning.Number(primary.packet)
	if lowers := set && wanted < running; lowers && primary.Away == "" && !primary.has(final) {
		values := maps.Clone(r.values)
		values[packetLimit] = primary.packet
		first = r.order(values)
	}
	orders, waits := map[string]api.SettingsOrder{}, false
	for i, s := range r.servers {
		if i == r.primary || !s.listens {
			continue
		}
		if s.ID != first.ID {
			orders[s.Address] = first
		}
		waits = waits || s.Away == "" && s.Problem == "" && !s.has(first)
	}
	if primary.listens && primary.ID != final.ID && !waits {
		orders[primary.Address] = final
	}
	return orders
}
