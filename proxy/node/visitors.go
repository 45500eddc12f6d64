package node

import (
	"context"
	"errors"
	"log"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"regexp"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/proxy/ingress"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/relay"
	"github.com/zerokeeper/zero/transport/stream"
	"github.com/zerokeeper/zero/transport/tunnel"
)

// byHost returns the transfer that serves a host name, or nil.
func (n *Node) byHost(kind, host string) (f *flow) {
	if n.recheck(func() bool {
		t := n.dir.TransferByHost(kind, host)
		if t == nil {
			return false
		}
		f = n.flows.get(t.ID)
		return f != nil && f.Index == t.Index
	}) {
		return f
	}
	n.metrics.streams.WithLabelValues(resultUnknownHost).Inc()
	n.log.Debug("no transfer serves a host name", "type", kind, "host", host)
	return nil
}

// ServeTLS relays a visitor's TLS connection by its server name. The node does not decrypt the connection.
func (n *Node) ServeTLS(_ context.Context, socket *ingress.Conn) {
	f := n.byHost(api.TransferTLS, socket.Host)
	if f == nil {
		socket.Close()
		return
	}
	n.metrics.running.Add(1)
	socket.Established()
	s, err := n.open(f.ctx, f, tunnel.Open{Source: socket.Source().String()}, nil)
	if err != nil {
		relay.Reset(socket)
		n.metrics.running.Add(-1)
		return
	}
	release := socket.Retain()
	stream.Attach(f.ctx, s.Stream, socket.TCPConn, stream.Meter{In: n.metrics.fromTarget, Out: n.metrics.toTarget}, func(err error) {
		if err != nil {
			n.log.Debug("a stream was reset", "transfer", f.ID, "error", err)
		}
		socket.Close()
		n.metrics.running.Add(-1)
		release()
	})
}

// ServeHTTP routes each request of a visitor's connection by its Host header.
func (n *Node) ServeHTTP(_ context.Context, socket *ingress.Conn) {
	select {
	case n.web.visitors <- socket:
	case <-n.ctx.Done():
		relay.Reset(socket)
	}
}

// web is the node's HTTP proxy. It is also the listener of its own server.
type web struct {
	node     *Node
	server   *http.Server
	visitors chan net.Conn
	buffers  buffers
	quiet    *log.Logger // for broken bodies, which peers can cause at will
}

func newWeb(n *Node) *web {
	w := &web{node: n, visitors: make(chan net.Conn), quiet: n.log.StandardLogger(&hclog.StandardLoggerOptions{ForceLevel: hclog.Debug})}
	w.server = &http.Server{
		Handler: http.HandlerFunc(w.serve), ReadHeaderTimeout: strangerTime, IdleTimeout: 75 * time.Second, MaxHeaderBytes: 64 << 10,
		DisableGeneralOptionsHandler: true,
		ErrorLog:                     n.log.StandardLogger(&hclog.StandardLoggerOptions{ForceLevel: hclog.Warn}),
		ConnContext:                  withVisitor,
	}
	return w
}

// Accept returns the next visitor, until the node stops.
func (w *web) Accept() (net.Conn, error) {
	select {
	case conn := <-w.visitors:
		return conn, nil
	case <-w.node.ctx.Done():
		return nil, net.ErrClosed
	}
}

// Close does nothing, because package ingress owns the ports.
func (w *web) Close() error { return nil }

// Addr is empty, because visitors come from several ports.
func (w *web) Addr() net.Addr { return &net.TCPAddr{} }

func (w *web) run() {
	if err := w.server.Serve(w); !errors.Is(err, net.ErrClosed) {
		w.node.log.Error("the node stops serving HTTP", "error", err)
	}
	// The server writes the end of an answer after the request has stopped counting for the drain.
	ctx, cancel := context.WithTimeout(context.Background(), goodbyeTimeout)
	defer cancel()
	if w.server.Shutdown(ctx) != nil {
		w.server.Close()
	}
}

func (w *web) serve(answer http.ResponseWriter, req *http.Request) {
	n, socket := w.node, visitorOf(req.Context()).socket
	f := n.byHost(api.TransferHTTP, (&url.URL{Host: req.Host}).Hostname())
	if f == nil {
		fail(answer, http.StatusNotFound, "No tunnel serves this host name.")
		return
	}
	n.metrics.running.Add(1)
	defer n.metrics.running.Add(-1)
	socket.Established()
	defer context.AfterFunc(f.ctx, func() { relay.Reset(socket) })()

	if !req.ProtoAtLeast(1, 1) && req.Header.Get("Upgrade") == "" { // a close may mark the end of this answer
		relay.Unfinished(socket)
		defer relay.Finished(socket)
	}
	// The proxy panics if a body breaks off. The visitor must not mistake that for the body's end.
	complete := false
	defer func() {
		if !complete {
			relay.Reset(socket)
		}
	}()
	w.forward(f, answer, req)
	complete = true
}

