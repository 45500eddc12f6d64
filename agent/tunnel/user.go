package tunnel

import (
	"context"
	"crypto/hmac"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"golang.org/x/net/http/httpproxy"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/stream"
	protocol "github.com/zerokeeper/zero/transport/tunnel"
	"github.com/zerokeeper/zero/transport/wire"
)

const (
	// userPing is the silence after which a user pings its node.
	userPing = 8 * time.Second
	// maxNodes is how many nodes one open tries.
	maxNodes = 3
)

// ErrImpostor means that a node has admitted the user without the keepers' voucher.
var ErrImpostor = errors.New("the node did not prove that it belongs to the tunnel's fleet")

// User reaches one target with nothing but its client's tunnel id and auth code. The code never travels: the user sends a proof
// that is bound to the node's key, and the keepers vouch for that key. The caller sets the fields, and calls Close at the end.
type User struct {
	TunnelID, AuthCode string
	Target             string   // host:port, as the tunnel client dials it
	Nodes              []string // host:port; the user adds those that it learns

	mu      sync.Mutex
	current *session
	refused error // a further try would count as another guess
	running sync.WaitGroup
}

// session is a command tunnel that a node has admitted.
type session struct {
	*wire.Invoker
	protocol.ConnectAnswer
	address, fingerprint string
	route                route
	pool                 *stream.Pool
	ctx                  context.Context // ends with the tunnel
}

// Admit shows the auth code to a node, unless a node has admitted the user already.
// It fails with api.ErrUnauthenticated for a wrong code, and with api.ErrRateLimited for a locked tunnel.
func (u *User) Admit(ctx context.Context) error {
	_, err := u.session(ctx)
	return err
}

// open opens a stream to the target. It moves to another node if its node fails, or asks it to leave.
func (u *User) open(ctx context.Context) (*stream.Stream, error) {
	for tried := 1; ; tried++ {
		in, err := u.session(ctx)
		if err != nil {
			return nil, err
		}
		s, err := in.open(ctx, protocol.Open{Address: u.Target}.Encode())
		refusal, answered := errors.AsType[*stream.Refusal](err)
		if err == nil || answered && refusal.Code != stream.Moved || tried == maxNodes || ctx.Err() != nil {
			return s, err
		}
		u.leave(in)
	}
}

// Close ends the command tunnel. Running streams continue.
func (u *User) Close() {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.current != nil {
		u.current.Stop(nil)
	}
	u.running.Wait()
}

func (in *session) open(ctx context.Context, header []byte) (*stream.Stream, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(in.ctx, cancel)()
	return in.pool.Open(ctx, header, nil)
}

// dialStreams connects to the session's address. If that leads to another node, as a load balancer may, it takes the node's own address.
func (in *session) dialStreams(ctx context.Context) (*stream.Conn, error) {
	hello := protocol.Hello{Type: wire.ConnectionListen, TerminalID: in.TerminalID, ConnectionID: in.ConnectionID}
	dial := func(address string) (*stream.Conn, error) {
		conn, err := in.route.dial(ctx, address)
		if err != nil {
			return nil, err
		}
		return stream.Over(ctx, conn, protocol.TLS(in.fingerprint), hello.Encode(), in.Key)
	}
	conn, err := dial(in.address)
	own := slices.IndexFunc(in.Nodes, func(n protocol.Node) bool { return n.Fingerprint == in.fingerprint })
	if errors.Is(err, protocol.ErrFingerprint) && own >= 0 {
		return dial(in.Nodes[own].Address)
	}
	return conn, err
}

// leave ends a session, and makes its node the last choice.
func (u *User) leave(in *session) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.current == in {
		u.drop()
	}
}

// drop ends the current session, and makes its node the last choice. The caller holds u.mu.
func (u *User) drop() {
	in := u.current
	in.Stop(nil)
	u.current, u.Nodes = nil, append(slices.DeleteFunc(slices.Clone(u.Nodes), func(a string) bool { return a == in.address }), in.address)
}

// session returns the living session, or one with the first node that admits the user.
func (u *User) session(ctx context.Context) (*session, error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.current != nil && u.current.ctx.Err() != nil {
		u.drop()
	}
	if u.current != nil || u.refused != nil {
		return u.current, u.refused
	}
	var failures []error
	for _, address := range u.Nodes {
		in, err := u.connect(ctx, address)
		switch {
		case err == nil:
			u.current = in
			return in, nil
		case errors.Is(err, api.ErrUnauthenticated):
			u.refused = err
			return nil, err
		case errors.Is(err, api.ErrRateLimited), errors.Is(err, api.ErrForbidden), ctx.Err() != nil:
			return nil, err
		}
		failures = append(failures, err)
	}
	return nil, fmt.Errorf("no node admits a connection: %w", errors.Join(failures...))
}

// connect logs in at the node at address, and learns the other nodes from its answer. The caller holds u.mu.
func (u *User) connect(ctx context.Context, address string) (*session, error) {
	via := newRoute(httpproxy.FromEnvironment())
	soon, cancel := context.WithTimeout(ctx, reachTimeout)
	defer cancel()
	conn, err := via.dial(soon, address)
	if err != nil {
		return nil, fmt.Errorf("connect to node %s: %w", address, err)
	}
	config := wire.Config{CallTimeout: callTimeout, PingInterval: userPing, PingTimeout: pingTimeout}
	inv, fingerprint, err := protocol.Over(ctx, conn, address, protocol.TLS(), config)
	if err != nil {
		return nil, err
	}
	alive, end := context.WithCancel(context.Background())
	u.running.Go(func() {
		_ = inv.Serve(alive) // the next call or open meets the failure
		end()
	})
	answer, err := u.prove(ctx, inv, fingerprint)
	if err != nil {
		inv.Stop(nil)
		return nil, fmt.Errorf("node %s: %w", address, err)
	}
	for _, n := range answer.Nodes {
		if n.Available && !slices.Contains(u.Nodes, n.Address) {
			u.Nodes = append(u.Nodes, n.Address)
		}
	}
	in := &session{Invoker: inv, ConnectAnswer: answer, address: address, fingerprint: fingerprint, route: via, ctx: alive}
	in.pool = stream.NewPool(stream.PoolOptions{Dial: in.dialStreams})
	u.running.Go(func() {
		<-alive.Done()
		in.pool.Close()
	})
	return in, nil
}

// prove sends the proof of the auth code, and checks the keepers' voucher for the node.
func (u *User) prove(ctx context.Context, inv *wire.Invoker, fingerprint string) (answer protocol.ConnectAnswer, err error) {
	digest := api.Digest(u.AuthCode)
	request := protocol.ConnectRequest{TunnelID: u.TunnelID, Proof: api.MaskAuthCode([]byte(u.AuthCode), digest, fingerprint)}
	switch err := rpc.Call(ctx, inv.Call, protocol.Connect, nil, request, &answer); {
	case errors.Is(err, api.ErrUnknownRequest):
		return answer, fmt.Errorf("%w: upgrade the node and the keepers", err)
	case err != nil:
		return answer, err
	case !hmac.Equal(answer.Voucher, api.NodeVoucher(digest, fingerprint)):
		return answer, ErrImpostor
	}
	return answer, nil
}
