package node

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"syscall"
	"testing"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/relay"
)

// rawSite passes each request to serve, with its body still unread.
func (r *rig) rawSite(host string, target *terminal, serve func(net.Conn, *http.Request)) {
	ln := r.listen()
	r.wg.Go(func() {
		serveEach(ln, func(c net.Conn) {
			if req, err := http.ReadRequest(bufio.NewReader(c)); err == nil {
				serve(c, req)
			}
		})
	})
	r.transfer(api.TransferSpec{ID: host, Kind: api.TransferHTTP, ListenAddr: host, TargetAddr: ln.Addr().String()}, target)
}

// put sends a whole upload before it reads, as Python's http.client does.
func (v visitor) put(host, path, field string, size int) (*http.Response, error) {
	head := fmt.Sprintf("PUT %s HTTP/1.1\r\nHost: %s\r\n%s\r\nContent-Length: %d\r\n\r\n", path, host, field, size)
	if _, err := v.conn.Write(append([]byte(head), make([]byte, size)...)); err != nil {
		return nil, err
	}
	for {
		if resp, err := http.ReadResponse(v.in, nil); err != nil || resp.StatusCode != http.StatusContinue {
			return resp, err
		}
	}
}

// These are fields for put, which waits for no 100.
const plainField, expectField = "Accept: */*", "Expect: 100-continue"

// large exceeds the buffers of all sockets on the way.
const large = 40 << 20

func TestAnUploadContinuesAfterAnEarlyAnswer(t *testing.T) {
	r := newRig(t)
	n, arrived := r.node("a"), make(chan error, 1)
	r.rawSite("one.test", r.join(n), func(c net.Conn, req *http.Request) {
		fmt.Fprintf(c, "HTTP/1.1 %s Early\r\nContent-Length: 0\r\nConnection: close\r\n\r\n", req.URL.Path[1:])
		_, err := io.Copy(io.Discard, req.Body)
		arrived <- err
	})
	for status, size := range map[int]int{413: large, 202: large, 401: 1 << 20, 200: 1 << 20, 201: 100} {
		v := r.visit(n)
		resp, err := v.put("one.test", fmt.Sprint("/", status), plainField, size)
		r.must(err)
		if resp.StatusCode != status {
			t.Errorf("the status is %d, want %d", resp.StatusCode, status)
		}
		v.conn.Close()
		if err := next(r, arrived); err != nil {
			t.Errorf("after status %d, an upload of %d bytes was cut: %v", status, size, err)
		}
	}
}

func TestAnUploaderThatWaitsForNo100(t *testing.T) {
	r := newRig(t)
	n, arrived := r.node("a"), make(chan error, 1)
	r.rawSite("one.test", r.join(n), func(c net.Conn, req *http.Request) {
		fmt.Fprintf(c, "HTTP/1.1 %s Early\r\nContent-Length: 0\r\n\r\n", req.URL.Path[1:])
		_, err := io.Copy(io.Discard, req.Body)
		arrived <- err
	})
	for _, status := range []int{202, 413} {
		v := r.visit(n)
		resp, err := v.put("one.test", fmt.Sprint("/", status), expectField, large)
		if err != nil || resp.StatusCode != status {
			t.Fatalf("%v, %v; want status %d", resp, err, status)
		}
		v.conn.Close()
		if err := next(r, arrived); err != nil && status == 202 {
			t.Errorf("the accepted upload was cut: %v", err)
		}
	}
}

func TestTheNodesOwnAnswerReachesAnUploader(t *testing.T) {
	r := newRig(t)
	n := r.node("a")
	target := r.join(n)
	r.transfer(api.TransferSpec{ID: "down", Kind: api.TransferHTTP, ListenAddr: "down.test", TargetAddr: "no address"}, target)
	r.transfer(api.TransferSpec{ID: "closed", Kind: api.TransferHTTP, ListenAddr: "closed.test", TargetAddr: "no address", AllowFrom: "10.0.0.0/8"}, target)
	for host, status := range map[string]int{"down.test": 502, "closed.test": 403, "other.test": 404} {
		for _, field := range []string{plainField, expectField} {
			if resp, err := r.visit(n).put(host, "/", field, large); err != nil || resp.StatusCode != status {
				t.Errorf("%s with %s: %v, %v; want status %d", host, field, resp, err, status)
			}
		}
	}
}

