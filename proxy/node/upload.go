package node

import (
	"bufio"
	"context"
	"errors"
	"io"
	"maps"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/net/http/httpguts"

	"github.com/zerokeeper/zero/proxy/ingress"
	"github.com/zerokeeper/zero/transport/relay"
)

const (
	// lingerTime is how long an upload may stall after its answer, and how long the node discards an upload that no target takes.
	lingerTime = 30 * time.Second
	// continueTime is how long an upload with "Expect: 100-continue" waits for the target's word.
	continueTime = time.Second
)

// upload is the body of a request. A nil upload is a request without a body.
type upload struct {
	req           *http.Request
	bytes         atomic.Int64
	ended, broken atomic.Bool
	wanted        chan struct{} // closed by proceed; nil if the visitor expects no 100
	once          sync.Once
}

func newUpload(req *http.Request) *upload {
	if req.ContentLength == 0 {
		return nil
	}
	if req.Trailer == nil && req.ContentLength < 0 {
		req.Trailer = http.Header{} // the server then adds the fields that were not announced to this map
	}
	u := &upload{req: req}
	if req.ProtoMajor == 1 && req.ProtoMinor > 0 && httpguts.HeaderValuesContainsToken(req.Header["Expect"], "100-continue") {
		u.wanted = make(chan struct{})
	}
	return u
}

// withUpload returns the request for the reverse proxy. That closes the body once the answer is complete, so it must not get the server's own.
func withUpload(ctx context.Context, req *http.Request, body *upload) *http.Request {
	out := req.WithContext(ctx)
	if body != nil {
		out.Body = body
	}
	return out
}

// proceed ends the wait for the target's 100.
func (u *upload) proceed() {
	if u != nil && u.wanted != nil {
		u.once.Do(func() { close(u.wanted) })
	}
}

// invite sends the 100 that a target has left out, because without one the server reads no upload after the answer.
func (u *upload) invite(answer http.ResponseWriter) {
	if u.wanted != nil && u.bytes.Load() == 0 {
		answer.WriteHeader(http.StatusContinue)
		u.proceed()
	}
}

// unfinished reports whether the visitor has more to send.
func (u *upload) unfinished() bool { return u != nil && !u.ended.Load() }

func (u *upload) Read(b []byte) (int, error) {
	if u.wanted != nil && u.bytes.Load() == 0 { // the first read makes the server send a 100 of its own
		select {
		case <-u.wanted:
		case <-time.After(continueTime):
		}
	}
	n, err := u.req.Body.Read(b)
	u.bytes.Add(int64(n))
	if err == io.EOF {
		maps.DeleteFunc(u.req.Trailer, forbiddenInTrailer)
		u.ended.Store(true)
	} else if err != nil && !errors.Is(err, http.ErrBodyReadAfterClose) { // the visitor is not at fault if it has got no 100
		u.broken.Store(true)
	}
	return n, err
}

// forbiddenInTrailer protects a target that merges the trailer into the head.
func forbiddenInTrailer(name string, _ []string) bool {
	return !httpguts.ValidTrailerHeader(name) || name == "Forwarded" || strings.HasPrefix(name, "X-Forwarded-")
}

// Close interrupts a Read of HTTP/2. The Close of an HTTP/1 body would read the rest instead.
func (u *upload) Close() error {
	if u.req.ProtoMajor == 1 {
		return nil
	}
	return u.req.Body.Close()
}

// discard reads the rest of an HTTP/1 upload after its answer. Many visitors read no answer before they have sent
// everything, and a close would reset them.
func (u *upload) discard(socket *ingress.Conn) {
	u.proceed()
	_ = socket.SetReadDeadline(time.Now().Add(lingerTime)) // fails only on a closed connection
	if _, err := io.Copy(io.Discard, u); !errors.Is(err, http.ErrBodyReadAfterClose) {
		return // the connection closes in any case
	}
	// The visitor has got no 100, but may not have waited for one.
	relay.Finished(socket)
	if socket.CloseWrite() == nil {
		_, _ = io.Copy(io.Discard, socket) // as above
	}
}

// writeAnswer writes a whole HTTP/1 answer past the server. The server would end it only when the handler returns, and after
// "Expect: 100-continue" its head waits for a running read of the upload. A visitor may pause its upload until it has the answer.
func writeAnswer(socket *ingress.Conn, req *http.Request, resp *http.Response) error {
	if resp.Trailer == nil {
		resp.Trailer = http.Header{} // gets the fields that were not announced
	}
	out, last := bufio.NewWriter(socket), *resp
	last.ProtoMajor, last.ProtoMinor, last.Close = 1, req.ProtoMinor, true
	last.Body, last.TransferEncoding = flushedBody{resp.Body, out}, nil
	endsWithClose := resp.ContentLength < 0 && req.ProtoMinor == 0
	if resp.ContentLength < 0 && !endsWithClose {
		last.TransferEncoding = []string{"chunked"}
	}
	if err := last.Write(struct{ io.Writer }{out}); err != nil { // out's ReadFrom would read into the buffer that flushedBody empties
		return err
	}
	if err := out.Flush(); err != nil || !endsWithClose {
		return err
	}
	relay.Finished(socket)
	return socket.CloseWrite()
}

// flushedBody sends what is buffered before it waits for more of an answer.
type flushedBody struct {
	io.ReadCloser
	out *bufio.Writer
}

func (f flushedBody) Read(b []byte) (int, error) {
	if err := f.out.Flush(); err != nil {
		return 0, err
	}
	return f.ReadCloser.Read(b)
}
