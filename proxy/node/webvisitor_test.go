package node

import (
	"io"
	"net/http"
	"strings"
	"testing"
)

func TestALoggedInStreamServesOneVisitor(t *testing.T) {
	r := newRig(t)
	n := r.node("a")
	r.site("one.test", r.join(n), func(w http.ResponseWriter, req *http.Request) { io.WriteString(w, req.RemoteAddr) })
	streamOf := func(v visitor, header string) string {
		source, err := io.ReadAll(v.ask("GET / HTTP/1.1\r\nHost: one.test"+header, 200))
		r.must(err)
		return string(source)
	}
	for _, scheme := range []string{"NTLM", "negotiate"} {
		user, login := r.visit(n), "\r\nAuthorization: "+scheme+" dXNlcg=="
		own := streamOf(user, login)
		if streamOf(user, "") != own {
			t.Errorf("%s: the user has lost the stream of the login", scheme)
		}
		if streamOf(r.visit(n), "") == own || streamOf(r.visit(n), login) == own {
			t.Errorf("%s: another visitor got the user's stream", scheme)
		}
	}
}

func TestOnlyAnAnswerDuringAnUploadEndsTheConnection(t *testing.T) {
	r := newRig(t)
	n := r.node("a")
	r.site("one.test", r.join(n), func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Connection", "close") // the target then answers without reading the body
		w.WriteHeader(http.StatusUnauthorized)
	})
	r.site("two.test", r.join(n), func(_ http.ResponseWriter, req *http.Request) { io.Copy(io.Discard, req.Body) })
	v := r.visit(n)
	for _, c := range []struct {
		rest   string
		status int
	}{
		{"two.test\r\nContent-Length: 4\r\n\r\nfull", 200},
		{"two.test\r\nTransfer-Encoding: chunked\r\n\r\n4\r\nfull\r\n0\r\n\r\n", 200},
		{"one.test\r\nContent-Length: 8\r\n\r\nhalf", 401},
	} {
		io.WriteString(v.conn, "POST / HTTP/1.1\r\nHost: "+c.rest)
		resp, err := http.ReadResponse(v.in, nil)
		r.must(err)
		if resp.StatusCode != c.status || resp.Close != (c.status == 401) {
			t.Errorf("%q: status %d, close %v", c.rest, resp.StatusCode, resp.Close)
		}
	}
}

func TestABadOrLongFirstRequestGetsAnAnswer(t *testing.T) {
	r := newRig(t)
	n := r.node("a")
	r.site("one.test", r.join(n), func(http.ResponseWriter, *http.Request) {})
	r.visit(n).ask("GET /100% HTTP/1.1\r\nHost: one.test", 400)
	r.visit(n).ask("GET / HTTP/1.1\r\nHost: one.test\r\nHost: two.test", 400)
	r.visit(n).ask("GET / HTTP/1.1\r\nHost: one.test\r\nCookie: "+strings.Repeat("a", 40<<10), 200)
}
