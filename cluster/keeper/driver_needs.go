package keeper

import (
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// roster says which proxies take part in a switch.
type roster interface {
	Active(state *fsm.State, cluster string) []*fsm.Proxy
	Lapsed(p *fsm.Proxy) bool
}

// record says which replicas may have acknowledged writes.
type record interface {
	membership(group, address string) string
	recorded(s *fsm.Switch) []string
	promotable(s *fsm.Switch, address string) bool
	takesJoining(s *fsm.Switch) bool
	wayOut(g *fsm.HostGroup) string
}

// survey judges the servers by their heartbeats.
type survey interface {
	evidenceOf(state *fsm.State, g *fsm.HostGroup) evidence
	choiceSoFar(g *fsm.HostGroup, joining bool) fsm.Check
	rank(c *contender, state *fsm.State, settings fsm.Settings, from string)
	bystanders(g *fsm.HostGroup, from string) []bystander
	clientsOf(state *fsm.State, g *fsm.HostGroup, address string, said *api.ClientView) *api.ClientView
	differences(state *fsm.State, g *fsm.HostGroup, primary, address string) []api.Difference
	compared(state *fsm.State, g *fsm.HostGroup, primary, candidate *api.ClientView) string
	unreachedBy(state *fsm.State, g *fsm.HostGroup, address string) map[string]string
	unfollowedBy(g *fsm.HostGroup, address string) map[string]string
}

// newDriver gives a driver the parts of the keeper that it may use.
func (k *Keeper) newDriver(term uint64, id string) *driver {
	return &driver{
		cfg: k.cfg, env: k.env, log: k.log, times: k.times, waits: k.waits, conns: k.conns,
		presence: k.presence, leases: k.leases, proofs: k.proofs, hooks: k.hooks, refusals: &k.refusals, applying: &k.applying, accepted: &k.accepted,
		roster: k.roster, record: k, replicas: k.replicas, survey: k, term: term, id: id,
	}
}
