package node

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/proxy/ingress"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/auth"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/trust"
	"github.com/zerokeeper/zero/transport/tunnel"
	"github.com/zerokeeper/zero/transport/wire"
)

// Limits of a command tunnel that has shown no valid token.
const (
	strangerTime  = 5 * time.Second
	strangerBytes = 16 << 10
)

// clientSilence is the silence after which the node pings a client. A live client pings sooner.
const clientSilence = 25 * time.Second

var errStranger = errors.New("the peer sent too much before its login")

// command is the node's end of a command tunnel.
type command struct {
	*tls.Conn
	node     *Node
	socket   *ingress.Conn
	inv      *wire.Invoker
	received int
	trusted  atomic.Bool
	deadline *time.Timer   // for showing a token
	settled  chan struct{} // signalled by a login, and by a refusal that closes the tunnel
	alarm    chan struct{} // signalled on a spare tunnel when its client has no login

	mu       sync.Mutex // held during a request
	terminal string     // the client whose token was shown, or the user
	refused  bool
	login    *login
	user     *user
}

// Read limits what a stranger can make the node buffer.
func (c *command) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if c.received += n; c.received > strangerBytes && !c.trusted.Load() {
		return 0, errStranger
	}
	return n, err
}

// serveCommand runs a command tunnel and returns why the tunnel ended.
func (n *Node) serveCommand(socket *ingress.Conn, conn *tls.Conn) (err error) {
	if err := socket.SetKeepAlive(false); err != nil { // the pings do its work
		return err
	}
	c := &command{Conn: conn, node: n, socket: socket, deadline: time.NewTimer(strangerTime), settled: make(chan struct{}, 1), alarm: make(chan struct{}, 1)}
	c.inv, err = tunnel.NewInvoker(c, wire.Config{
		Handler: c.handle, Logger: n.log, Counters: &n.metrics.commands,
		MaxInFlight: 8, MaxOneWay: 8, MaxHeld: strangerBytes, MaxQueued: 256 << 10, MaxHandlerTime: writeTimeout,
		PingInterval: clientSilence, PingTimeout: 10 * time.Second,
	})
	if err != nil {
		return err
	}
	n.logins.alarms.Store(c.inv, c.alarm)
	defer n.logins.alarms.Delete(c.inv)
	var wg sync.WaitGroup
	wg.Go(c.supervise)
	err = c.inv.Serve(n.ctx)
	wg.Wait()
	n.logins.standby.Remove(c.terminal, c.inv)
	if c.login != nil {
		c.login.end()
	}
	if c.user != nil {
		n.dismiss(c.user)
	}
	return err
}

// supervise decides when the tunnel closes. Pending answers are written first.
func (c *command) supervise() {
	if !c.awaitLogin() {
		return
	}
	c.mu.Lock()
	l := c.login
	c.refused = l == nil
	c.mu.Unlock()
	if l != nil {
		l.attend()
	}
	ctx, cancel := context.WithTimeout(c.node.ctx, goodbyeTimeout)
	defer cancel()
	if err := c.inv.Drain(ctx); err != nil {
		c.node.log.Debug("a command tunnel closed before its last answer", "error", err)
	}
}

// awaitLogin returns at a login, or when the tunnel must close without one. It reports whether the tunnel is still open.
func (c *command) awaitLogin() bool {
	for {
		select {
		case <-c.alarm:
			if err := c.inv.Send(c.node.ctx, tunnel.Changed, nil, []byte("{}")); err != nil {
				c.inv.Stop(err)
			}
			continue
		case <-c.inv.Done():
			return false
		case <-c.deadline.C:
		case <-c.node.online.Done(): // a standby must connect to the successor
		case <-c.settled:
		}
		return true
	}
}

