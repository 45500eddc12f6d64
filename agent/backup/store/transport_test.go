package store

import (
	"crypto/tls"
	"encoding/base64"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit"
)

// tunnelTo is a proxy that asks for a password, and connects every client to one address.
func tunnelTo(t *testing.T, address string) string {
	return serve(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodConnect || r.Header.Get("Proxy-Authorization") != "Basic "+base64.StdEncoding.EncodeToString([]byte("zero:hush")) {
			w.WriteHeader(http.StatusProxyAuthRequired)
			return
		}
		server, err := net.Dial("tcp", address)
		if err != nil {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		client, _, _ := http.NewResponseController(w).Hijack()
		io.WriteString(client, "HTTP/1.1 200 OK\r\n\r\n")
		var back sync.WaitGroup
		back.Go(func() { io.Copy(client, server); client.Close() })
		io.Copy(server, client)
		server.Close()
		back.Wait()
	})
}

func TestProxy(t *testing.T) {
	dir := t.TempDir()
	is(t, testkit.Issue(t, testkit.CertificateConfig{Name: "s3", Hosts: []string{"s3.invalid"}}).Write(dir+"/cert", dir+"/key"), nil)
	pair, err := tls.LoadX509KeyPair(dir+"/cert", dir+"/key")
	is(t, err, nil)
	bucket := httptest.NewUnstartedServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { io.Copy(io.Discard, r.Body) }))
	bucket.TLS, bucket.Config.ErrorLog = &tls.Config{Certificates: []tls.Certificate{pair}}, log.New(io.Discard, "", 0)
	bucket.StartTLS()
	t.Cleanup(bucket.Close)
	proxy := tunnelTo(t, bucket.Listener.Addr().String())
	login := strings.Replace(proxy, "//", "//zero:hush@", 1)
	for _, c := range []struct{ name, endpoint, proxy, except, want string }{
		{"through the proxy", "https://s3.invalid", login, ".other.invalid", ""},
		{"another name", "https://other.invalid", login, "", "not other.invalid"},
		{"an address that the certificate lacks", bucket.URL, "", "", "127.0.0.1"},
		{"a wrong password", "https://s3.invalid", strings.Replace(login, "hush", "hush2", 1), "", "HTTP status 407"},
		{"an exception", "https://s3.invalid", login, "s3.invalid", "lookup s3.invalid"},
		{"plain HTTP", "http://s3.invalid", login, "", "lookup s3.invalid"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Setenv("HTTPS_PROXY", c.proxy)
			t.Setenv("HTTP_PROXY", c.proxy)
			t.Setenv("NO_PROXY", c.except)
			cfg := Config{Endpoint: c.endpoint, AccessKeyID: "id", SecretAccessKey: "hush"}
			if strings.HasPrefix(c.endpoint, "https") {
				cfg.CAFile = dir + "/cert"
			}
			if err := write(t, open(t, cfg)); c.want == "" {
				is(t, err, nil)
			} else {
				says(t, err, ErrUnavailable, c.want)
			}
		})
	}
	t.Setenv("HTTPS_PROXY", "http://zero:hush%@127.0.0.1:port")
	_, err = Open(Config{Location: "s3://bucket", Endpoint: bucket.URL, AccessKeyID: "id", SecretAccessKey: "hush"})
	says(t, err, ErrConfig, "HTTPS_PROXY must be")
}
