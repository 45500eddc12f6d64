package node

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httputil"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/zerokeeper/zero/transport/relay"
	"github.com/zerokeeper/zero/transport/stream"
)

// halfCloseGrace is how long a request continues after the visitor's FIN.
// The server cannot tell a visitor that has left from `nc -N`, which still reads.
const halfCloseGrace = 2 * time.Second

// errEarlyAnswer makes the reverse proxy leave an answer to answerEarly.
var errEarlyAnswer = errors.New("the target has answered during the upload")

// forward1 relays one request of HTTP/1 and its answer.
func (w *web) forward1(f *flow, answer http.ResponseWriter, req *http.Request) {
	v, body := visitorOf(req.Context()), newUpload(req)
	defer context.AfterFunc(f.ctx, func() { relay.Reset(v.socket) })()
	if !req.ProtoAtLeast(1, 1) && req.Header.Get("Upgrade") == "" { // a close may mark the end of this answer
		relay.Unfinished(v.socket)
		defer relay.Finished(v.socket)
	}
	// The proxy panics if a body breaks off. The visitor must not mistake that for the body's end.
	complete := false
	defer func() {
		if !complete {
			relay.Reset(v.socket)
		}
	}()
	x := &exchange{pool: v.pool(f, w.pool(f), req), body: body}
	defer x.close()

	proxy, early := w.proxy(f, x, body), false
	proxy.FlushInterval = 10 * time.Millisecond
	proxy.ModifyResponse = func(resp *http.Response) error {
		answer.Header()["Content-Type"] = nil // the server would guess a missing type
		if early = body.unfinished() && resp.StatusCode != http.StatusSwitchingProtocols; early {
			return errEarlyAnswer
		}
		return nil
	}
	ctx, cancel := outlast(req.Context(), halfCloseGrace)
	defer cancel()
	proxy.ServeHTTP(upgradable{answer}, withUpload(ctx, req, body))
	if early {
		complete = v.answerEarly(x, answer)
		return
	}
	complete = body == nil || v.finishUpload(x, answer)
}

// answerEarly passes on an answer that has begun before the upload's end, and then the rest of the upload. It closes the socket, so
// that the server adds no answer of its own. It returns false if the visitor must see a reset.
func (v *webVisitor) answerEarly(x *exchange, answer http.ResponseWriter) bool {
	body, accepted := x.body, x.answer.StatusCode < http.StatusMultipleChoices
	if accepted {
		body.invite(answer)
	}
	answer.WriteHeader(x.answer.StatusCode) // is never flushed, but keeps the server from sending a 100 later
	if writeAnswer(v.socket, body.req, x.answer) != nil {
		return false
	}
	x.finishUpload(v.interrupt)
	if accepted && !x.delivered() && !body.broken.Load() {
		return false // not all of the request's bytes have reached the target
	}
	body.discard(v.socket)
	relay.Finished(v.socket)
	v.socket.Close()
	return true
}

// interrupt ends a read of the upload.
func (v *webVisitor) interrupt() { _ = v.socket.SetReadDeadline(time.Now()) } // fails only on a closed connection

// finishUpload deals with the rest of an upload after any other answer. It returns false if the visitor must see a reset.
func (v *webVisitor) finishUpload(x *exchange, answer http.ResponseWriter) bool {
	switch {
	case x.answered && !x.delivered(): // the last bytes are on their way
		if http.NewResponseController(answer).Flush() != nil {
			return false
		}
		x.finishUpload(func() {})
	case x.body.unfinished() && x.answer == nil: // the node has answered with an error
		if x.conn != nil {
			x.conn.stream.Close()
			x.finishUpload(v.interrupt)
		}
		x.body.discard(v.socket)
	}
	return true
}

// forward2 relays one request of HTTP/2, such as a call of gRPC. A failure resets only that request.
func (w *web) forward2(f *flow, answer http.ResponseWriter, req *http.Request) {
	ctx, cancel := context.WithCancel(req.Context())
	defer cancel()
	defer context.AfterFunc(f.ctx, cancel)()
	body := newUpload(req)
	proxy := w.proxy(f, visitorOf(ctx).http2(f, w.pool(f)), body)
	proxy.ModifyResponse = func(*http.Response) error {
		answer.Header()["Content-Type"] = nil
		return nil
	}
	proxy.ServeHTTP(answer, withUpload(ctx, req, body))
}

// proxy returns what both versions of HTTP share.
func (w *web) proxy(f *flow, transport http.RoundTripper, body *upload) *httputil.ReverseProxy {
	return &httputil.ReverseProxy{
		Transport: transport, BufferPool: &w.buffers, ErrorLog: w.quiet,
		Rewrite: func(r *httputil.ProxyRequest) {
			rewrite(r)
			if body != nil {
				r.Out.Trailer = r.In.Trailer // the values arrive in that map with the body's end
			}
		},
		ErrorHandler: func(answer http.ResponseWriter, req *http.Request, err error) {
			if errors.Is(err, errEarlyAnswer) {
				return
			}
			if req.Context().Err() == nil && !errors.Is(err, stream.ErrNotOpened) {
				w.node.warn("transfer "+f.ID, "an HTTP request failed", "transfer", f.ID, "protocol", req.Proto, "error", err)
			}
			text := "The tunnel's target gave no answer."
			if errors.Is(err, stream.ErrNotOpened) {
				text = "The tunnel's target is not reachable."
			} else if errors.Is(err, errMalformedAnswer) {
				text = "The tunnel's target gave a malformed answer."
			}
			fail(answer, req, http.StatusBadGateway, text)
		},
	}
}

// outlast returns a context that ends some time after its parent.
func outlast(parent context.Context, grace time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(parent))
	stop := context.AfterFunc(parent, func() { time.AfterFunc(grace, cancel) })
	return ctx, func() { stop(); cancel() }
}

// grpcStatus has the codes UNIMPLEMENTED, PERMISSION_DENIED and UNAVAILABLE.
var grpcStatus = map[int]string{http.StatusNotFound: "12", http.StatusForbidden: "7", http.StatusBadGateway: "14"}

// fail sends the node's own answer, whole and at once. A connection of HTTP/1 then closes.
func fail(answer http.ResponseWriter, req *http.Request, status int, text string) {
	header, control := answer.Header(), http.NewResponseController(answer)
	if req.ProtoMajor == 1 {
		header.Set("Connection", "close")
	} else if strings.HasPrefix(req.Header.Get("Content-Type"), "application/grpc") {
		header.Set("Content-Type", "application/grpc")
		header.Set("Grpc-Status", grpcStatus[status])
		header.Set("Grpc-Message", text)
		return
	}
	header.Set("Content-Type", "text/plain; charset=utf-8")
	header.Set("Content-Length", strconv.Itoa(len(text)+1))
	_ = control.EnableFullDuplex() // both servers support it
	answer.WriteHeader(status)
	if _, err := io.WriteString(answer, text+"\n"); err == nil {
		_ = control.Flush() // a visitor that has left needs no answer
	}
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
