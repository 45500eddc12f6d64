package backups

import (
	"bytes"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
)

// relay passes requests to the S3 server, and breaks those that match its rule.
type relay struct {
	url  string
	pass http.Handler
	rule atomic.Pointer[rule]
}

// breakage handles a request in place of pass.
type breakage func(w http.ResponseWriter, r *http.Request, pass http.Handler)

type rule struct {
	method, path string // path is a part of the URL's path
	do           breakage
}

func newRelay(t *testing.T, host, target string) *relay {
	listener, err := net.Listen("tcp", host+":0")
	must(t, err)
	transport := &http.Transport{DisableCompression: true}
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: target}) // keeps the signed Host header
	proxy.Transport, proxy.ErrorLog = transport, log.New(io.Discard, "", 0)
	r := &relay{url: "http://" + listener.Addr().String(), pass: proxy}
	server := &http.Server{Handler: r}
	var serving sync.WaitGroup
	serving.Go(func() { server.Serve(listener) })
	t.Cleanup(func() {
		server.Close()
		serving.Wait()
		transport.CloseIdleConnections()
	})
	return r
}

func (r *relay) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	mark := strings.HasSuffix(req.URL.Path, "/primary.json") || strings.HasSuffix(req.URL.Path, "/owner.json") // written at any time, and no segment's manifest
	if rule := r.rule.Load(); rule != nil && !mark && req.Method == rule.method && strings.Contains(req.URL.Path, rule.path) {
		rule.do(w, req, r.pass)
		return
	}
	r.pass.ServeHTTP(w, req)
}

func (r *relay) set(method, path string, do breakage) { r.rule.Store(&rule{method, path, do}) }
func (r *relay) heal()                                { r.rule.Store(nil) }

// hold stops matching requests until release. reached reports whether one has arrived.
func (r *relay) hold(method, path string) (reached func() error, release func()) {
	var arrived atomic.Bool
	gate := make(chan struct{})
	r.set(method, path, func(w http.ResponseWriter, req *http.Request, pass http.Handler) {
		arrived.Store(true)
		select {
		case <-gate:
			pass.ServeHTTP(w, req)
		case <-req.Context().Done():
		}
	})
	return func() error { return expect(arrived.Load(), "no %s of %s", method, path) }, func() { close(gate) }
}

// answer replies with a status, and stores nothing.
func answer(status int) breakage {
	return func(w http.ResponseWriter, r *http.Request, _ http.Handler) {
		io.Copy(io.Discard, r.Body)
		w.WriteHeader(status)
	}
}

func cutUpload(w http.ResponseWriter, r *http.Request, pass http.Handler) {
	r.Body = io.NopCloser(io.LimitReader(r.Body, r.ContentLength/2))
	pass.ServeHTTP(w, r)
}

func flipUpload(w http.ResponseWriter, r *http.Request, pass http.Handler) {
	body, _ := io.ReadAll(r.Body)
	r.Body = io.NopCloser(bytes.NewReader(flipped(body)))
	pass.ServeHTTP(w, r)
}

// loseAnswer lets the request take effect.
func loseAnswer(w http.ResponseWriter, r *http.Request, pass http.Handler) {
	pass.ServeHTTP(w, r)
	panic(http.ErrAbortHandler)
}

func flipDownload(w http.ResponseWriter, r *http.Request, pass http.Handler) {
	pass.ServeHTTP(tampered{w, func(p []byte) (int, error) { return w.Write(flipped(p)) }}, r)
}

// cutDownload closes the connection after limit bytes of the body.
func cutDownload(limit int) breakage {
	return func(w http.ResponseWriter, r *http.Request, pass http.Handler) {
		left := limit
		pass.ServeHTTP(tampered{w, func(p []byte) (int, error) {
			n, err := w.Write(p[:min(left, len(p))])
			left -= n
			w.(http.Flusher).Flush()
			return n, err
		}}, r)
	}
}

type tampered struct {
	http.ResponseWriter
	write func([]byte) (int, error)
}

func (t tampered) Write(p []byte) (int, error) { return t.write(p) }

func flipped(data []byte) []byte {
	data = bytes.Clone(data)
	data[len(data)/2] ^= 0xff
	return data
}
