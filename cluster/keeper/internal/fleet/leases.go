package fleet

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/cluster/keeper/internal/control"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/lease"
	"github.com/zerokeeper/zero/transport/wait"
	"github.com/zerokeeper/zero/transport/wire"
)

// Leases grants leases, and tracks one term's grants on the lease clock.
type Leases struct {
	env    *feature.Env
	times  Timing
	term   func() uint64
	proofs *Proofs

	mu      sync.Mutex
	since   lease.Instant // when the term's barrier was applied; earlier leaders' grants are older
	last    map[granted]lease.Instant
	leaving map[process]int   // the processes whose leases are not renewed
	delayed map[string]uint64 // by switch: the term in which its hold is delayed
}

// granted names a lease: a holder may write to a group.
type granted struct{ holder, group string }

// process is one incarnation of a holder.
type process struct{ holder, incarnation string }

func proxyHolder(cluster, id string) string { return "proxy " + ProxyKey(cluster, id) }
func agentHolder(address string) string     { return "agent " + address }

// reset begins a term.
func (l *Leases) reset() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.since = lease.Now()
	l.last, l.leaving = map[granted]lease.Instant{}, map[process]int{}
}

// ProxyLeft returns the time until a proxy certainly has no lease for the group, or zero. See left for when to call it.
func (l *Leases) ProxyLeft(p *fsm.Proxy, group string) time.Duration {
	return l.left(proxyHolder(p.Cluster, p.ID), group)
}

// AgentLeft is ProxyLeft for the agent of a datasource. A lease of an address that has left the group counts too, because
// the server may have moved from there.
func (l *Leases) AgentLeft(address, group string) time.Duration {
	left := l.left(agentHolder(address), group)
	for _, holder := range l.formerAgents(group) {
		left = max(left, l.left(holder, group))
	}
	return left
}

func (l *Leases) formerAgents(group string) (holders []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	g := l.env.Store.State().Group(group)
	for key := range l.last {
		address, isAgent := strings.CutPrefix(key.holder, agentHolder(""))
		if isAgent && key.group == group && g != nil && !slices.Contains(g.Datasources, address) {
			holders = append(holders, key.holder)
		}
	}
	return holders
}

// left returns the time until the holder certainly has no lease for the group, or zero.
//
// R2: W must pass after both the last grant and the term's barrier, which covers earlier leaders' grants. Call left only
// after the step that holds the group is applied. Every later grant then reflects that step (see grant).
func (l *Leases) left(holder, group string) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	last := l.since
	if at, ok := l.last[granted{holder, group}]; ok {
		last = max(last, at)
	}
	if control.NoWaits {
		return 0
	}
	return max(0, l.times.Wait-lease.Since(last))
}

// forget drops expired grants.
func (l *Leases) forget() {
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.last, func(_ granted, at lease.Instant) bool { return lease.Since(at) > l.times.Wait })
}

// leave stops granting leases to a process until back is called.
func (l *Leases) leave(p process) (back func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	leaving := l.leaving // of this term
	leaving[p]++
	return sync.OnceFunc(func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		if leaving[p]--; leaving[p] == 0 {
			delete(leaving, p)
		}
	})
}

// answerer builds the answer to a heartbeat, and names the groups that its lease covers. It runs under the lock of Leases.
type answerer func(state *fsm.State, leaving bool) (_ api.HeartbeatAnswer, groups []string)

// grant answers a heartbeat that arrived at received, and notes a lease for each group that answer returns.
//
// R1: the proof of leadership starts after the heartbeat arrived. grant reads the newest state and notes the grant under
// one lock, before it answers. A switch that has applied its step therefore sees every earlier grant.
func (l *Leases) grant(ctx context.Context, by process, received lease.Instant, answer answerer) (api.HeartbeatAnswer, error) {
	return l.grantAs(ctx, by, received, l.clientsWait(by), func(*fsm.State) []string { return []string{by.holder} }, answer)
}

// grantProxy is grant for a proxy's process. The lease counts for the name while the process has that, and always for its
// instance. An instance that is listed later thus shows the leases that its process got under the name (R2).
func (l *Leases) grantProxy(ctx context.Context, who wire.Principal, received lease.Instant, urgent bool, answer answerer) (api.HeartbeatAnswer, error) {
	cluster, incarnation := who.Hello.Cluster, who.Hello.Incarnation
	by := process{proxyHolder(cluster, who.ID), incarnation}
	return l.grantAs(ctx, by, received, urgent, func(state *fsm.State) []string {
		holders := []string{proxyHolder(cluster, fsm.InstanceID(who.ID, incarnation))}
		if named, _ := callersRows(state, who); named != nil {
			holders = append(holders, by.holder)
		}
		return holders
	}, answer)
}

// grantAs is grant for a process that holds its lease under each of several names.
func (l *Leases) grantAs(ctx context.Context, by process, received lease.Instant, urgent bool, as func(*fsm.State) []string, answer answerer) (api.HeartbeatAnswer, error) {
	term := l.term()
	if !control.UnprovenGrants {
		if err := l.proofs.await(ctx, urgent); err != nil {
			return api.HeartbeatAnswer{}, err
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	state := l.env.Store.State()
	if term == 0 || l.term() != term || state.Term() > term {
		return api.HeartbeatAnswer{}, api.Errorf(api.NotReady, "the leadership of term %d is over", term)
	}
	holders := as(state)
	a, groups := answer(state, slices.ContainsFunc(holders, func(h string) bool { return l.leaving[process{h, by.incarnation}] > 0 }))
	for _, holder := range holders {
		for _, group := range groups {
			key := granted{holder, group}
			l.last[key] = max(l.last[key], received)
		}
	}
	// Subtract the proof's time, so that heartbeats stay evenly spaced.
	late := min(lease.Since(received), l.times.HeartbeatInterval/8)
	if a.IntervalMS == 0 {
		a.IntervalMS = max((l.times.HeartbeatInterval - late).Milliseconds(), 1)
	}
	return a, nil
}

// clientsWait reports whether held clients wait for this holder's lease, because a switch is making its server writable.
func (l *Leases) clientsWait(by process) bool {
	return slices.ContainsFunc(l.env.Store.State().Groups(), func(g *fsm.HostGroup) bool {
		return g.OpenSwitch != "" && (g.Step == fsm.StepPromoting || g.Step == fsm.StepRollingBack) && by.holder == agentHolder(g.Primary())
	})
}

// proxyLeftAnywhere is ProxyLeft for all groups of the proxy's cluster.
func (l *Leases) proxyLeftAnywhere(state *fsm.State, p *fsm.Proxy) time.Duration {
	left := l.ProxyLeft(p, "")
	for _, g := range state.Groups() {
		if g.Cluster == p.Cluster {
			left = max(left, l.ProxyLeft(p, g.Name))
		}
	}
	return left
}

// awaitOut waits for a proxy's leases to expire (R5), at most W. The process gets no new lease until back is called.
func (l *Leases) awaitOut(ctx context.Context, p *fsm.Proxy) (back func(), err error) {
	back = l.leave(process{proxyHolder(p.Cluster, p.ID), p.Incarnation})
	for {
		left := l.proxyLeftAnywhere(l.env.Store.State(), p)
		if left == 0 {
			return back, nil
		}
		if !wait.Sleep(ctx, left) {
			back()
			return nil, api.Errorf(api.Deadline, "proxy %s may still hold a lease: %v", p.ID, ctx.Err())
		}
	}
}
