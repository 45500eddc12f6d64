package keeper

import (
	"context"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// observer passes the news of heartbeats to the rest of the keeper.
type observer struct{ k *Keeper }

func (o observer) Observe(ctx context.Context, beat api.AgentHeartbeatRequest) error {
	return o.k.observe(ctx, beat)
}
func (o observer) Admission(g *fsm.HostGroup) (api.Admission, bool) { return o.k.admission(g) }
func (o observer) Reminder(g *fsm.HostGroup, address string) string { return o.k.reminder(g, address) }
