package fleet

import (
	"context"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

// holderOnly lists the requests with which a proxy or an agent changes something, or gets permission to.
// Heartbeats, ProxyRegister and ProxyUnregister check the name themselves.
var holderOnly = []string{
	api.ClusterDatasourcesSwitch, api.ClientKill, api.ClonePermit, api.DonorPermit, api.BinlogNeeds, api.AdoptGTIDs,
	api.SectionPut, api.SectionUpdate, api.EventReport, api.TrustRenew,
}

// RefuseCopies makes the handlers refuse changes from a second process of a proxy or an agent. A copy of a host's disk has
// the original's name and certificate, so only the incarnation tells the two apart.
func (n *Names) RefuseCopies(handlers wire.Handlers) {
	new(unregistered).guard(handlers)
	for _, request := range holderOnly {
		serve := handlers[request]
		handlers[request] = func(ctx context.Context, req *wire.Request) (*wire.Response, error) {
			if err := n.refuseCopy(ctx, wire.PrincipalFrom(ctx), request); err != nil {
				return nil, err
			}
			return serve(ctx, req)
		}
	}
}

// refuseCopy refuses a request from a process that does not hold its name. It records no [Twin], because the caller may be the new
// process of a reload that has sent no heartbeat yet.
func (n *Names) refuseCopy(ctx context.Context, who wire.Principal, request string) error {
	if who.Role != api.RoleProxy && who.Role != api.RoleAgent {
		return nil
	}
	c := claimant{nameOf(who), who.Hello.Incarnation}
	h, silent, twin := n.standing(c)
	if _, instance := callersRows(n.env.Store.State(), who); h.incarnation == "" || h.incarnation == c.incarnation || instance != nil {
		return nil
	}
	if err := n.env.Leads(); err != nil { // only the leader hears the holder
		return err
	}
	switch inv := n.conns.of(claimant{c.name, h.incarnation}); {
	case twin && silent < n.lease, inv != nil && n.answers(ctx, inv):
		return api.Errorf(api.Conflict, "%s: another process runs as the %s %s: stop this one if its host was started from a copy", request, c.role, c.id)
	case request == api.TrustRenew && silent < n.lease: // a new key would lock out a holder that is only reconnecting
		return api.Errorf(api.NotReady, "%s: the previous %s %s may still run", request, c.role, c.id)
	}
	return nil
}
