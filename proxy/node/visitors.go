package node

import (
	"context"
	"errors"
	"log"
	"net"
	"net/http"
	"net/url"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/proxy/ingress"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/relay"
	"github.com/zerokeeper/zero/transport/stream"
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
	n.log.Debug("no port forward serves a host name", "type", kind, "host", host)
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
	s, err := n.open(f.ctx, f, openOf(socket), nil)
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

// ServeHTTP routes each request of a visitor's connection by its host name. HTTP/2 needs prior knowledge.
func (n *Node) ServeHTTP(_ context.Context, socket *ingress.Conn) {
	select {
	case n.web.visitors <- socket:
	case <-n.ctx.Done():
		relay.Reset(socket)
	}
}

// maxCalls limits the concurrent requests on one connection of HTTP/2.
const maxCalls = 250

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
		Protocols:                    new(http.Protocols),
		HTTP2:                        &http.HTTP2Config{MaxConcurrentStreams: maxCalls},
	}
	w.server.Protocols.SetHTTP1(true)
	w.server.Protocols.SetUnencryptedHTTP2(true)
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
	n, v := w.node, visitorOf(req.Context())
	f := n.byHost(api.TransferHTTP, (&url.URL{Host: req.Host}).Hostname())
	switch {
	case f == nil:
		v.refuse(answer, req, http.StatusNotFound, "No tunnel serves this host name.")
		return
	case !v.admittedBy(n, f):
		v.refuse(answer, req, http.StatusForbidden, "The tunnel admits no visitor from your address.")
		return
	}
	n.metrics.running.Add(1)
	defer n.metrics.running.Add(-1)
	v.socket.Established()
	if req.ProtoMajor == 1 {
		w.forward1(f, answer, req)
	} else {
		w.forward2(f, answer, req)
	}
}

// pool returns the streams that the transfer's visitors share. The pool is replaced when the target logs in anew.
func (w *web) pool(f *flow) *httpPool {
	if p := f.http.Load(); p != nil {
		return p
	}
	p := &httpPool{idleFor: sharedIdle, dial: func(ctx context.Context) (*httpStream, error) {
		s, err := w.node.open(f.ctx, f, openOf(visitorOf(ctx).socket), nil)
		if err != nil {
			return nil, err
		}
		return newHTTPStream(f.ctx, s.Stream, w.node.metrics), nil
	}}
	if !f.http.CompareAndSwap(nil, p) {
		return w.pool(f)
	}
	return p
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