func (c *command) handle(ctx context.Context, req *wire.Request) (resp *wire.Response, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.refused {
		return nil, api.Errorf(api.NotReady, "the tunnel is closing")
	}
	if len(req.Body) == 0 {
		req.Body = []byte("{}")
	}
	name := strings.ToLower(strings.TrimSpace(req.Name))
	switch name {
	case tunnel.Register:
		resp, err = rpc.Handle(c.register, nil)(ctx, req)
		c.node.metrics.registrations.WithLabelValues(outcome(err)).Inc()
	case tunnel.Login:
		resp, err = rpc.Handle(c.logIn, nil)(ctx, req)
		c.node.metrics.logins.WithLabelValues(outcome(err)).Inc()
	case tunnel.Standby:
		resp, err = rpc.Handle(c.standBy, nil)(ctx, req)
	case tunnel.Connect:
		resp, err = rpc.Handle(c.connect, nil)(ctx, req)
	case tunnel.TransferList:
		resp, err = rpc.Handle(c.list, nil)(ctx, req)
	case tunnel.Listening:
		resp, err = rpc.Handle(c.listening, nil)(ctx, req)
	case tunnel.NodeKey:
		resp, err = c.nodeKey()
	case tunnel.NodeFingerprint:
		resp = &wire.Response{Data: []byte(auth.Fingerprint(c.node.credentials.own.Leaf))}
	default:
		return nil, api.Errorf(api.UnknownRequest, "unknown request %q", req.Name)
	}
	if outcome(err) == resultRefused {
		c.node.warn(name, "refused a tunnel client", "request", name, "source", c.socket.Source(), "error", err)
		c.refused = true
		signal(c.settled)
		if c.login != nil {
			c.inv.Stop(err)
		}
	}
	return resp, err
}

// outcome tells the caller's faults from failures that a retry can cure.
func outcome(err error) string {
	switch code, _ := api.CodeOf(err); code {
	case api.OK:
		return resultOK
	case api.BadRequest, api.ParameterNil, api.DataRead, api.Unauthenticated, api.Forbidden, api.RateLimited,
		api.ForeignIdentity, api.Revoked, api.IdentityExpired, api.PlainRefused, api.BadJoinToken:
		return resultRefused
	}
	return resultFailed
}

// accepting returns the node's registration, or the reason why a client should try another node.
func (n *Node) accepting() (*api.NodeRef, error) {
	ref := n.registration.current()
	switch {
	case n.stopping.Load():
		return nil, api.Errorf(api.NotReady, "node %s is shutting down", n.cfg.ID)
	case ref == nil || n.registration.silence() > doubtAfter:
		return nil, api.Errorf(api.NotReady, "node %s has no contact with a leading keeper", n.cfg.ID)
	}
	return ref, nil
}

func (c *command) register(ctx context.Context, req *rpc.Request[tunnel.RegisterRequest]) (*tunnel.Identity, error) {
	n := c.node
	if req.Raw.Meta.Get(api.MetaTerminalID) != "" || c.terminal != "" {
		return nil, api.Errorf(api.BadRequest, "a registration must have an empty terminal id")
	}
	if _, err := n.accepting(); err != nil {
		return nil, err
	}
	if source := sourceKey(c.socket.Source().Addr()); !n.newcomers.take(source, time.Now()) {
		return nil, api.Errorf(api.RateLimited, "too many registrations from %s: wait a minute, or raise the node's --register-rate", source)
	}
	secret, err := n.joinSecret(req.Body.EnrolKey)
	if err != nil {
		return nil, err
	}
	c.socket.Established()
	c.deadline.Reset(writeTimeout + strangerTime)
	for attempt := 1; ; attempt++ {
		id := newIdentity()
		err := n.dir.Write(ctx, api.TunnelRegister, api.TunnelRegisterRequest{
			ClientID: id.ClientID, TunnelID: id.TunnelID, Name: req.Body.Name, JoinSecret: secret,
			TokenDigest: api.Digest(id.Token), AuthCodeDigest: api.Digest(id.AuthCode),
		}, nil)
		if err == nil {
			n.log.Info("a client has registered", "client", id.ClientID, "tunnel", id.TunnelID, "source", c.socket.Source())
			return id, nil
		}
		if !errors.Is(err, api.ErrConflict) || attempt == 3 { // a conflict means that the TunnelId is taken
			return nil, err
		}
	}
}

// newIdentity draws credentials. People type the TunnelId (8 digits) and the AuthCode (80 bits).
func newIdentity() *tunnel.Identity {
	var random [8]byte
	rand.Read(random[:])
	return &tunnel.Identity{
		ClientID: strings.ToLower(rand.Text()[:16]), Token: rand.Text(),
		TunnelID: strconv.FormatUint(1e7+binary.LittleEndian.Uint64(random[:])%9e7, 10), AuthCode: rand.Text()[:16],
	}
}

