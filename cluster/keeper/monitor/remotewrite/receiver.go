package remotewrite

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/transport/auth"
	"github.com/zerokeeper/zero/transport/resolve"
)

const (
	requestTimeout = 30 * time.Second
	maxAnswer      = 4 << 10 // bytes that are read of an answer
)

// receiver is the HTTP endpoint.
type receiver struct {
	Config
	client *http.Client
}

func newReceiver(c Config, log hclog.Logger) (*receiver, error) {
	if err := c.Validate(); err != nil {
		return nil, err
	}
	if secret, err := c.secret(); err != nil {
		return nil, err
	} else if strings.HasSuffix(secret, " ") {
		log.Warn("a secret ends in a space, which counts as part of it", "file", c.SecretFile)
	}
	dialer := resolve.Dialer{Net: net.Dialer{Timeout: requestTimeout}, Proves: strings.HasPrefix(c.URL, "https:")}
	transport := &http.Transport{MaxResponseHeaderBytes: 64 << 10, IdleConnTimeout: time.Minute, TLSHandshakeTimeout: requestTimeout,
		DialContext: dialer.DialContext, ForceAttemptHTTP2: true}
	if c.CAFile != "" {
		roots, err := auth.LoadCA(c.CAFile, log)
		if err != nil {
			return nil, fmt.Errorf("--remote-write-ca-file: %w", err)
		}
		transport.DialTLSContext = func(ctx context.Context, network, address string) (net.Conn, error) {
			return dialer.DialTLS(ctx, network, address, &tls.Config{RootCAs: roots.Pool()})
		}
	}
	return &receiver{c, &http.Client{
		Transport: transport, Timeout: requestTimeout,
		// A redirect to a login page would end in status 200, and the samples would be lost.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}, nil
}

// post sends one request. An answer that does not confirm the samples is a *refusal.
func (r *receiver) post(ctx context.Context, samples []sample) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, r.URL, bytes.NewReader(encode(samples)))
	if err != nil {
		return withoutURL(err)
	}
	req.Header.Set("Content-Type", "application/x-protobuf")
	req.Header.Set("Content-Encoding", "snappy")
	req.Header.Set("X-Prometheus-Remote-Write-Version", "0.1.0")
	req.Header.Set("User-Agent", "zerokeeper")
	if r.Tenant != "" {
		req.Header.Set("X-Scope-OrgID", r.Tenant)
	}
	secret, err := r.secret()
	switch {
	case err != nil:
		return err
	case r.User != "":
		req.SetBasicAuth(r.User, secret)
	case secret != "":
		req.Header.Set("Authorization", "Bearer "+secret)
	}
	resp, err := r.client.Do(req)
	if err != nil {
		return withoutURL(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxAnswer))
	if err != nil {
		return fmt.Errorf("read the answer: %w", err)
	}
	text := strings.TrimSpace(string(body))
	if resp.StatusCode/100 == 2 {
		if !strings.HasPrefix(text, "<") {
			return nil
		}
		text = "the answer is a web page; check the path of --remote-write-url"
	}
	if _, sent, ok := strings.Cut(req.Header.Get("Authorization"), " "); ok {
		text = strings.NewReplacer(sent, "***", secret, "***").Replace(text)
	}
	refused := &refusal{status: resp.StatusCode, text: text}
	if seconds, err := strconv.ParseUint(resp.Header.Get("Retry-After"), 10, 32); err == nil {
		refused.wait = time.Duration(seconds) * time.Second
	}
	return refused
}

// withoutURL strips the URL, which may hold a token, from an error of net/http.
func withoutURL(err error) error {
	if e, ok := errors.AsType[*url.Error](err); ok {
		return e.Err
	}
	return err
}

// refusal is a receiver's negative answer.
type refusal struct {
	status int
	text   string
	wait   time.Duration // from Retry-After
}

func (r *refusal) Error() string { return fmt.Sprintf("status %d: %.300s", r.status, r.text) }

// permanent reports whether the status blames the request's content.
// An operator can repair the other causes, such as a wrong token, while the samples wait.
func (r *refusal) permanent() bool {
	switch r.status {
	case http.StatusBadRequest, http.StatusConflict, http.StatusRequestEntityTooLarge, http.StatusUnprocessableEntity:
		return true
	}
	return false
}

// says reports that Prometheus gave one of the reasons. Version 2.42 sends some of them with status 500.
func (r *refusal) says(reasons ...string) bool {
	return (r.permanent() || r.status == http.StatusInternalServerError) &&
		slices.ContainsFunc(reasons, func(reason string) bool { return strings.HasPrefix(r.text, reason) })
}

// tooOld reports that Prometheus stored nothing because of a sample's age.
func (r *refusal) tooOld() bool { return r.says("out of bounds", "too old sample") }

// explained reports that the answer leaves no doubt that the samples are to blame.
func (r *refusal) explained() bool {
	return r.status == http.StatusRequestEntityTooLarge || r.tooOld() || r.says("out of order sample", "duplicate sample")
}

// unexplained reports a failure that either a sample or an outage has caused.
func (r *refusal) unexplained() bool {
	return r.status == http.StatusInternalServerError && r.wait == 0 && !r.explained()
}
