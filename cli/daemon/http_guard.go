package daemon

import (
	"bytes"
	"crypto/tls"
	"errors"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/zerokeeper/zero/cli/daemon/settings"
	"github.com/zerokeeper/zero/cli/internal/expiry"
	"github.com/zerokeeper/zero/transport/auth"
	"github.com/zerokeeper/zero/transport/conf"
)

// probes are the paths that need neither TLS nor a token. Balancers and service managers often can give neither.
var probes = []string{"/livez", "/readyz", "/leaderz", "/primary", "/replica", "/memberz", "/startz", "/writable"}

// rereadEvery is the least time between two reads of the tokens, or of a certificate that could not be read.
const rereadEvery = time.Second

// httpAccess holds the settings that protect the HTTP port.
type httpAccess struct {
	cert, key string
	tokens    Secret
}

func (a *httpAccess) flags() []settings.Flag {
	return []settings.Flag{
		{Name: "http-tls-cert", Value: &a.cert, Arg: "file", Usage: "PEM certificate chain for HTTPS on the HTTP port; other hosts then get only the probes without TLS"},
		{Name: "http-tls-key", Value: &a.key, Arg: "file", Usage: "PEM key of --http-tls-cert; empty: in the same file"},
		{Name: "http-token-ref", Value: &a.tokens, Usage: "reader tokens of the HTTP port, one a line; all pages but the probes then need one"},
	}
}

func (a *httpAccess) validate() error {
	if a.key != "" && a.cert == "" {
		return errors.New("--http-tls-key needs --http-tls-cert")
	}
	if _, err := a.tokens.Resolve(false); a.tokens.Given() && errors.Is(err, conf.ErrLiteralSecret) {
		return errors.New("--http-token-ref takes a reference, not the token: write ${file:/path} or ${env:NAME}")
	}
	return nil
}

// guard decides who gets which page. A file that cannot be read closes the pages that depend on it, and never stops the daemon.
type guard struct {
	httpAccess
	log    hclog.Logger
	getenv func(string) (string, bool)
	closed atomic.Pointer[func() bool] // see Env.RestrictProfiles

	mu           sync.Mutex
	known        []string // the tokens; nil if they cannot be read
	knownAt      time.Time
	certificates *auth.Certificates // nil until the files could be read
	triedAt      time.Time
}

func newGuard(a httpAccess, log hclog.Logger, getenv func(string) (string, bool)) *guard {
	g := &guard{httpAccess: a, log: log.Named("http"), getenv: getenv}
	if g.key == "" {
		g.key = g.cert
	}
	if g.tokens.Given() {
		g.readTokens()
	}
	if g.cert != "" {
		g.readCertificates()
	}
	return g
}

// tlsConfig returns nil without a certificate file.
func (g *guard) tlsConfig() *tls.Config {
	if g.cert == "" {
		return nil
	}
	return &tls.Config{MinVersion: tls.VersionTLS12, GetCertificate: func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
		if c := g.readCertificates(); c != nil {
			return c.Get(hello)
		}
		return nil, errors.New("--http-tls-cert cannot be read")
	}}
}

func (g *guard) readCertificates() *auth.Certificates {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.certificates == nil && time.Since(g.triedAt) >= rereadEvery {
		var err error
		g.triedAt = time.Now()
		if g.certificates, err = auth.Load(g.cert, g.key, g.log); err != nil {
			g.log.Error("the HTTP port serves no TLS until --http-tls-cert can be read; correct the file, without a restart", "error", err)
		}
	}
	return g.certificates
}

func (g *guard) readTokens() []string {
	g.mu.Lock()
	defer g.mu.Unlock()
	if time.Since(g.knownAt) < rereadEvery {
		return g.known
	}
	oneLine := func(path string) ([]byte, error) {
		content, err := os.ReadFile(path) // spaces only separate the tokens
		return bytes.Join(bytes.Fields(content), []byte(" ")), err
	}
	all, err := g.tokens.ref.Resolve(oneLine, g.getenv, false)
	g.known, g.knownAt = strings.Fields(all.Reveal()), time.Now()
	if err != nil {
		g.log.Error("the HTTP port serves only its probes until --http-token-ref can be read; correct the file, without a restart", "error", err)
	}
	return g.known
}

// protect lets through the probes, and the requests of those who may read.
func (g *guard) protect(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if status, reason := g.judge(r); status != http.StatusOK {
			g.log.Warn("refused a request to the HTTP port", "from", r.RemoteAddr, "reason", reason)
			if status == http.StatusUnauthorized {
				w.Header().Set("WWW-Authenticate", `Bearer realm="zero"`)
				w.Header().Add("WWW-Authenticate", `Basic realm="zero"`)
			}
			w.Header().Set("Connection", "close")
			http.Error(w, reason, status)
			return
		}
		next.ServeHTTP(w, r)
	})
}

func (g *guard) judge(r *http.Request) (status int, reason string) {
	conn, closed := connOf(r), g.closed.Load()
	switch {
	case slices.Contains(probes, r.URL.Path):
	case g.cert != "" && !conn.encrypted() && !fromLoopback(r):
		return http.StatusForbidden, "this page needs TLS: use https:// on the same port"
	case g.tokens.Given():
		known := g.readTokens()
		if len(known) == 0 {
			return http.StatusServiceUnavailable, "the daemon cannot read its reader tokens: check --http-token-ref"
		}
		got, right := tokenOf(r), false
		for _, want := range known {
			right = auth.SameToken(want, got) || right
		}
		if !right {
			return http.StatusUnauthorized, `this page needs a reader token of --http-token-ref: send "Authorization: Bearer TOKEN"`
		}
		conn.authenticated()
	case strings.HasPrefix(r.URL.Path, "/debug/pprof") && !fromLoopback(r) && closed != nil && (*closed)():
		return http.StatusForbidden, "a closed fleet gives profiles to other hosts only with a token: set --http-token-ref, or ask 127.0.0.1"
	}
	return http.StatusOK, ""
}

// tokenOf returns a bearer token, or the password of basic authentication, whatever its user.
func tokenOf(r *http.Request) string {
	if _, password, ok := r.BasicAuth(); ok {
		return password
	}
	if scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " "); strings.EqualFold(scheme, "Bearer") {
		return strings.TrimSpace(token)
	}
	return ""
}

// watchExpiry logs and exports the certificate's dates, until stop is called.
func (g *guard) watchExpiry(registry prometheus.Registerer) (stop func()) {
	if g.cert == "" {
		return func() {}
	}
	return expiry.Watch(g.log, sharedRegisterer{registry}, func() []expiry.File { return []expiry.File{expiry.Chain("http-tls-cert", g.cert, g.key)} })
}

// sharedRegisterer registers a collector whose metrics' names another collector has too: the daemon watches its other certificates itself.
type sharedRegisterer struct{ prometheus.Registerer }

// MustRegister implements prometheus.Registerer.
func (s sharedRegisterer) MustRegister(collectors ...prometheus.Collector) {
	for _, c := range collectors {
		s.Registerer.MustRegister(undescribed{c})
	}
}

type undescribed struct{ prometheus.Collector }

// Describe claims no names.
func (undescribed) Describe(chan<- *prometheus.Desc) {}
