package fleet

import (
	"cmp"
	"context"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
	"github.com/zerokeeper/zero/transport/wire"
)

const (
	// twinMemory is how long a twin counts after its last refusal. A twin tries again each second, or sooner.
	twinMemory = 5 * time.Second
	// maxTwins bounds the twins that are remembered.
	maxTwins = 1000
	// holderLook is the pause between two checks of a name's holder that may be gone.
	holderLook = 20 * time.Millisecond
)

// name is what only one process may have: a proxy's or node's id, or an agent's datasource.
type name struct{ role, cluster, id string }

func nameOf(who wire.Principal) name {
	switch who.Role {
	case api.RoleAgent:
		return name{role: api.RoleAgent, id: who.Hello.Address}
	case api.RoleNode:
		return name{role: api.RoleNode, id: who.ID}
	}
	return name{api.RoleProxy, who.Hello.Cluster, who.ID}
}

// Twin is a process that was refused, because a running process has its name.
type Twin struct {
	Role    string
	Name    string // of a proxy or node, or an agent's datasource
	Host    string // where the twin connects from
	Address string // what the twin offers to clients; empty for an agent

	refused time.Time // last
}

// Names decides which process has a name: the first one, for as long as it runs. DESIGN.md has the reasons.
type Names struct {
	env   *feature.Env
	lease time.Duration
	conns *Connections
	// yields reports whether a name's holder has handed its ports over, and needs the name no more.
	yields func(name) bool

	mu      sync.Mutex // no other lock is taken while it is held
	since   time.Time  // the term's start
	holders map[name]holder
	twins   map[claimant]Twin
}

// holder is the process that has a name.
type holder struct {
	incarnation string
	heard       time.Time // zero: not in this term
}

// claimant is a process that wants a name.
type claimant struct {
	name
	incarnation string
}

// reset begins a term.
func (n *Names) reset() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.since, n.holders, n.twins = time.Now(), map[name]holder{}, map[claimant]Twin{}
}

// holderOf returns the process that has a name. The stored row names the holder of earlier terms.
func (n *Names) holderOf(of name) holder {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.lookup(of)
}

// The caller of lookup must hold the lock.
func (n *Names) lookup(of name) holder {
	if h, ok := n.holders[of]; ok {
		return h
	}
	state := n.env.Store.State()
	if row := state.Agent(of.id); of.role == api.RoleAgent && row != nil {
		return holder{incarnation: row.Incarnation}
	}
	if row := state.Proxy(of.cluster, of.id); of.role == api.RoleProxy && row != nil {
		return holder{incarnation: row.Incarnation}
	}
	return holder{}
}

// claim gives the caller its name, or fails with Conflict. It waits while the holder may be on its way back, at most a
// lease. refused says that an earlier leader has refused the caller.
func (n *Names) claim(ctx context.Context, who wire.Principal, refused bool) error {
	c := claimant{nameOf(who), who.Hello.Incarnation}
	for {
		h, silent, twin := n.standing(c)
		if h.incarnation != "" && h.incarnation != c.incarnation && !n.yields(c.name) {
			inv := n.conns.of(claimant{c.name, h.incarnation})
			if (twin || refused) && silent < n.lease || inv != nil && n.answers(ctx, inv) {
				return n.refuse(who, inv)
			}
			if silent < n.patience(c.role, h, inv) || inv != nil && ctx.Err() != nil { // a ping that was cancelled does not show that the holder is gone
				if !wait.Sleep(ctx, holderLook) {
					return api.Errorf(api.NotReady, "the previous %s %s may still run: %v", c.role, c.id, ctx.Err())
				}
				continue
			}
		}
		if n.take(c, h) {
			return nil
		}
	}
}

// standing returns a name's holder, how long the holder has been silent, and whether the claimant is a known twin.
func (n *Names) standing(c claimant) (h holder, silent time.Duration, twin bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	h = n.lookup(c.name)
	_, twin = n.twins[c]
	return h, time.Since(cmp.Or(h.heard, n.since)), twin
}

