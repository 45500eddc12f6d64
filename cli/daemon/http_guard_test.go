package daemon

import (
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/cli/internal/expiry"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/durable"
	"github.com/zerokeeper/zero/transport/newcomers"
)

// get returns the status and the text of a page, or 0 and the error. It trusts only the certificate given.
func get(t *testing.T, url, token string, trusted *testkit.Certificate) (int, string) {
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{RootCAs: trusted.Pool()}}, Timeout: 10 * time.Second}
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	answer, err := client.Do(req)
	if err != nil {
		return 0, err.Error()
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	if err != nil {
		return 0, err.Error()
	}
	return answer.StatusCode, string(body)
}

func TestTLSAndTokensChangeWithoutARestart(t *testing.T) {
	dir := t.TempDir()
	certFile, tokenFile := filepath.Join(dir, "http.pem"), filepath.Join(dir, "tokens")
	save := func(file string, content []byte) {
		if err := durable.Write(file, content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	valid := testkit.Issue(t, testkit.CertificateConfig{Hosts: []string{"127.0.0.1"}})
	expired := testkit.Issue(t, testkit.CertificateConfig{Hosts: []string{"127.0.0.1"}, NotBefore: time.Now().Add(-2 * time.Hour), NotAfter: time.Now().Add(-time.Hour)})
	save(certFile, expired.PEM())
	if err := os.Chtimes(certFile, time.Time{}, time.Now().Add(-time.Hour)); err != nil {
		t.Fatal(err)
	}
	save(tokenFile, []byte("\ufeffold-token \r\nnew-token\r\n"))
	w, started := newWorld(), make(chan *Env, 1)
	w.start(testApp(started), "--http-tls-cert", certFile, "--http-token-ref", "${file:"+tokenFile+"}")
	env := receive(t, started)
	defer expiry.Watch(env.Log, env.Registry, func() []expiry.File { return []expiry.File{expiry.CA("other", certFile)} })() // as each daemon does
	plain, secure := "http://"+env.HTTPAddr, "https://"+env.HTTPAddr
	want := func(url, token string, status int, text string) {
		t.Helper()
		testkit.Patience(10*time.Second).Eventually(t, url+" with "+token+" says "+text, func() bool {
			code, body := get(t, url, token, valid)
			return code == status && strings.Contains(body, text)
		})
	}
	want(plain+"/livez", "", 200, "ok")
	want(secure+"/livez", "", 0, "certificate")
	want(plain+"/metrics", "old-token", 200, `setting="http-tls-cert"`)
	want(plain+"/metrics", "new-token", 200, `setting="other"`)
	want(plain+"/metrics", "", 401, "Bearer")
	want(plain+"/livez/../metrics", "wrong", 401, "Bearer")

	save(certFile, valid.PEM())
	save(tokenFile, []byte("new-token"))
	want(secure+"/version", "new-token", 200, "version")
	want(secure+"/version", "old-token", 401, "")
	want("https://any:new-token@"+env.HTTPAddr+"/version", "", 200, "version")
	save(tokenFile, nil)
	want(secure+"/version", "", 503, "--http-token-ref")
	want(secure+"/livez", "", 200, "ok")
	w.signals <- syscall.SIGTERM
	w.exit(t, ExitOK)
	if strings.Contains(w.err.String(), "new-token") || !strings.Contains(w.err.String(), "refused a request") {
		t.Errorf("the log:\n%s", w.err.String())
	}
}

func TestWhatOtherHostsGet(t *testing.T) {
	token := NewSecret("${env:TOKEN}")
	for _, test := range []struct {
		access      httpAccess
		closed, tls bool
		from, path  string
		want        int
	}{
		{from: "192.0.2.1:5", path: "/debug/pprof/heap", want: 200},
		{closed: true, from: "192.0.2.1:5", path: "/debug/pprof/heap", want: 403},
		{closed: true, from: "192.0.2.1:5", path: "/metrics", want: 200},
		{closed: true, from: "127.0.0.1:5", path: "/debug/pprof/heap", want: 200},
		{access: httpAccess{tokens: token}, closed: true, from: "192.0.2.1:5", path: "/debug/pprof/heap", want: 200},
		{access: httpAccess{cert: "missing", tokens: token}, from: "192.0.2.1:5", path: "/metrics", want: 403},
		{access: httpAccess{cert: "missing"}, tls: true, from: "192.0.2.1:5", path: "/metrics", want: 200},
		{access: httpAccess{cert: "missing"}, from: "192.0.2.1:5", path: "/primary", want: 200},
	} {
		g := newGuard(test.access, hclog.NewNullLogger(), func(string) (string, bool) { return "right", true })
		(&Env{access: g}).RestrictProfiles(func() bool { return test.closed })
		conn := &httpConn{listener: new(httpListener), known: true}
		if test.tls {
			conn.stream = new(tls.Conn)
		}
		r := httptest.NewRequestWithContext(withConn(t.Context(), conn), http.MethodGet, test.path, nil)
		r.RemoteAddr = test.from
		r.Header.Set("Authorization", "bearer right")
		if status, reason := g.judge(r); status != test.want {
			t.Errorf("%+v: %d %s", test, status, reason)
		}
	}
}

func TestBadHTTPSettings(t *testing.T) {
	for _, args := range [][]string{{"--http-token-ref", "hunter2"}, {"--http-tls-key", "key.pem"}} {
		w := newWorld()
		w.start(testApp(nil), args...)
		w.exit(t, ExitUsage)
		if !strings.Contains(w.err.String(), args[0]) || strings.Contains(w.err.String(), "hunter2") {
			t.Errorf("%v: %s", args, w.err.String())
		}
	}
}

// arrival is a connection from a host of 192.0.2.0/24.
type arrival struct {
	net.Conn
	host byte
}

func (a arrival) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(192, 0, 2, a.host)} }
func (arrival) Close() error           { return nil }

func TestNoSourceFillsThePort(t *testing.T) {
	l := &httpListener{most: 4, perSource: 3, patience: time.Hour}
	come := func(host byte) (c, evicted *httpConn, ok bool) {
		c = &httpConn{Conn: arrival{host: host}, listener: l}
		c.source = newcomers.Source(c.RemoteAddr())
		if evicted, ok = l.admit(c); evicted != nil {
			evicted.Close()
		}
		return c, evicted, ok
	}
	reader, _, _ := come(1)
	oldest, _, _ := come(1)
	come(1)
	if _, _, ok := come(1); ok {
		t.Error("a source has exceeded its limit")
	}
	reader.authenticated()
	if _, _, ok := come(1); !ok {
		t.Error("a reader counts towards its source's limit")
	}
	if _, evicted, ok := come(2); !ok || evicted != oldest || l.open != 4 {
		t.Errorf("a probe at a full port: %v, with %d open", ok, l.open)
	}
	oldest.Close() // as the server does, too
	reader.Close()
	if l.open != 3 || l.strangers.Len() != 3 {
		t.Errorf("%d open, %d strangers", l.open, l.strangers.Len())
	}
}
