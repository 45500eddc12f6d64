package scope

import (
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

// AgentGroup returns the host group of an agent with a certificate, and nil for other callers. It refuses an agent of
// no group, because a join file alone must not open the fleet's state.
func AgentGroup(state *fsm.State, caller wire.Principal) (*fsm.HostGroup, error) {
	id := caller.Identity
	if id == nil || id.Role != api.RoleAgent {
		return nil, nil
	}
	g, _ := state.GroupOf(id.Datasource)
	if g == nil || g.Removed {
		return nil, api.Errorf(api.Forbidden, "the server %s of the agent %q is in no host group: push a configuration that lists it", id.Datasource, id.Name)
	}
	return g, nil
}

// Group refuses an agent that names another host group than its own.
func Group(state *fsm.State, caller wire.Principal, group string) error {
	g, err := AgentGroup(state, caller)
	if g != nil && g.Name != group {
		return outside(caller, "host group", g.Name, group)
	}
	return err
}

// Cluster refuses a proxy or an agent that names another cluster than its own.
func Cluster(state *fsm.State, caller wire.Principal, cluster string) error {
	if id := caller.Identity; id != nil && id.Role == api.RoleProxy && id.Cluster != cluster {
		return outside(caller, "cluster", id.Cluster, cluster)
	}
	g, err := AgentGroup(state, caller)
	if g != nil && g.Cluster != cluster {
		return outside(caller, "cluster", g.Cluster, cluster)
	}
	return err
}

func outside(caller wire.Principal, what, own, named string) error {
	return api.Errorf(api.Forbidden, "the %s %q belongs to the %s %s, not to %.64q: use the identity of a viewer", caller.Role, caller.ID, what, own, named)
}
