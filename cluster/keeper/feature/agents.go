package feature

import (
	"context"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// Agents is the leader's link to the agents. An agent is named by its datasource's address.
type Agents interface {
	// Beat returns an agent's last heartbeat of this term. A heartbeat is fresh for one lease.
	Beat(address string) (beat api.AgentHeartbeatRequest, fresh bool)
	// Order calls an agent until ctx ends. answer may be nil. Without a connection the error is NetConnect.
	Order(ctx context.Context, address, name string, body, answer any) error
	// PrimaryLacks asks the primary for its position, and describes the received transactions that it lacks (R27).
	PrimaryLacks(ctx context.Context, g *fsm.HostGroup) (string, error)
}
