package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"net/textproto"
	"time"
)

// maxInterim limits the 1xx answers to one request.
const maxInterim = 32

var errNoAnswer = errors.New("the target has closed without an answer")

// exchange carries one HTTP/1 request to the target, and the answer back. It replaces [http.Transport], which drops the
// rest of an upload once the answer is complete. Its owner calls close.
type exchange struct {
	pool *httpPool
	body *upload // nil: the request has none

	conn     *httpConn
	unwatch  func() bool    // keeps the end of the request's context from resetting conn
	sent     chan struct{}  // closed once the request is written or has failed
	sendErr  error          // valid after sent
	answer   *http.Response // the final one
	answered bool           // its body has ended in order
}

// RoundTrip repeats a request only if that is safe, and if an idle stream has turned out to be closed.
func (x *exchange) RoundTrip(req *http.Request) (*http.Response, error) {
	for {
		conn, reused, err := x.pool.take(req.Context())
		if err != nil {
			return nil, err
		}
		x.conn, x.sent = conn, make(chan struct{})
		x.unwatch = context.AfterFunc(req.Context(), func() { conn.stream.Close() })
		if x.body == nil {
			x.send(req)
		} else {
			go x.send(req)
		}
		if err = <-conn.next; err == nil {
			return x.receive(req)
		}
		if !reused || x.body != nil || !repeatable(req) || req.Context().Err() != nil {
			return nil, fmt.Errorf("%w: %w", errNoAnswer, err)
		}
		x.close()
	}
}

func repeatable(req *http.Request) bool {
	switch req.Method {
	case http.MethodGet, http.MethodHead, http.MethodOptions, http.MethodTrace:
		return true
	}
	return req.Header["Idempotency-Key"] != nil || req.Header["X-Idempotency-Key"] != nil
}

// send resets the stream if the visitor's body breaks off. After a failed write, the target's answer may still be readable.
func (x *exchange) send(req *http.Request) {
	defer close(x.sent)
	if x.sendErr = req.Write(x.conn.out); x.sendErr == nil {
		x.sendErr = x.conn.out.Flush()
	}
	if x.body != nil && x.body.broken.Load() {
		x.conn.stream.Close()
	}
}

// receive passes the interim answers on, and returns the final one.
func (x *exchange) receive(req *http.Request) (*http.Response, error) {
	for range maxInterim {
		resp, err := x.conn.readAnswer(req)
		switch {
		case err != nil:
			return nil, err
		case resp.StatusCode == http.StatusSwitchingProtocols:
			x.body.proceed()
			<-x.sent
			x.answer, resp.Body = resp, switched{x.conn.in, x.conn.stream}
			return resp, x.sendErr
		case resp.StatusCode >= http.StatusOK:
			x.answer, resp.Body = resp, answerBody{resp.Body, x}
			return resp, nil
		}
		if err := httptrace.ContextClientTrace(req.Context()).Got1xxResponse(resp.StatusCode, textproto.MIMEHeader(resp.Header)); err != nil {
			return nil, err
		}
		if resp.StatusCode == http.StatusContinue {
			x.body.proceed()
		}
	}
	return nil, fmt.Errorf("%w: it has %d interim answers", errMalformedAnswer, maxInterim)
}

// finishUpload lets the target read on after its answer. It gives up once no byte has moved for lingerTime, and then calls interrupt.
func (x *exchange) finishUpload(interrupt func()) {
	x.body.proceed()
	for moved := int64(-1); ; {
		select {
		case <-x.sent:
			return
		default:
		}
		if now := x.body.bytes.Load(); now != moved {
			moved = now
		} else {
			x.conn.stream.Close()
			interrupt()
			<-x.sent
			return
		}
		select {
		case <-x.sent:
		case <-time.After(lingerTime):
		}
	}
}

// delivered reports whether the whole request has been written.
func (x *exchange) delivered() bool {
	select {
	case <-x.sent:
		return x.sendErr == nil
	default:
		return false
	}
}

// close resets the stream unless both the request and its answer were whole. The target thus never takes a part for the whole.
func (x *exchange) close() {
	if x.conn == nil {
		return
	}
	x.unwatch()
	switch {
	case !x.answered || !x.delivered():
		x.conn.stream.Close()
	case x.answer.Close:
		x.conn.retire()
	default:
		x.pool.put(x.conn)
	}
}

// answerBody notes its end in the exchange.
type answerBody struct {
	io.Reader
	x *exchange
}

func (a answerBody) Read(b []byte) (int, error) {
	n, err := a.Reader.Read(b)
	if x := a.x; err == io.EOF && !x.answered && x.unwatch() { // a visitor that has its answer may leave before the target has read all
		x.answered = true
		x.conn.expect()
	}
	return n, err
}

// Close does nothing. The body's own Close would read the rest.
func (answerBody) Close() error { return nil }

// switched is a stream after an upgrade.
type switched struct {
	in     io.Reader
	stream *httpStream
}

func (s switched) Read(b []byte) (int, error)  { return s.in.Read(b) }
func (s switched) Write(b []byte) (int, error) { return s.stream.Write(b) }
func (s switched) CloseWrite() error           { return s.stream.CloseWrite() }
func (s switched) Close() error                { return s.stream.Close() }
