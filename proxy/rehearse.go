package proxy

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/proxy/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/clip"
	"github.com/zerokeeper/zero/transport/drill"
	"github.com/zerokeeper/zero/transport/durable"
	"github.com/zerokeeper/zero/transport/finding"
)

var errNoLendToken = errors.New("this proxy has no token to borrow with: set --lend-token-ref")

// A heartbeat words at most maxTrialErrors failed trials, each in maxTrialError bytes. Hundreds can fail for one cause.
const (
	maxTrialErrors = 32
	maxTrialError  = 200
)

// checks lists what the proxy needs only in a switch, after an election, or without keepers.
func (p *Proxy) checks() []drill.Check {
	p.mu.Lock()
	link, voters := p.link, p.voters
	clients, limited := p.clients.(limiter)
	sessions, foresees := p.clients.(foreseer)
	p.mu.Unlock()
	list := append(drill.Routes(link, voters), drill.Check{Name: "its disk", Try: p.tryDisk})
	list = append(list, drill.OwnUnit()...)
	list = append(list, p.accountChecks()...)
	if p.cfg.ReaderPort != nil {
		list = append(list, drill.Check{Name: "its reader port", Prompt: true, Try: p.tryReaderPort})
	}
	if limited {
		list = append(list, drill.Check{Name: "its limits", Prompt: true, Try: func(context.Context) ([]api.Finding, error) { return tryLimits(clients), nil }})
	}
	if foresees {
		list = append(list, drill.Check{Name: "its probe account", Try: func(context.Context) ([]api.Finding, error) { return tryFilters(sessions, p.live.Load()), nil }})
	}
	for _, g := range p.live.Load().groups {
		for _, peer := range api.SplitPeers(g.snapshot().Peers) {
			c := drill.Trial(api.TrialPeer, peer.Address, peer.Listen, func(ctx context.Context) ([]api.Finding, error) {
				return nil, p.tryLender(ctx, peer)
			})
			c.Seldom = true
			list = append(list, c)
		}
	}
	return list
}

// foreseer is the part of the data plane that says what a switch or a filter would do. A released Clients need not have it.
type foreseer interface {
	Unmovable(ctx context.Context, hostGroup string) (reasons map[string]int, unexamined int)
	UnreadFilters(hostGroup string) []string
}

var _ foreseer = (*mysql.Server)(nil)

// tryFilters reports the replicas on which the read split would not see a new filter at once.
func tryFilters(clients foreseer, now *live) []api.Finding {
	var unread []string
	for name := range now.groups {
		unread = append(unread, clients.UnreadFilters(name)...)
	}
	slices.Sort(unread)
	if len(unread) == 0 {
		return nil
	}
	return []api.Finding{finding.FiltersUnreadable.New(
		"its probe account may not read performance_schema.replication_applier_filters on %s, so it would see a new filter late", strings.Join(unread, ", "))}
}

// limiter is the part of the data plane that limits connections.
type limiter interface {
	LimitsReached() []string
	Pools() []mysql.PoolStats
}

var _ limiter = (*mysql.Server)(nil)

// tryLimits reports the limits at which clients are refused.
func tryLimits(clients limiter) (list []api.Finding) {
	if reached := clients.LimitsReached(); len(reached) > 0 {
		list = append(list, finding.ProxyFull.New("it has lately refused new connections at %s", strings.Join(reached, ", and at ")))
	}
	var full []string
	for _, pool := range clients.Pools() {
		if pool.Full {
			full = append(full, fmt.Sprintf("host group %s at %s (max_conn %d)", pool.HostGroup, pool.Address, pool.Limit))
		}
	}
	if len(full) > 0 {
		list = append(list, finding.PoolFull.New("clients get no connection from its full pool of %s", strings.Join(full, ", and of ")))
	}
	return list
}

// told stores the voters from a heartbeat's answer, so that rehearsals can try to reach each.
func (p *Proxy) told(voters []api.Voter) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.voters = voters
}

// tryDisk writes to the data directory. Without a switch the proxy may store nothing for months, and would not notice a broken disk.
func (p *Proxy) tryDisk(context.Context) ([]api.Finding, error) {
	if err := durable.Probe(p.cfg.DataDir); err != nil {
		return []api.Finding{finding.ProxyDisk.New("it could not store the steps of a switch: %v", err)}, nil
	}
	return nil, nil
}

// tryLender logs in to an agent as borrowing would. Any agent of the group may be the primary's when the keepers fail.
func (p *Proxy) tryLender(ctx context.Context, peer api.Peer) error {
	if p.peers == nil {
		return errNoLendToken
	}
	return p.peers.Try(ctx, peer)
}

// rehearsed returns the results for a heartbeat.
func (p *Proxy) rehearsed() *api.Rehearsal {
	report, failed := p.readiness(), 0
	groups := p.live.Load().groups
	for _, name := range slices.Sorted(maps.Keys(groups)) {
		if found := groups[name].markers.Load(); found != nil && len(report.Findings) < maxTrialErrors {
			report.Findings = slices.Concat(report.Findings, *found)
		}
	}
	for i := range report.Trials {
		if t := &report.Trials[i]; t.Error != "" {
			if t.Error, failed = clip.Head(t.Error, maxTrialError), failed+1; failed > maxTrialErrors {
				t.Error = "it failed"
			}
		}
	}
	return report
}
