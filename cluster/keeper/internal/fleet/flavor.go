package fleet

import (
	"cmp"
	"fmt"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// Foreign says why a server or its agent can take no part in a group because of the group's flavour, or returns "".
func Foreign(g *fsm.HostGroup, beat api.AgentHeartbeatRequest) string {
	switch flavor := cmp.Or(g.Flavor, api.FlavorMariaDB); {
	case g.IsMySQL() && !beat.KnowsFlavor:
		return fmt.Sprintf("its agent (version %s) is too old for a MySQL host group", beat.Version)
	case beat.Flavor != "" && beat.Flavor != flavor:
		return fmt.Sprintf("it runs %s, and the host group's flavor is %s", beat.Flavor, flavor)
	}
	return ""
}

// withoutPart rewrites the heartbeat of a server that [Foreign] excludes, so that no decision relies on that server: it is unfit and
// unsupported, has no positions, and offers no tasks. A report that it is dead is ignored too, because an older agent may say that of
// a running MySQL server.
func withoutPart(g *fsm.HostGroup, beat api.AgentHeartbeatRequest) api.AgentHeartbeatRequest {
	if g == nil {
		return beat
	}
	why := Foreign(g, beat)
	if why == "" {
		return beat
	}
	beat.Unfit, beat.MySQL, beat.Dead = cmp.Or(beat.Unfit, why), api.MySQLStatus{Unsupported: true}, beat.Dead && beat.KnowsFlavor
	beat.Position, beat.Received, beat.Applied, beat.HighWater, beat.ClosedLog = "", "", "", "", ""
	beat.Tasks, beat.Restart, beat.CatchesUp = api.AgentTasks{}, nil, false
	return beat
}
