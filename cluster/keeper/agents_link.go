package keeper

import (
	"context"

	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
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

// PrimaryLacks implements feature.Agents. It reads the marks first, because a busy primary's last heartbeat
// may be older than a replica's.
func (l agentsLink) PrimaryLacks(ctx context.Context, g *fsm.HostGroup) (string, error) {
	marks := l.k.marks(g)
	for _, address := range g.Datasources { // a server that has left the record still knows its mark
		beat, _ := l.Beat(address)
		if beat.Committed == g.Committed && beat.Reign == g.Reign {
			marks = addMark(marks, address, position.Read(beat.HighWater))
		}
	}
	marks = l.ofThisReign(g, marks)
	ctx, cancel := context.WithTimeout(ctx, l.k.cfg.CallTimeout)
	defer cancel()
	var has api.Binlog
	if err := l.Order(ctx, g.Datasources[g.Writable], api.BinlogFetch, api.BinlogFetchRequest{Role: api.BinlogMaster}, &has); err != nil {
		return "", err
	}
	beat, _ := l.Beat(g.Datasources[g.Writable])
	return missing(marks, position.OfPrimary(has.GTIDBinlogPos, beat.Applied)), nil
}

// ofThisReign removes the writes of earlier primaries from the replicas' marks. An errant replica reports such writes
// as received, although a failover has given them up. The primary's own mark covers the writes that survived.
func (l agentsLink) ofThisReign(g *fsm.HostGroup, marks []fsm.Received) []fsm.Received {
	state, primary := l.k.cfg.Store.State(), g.Datasources[g.Writable]
	for _, other := range fleet.Members(state, g) {
		for i, m := range marks {
			if m.Address != primary && other.ServerID != "" && other.ServerID != fleet.Datasource(state, primary).ServerID {
				marks[i].Position = position.Read(m.Position).Without(other.ServerID).String()
			}
		}
	}
	return marks
}
