package locks

import (
	"context"
	"encoding/json"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/clip"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wait"
	"github.com/zerokeeper/zero/transport/wire"
)

const (
	roundEvery = time.Second
	askTimeout = 2 * time.Second  // for all proxies of a round
	askAgain   = 10 * time.Second // because a proxy may have been silent
	maxText    = 400              // bytes of a name from an agent
	maxAnswer  = 256 << 10        // bytes
)

// Proxies reaches the proxies.
type Proxies interface {
	OrderProxy(ctx context.Context, p *fsm.Proxy, name string, meta wire.Meta, body, answer any) error
}

// Holders knows the holders of locks on all servers, while this keeper leads.
type Holders struct {
	env     *feature.Env
	proxies Proxies
	last    atomic.Pointer[api.Locks]
}

// New does no I/O.
func New(env *feature.Env, proxies Proxies) *Holders {
	h := &Holders{env: env, proxies: proxies}
	h.last.Store(&api.Locks{})
	return h
}

// Handlers implements feature.Feature.
func (h *Holders) Handlers() wire.Handlers {
	return wire.Handlers{api.LockList: rpc.Handle(h.list, nil)}
}

func (h *Holders) list(context.Context, *rpc.Request[struct{}]) (api.Locks, error) {
	all, size := h.last.Load(), 0
	answer := api.Locks{Holders: []api.LockHolder{}, More: all.More}
	for _, holder := range all.Holders {
		encoded, err := json.Marshal(holder)
		if err != nil {
			return answer, err
		}
		size += len(encoded)
		if size > maxAnswer {
			answer.More++
			continue
		}
		answer.Holders = append(answer.Holders, holder)
	}
	return answer, h.env.Leads()
}

// thread is a connection of a server.
type thread struct {
	server string
	id     uint64
}

// client is a proxy's session.
type client struct {
	proxy string
	api.ClientSession
}

// Lead implements feature.Feature.
func (h *Holders) Lead(ctx context.Context, _ uint64) {
	defer h.last.Store(&api.Locks{})
	var clients map[thread]client
	var asked time.Time
	for wait.Tick(ctx, roundEvery) {
		now, before := h.reported(), h.last.Load().Holders
		isNew := func(a api.LockHolder) bool { // a pooled connection passes to another client with its next transaction
			return !slices.ContainsFunc(before, func(b api.LockHolder) bool {
				return a.Server == b.Server && a.Thread == b.Thread && a.BlocksMS >= b.BlocksMS
			})
		}
		if time.Since(asked) > askAgain || slices.ContainsFunc(now.Holders, isNew) {
			clients, asked = h.clientsOf(ctx, now.Holders), time.Now()
		}
		for i := range now.Holders {
			holder := &now.Holders[i]
			if c, proxied := clients[thread{holder.Server, holder.Thread}]; proxied {
				holder.Proxy, holder.Session, holder.User, holder.Client = c.proxy, c.ID, c.User, c.Client
			}
			for _, text := range []*string{&holder.User, &holder.Client, &holder.Object, &holder.Lock, &holder.State} {
				*text = clip.Valid(*text, maxText)
			}
		}
		h.last.Store(now)
	}
}

// reported collects the holders from the agents' heartbeats.
func (h *Holders) reported() *api.Locks {
	all := &api.Locks{}
	for _, g := range h.env.Store.State().Groups() {
		for _, address := range g.Datasources {
			beat, fresh := h.env.Agents.Beat(address)
			if !fresh || beat.Locks == nil {
				continue
			}
			all.More += beat.Locks.More
			for _, holder := range beat.Locks.Holders[:min(len(beat.Locks.Holders), api.MaxLockHolders)] {
				holder.Server, holder.HostGroup, holder.Proxy, holder.Session = address, g.Name, "", 0
				holder.Waiters = holder.Waiters[:min(len(holder.Waiters), api.MaxLockWaiters)]
				all.Holders = append(all.Holders, holder)
			}
		}
	}
	return all
}

// clientsOf finds the holders among the proxies' sessions. A silent proxy's client stays as the server shows it.
func (h *Holders) clientsOf(ctx context.Context, holders []api.LockHolder) map[thread]client {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	wanted, groups := map[thread]bool{}, map[string]bool{}
	for _, holder := range holders {
		wanted[thread{holder.Server, holder.Thread}], groups[holder.HostGroup] = true, true
	}
	state, found := h.env.Store.State(), map[thread]client{}
	var mu sync.Mutex
	var asking sync.WaitGroup
	for _, g := range state.Groups() {
		if !groups[g.Name] {
			continue
		}
		for _, p := range state.AllProxies(g.Cluster) {
			asking.Go(func() {
				h.eachSession(ctx, p, g.Name, func(s api.ClientSession) {
					if t := (thread{s.Server, uint64(s.Thread)}); wanted[t] {
						mu.Lock()
						defer mu.Unlock()
						found[t] = client{p.ID, s}
					}
				})
			})
		}
	}
	asking.Wait()
	return found
}

func (h *Holders) eachSession(ctx context.Context, p *fsm.Proxy, group string, each func(api.ClientSession)) {
	for request := (api.ProxySessionsRequest{Proxy: p.ID, HostGroup: group}); ; {
		var page api.ProxySessionsAnswer
		if err := h.proxies.OrderProxy(ctx, p, api.ProxySessions, nil, request, &page); err != nil {
			h.env.Log.Debug("a proxy did not say whether its client holds a lock", "proxy", p.ID, "error", err)
			return
		}
		for _, s := range page.Sessions {
			each(s)
		}
		if page.Next <= request.After {
			return
		}
		request.After = page.Next
	}
}