func TestATargetThatStopsReading(t *testing.T) {
	r := newRig(t)
	n, seen := r.node("a"), make(chan struct{})
	r.rawSite("one.test", r.join(n), func(c net.Conn, req *http.Request) {
		fmt.Fprintf(c, "HTTP/1.1 %s Early\r\nContent-Length: 0\r\n\r\n", req.URL.Path[1:])
		select {
		case <-seen:
		case <-t.Context().Done():
		}
		relay.Reset(c)
	})
	// The rest of a refused upload is discarded. An accepted upload must not seem to have arrived.
	for status, fails := range map[int]bool{413: false, 202: true} {
		v := r.visit(n)
		v.ask(fmt.Sprintf("PUT /%d HTTP/1.1\r\nHost: one.test\r\nContent-Length: %d", status, 4*large), status)
		seen <- struct{}{}
		var err error
		for i, part := 0, make([]byte, large); i < 4 && err == nil; i++ {
			_, err = v.conn.Write(part)
		}
		if err == nil {
			_, err = io.ReadAll(v.in)
		}
		if reset := errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE); reset != fails || !reset && err != nil {
			t.Errorf("after status %d the upload ended with %v", status, err)
		}
	}
}

func TestAVisitorMayStopItsUploadAtTheAnswer(t *testing.T) {
	r := newRig(t)
	n, ended := r.node("a"), make(chan error, 1)
	r.rawSite("one.test", r.join(n), func(c net.Conn, _ *http.Request) {
		io.WriteString(c, "HTTP/1.1 413 Large\r\nTransfer-Encoding: chunked\r\nTrailer: X-Sum\r\n\r\n2\r\nno\r\n0\r\nX-Sum: 1\r\n\r\n")
		_, err := io.Copy(io.Discard, c)
		ended <- err
	})
	for _, c := range []struct{ version, rest, sum string }{
		{"1.1", "Content-Length: 8\r\n\r\nhalf", "1"},
		{"1.1", "Transfer-Encoding: chunked\r\n\r\n4\r\nhalf\r\n", "1"},
		{"1.1", "Content-Length: 8\r\nExpect: 100-continue\r\n\r\n", "1"},
		{"1.0", "Content-Length: 8\r\n\r\nhalf", ""},
	} {
		v := r.visit(n)
		fmt.Fprintf(v.conn, "PUT / HTTP/%s\r\nHost: one.test\r\n%s", c.version, c.rest)
		resp, err := http.ReadResponse(v.in, nil)
		if err == nil && resp.StatusCode == http.StatusContinue { // the target has taken longer than continueTime
			resp, err = http.ReadResponse(v.in, nil)
		}
		r.must(err)
		if got, err := io.ReadAll(resp.Body); string(got) != "no" || err != nil || resp.Trailer.Get("X-Sum") != c.sum {
			t.Errorf("%+v: the answer is %q with %v, %v", c, got, resp.Trailer, err)
		}
		v.conn.CloseWrite()
		if rest, _ := io.ReadAll(v.in); len(rest) > 0 {
			t.Errorf("%+v: %q follows the answer", c, rest)
		}
		if err := next(r, ended); !errors.Is(err, syscall.ECONNRESET) {
			t.Errorf("%+v: the target's cut body ended with %v, want a reset", c, err)
		}
	}
}

func TestASlowUploadPassesPieceByPiece(t *testing.T) {
	r := newRig(t)
	n := r.node("a")
	r.site("one.test", r.join(n), func(w http.ResponseWriter, req *http.Request) {
		http.NewResponseController(w).EnableFullDuplex()
		for piece := make([]byte, 1); ; w.(http.Flusher).Flush() {
			if _, err := io.ReadFull(req.Body, piece); err != nil {
				return
			}
			w.Write(piece)
		}
	})
	v := r.visit(n)
	v.ask("PUT / HTTP/1.1\r\nHost: one.test\r\nContent-Length: 3\r\nExpect: 100-continue", 100)
	io.WriteString(v.conn, "a")
	resp, err := http.ReadResponse(v.in, nil)
	for err == nil && resp.StatusCode == http.StatusContinue {
		resp, err = http.ReadResponse(v.in, nil)
	}
	r.must(err)
	for _, further := range []string{"b", "c", ""} {
		_, err := io.ReadFull(resp.Body, make([]byte, 1))
		r.must(err)
		io.WriteString(v.conn, further)
	}
	if rest, err := io.ReadAll(resp.Body); len(rest) > 0 || err != nil {
		t.Errorf("the echo ends with %q, %v", rest, err)
	}
}

