package tasks

import (
	"cmp"
	"context"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/site"
)

func (f *Feature) binlogNeeds(ctx context.Context, c *rpc.Request[api.BinlogNeedsRequest]) (api.BinlogNeedsAnswer, error) {
	answer := api.BinlogNeedsAnswer{Needs: []api.BinlogNeed{}}
	state, err := f.current(ctx)
	if err != nil {
		return answer, err
	}
	g, _ := state.GroupOf(c.Caller.Hello.Address)
	if g == nil {
		return answer, nil
	}
	v := viewOf(f.env, state, g)
	for _, address := range g.Datasources {
		if address != c.Caller.Hello.Address {
			answer.Needs = append(answer.Needs, v.need(address))
		}
	}
	if f.OtherSite != nil {
		if position, exists := f.OtherSite(state, g); exists && g.Site.Writes() {
			answer.Needs = append(answer.Needs, standbyNeed(position))
		}
	}
	return answer, v.settled()
}

func standbyNeed(position string) api.BinlogNeed {
	if position == "" {
		return api.BinlogNeed{Address: site.StandbyNeed, Unknown: "it does not answer, or has no copy yet"}
	}
	return api.BinlogNeed{Address: site.StandbyNeed, Position: position}
}

// need returns the position from which a server would replicate. A relay log does not count, because a restart
// deletes it. An absent server has no position, because it may return with less than it last reported.
func (v view) need(address string) api.BinlogNeed {
	s, need := v.servers[address], api.BinlogNeed{Address: address}
	switch {
	case v.running(address, api.TaskClone) != "":
		need.Unknown = "the server is being rebuilt"
	case v.group.History.Abandons(address):
		need.Unknown = "the server has the history that an in-place PITR gave up"
	case !s.alive():
		need.Unknown = "the server or its agent does not answer"
	case address == v.primary():
		need.Position = cmp.Or(s.Position, s.Applied)
	default:
		need.Position = s.Applied
	}
	if need.Position == "" {
		need.Unknown = cmp.Or(need.Unknown, "the server has no GTID position")
	}
	return need
}
