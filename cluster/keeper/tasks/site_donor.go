package tasks

import (
	"context"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/site"
)

// OfferDonor chooses the server that the group's other site may clone. It returns that server, its agent's address, and the
// secret that opens one connection there. The caller is the leader, and has authenticated the other site.
func OfferDonor(ctx context.Context, env *feature.Env, group string) (address, listen, token string, _ error) {
	state := env.Store.State()
	g, err := groupNamed(state, group)
	if err != nil {
		return "", "", "", err
	}
	v := viewOf(env, state, g)
	if err := v.settled(); err != nil {
		return "", "", "", err
	}
	address, err = v.source("be the other site's donor", "", "", func(_ string, s server) string {
		switch {
		case !s.Tasks.CanDonate || s.Listen == "":
			return "has an agent that is not set up for clones"
		case s.Site == nil:
			return "has an agent that needs an upgrade"
		}
		return ""
	})
	if err != nil {
		return "", "", "", err
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	var permit site.Donor
	err = env.Agents.Order(ctx, address, api.SitePermitClone, struct{}{}, &permit)
	return address, v.servers[address].Listen, permit.Token, err
}