func TestARequestsTrailerArrives(t *testing.T) {
	r := newRig(t)
	n := r.node("a")
	r.rawSite("one.test", r.join(n), func(c net.Conn, req *http.Request) {
		io.Copy(io.Discard, req.Body)
		fmt.Fprint(c, "HTTP/1.0 200 OK\r\n\r\n", req.Trailer)
	})
	for _, announced := range []string{"Trailer: X-Sum\r\n", ""} {
		request := "POST / HTTP/1.1\r\nHost: one.test\r\n" + announced + "Transfer-Encoding: chunked\r\n\r\n1\r\na\r\n0\r\nX-Sum: 97\r\nHost: b\r\nX-Forwarded-For: 10.0.0.1"
		if got, err := io.ReadAll(r.visit(n).ask(request, 200)); string(got) != "map[X-Sum:[97]]" {
			t.Errorf("with %q the target got %s, %v", announced, got, err)
		}
	}
}

func TestTheHeadOfAnAnswer(t *testing.T) {
	r := newRig(t)
	n, answers := r.node("a"), make(chan string, 1)
	r.rawSite("one.test", r.join(n), func(c net.Conn, _ *http.Request) { io.WriteString(c, <-answers) })
	const ok, malformed = "HTTP/1.1 200 OK\r\n", "The tunnel's target gave a malformed answer.\n"
	for _, c := range []struct{ answer, body, spaced string }{
		{ok + "Connection: close, X-Hop\r\nX-Hop: 1\r\nX-Spaced : 1\r\nContent-Length\t: 2\r\n\r\nokmore", "ok", "1"},
		{ok + "connection : close,\r\n x-hop\r\nX-Hop: 1\r\nX-Spaced: a\r\n b : c\r\n\r\nok", "ok", "a b : c"},
		{"HTTP/1.1 103 Hints\r\nX-Hop: 1\r\n\r\n" + ok + "Connection: close\r\nX-Spaced : " + strings.Repeat("a", 9000) + "\n\nok", "ok", strings.Repeat("a", 9000)},
		{ok + "stray\r\n\r\n", malformed, ""},
		{ok + "X-Cut: 1", malformed, ""},
		{ok + "X-Long: " + strings.Repeat("a", maxAnswerHead) + "\r\n\r\n", malformed, ""},
		{"HTTP/1.1 099 Low\r\n\r\n", malformed, ""},
		{"SSH-2.0-OpenSSH\r\n", malformed, ""},
		{"", "The tunnel's target gave no answer.\n", ""},
	} {
		answers <- c.answer
		v := r.visit(n)
		io.WriteString(v.conn, "GET / HTTP/1.1\r\nHost: one.test\r\n\r\n")
		resp, err := http.ReadResponse(v.in, nil)
		if err == nil && resp.StatusCode == http.StatusEarlyHints {
			resp, err = http.ReadResponse(v.in, nil)
		}
		r.must(err)
		if body, err := io.ReadAll(resp.Body); string(body) != c.body || resp.Header.Get("X-Spaced") != c.spaced || resp.Header["X-Hop"] != nil {
			t.Errorf("%.99q became %.200s with %q, %v", c.answer, fmt.Sprint(resp.Header), body, err)
		}
	}
}

func TestOnlyASafeRequestIsRepeated(t *testing.T) {
	r := newRig(t)
	n, ln := r.node("a"), r.listen()
	r.wg.Go(func() { // each connection answers once, and closes at the second request
		serveEach(ln, func(c net.Conn) {
			in := bufio.NewReader(c)
			if _, err := http.ReadRequest(in); err == nil {
				io.WriteString(c, "HTTP/1.1 204 None\r\n\r\n")
				http.ReadRequest(in)
			}
		})
	})
	r.transfer(api.TransferSpec{ID: "one", Kind: api.TransferHTTP, ListenAddr: "one.test", TargetAddr: ln.Addr().String()}, r.join(n))
	v := r.visit(n)
	for range 3 {
		v.ask("GET / HTTP/1.1\r\nHost: one.test", 204)
	}
	r.until("a POST on a closed stream fails", func() bool { // a stall can let the idle stream expire
		io.WriteString(v.conn, "POST / HTTP/1.1\r\nHost: one.test\r\n\r\n")
		resp, err := http.ReadResponse(v.in, nil)
		r.must(err)
		return resp.StatusCode == http.StatusBadGateway
	})
}

func FuzzRepairHead(f *testing.F) {
	f.Add([]byte("HTTP/1.1 200 OK\r\nA : b\r\n c\r\nConnection\t:close\n\nbody"))
	f.Fuzz(func(t *testing.T, data []byte) {
		in := bufio.NewReaderSize(bytes.NewReader(data), 16)
		head, _, err := repairHead(in)
		if err != nil {
			return
		}
		rest, _ := io.ReadAll(in)
		squeeze := strings.NewReplacer(" ", "", "\t", "").Replace
		if squeeze(string(head)+string(rest)) != squeeze(string(data)) {
			t.Errorf("%q became %q and %q", data, head, rest)
		}
	})
}
