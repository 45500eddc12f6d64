package proxy

import (
	"context"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/lease"
	"github.com/zerokeeper/zero/transport/wait"
)

// The pause between failover requests doubles from firstRequest to lastRequest. A successful probe resets
// it.
const (
	firstRequest = 500 * time.Millisecond
	lastRequest  = 8 * time.Second
)

// requests limits the requests for a failover of one host group.
type requests struct {
	next  lease.Instant // earliest time of the next request
	pause time.Duration // the latest pause

	refused  int  // requests in a row that brought no failover
	accepted bool // the latest request was accepted, and is not counted yet
}

// due reports whether a request may be made now, and counts it.
func (r *requests) due(now lease.Instant) bool {
	if now < r.next {
		return false
	}
	r.pause = wait.Backoff{Min: firstRequest, Max: lastRequest}.After(r.pause)
	r.next = now.Add(r.pause)
	return true
}

// request asks the keepers for a failover after this proxy's probes of the primary failed. The keepers
// decide, so a refusal is not an error. The prober waits for the answer, so at most one request is in
// flight.
func (p *Proxy) request(ctx context.Context, g *group, found probeResult) {
	p.mu.Lock()
	link, pr := p.link, p.probers[g.name]
	p.mu.Unlock()
	from := g.requestable(found.Address)
	if link == nil || from < 0 || !p.serving.Load() || p.cfg.isLocal() {
		return
	}
	wait := false
	err := p.call(ctx, link, api.ClusterDatasourcesSwitch, api.ClusterDatasourcesSwitchRequest{
		HostGroup: g.name, FromIndex: from, ToIndex: api.AnyIndex, Kind: api.KindFailover, Wait: &wait,
		Reason: fmt.Sprintf("%d probes of %s failed in a row: %s", found.Failures, found.Address, found.Error),
	}, nil)
	if pr != nil {
		pr.answeredWith(found.Address, err)
	}
	code, _ := api.CodeOf(err)
	log := p.log.With("group", g.name, "datasource", found.Address, "failures", found.Failures)
	switch {
	case code == api.SwitchInProgress: // another proxy or the leader was first
		log.Debug("a switch is under way")
	case !g.isNews(requestOutcome{found.Address, found.LastSuccess, code}):
		log.Debug("a failover was requested again", "answer", err)
	case err != nil:
		log.Warn("no failover for now", "reason", err)
	default:
		log.Warn("failover requested", "error", found.Error)
	}
}

// requestOutcome is the keepers' answer to a failover request during one outage.
type requestOutcome struct {
	address string
	since   time.Time // the last successful probe
	code    api.Code
}

// isNews reports whether an outcome differs from the last one. The proxy repeats its request for as long as the outage lasts.
func (g *group) isNews(now requestOutcome) bool {
	last := g.logged.Swap(&now)
	return last == nil || *last != now
}

// requestable returns the primary's index if the proxy may request a failover, otherwise -1. A request
// needs auto_failover, a second datasource and no known switch in progress.
func (g *group) requestable(address string) int {
	g.mu.Lock()
	defer g.mu.Unlock()
	step := g.state.Stamp.Step
	if !g.autoFailover || g.state.Current.Address != address || len(g.write) < 2 || step != api.StepIdle && step != api.StepRequested {
		return -1
	}
	for i, a := range g.write {
		if a == address {
			return i
		}
	}
	return -1
}

// findings returns the probe results for a heartbeat. The caller holds mu.
func (p *Proxy) findings() map[string]api.Probe {
	if len(p.probers) == 0 {
		return nil
	}
	found := make(map[string]api.Probe, len(p.probers))
	for name, pr := range p.probers {
		r := pr.last()
		if r.Address == "" {
			continue
		}
		probe := api.Probe{Address: r.Address, Failures: r.Failures, LastSuccessMS: -1, Error: r.Error, NoLogin: pr.noLogin()}
		probe.Users = p.live.Load().withUnread(name, pr.userLogins())
		probe.Encrypted = p.live.Load().accounts[name].tls != nil
		probe.ReadOnly = r.Failures == 0 && pr.group.isReadOnly(r.Address)
		if !r.LastSuccess.IsZero() {
			probe.LastSuccessMS = time.Since(r.LastSuccess).Milliseconds()
		}
		found[name] = probe
	}
	return found
}
