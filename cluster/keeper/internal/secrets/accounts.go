package secrets

import (
	"context"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/markers"
	"github.com/zerokeeper/zero/transport/rpc"
)

const accountTimeout = 15 * time.Second

// account passes a request to the agent of the group's primary.
func (s *Store) account(ctx context.Context, c *rpc.Request[api.AccountRequest]) (answer api.AccountAnswer, err error) {
	state, err := s.env.Store.Linearizable(ctx)
	if err != nil {
		return answer, err
	}
	g := state.Group(c.Body.HostGroup)
	switch {
	case g == nil || g.Removed:
		return answer, api.Errorf(api.KeyMissing, "no host group %.64q: `zeroctl group list` shows them", c.Body.HostGroup)
	case s.env.Trust.Mode() != api.TrustClosed: // an agent's link may be plain
		return answer, api.Errorf(api.Forbidden, "agents change accounts only in a closed fleet: run `zeroctl trust close`")
	case c.Raw.Name == api.AccountChange && !g.Site.Writes(): // R49
		return answer, api.Errorf(api.NotWritable, "host group %s takes no writes at this site, and gets its accounts from its source: make the change there", g.Name)
	case g.OpenSwitch != "":
		return answer, api.Errorf(api.NotReady, "the switch %s runs: try again when it has ended", g.OpenSwitch)
	}
	for _, address := range g.Datasources {
		if beat, _ := s.env.Agents.Beat(address); c.Body.Action == api.AccountReplay && beat.Clients != nil {
			if filter := markers.Filtered(beat.Clients.Filters); filter != "" {
				return answer, api.Errorf(api.Conflict, "%s on %s leaves the database %s out, so the markers could stop replication: let it pass that filter first",
					filter, address, markers.Database)
			}
		}
	}
	ctx, cancel := context.WithTimeout(ctx, accountTimeout)
	defer cancel()
	err = s.orderAsAdmin(ctx, g, g.Primary(), c.Raw.Name, c.Body, &answer)
	return answer, err
}
