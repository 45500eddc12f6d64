package node

import (
	"bytes"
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
	if req.ProtoMajor == 1 && httpguts.HeaderValuesContainsToken(req.Header["Expect"], "100-continue") {
		u.wanted = make(chan struct{})
	}
	return u
}

// proceed ends the wait for the target's 100.
func (u *upload) proceed() {
	if u != nil && u.wanted != nil {
		u.once.Do(func() { close(u.wanted) })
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
	} else if err != nil {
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
	_, _ = io.Copy(io.Discard, u)                          // the connection closes in any case
}

// endAnswer completes an HTTP/1 answer before the handler returns, because a visitor may stop its upload and wait for that end.
// The caller closes the socket, so that the server adds no second end.
func endAnswer(answer http.ResponseWriter, req *http.Request, resp *http.Response, socket *ingress.Conn) error {
	if err := http.NewResponseController(answer).Flush(); err != nil {
		return err
	}
	switch {
	case req.Method == http.MethodHead, resp.StatusCode == http.StatusNoContent, resp.StatusCode == http.StatusNotModified:
	case resp.Header.Get("Content-Length") != "":
	case !req.ProtoAtLeast(1, 1):
		relay.Finished(socket)
		return socket.CloseWrite()
	default:
		last := bytes.NewBufferString("0\r\n")
		_ = resp.Trailer.Write(last) // a buffer takes everything
		last.WriteString("\r\n")
		_, err := last.WriteTo(socket)
		return err
	}
	return nil
}