// authenticate checks a token. A client gives up after Unauthenticated, so that answer needs the leader's rows.
func (c *command) authenticate(ctx context.Context, req *rpc.Request[tunnel.LoginRequest]) error {
	dir, meta, id := c.node.dir, req.Raw.Meta, req.Body.ClientID
	switch {
	case id == "" || meta.Get(api.MetaTerminalID) != id || !strings.EqualFold(meta.Get(api.MetaConnectionType), wire.ConnectionCommand):
		return api.Errorf(api.BadRequest, "the terminal id must be the clientId, and the connection type must be command")
	case c.login != nil || c.terminal != "" && c.terminal != id:
		return api.Errorf(api.BadRequest, "a tunnel carries one login of one client: open another tunnel")
	}
	if !dir.Client(id).Admits(req.Body.Token, time.Now()) {
		if err := dir.Sync(ctx); err != nil {
			c.node.log.Debug("cannot catch up with the leader", "error", err)
			return api.Errorf(api.NotReady, "node %s cannot check the token with a leading keeper", c.node.cfg.ID)
		}
		if !dir.Client(id).Admits(req.Body.Token, time.Now()) {
			return api.Errorf(api.Unauthenticated, "client %.64q is unknown, or its token is wrong", id)
		}
	}
	c.terminal = id
	c.trusted.Store(true)
	c.socket.Established()
	return nil
}

// standBy keeps the tunnel open without a login. A client has one spare tunnel at a node.
func (c *command) standBy(ctx context.Context, req *rpc.Request[tunnel.LoginRequest]) (rpc.None, error) {
	if err := c.authenticate(ctx, req); err != nil {
		return rpc.None{}, err
	}
	c.deadline.Stop()
	if older := c.node.logins.standby.Register(c.terminal, c.inv); older != nil {
		older.Stop(nil)
	}
	if client := c.node.dir.Client(c.terminal); client != nil && client.Login == nil {
		signal(c.alarm)
	}
	return rpc.None{}, nil
}

func (c *command) logIn(ctx context.Context, req *rpc.Request[tunnel.LoginRequest]) (*tunnel.LoginAnswer, error) {
	n := c.node
	if n.logins.standby.Remove(c.terminal, c.inv) { // the client's next spare tunnel must not close this one
		c.deadline.Reset(strangerTime)
	}
	if err := c.authenticate(ctx, req); err != nil {
		return nil, err
	}
	ref, err := n.accepting()
	if err != nil {
		return nil, err
	}
	l := n.newLogin(c.inv, ref, req.Body)
	var answer api.TunnelLoginAnswer
	err = n.dir.Write(ctx, api.TunnelLogin, api.TunnelLoginRequest{
		LoginRef: l.LoginRef, Node: *ref, TokenDigest: api.Digest(req.Body.Token),
		Instance: req.Body.Instance, Attempt: req.Body.Attempt, Version: req.Body.Version, RemoteAddr: c.socket.Source().String(),
	}, &answer)
	if err != nil {
		l.end()
		return nil, err
	}
	l.epoch, c.login = answer.Epoch, l
	n.processes.enter(l)
	signal(c.settled)
	return &tunnel.LoginAnswer{ConnectionID: l.ConnectionID, NodeID: n.cfg.ID, Epoch: l.epoch, Key: l.key}, nil
}

func (c *command) list(ctx context.Context, _ *rpc.Request[struct{}]) (*tunnel.Listing, error) {
	if c.login == nil {
		return nil, api.Errorf(api.Unauthenticated, "log in before %s", tunnel.TransferList)
	}
	return c.login.list(ctx)
}

func (c *command) nodeKey() (*wire.Response, error) {
	n, state := c.node, c.ConnectionState()
	var claimed api.Identity
	if len(state.PeerCertificates) > 0 {
		claimed, _ = trust.IdentityOf(state.PeerCertificates[0].Raw) // a node's own key has no name
	}
	var peer *api.Node
	if len(state.PeerCertificates) == 0 || !n.recheck(func() bool {
		nodes := n.dir.Nodes()
		i := slices.IndexFunc(nodes, func(o *api.Node) bool {
			return o.NodeID == claimed.Name || o.Fingerprint == auth.PeerFingerprint(state)
		})
		if i >= 0 {
			peer = nodes[i]
		}
		return i >= 0
	}) {
		return nil, api.Errorf(api.Unauthenticated, "the certificate belongs to no node")
	}
	id, err := n.credentials.judge(state, peer)
	if err != nil {
		return nil, err
	}
	n.peers.keyHolders.Store(peer.NodeID, id)
	return &wire.Response{Data: n.peers.keyFor(peer.Fingerprint)}, nil
}
