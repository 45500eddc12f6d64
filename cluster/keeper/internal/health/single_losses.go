package health

import (
	"github.com/zerokeeper/zero/cluster/keeper/internal/stops"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

const thirdServer = "Add a replica, or allow the survivor asynchronous fallback with `write_alone: true` (`zeroctl setup --write-alone`)."

// singleLosses lists the servers without which a group would take no writes now. failover is its protection by automatic failover.
func (r *Reporter) singleLosses(state *fsm.State, g *fsm.HostGroup, failover api.Protection) (list []api.SingleLoss) {
	add := func(address, why, remedy string) {
		list = append(list, api.SingleLoss{Kind: api.LossOfServer, Name: address, Why: why, Remedy: remedy})
	}
	const noReplica = "no replica would be left to acknowledge commits"
	primary := g.Primary()
	group := stops.Describe(r.Env.Agents, state, g)
	switch {
	case len(g.Datasources) == 1:
		add(primary, "it is the only server", "Add a replica.")
	case g.Degraded.Alone:
		add(primary, "it is in asynchronous fallback, so no replica may be promoted", "Bring a replica back, and let it catch up.")
	case adoptionMark(state, g) != nil:
		add(primary, "the adoption is unfinished", "`zeroctl setup --arm` ends it.")
	case !g.Settings.AutoFailover || !g.Settings.EnableSwitch:
		add(primary, "automatic failover is off", "Set `auto_failover` and `enable_switch` to true.")
	case !failover.Has:
		add(primary, "no automatic failover would follow ("+failover.Why+")", "Follow the findings.")
	case group.NeedsReplica() && (group.Cost(primary).Level == stops.Writes || len(loneSuccessors(state, g, primary)) > 0):
		add(primary, noReplica, thirdServer)
	}
	for _, address := range g.Datasources {
		if address != primary && group.Cost(address).Level == stops.Writes {
			add(address, noReplica, thirdServer)
		}
	}
	return list
}

// spareServer is the protection of a group that goes on writing without any one of its servers.
func spareServer(losses []api.SingleLoss) api.Protection {
	return api.Protection{Name: "spare server", Has: len(losses) == 0, Why: when(len(losses) > 0, "one loss stops writes")}
}