// answers reports whether a process answers a ping. The connection to a rebooted host breaks at the ping.
func (n *Names) answers(ctx context.Context, inv *wire.Invoker) bool {
	ctx, cancel := context.WithTimeout(ctx, min(n.lease/2, time.Second))
	defer cancel()
	_, err := inv.Call(ctx, wire.Ping, nil, nil)
	return err == nil
}

// patience is how long a holder that does not answer must be silent before a new process takes its name.
func (n *Names) patience(role string, h holder, inv *wire.Invoker) time.Duration {
	switch {
	case !h.heard.IsZero() && (inv == nil || inv.Err() != nil):
		return 0 // its connection has ended: this is a restart
	case role == api.RoleProxy:
		return n.lease // R5: the successor waits longer for the lease anyway
	}
	return min(n.lease/2, time.Second) // a primary may wait for the new agent
}

// take makes the claimant the holder, unless a third process took the name meanwhile.
func (n *Names) take(c claimant, from holder) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if now := n.lookup(c.name); now != from && now.incarnation != c.incarnation {
		return false
	}
	n.holders[c.name] = holder{c.incarnation, time.Now()}
	delete(n.twins, c)
	return true
}

// refuse notes a twin, and words its refusal. first is the holder's connection, or nil.
func (n *Names) refuse(who wire.Principal, first *wire.Invoker) error {
	at := ""
	if first != nil {
		at = " on " + hostOf(first.RemoteAddr())
	}
	if who.Role == api.RoleAgent {
		n.NoteTwin(who, "")
		return api.Errorf(api.Conflict, "another agent runs for the server %s%s: stop this one, or correct its --mysql", who.Hello.Address, at)
	}
	n.NoteTwin(who, who.Hello.Address)
	return api.Errorf(api.Conflict, "another proxy named %s runs%s: stop this one, or give it another --name", who.ID, at)
}

// NoteTwin records that a process was refused for its name, and logs that once.
func (n *Names) NoteTwin(who wire.Principal, address string) {
	c := claimant{nameOf(who), cmp.Or(who.Hello.Incarnation, address)}
	twin := Twin{Role: c.role, Name: c.id, Host: hostOf(who.Remote), Address: address, refused: time.Now()}
	n.mu.Lock()
	_, known := n.twins[c]
	fits := known || len(n.twins) < maxTwins
	if fits {
		n.twins[c] = twin
	}
	n.mu.Unlock()
	if fits && !known {
		n.env.Log.Warn("refused a second process with the same name", "role", twin.Role, "name", twin.Name, "from", twin.Host)
	}
}

// Twins lists the twins that still try.
func (n *Names) Twins() []Twin {
	n.mu.Lock()
	all := maps.Clone(n.twins)
	n.mu.Unlock()
	var list []Twin
	for c, twin := range all {
		if c.role == api.RoleNode || n.conns.of(c) != nil { // a node has no command connection
			list = append(list, twin)
		}
	}
	slices.SortFunc(list, func(a, b Twin) int {
		return cmp.Or(cmp.Compare(a.Role, b.Role), cmp.Compare(a.Name, b.Name), cmp.Compare(a.Host, b.Host), cmp.Compare(a.Address, b.Address))
	})
	return list
}

// forget drops twins that stopped trying, and holders whose silence no longer matters.
func (n *Names) forget() {
	n.mu.Lock()
	defer n.mu.Unlock()
	maps.DeleteFunc(n.twins, func(_ claimant, t Twin) bool { return time.Since(t.refused) > twinMemory })
	maps.DeleteFunc(n.holders, func(_ name, h holder) bool { return time.Since(h.heard) > 2*n.lease })
}

func hostOf(addr net.Addr) string {
	if addr == nil {
		return ""
	}
	if host, _, err := net.SplitHostPort(addr.String()); err == nil {
		return host
	}
	return addr.String()
}
