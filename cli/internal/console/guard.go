package console

import (
	"net"
	"net/http"
	"net/netip"
	"strings"
)

// maxBody bounds a form. A configuration is the largest, and its encoding can triple it.
const maxBody = 2 << 20

// contentPolicy lets a page load only the console's own files, and run no inline script.
const contentPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
	"form-action 'self'; frame-ancestors 'none'; base-uri 'none'"

// guard refuses a wrong Host and a change from another origin, and takes the path prefix off.
func (c *Console) guard(next http.Handler) http.Handler {
	origins := http.NewCrossOriginProtection()
	prefix := c.prefix()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Content-Security-Policy", contentPolicy)
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Referrer-Policy", "same-origin")
		h.Set("Cross-Origin-Resource-Policy", "same-origin")
		h.Set("Cache-Control", "no-store")
		if !c.accepts(r.Host) {
			http.Error(w, "The console does not serve this host name. Start it with --url, and the address that browsers use.", http.StatusMisdirectedRequest)
			return
		}
		if origins.Check(r) != nil {
			http.Error(w, "The console refuses requests from another origin.", http.StatusForbidden)
			return
		}
		r.Body = http.MaxBytesReader(w, r.Body, maxBody)
		switch path := r.URL.Path; {
		case prefix == "":
			next.ServeHTTP(w, r)
		case path == prefix:
			http.Redirect(w, r, prefix+"/", http.StatusFound)
		case strings.HasPrefix(path, prefix+"/"):
			http.StripPrefix(prefix, next).ServeHTTP(w, r)
		default: // a reverse proxy has taken the prefix off
			next.ServeHTTP(w, r)
		}
	})
}

// prefix is the path below which the console is served, without a final slash.
func (c *Console) prefix() string {
	if c.cfg.URL == nil {
		return ""
	}
	return strings.TrimSuffix(c.cfg.URL.Path, "/")
}

// accepts reports whether a Host header names the console. A page of another site whose name leads here fails this check.
// The port does not count, because a forwarder may change it.
func (c *Console) accepts(host string) bool {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	host = strings.Trim(host, "[]")
	return Loopback(host) || c.cfg.URL != nil && strings.EqualFold(host, c.cfg.URL.Hostname())
}

// Loopback reports whether a host name or an IP address stands for this machine alone.
func Loopback(host string) bool {
	ip, err := netip.ParseAddr(host)
	return strings.EqualFold(host, "localhost") || err == nil && ip.IsLoopback()
}
