package proxy

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/conf"
	"github.com/zerokeeper/zero/transport/wait"
)

// serviceRound is the pause between two decisions of stop_service.
const serviceRound = 3 * time.Second

// longestGap is how long a silent primary may be a passing gap in the network. Leaving would cost the clients more than the gap.
const longestGap = 15 * time.Second

// outage is what stop_service decides on.
type outage struct {
	groups  int
	down    []string          // the groups with enough refused requests for a failover
	failing int               // the groups whose primary did not answer the last probe
	lost    bool              // no keeper answers
	others  *api.OtherProxies // nil: unknown
}

// leaves reports whether clients gain if the proxy stops serving: another proxy serves them better, or this one serves nothing.
func (o outage) leaves(rule conf.StopService) bool {
	switch {
	case !rule.Active || len(o.down) < rule.DownGroups:
		return false
	case o.lost:
		return len(o.down) == o.groups
	}
	return o.others != nil && o.others.Well > 0
}

// returns says why a proxy that has stopped itself must serve again, or returns "". A failover needs the vote of some proxy.
func (o outage) returns(rule conf.StopService) string {
	switch {
	case !rule.Active:
		return "stop_service is off"
	case o.lost:
	case o.others != nil && o.others.Up == 0:
		return "no other proxy is up"
	case rule.Recover && o.failing == 0:
		return "all host groups answer"
	}
	return ""
}

func (p *Proxy) stopRule() conf.StopService {
	if c := p.live.Load().conf; c != nil {
		return c.StopService
	}
	return conf.StopService{}
}

func (p *Proxy) outage(rule conf.StopService) outage {
	o := outage{lost: p.Silence() > 2*p.times().Lease}
	if heard := p.line.heard.Load(); heard != nil && p.Silence() < p.times().Lease {
		o.others = heard.Others
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for name, pr := range p.probers {
		o.groups++
		if r := pr.last(); r.Failures > 0 || r.LastSuccess.IsZero() {
			o.failing++
		}
		if pr.refusals() >= rule.RejectedSwitches && !pr.inGap() {
			o.down = append(o.down, name)
		}
	}
	slices.Sort(o.down)
	return o
}

// inGap reports whether the primary is silent, and has been for less than longestGap.
func (pr *prober) inGap() bool {
	pr.mu.Lock()
	defer pr.mu.Unlock()
	return !pr.silence.IsZero() && time.Since(pr.silence) < longestGap
}

// refusals counts the requests in a row that brought no failover. A successful probe and another primary reset it.
func (pr *prober) refusals() int {
	pr.mu.Lock()
	defer pr.mu.Unlock()
	return pr.requests.refused
}

// answeredWith counts the answer to a request. The keepers accept a request before the vote, so an accepted request counts as
// refused when the next one follows it.
func (pr *prober) answeredWith(address string, err error) {
	pr.mu.Lock()
	defer pr.mu.Unlock()
	r := &pr.requests
	if code, _ := api.CodeOf(err); pr.result.Address != address || pr.result.Failures == 0 || code == api.SwitchInProgress {
		return
	}
	if r.accepted {
		r.refused++
	}
	if r.accepted = err == nil; !r.accepted {
		r.refused++
	}
}

// watchService applies stop_service until ctx ends.
func (p *Proxy) watchService(ctx context.Context, link Link) {
	for wait.Sleep(ctx, serviceRound) {
		p.decideService(ctx, link)
	}
}

func (p *Proxy) decideService(ctx context.Context, link Link) {
	p.turn.Lock()
	defer p.turn.Unlock()
	rule, s := p.stopRule(), p.stand()
	switch o := p.outage(rule); {
	case s.leaving || p.line.beside.Load():
	case s.stopped != "" && o.returns(rule) != "":
		p.log.Warn("stop_service: this proxy serves again", "reason", o.returns(rule))
		p.reenter()
	case s.status == api.StatusUp && o.leaves(rule):
		p.stopService(ctx, link, o)
	}
}

// stopService unregisters the proxy. The caller holds turn.
func (p *Proxy) stopService(ctx context.Context, link Link, o outage) {
	reason := fmt.Sprintf("stop_service: it does not reach the primary of %s, and got no failover", strings.Join(o.down, ", "))
	p.mu.Lock()
	p.standing.leaving = true
	p.standing.life++
	p.mu.Unlock()
	p.serving.Store(false)
	p.stopGroups("stop_service")
	for name, g := range p.live.Load().groups {
		if slices.Contains(o.down, name) {
			g.gate.Sever() // that work cannot succeed
		}
	}
	err := p.drain(ctx) // R5: the keepers wait for this proxy until it has stopped writing
	if err == nil && !o.lost {
		err = p.call(ctx, link, api.ProxyUnregister, api.ProxyUnregisterRequest{Reason: reason, Released: true}, nil)
	}
	code, _ := api.CodeOf(err)
	stays := err != nil && code != api.OutcomeUnknown && code != api.Deadline // else the next heartbeat confirms it
	p.mu.Lock()
	p.standing.leaving = p.standing.left
	if !stays {
		p.standing.status, p.standing.stopped = api.StatusUnreg, reason
	}
	for _, pr := range p.probers { // the next try needs new refusals, because each try holds the writes of all groups
		pr.mu.Lock()
		pr.requests.refused = 0
		pr.mu.Unlock()
	}
	p.mu.Unlock()
	p.poke()
	if stays {
		p.log.Warn("stop_service: this proxy stays in service", "down", o.down, "error", err)
		return
	}
	p.log.Error("this proxy has taken itself out of service", "reason", reason)
}

// PortClosed reports whether stop_service wants the MySQL port closed.
func (p *Proxy) PortClosed() bool { return p.stand().stopped != "" && p.stopRule().CloseMySQL }
