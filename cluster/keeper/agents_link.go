package keeper

import (
	"context"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// agentsLink gives features their view of the agents.
type agentsLink struct{ k *Keeper }

// Beat implements feature.Agents.
func (l agentsLink) Beat(address string) (api.AgentHeartbeatRequest, bool) {
	beat := l.k.presence.Agent(address)
	return beat.AgentHeartbeatRequest, beat.Fresh()
}

// Order implements feature.Agents.
func (l agentsLink) Order(ctx context.Context, address, name string, body, answer any) error {
	return l.k.conns.OrderAgent(ctx, address, name, nil, body, answer)
}

// PrimaryLacks implements feature.Agents.
func (l agentsLink) PrimaryLacks(ctx context.Context, g *fsm.HostGroup) (string, error) {
	return l.k.replicas.PrimaryLacks(ctx, g)
}
