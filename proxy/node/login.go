package node

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"reflect"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/tunnel"
	"github.com/zerokeeper/zero/transport/wire"
)

const (
	// linger is how long a login still serves after its own process has logged in elsewhere.
	// Streams that were already on their way then succeed.
	linger         = 5 * time.Second
	goodbyeTimeout = time.Second
	warmStreams    = 2 // idle connections in a pool that is in use
)

// Ends of a login that need no goodbye.
const (
	moved  = "moved"
	closed = "closed"
)

// login is a client's command tunnel, from the proposal of its login to its end.
type login struct {
	api.LoginRef
	node         *Node
	registration *api.NodeRef
	instance     string
	key          []byte
	epoch        uint64 // set before attend and list run
	inv          *wire.Invoker
	pools        *targetPools

	ctx      context.Context
	cancel   context.CancelFunc
	woken    chan struct{}
	listed   chan struct{} // closed at the first listing; the client then takes calls
	once     sync.Once
	known    atomic.Pointer[tunnel.Listing] // the client's listing; nil while the client is due to fetch one
	rotating atomic.Bool

	portsMu sync.Mutex
	ports   map[string]tunnel.Port // by transfer, as the client has reported them

	checks targetChecks
}

// newLogin enters the login into the table before the keepers know it, so that it never looks orphaned.
func (n *Node) newLogin(inv *wire.Invoker, ref *api.NodeRef, req tunnel.LoginRequest) *login {
	l := &login{
		LoginRef: api.LoginRef{ClientID: req.ClientID, ConnectionID: rand.Text()},
		node:     n, registration: ref, instance: req.Instance, key: []byte(rand.Text()), inv: inv,
		woken: make(chan struct{}, 1), listed: make(chan struct{}), ports: make(map[string]tunnel.Port),
	}
	l.ctx, l.cancel = context.WithCancel(n.ctx)
	l.checks.answered = req.ChecksTargets
	l.pools = &targetPools{
		named: req.NamesListeners, byListener: make(map[string]*pools),
		ask: func(ctx context.Context, d tunnel.Demand) error { return l.send(ctx, tunnel.TargetOut, d) },
	}
	n.logins.add(l)
	return l
}

// end stops new streams. It may be called again.
func (l *login) end() {
	l.cancel()
	l.node.logins.remove(l)
	l.pools.close()
}

// ready waits until the client takes calls.
func (l *login) ready(ctx context.Context) error {
	select {
	case <-l.listed:
		return nil
	case <-l.ctx.Done():
		return wire.ErrClosed
	case <-ctx.Done():
		return ctx.Err()
	}
}

// send makes a one-way call.
func (l *login) send(ctx context.Context, name string, body any) error {
	data, err := json.Marshal(body)
	if err = errors.Join(err, l.ready(ctx)); err != nil {
		return err
	}
	return l.inv.Send(ctx, name, nil, data)
}

// whyEnded returns why the login has ended, or "" while the login is valid.
func (l *login) whyEnded() string {
	if l.node.registration.current() != l.registration {
		return tunnel.Expired
	}
	if l.node.dir.Index() < l.epoch {
		return ""
	}
	switch c := l.node.dir.Client(l.ClientID); {
	case c == nil:
		return tunnel.Deleted
	case c.Login == nil && c.Ended == api.EndedKicked:
		return tunnel.Kicked
	case c.Login == nil:
		return tunnel.Expired
	case c.Login.ConnectionID == l.ConnectionID:
		return ""
	case c.Login.Instance == l.instance && l.instance != "":
		return moved
	}
	return tunnel.Displaced
}

// attend serves a committed login until it ends, and tells the client why.
func (l *login) attend() {
	n := l.node
	var calls sync.WaitGroup
	defer calls.Wait()
	l.checks.add(l.ClientID, n.dir.TransfersOf(l.ClientID)...)
	reason := l.follow(&calls)
	l.end()
	n.metrics.logouts.WithLabelValues(reason).Inc()
	n.log.Debug("a login has ended", "client", l.ClientID, "epoch", l.epoch, "reason", reason, "error", l.inv.Err())
	switch reason {
	case moved, closed:
		return
	case tunnel.Displaced:
		n.warn(reason, "another process has logged in with a client's id", "client", l.ClientID, "displaced", l.inv.RemoteAddr())
	}
	ctx, cancel := context.WithTimeout(n.ctx, goodbyeTimeout)
	defer cancel()
	if err := rpc.Call(ctx, l.inv.Call, tunnel.Kick, nil, tunnel.Goodbye{Reason: reason}, nil); err != nil {
		n.log.Debug("a client did not confirm the end of its login", "client", l.ClientID, "error", err)
	}
}

// follow keeps the client in step with the directory. It returns why the login has ended.
func (l *login) follow(calls *sync.WaitGroup) string {
	var lingered <-chan time.Time
	for ending := closed; ; {
		switch why := l.whyEnded(); why {
		case "":
			l.announce()
			l.publishPorts()
			if l.mustRotate() != nil && l.rotating.CompareAndSwap(false, true) {
				calls.Go(l.rotate)
			}
			if l.checks.begin() {
				calls.Go(l.checkTargets)
			}
		case moved:
			if lingered == nil {
				ending, lingered = moved, time.After(linger)
			}
		default:
			return why
		}
		select {
		case <-l.woken:
		case <-lingered:
			return ending
		case <-l.inv.Done():
			return ending
		}
	}
}

// announce tells the client once that its listing is out of date. It also keeps a target's pools warm.
func (l *login) announce() {
	known := l.known.Load()
	if known == nil {
		return
	}
	l.pools.adjust(l.node.dir.Sources(l.ClientID))
	if !reflect.DeepEqual(known, l.listing()) && l.known.CompareAndSwap(known, nil) {
		if err := l.send(l.ctx, tunnel.Changed, struct{}{}); err != nil {
			l.inv.Stop(err)
		}
	}
}

// list answers the client's request for its listing.
func (l *login) list(ctx context.Context) (*tunnel.Listing, error) {
	if err := l.node.dir.Await(ctx, l.epoch); err != nil {
		return nil, err
	}
	listing := l.listing()
	l.known.Store(listing)
	l.once.Do(func() { close(l.listed) })
	signal(l.woken) // the directory may have changed meanwhile
	return listing, nil
}

func (l *login) listing() *tunnel.Listing {
	n := l.node
	silence := n.registration.silence()
	list := &tunnel.Listing{
		Listens:     []tunnel.Listen{},
		Nodes:       n.nodeList(),
		Authorities: n.credentials.authorities(),
		Leave:       n.draining() || silence > abandonAfter || silence > doubtAfter && n.dir.HasTransfers(l.ClientID),
	}
	for _, t := range n.dir.Listens(l.ClientID) {
		list.Listens = append(list.Listens, tunnel.Listen{Transfer: t.ID, Type: t.Kind, Address: t.ListenAddr, Plain: t.Plain, AllowFrom: t.AllowFrom})
	}
	for _, transfers := range n.dir.Sources(l.ClientID) {
		list.Targets += transfers
	}
	return list
}

// nodeList tells a client or a user how to reach the nodes.
func (n *Node) nodeList() (nodes []tunnel.Node) {
	for _, o := range n.dir.Nodes() {
		nodes = append(nodes, tunnel.Node{ID: o.NodeID, Address: o.ServiceAddr, Fingerprint: o.Fingerprint, Available: available(o)})
	}
	return nodes
}
