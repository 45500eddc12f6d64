package node

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
	"github.com/zerokeeper/zero/transport/wire"
)

const (
	maxLogouts = 64                    // in flight
	sweepPause = 20 * time.Millisecond // between two searches for orphans
)

// logins holds the node's command tunnels. A client has several logins while one replaces another.
type logins struct {
	orphans chan struct{} // signalled when the keepers may hold a login that the node does not
	standby wire.InvokeRoute
	alarms  sync.Map // a tunnel's *wire.Invoker to its command's alarm

	mu       sync.RWMutex
	byClient map[string][]*login
}

func newLogins() *logins {
	return &logins{orphans: make(chan struct{}, 1), byClient: make(map[string][]*login)}
}

func (t *logins) add(l *login) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.byClient[l.ClientID] = append(t.byClient[l.ClientID], l)
}

func (t *logins) remove(l *login) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if rest := slices.DeleteFunc(t.byClient[l.ClientID], func(o *login) bool { return o == l }); len(rest) > 0 {
		t.byClient[l.ClientID] = rest
	} else {
		delete(t.byClient, l.ClientID)
	}
	signal(t.orphans)
}

func (t *logins) get(clientID, connectionID string) *login {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for _, l := range t.byClient[clientID] {
		if l.ConnectionID == connectionID {
			return l
		}
	}
	return nil
}

func (t *logins) count() int {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return len(t.byClient)
}

// wake makes a client's logins compare themselves with the directory.
func (t *logins) wake(clientID string) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for _, l := range t.byClient[clientID] {
		signal(l.woken)
	}
}

// check queues a new transfer at the logins of its target client.
func (t *logins) check(transfer *api.Transfer) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for _, l := range t.byClient[transfer.TargetClientID] {
		l.checks.add(l.ClientID, transfer)
	}
}

func (t *logins) wakeAll() {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for _, list := range t.byClient {
		for _, l := range list {
			signal(l.woken)
		}
	}
}

func (t *logins) closeStandby(clientID string) {
	if inv, ok := t.standby.Get(clientID); ok {
		inv.Stop(nil)
	}
}

// alarmStandby tells a client that it has no login. An idle client seldom pings, and would not notice a silent node.
func (t *logins) alarmStandby(clientID string) {
	if inv, ok := t.standby.Get(clientID); ok {
		if alarm, ok := t.alarms.Load(inv); ok {
			signal(alarm.(chan struct{}))
		}
	}
}

// orphaned reports whether the keepers name this node for a login that has no tunnel here.
// Either the tunnel has closed, or the login was committed after its timeout.
func (n *Node) orphaned(c *api.TunnelClient) bool {
	return c.Login != nil && c.Login.NodeID == n.cfg.ID && n.logins.get(c.ClientID, c.Login.ConnectionID) == nil
}

// logOutOrphans is the only sender of logouts. A logout names its connection, so it never ends a newer login.
func (n *Node) logOutOrphans(ctx context.Context) {
	for wait.Sleep(ctx, sweepPause) {
		select {
		case <-ctx.Done():
		case <-n.logins.orphans:
			if !n.sweep(ctx) && wait.Sleep(ctx, api.NodeBeat) {
				signal(n.logins.orphans)
			}
		}
	}
}

// sweep reports whether it has logged out every orphan.
func (n *Node) sweep(ctx context.Context) bool {
	clients := n.dir.ClientsAt(n.cfg.ID)
	if ref, self := n.registration.current(), n.dir.Node(n.cfg.ID); ref == nil || self == nil || self.NodeRef != *ref {
		return false // the logins may belong to another process with this node's id
	}
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	orphans := slices.DeleteFunc(clients, func(c *api.TunnelClient) bool { return !n.orphaned(c) })
	for batch := range slices.Chunk(orphans, maxLogouts) {
		var wg sync.WaitGroup
		var failed atomic.Bool
		for _, c := range batch {
			wg.Go(func() {
				ref := api.LoginRef{ClientID: c.ClientID, ConnectionID: c.Login.ConnectionID}
				if err := n.dir.Write(ctx, api.TunnelLogout, ref, nil); err != nil {
					n.log.Debug("a logout will be repeated", "client", c.ClientID, "error", err)
					failed.Store(true)
				}
			})
		}
		wg.Wait()
		if failed.Load() {
			return false
		}
	}
	return true
}
