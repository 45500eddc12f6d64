package setup

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/cli/internal/dbserver"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/fit"
	"github.com/zerokeeper/zero/transport/resolve"
	"github.com/zerokeeper/zero/transport/tuning"
)

// obstacle notes an error that has its remedy, or each one of errors.Join, so that the survey can go on.
func (h *host) obstacle(area dbserver.Area, err error) {
	switch e := err.(type) {
	case nil:
	case *Refusal:
		h.result.Stop(area, "%v", e.err)
	case interface{ Unwrap() []error }:
		for _, one := range e.Unwrap() {
			h.obstacle(area, one)
		}
	default:
		h.result.Stop(area, "%v", err)
	}
}

// endHostSurvey is endSurvey with the obstacles to a host's optional parts.
func (h *host) endHostSurvey(ctx context.Context) error {
	trial := h.on(new(*h.record)) // the plan makes their steps and notes
	_, relay := trial.relaySteps(ctx)
	_, address := trial.serviceAddressSteps(ctx)
	_, console := trial.consoleSteps()
	h.obstacle(dbserver.OfHost, errors.Join(relay, address, console))
	return h.endSurvey()
}

// endSurvey shows all that was found, and refuses if there is an obstacle.
func (h *host) endSurvey() error {
	show := func(heading string, list []dbserver.Remark) {
		for i, r := range list {
			if i == 0 {
				h.Say("%s:", heading)
			}
			h.Say("%3d. [%s] %s.", i+1, r.Area, strings.TrimSuffix(r.Text, "."))
		}
	}
	show("Advice, which stops nothing", h.result.Advice)
	h.result.Plan = []string{}
	switch obstacles := h.result.Obstacles; len(obstacles) {
	case 0:
		return nil
	case 1:
		return refuse("%s", obstacles[0].Text)
	default:
		show("Obstacles", obstacles)
		return refuse("remove these %d obstacles, and repeat the command", len(obstacles))
	}
}

// examine surveys the server's settings, accounts and tables. Nothing of that may delay the rebuild of a lost site.
func (h *host) examine(ctx context.Context, f dbserver.Facts) {
	if h.Restored {
		return
	}
	p := dbserver.Prospect{ClientAddress: h.ClientAddress != nil && *h.ClientAddress, Restarts: h.restarts(), ProxyTLS: h.restarts() && !f.OffersTLS() || f.CanRecertify()}
	hosts := []string{h.Server.LocalIP}
	for _, replica := range f.Readers { // their hosts get proxies too
		hosts = append(hosts, replica.Host)
	}
	lookups, cancel := context.WithTimeout(ctx, reachTimeout)
	defer cancel()
	for _, name := range slices.DeleteFunc(hosts, func(name string) bool { return name == "" }) {
		if ip, err := netip.ParseAddr(name); err == nil {
			p.Proxies = append(p.Proxies, ip)
		} else if answer, err := resolve.Lookup(lookups, name); err == nil {
			p.Proxies = append(p.Proxies, answer.Addrs...)
		} else {
			h.result.Advise(dbserver.OfAccounts, "the accounts were not judged for a proxy on %s: %v", name, err)
		}
	}
	p.Proxies = slices.DeleteFunc(p.Proxies, netip.Addr.IsLoopback)
	h.result.Examine(ctx, h.login, f, p)
}

// surveyReplica does for a replica whose fleet does not exist yet what join will do.
func (h *host) surveyReplica(ctx context.Context) {
	f := h.Server.Found
	h.Origin = adoptedReplica
	primary, err := h.login.VisitSource(ctx, f)
	if err != nil {
		h.result.Advise(dbserver.OfReplication, "the source was not compared (%v), so only `zeroctl join --dry-run` can find errant transactions", err)
		h.obstacle(dbserver.OfReplication, f.Replicates())
		return
	}
	h.compareWith(ctx, primary, nil)
}

// compareWith judges the server as a replica of that primary.
func (h *host) compareWith(ctx context.Context, primary dbserver.Peer, replicas []dbserver.Peer) {
	f := h.Server.Found
	h.obstacle(dbserver.OfReplication, f.Fits(primary, replicas))
	own, err := h.login.AllVariables(ctx)
	if err != nil || f.Flavor() != primary.Flavor() {
		h.obstacle(dbserver.OfServer, err)
		return
	}
	named := h.surveyInheritance(ctx, primary)
	for _, d := range fit.Refusing(fit.Compare(&api.ClientView{Settings: primary.Variables}, &api.ClientView{Settings: own})) {
		if _, ofGroup := tuning.Name(d.Name); !ofGroup && d.Primary != d.Candidate && !slices.Contains(named, d.Name) {
			h.result.Advise(dbserver.OfServer, "%s, which refuses a switchover to this server: give both one value in their option files", fit.Text(d))
		}
	}
}
