package tunnel

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/transport/stream"
	protocol "github.com/zerokeeper/zero/transport/tunnel"
	"github.com/zerokeeper/zero/transport/wait"
	"github.com/zerokeeper/zero/transport/wire"
)

const (
	// A client pings its node every probeInterval, until no stream has started for probeTime.
	probeInterval = 250 * time.Millisecond
	probeTime     = 10 * time.Second
	// overlap is how long a replaced login still serves, because other nodes learn of its successor later.
	overlap = 5 * time.Second
	// warmConnections is the number of idle connections that a listener keeps.
	warmConnections = 2
	// balancerTries is how often a connection for streams may reach a wrong node before it bypasses the load balancer.
	balancerTries = 4
	// maxLag bounds the patience that a slow answer adds for the next answer.
	maxLag = 2 * time.Second
)

// login is a command tunnel after its login.
type login struct {
	*link
	protocol.LoginAnswer
	clientID string
	since    time.Time
	pools    map[bool]*stream.Pool // the key is true for streams without TLS
	listing  atomic.Pointer[protocol.Listing]
	silent   atomic.Bool     // the node is late with an answer
	lag      time.Duration   // how long the last answer took; only follow uses it
	flows    context.Context // of UDP visitors; ends as soon as the login has a successor
	endFlows context.CancelFunc
	route    route
	use      signal // a stream starts, or the node is suspect

	ports        atomic.Pointer[[]*protocol.Port]
	portsChanged signal
	reported     []*protocol.Port // only follow uses it
}

func newLogin(l *link, via route, clientID string, answer protocol.LoginAnswer) *login {
	in := &login{link: l, LoginAnswer: answer, clientID: clientID, since: time.Now(), pools: map[bool]*stream.Pool{}}
	in.route, in.use, in.portsChanged = via, newSignal(), newSignal()
	for _, plain := range []bool{false, true} {
		in.pools[plain] = stream.NewPool(stream.PoolOptions{Dial: func(ctx context.Context) (*stream.Conn, error) {
			return in.dialStreams(ctx, protocol.Hello{Type: wire.ConnectionListen, TerminalID: clientID}, plain)
		}})
	}
	in.flows, in.endFlows = context.WithCancel(l.ctx)
	in.listing.Store(new(protocol.Listing))
	l.login.Store(in)
	return in
}

// open opens a stream, and starts the probes of the node.
func (in *login) open(ctx context.Context, plain bool, header, first []byte) (*stream.Stream, error) {
	in.use.raise()
	return in.pools[plain].Open(ctx, header, first)
}

// dialStreams connects to the tunnel's resolved address, because a name may stand for several nodes.
// If that address keeps leading to other nodes, the node's own address is the last resort.
func (in *login) dialStreams(ctx context.Context, hello protocol.Hello, plain bool) (*stream.Conn, error) {
	var trust *tls.Config
	if !plain {
		trust = protocol.TLS(in.fingerprint)
	}
	hello.ConnectionID = in.ConnectionID
	dial := func(address string, via route) (*stream.Conn, error) {
		conn, err := via.dial(ctx, address)
		if err != nil {
			return nil, err
		}
		return stream.Over(ctx, conn, trust, hello.Encode(), in.Key)
	}
	resolved, via, own := in.RemoteAddr().String(), route{}, in.ownAddress() // NO_PROXY may name the host, but not its address
	if in.route.proxied(in.address) {
		resolved, via = in.address, in.route // only the proxy resolves it
	}
	for range balancerTries {
		conn, err := dial(resolved, via)
		wrongNode := errors.Is(err, protocol.ErrFingerprint) || plain && errors.Is(err, io.EOF)
		if !wrongNode || own == in.address {
			return conn, err
		}
	}
	return dial(own, in.route)
}

// ownAddress returns the address that the login's node advertises.
func (in *login) ownAddress() string {
	for _, n := range in.listing.Load().Nodes {
		if n.ID == in.NodeID {
			return n.Address
		}
	}
	return in.address
}

func (in *login) inUse() bool {
	listing := in.listing.Load()
	return len(listing.Listens)+listing.Targets > 0
}

// whyLeave returns "" for a healthy login, and for nil.
func (in *login) whyLeave() string {
	switch {
	case in == nil:
	case in.silent.Load():
		return fmt.Sprintf("node %s did not answer within %v", in.NodeID, in.patience.Round(time.Millisecond))
	case in.listing.Load().Leave:
		return fmt.Sprintf("node %s is draining or has lost the keepers", in.NodeID)
	}
	return ""
}

// retire ends a login that has a successor. Opens that are under way may still succeed, even at a slow node.
func (in *login) retire() {
	in.endFlows()
	wait.Sleep(in.ctx, overlap)
	in.Stop(fmt.Errorf("the client has left node %s", in.NodeID))
}

// refresh fetches the listing.
func (c *Client) refresh(in *login) error {
	var listing protocol.Listing
	if err := in.call(protocol.TransferList, nil, struct{}{}, &listing); err != nil {
		return err
	}
	if c.newest.Load() == in {
		c.learn(listing.Nodes)
		c.followAuthorities(listing.Authorities)
	}
	in.listing.Store(&listing)
	for plain, pool := range in.pools {
		if slices.ContainsFunc(listing.Listens, func(l protocol.Listen) bool { return l.Plain == plain }) {
			pool.SetWarm(warmConnections)
		} else {
			pool.SetWarm(0)
		}
	}
	c.news.announce()
	return nil
}

// follow keeps the listing fresh, reports the ports and probes the node, until the login ends. An idle client sends no probes.
func (c *Client) follow(in *login) {
	for _, pool := range in.pools {
		defer pool.Close()
	}
	var used time.Time
	for {
		var probe <-chan time.Time
		use := in.use
		if time.Since(used) < probeTime {
			probe, use = time.After(probeInterval), nil // a busy client looks at its use only with each probe
		}
		var err error
		select {
		case <-in.ctx.Done():
			return
		case <-in.changed:
			in.reported = nil // the node may have dropped a transfer that this client never saw go
			err = c.timed(in, func() error { return c.refresh(in) })
		case <-in.portsChanged:
			if news := in.portNews(); len(news) > 0 {
				err = c.timed(in, func() error { return in.reportPorts(news) })
			}
		case <-use:
			used = time.Now()
			err = c.timed(in, func() error { return in.ping(callTimeout) })
		case <-probe:
			if in.use.taken() {
				used = time.Now()
			}
			err = c.timed(in, func() error { return in.ping(callTimeout) })
		}
		if err != nil {
			wait.Sleep(in.ctx, probeInterval) // a node that has ended the login may be about to say why
			in.Stop(err)
		}
	}
}

// timed marks a login with transfers as silent while call is overdue.
// The limit follows the last answer's delay, because an upload can fill the queue of the client's own line.
func (c *Client) timed(in *login, call func() error) error {
	marked, began := newSignal(), time.Now()
	overdue := time.AfterFunc(in.patience+in.lag, func() {
		in.silent.Store(in.inUse())
		c.news.announce()
		marked.raise()
	})
	err := call()
	in.lag = min(time.Since(began), maxLag)
	if !overdue.Stop() {
		<-marked
		in.silent.Store(false)
		c.news.announce()
	}
	return err
}
