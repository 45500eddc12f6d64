package node

import (
	"bufio"
	"context"
	"io"
	"net"
	"net/http"
	"regexp"
	"slices"
	"sync"
	"time"

	"github.com/zerokeeper/zero/proxy/ingress"
	"github.com/zerokeeper/zero/transport/relay"
)

// privateIdle is how long a visitor's own stream waits for the next request. A login takes several requests.
const privateIdle = 5 * time.Second

// callWindow bounds the bytes of an HTTP/2 answer that wait at the node for a slow visitor.
const callWindow = 1 << 20

// connectionLogin matches the schemes that authenticate a connection instead of a request.
var connectionLogin = regexp.MustCompile(`(?i)^(NTLM|Negotiate|Nego2|Kerberos)\b`)

// webVisitor is a visitor's HTTP connection. Only HTTP/2 runs several requests at once.
type webVisitor struct {
	socket *ingress.Conn

	mu     sync.Mutex
	routes map[string]*webRoute // by the id of a transfer that has admitted the visitor
}

// webRoute is what one visitor has for itself at one transfer.
type webRoute struct {
	index   uint64    // of the transfer
	shared  *httpPool // the others are valid while this is the transfer's pool
	private *httpPool
	http2   *http.Transport
}

type visitorKey struct{}

func withVisitor(ctx context.Context, c net.Conn) context.Context {
	return context.WithValue(ctx, visitorKey{}, &webVisitor{socket: c.(*ingress.Conn), routes: map[string]*webRoute{}})
}

func visitorOf(ctx context.Context) *webVisitor { return ctx.Value(visitorKey{}).(*webVisitor) }

// admittedBy checks and logs the connection once for each transfer.
func (v *webVisitor) admittedBy(n *Node, f *flow) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	if r := v.routes[f.ID]; r != nil && r.index == f.Index {
		return true
	}
	if n.admit(f, v.socket.Source()) != nil {
		return false
	}
	v.routes[f.ID] = &webRoute{index: f.Index}
	return true
}

// route needs v.mu, and a transfer that has admitted the visitor.
func (v *webVisitor) route(f *flow, shared *httpPool) *webRoute {
	r := v.routes[f.ID]
	if r.shared != shared {
		r.shared, r.private, r.http2 = shared, nil, nil // their idle streams expire
	}
	return r
}

// pool gives the visitor its own stream if a PROXY header names the visitor, or once a request logs the connection in.
// On a shared stream, the target would take the next visitor for the same user.
func (v *webVisitor) pool(f *flow, shared *httpPool, req *http.Request) *httpPool {
	v.mu.Lock()
	defer v.mu.Unlock()
	r := v.route(f, shared)
	switch {
	case r.private != nil:
	case slices.ContainsFunc(req.Header["Authorization"], connectionLogin.MatchString), f.ProxyProtocol != 0:
		r.private = &httpPool{dial: shared.dial, idleFor: privateIdle}
	default:
		return shared
	}
	return r.private
}

// http2 returns the visitor's own HTTP/2 client for a transfer. The target is spoken to as the visitor has spoken.
func (v *webVisitor) http2(f *flow, shared *httpPool) *http.Transport {
	v.mu.Lock()
	defer v.mu.Unlock()
	r := v.route(f, shared)
	if r.http2 == nil {
		r.http2 = &http.Transport{
			Protocols: new(http.Protocols), DisableCompression: true, MaxResponseHeaderBytes: maxAnswerHead, IdleConnTimeout: privateIdle,
			HTTP2: &http.HTTP2Config{MaxReceiveBufferPerStream: callWindow},
			DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
				s, err := shared.dial(ctx)
				if err != nil {
					return nil, err
				}
				return s, nil
			},
		}
		r.http2.Protocols.SetUnencryptedHTTP2(true)
	}
	return r.http2
}

// refuse answers a request that reaches no transfer.
func (v *webVisitor) refuse(answer http.ResponseWriter, req *http.Request, status int, text string) {
	fail(answer, req, status, text)
	if body := newUpload(req); body != nil && req.ProtoMajor == 1 {
		body.discard(v.socket)
	}
}

// upgradable keeps the bytes that a visitor sends before the answer to its upgrade. The reverse proxy would drop them.
type upgradable struct{ http.ResponseWriter }

// Unwrap serves [http.ResponseController].
func (u upgradable) Unwrap() http.ResponseWriter { return u.ResponseWriter }

// Hijack returns a connection that starts with the bytes in the server's buffer.
// The visitor sees a reset unless the target's FIN has passed.
func (u upgradable) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	conn, buffer, err := http.NewResponseController(u.ResponseWriter).Hijack()
	if err != nil {
		return nil, nil, err
	}
	relay.Unfinished(conn.(*ingress.Conn))
	early := io.LimitReader(buffer, int64(buffer.Reader.Buffered()))
	return upgraded{conn, io.MultiReader(early, conn)}, buffer, nil
}

type upgraded struct {
	net.Conn
	in io.Reader
}

func (u upgraded) Read(b []byte) (int, error) { return u.in.Read(b) }

// CloseWrite passes the target's half-close on.
func (u upgraded) CloseWrite() error {
	socket := u.Conn.(*ingress.Conn)
	relay.Finished(socket)
	return socket.CloseWrite()
}