// forward relays one request and its answer.
func (w *web) forward(f *flow, answer http.ResponseWriter, req *http.Request) {
	body := &upload{ReadCloser: req.Body}
	proxy := httputil.ReverseProxy{
		Rewrite: rewrite, Transport: visitorOf(req.Context()).transport(w.transport(f), req),
		BufferPool: &w.buffers, FlushInterval: 10 * time.Millisecond, ErrorLog: w.quiet,
		ModifyResponse: func(resp *http.Response) error {
			answer.Header()["Content-Type"] = nil // the server would guess a missing type
			if req.ContentLength != 0 && !body.ended.Load() && resp.StatusCode != http.StatusSwitchingProtocols {
				answer.Header().Set("Connection", "close") // in full duplex, the server panics if it reads on after an unfinished body
			}
			return http.NewResponseController(answer).EnableFullDuplex()
		},
		ErrorHandler: func(answer http.ResponseWriter, _ *http.Request, err error) {
			if req.Context().Err() == nil && !errors.Is(err, stream.ErrNotOpened) {
				w.node.warn("transfer "+f.ID, "an HTTP request failed", "transfer", f.ID, "error", err)
			}
			fail(answer, http.StatusBadGateway, "The tunnel's target is not reachable.")
		},
	}
	ctx, cancel := outlast(req.Context(), halfCloseGrace)
	defer cancel()
	out := req.WithContext(ctx)
	out.Body = body
	proxy.ServeHTTP(upgradable{answer}, out)
}

// halfCloseGrace is how long a request continues after the visitor's FIN.
// The server cannot tell a visitor that has left from `nc -N`, which still reads.
const halfCloseGrace = 2 * time.Second

// outlast returns a context that ends some time after its parent.
func outlast(parent context.Context, grace time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(parent))
	stop := context.AfterFunc(parent, func() { time.AfterFunc(grace, cancel) })
	return ctx, func() { stop(); cancel() }
}

func fail(answer http.ResponseWriter, status int, text string) {
	answer.Header().Set("Connection", "close")
	http.Error(answer, text, status)
}

// unescaped matches the bytes that net/url rejects in a raw path. That package would then decode the path's other escapes, such as %2F.
var unescaped = regexp.MustCompile(`[^\w.~!$&'()*+,;=:@\[\]/%-]+`)

// rewrite keeps the Host and the query as they came. The visitor's address is the last one in X-Forwarded-For.
func rewrite(r *httputil.ProxyRequest) {
	r.Out.URL.Scheme, r.Out.URL.Host, r.Out.URL.RawQuery = "http", "target", r.In.URL.RawQuery
	r.Out.URL.RawPath = unescaped.ReplaceAllStringFunc(r.In.URL.RawPath, url.PathEscape)
	r.Out.Header["X-Forwarded-For"] = r.In.Header["X-Forwarded-For"]
	r.SetXForwarded()
	if r.In.Header.Get("X-Forwarded-Proto") == "https" { // a proxy in front has ended TLS
		r.Out.Header.Set("X-Forwarded-Proto", "https")
	}
}

// transport returns the HTTP client whose connections are streams of the transfer.
func (w *web) transport(f *flow) *http.Transport {
	if t := f.http.Load(); t != nil {
		return t
	}
	t := &http.Transport{
		DisableCompression: true, MaxIdleConnsPerHost: 64, MaxResponseHeaderBytes: 256 << 10, ExpectContinueTimeout: time.Second,
		IdleConnTimeout: time.Second, // a target that closes first can lose a request, and some close after two seconds
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			source := visitorOf(ctx).socket.Source()
			s, err := w.node.open(f.ctx, f, tunnel.Open{Source: source.String()}, nil)
			if err != nil {
				return nil, err
			}
			return newHTTPStream(f.ctx, s.Stream, w.node.metrics), nil
		},
	}
	f.http.CompareAndSwap(nil, t)
	return t
}

const bufferSize = 32 << 10

// buffers lends the proxy its copy buffers.
type buffers struct{ pool sync.Pool }

// Get lends a buffer.
func (b *buffers) Get() []byte {
	if buf, ok := b.pool.Get().(*[bufferSize]byte); ok {
		return buf[:]
	}
	return make([]byte, bufferSize)
}

// Put takes a buffer back.
func (b *buffers) Put(buf []byte) { b.pool.Put((*[bufferSize]byte)(buf)) }
