package receiver

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"time"

	"github.com/zerokeeper/zero/transport/api"
)

const pagerDutyEvents = "https://events.pagerduty.com/v2/enqueue"

var routingKey = regexp.MustCompile(`^[\w-]{1,128}$`)

func endpoint(r api.Receiver) string {
	if r.Kind == api.ReceiverPagerDuty {
		return cmp.Or(r.Server, pagerDutyEvents)
	}
	return r.Address
}

func isURL(text string) bool {
	u, err := url.Parse(text)
	return err == nil && u.Hostname() != "" && (u.Scheme == "http" || u.Scheme == "https")
}

func checkHTTP(r api.Receiver) error {
	switch {
	case r.Kind == api.ReceiverPagerDuty && !routingKey.MatchString(r.Address):
		return Failure("PagerDuty's address is the integration key of its Events API v2")
	case !isURL(endpoint(r)):
		return Failure("the URL must be one line that begins with https:// or http://")
	case r.Proxy != "" && !isURL(r.Proxy):
		return Failure("--proxy must be a URL that begins with http:// or https://")
	}
	return nil
}

func sendHTTP(ctx context.Context, r api.Receiver, m Message) (said string, _ error) {
	switch r.Kind {
	case api.ReceiverPing:
		return request(ctx, r, http.MethodGet, nil)
	case api.ReceiverSlack:
		return post(ctx, r, struct {
			Text string `json:"text"`
			card
		}{m.chat(), m.cardFor(r.Address)})
	case api.ReceiverPagerDuty:
		return page(ctx, r, m)
	}
	return post(ctx, r, struct {
		Text string `json:"text"`
		Message
		card
	}{m.chat(), m, m.cardFor(r.Address)})
}

// page triggers or resolves the incident's alert. A test does both.
func page(ctx context.Context, r api.Receiver, m Message) (said string, _ error) {
	event := func(action string) map[string]any {
		return map[string]any{"routing_key": r.Address, "dedup_key": "zero-" + m.Incident, "event_action": action}
	}
	if m.Event == Over {
		return post(ctx, r, event("resolve"))
	}
	trigger, severity := event("trigger"), "info"
	if m.Urgent {
		severity = "critical"
	}
	trigger["payload"] = map[string]any{"summary": m.subject(), "source": cmp.Or(m.Group, m.Keeper), "severity": severity, "timestamp": m.Time, "custom_details": m}
	if said, err := post(ctx, r, trigger); err != nil || m.Event != Test {
		return said, err
	}
	return post(ctx, r, event("resolve"))
}

func post(ctx context.Context, r api.Receiver, content any) (said string, _ error) {
	body, err := json.Marshal(content)
	if err != nil {
		return "", err
	}
	return request(ctx, r, http.MethodPost, body)
}

func request(ctx context.Context, r api.Receiver, method string, body []byte) (said string, _ error) {
	req, err := http.NewRequestWithContext(ctx, method, endpoint(r), bytes.NewReader(body))
	if err != nil {
		return "", err
	}
	if body != nil {
		req.Header.Set("Content-Type", "application/json")
	}
	status, text, err := exchange(r, req)
	if err != nil {
		return "", err
	}
	said = fmt.Sprint(status, " ", cmp.Or(text, http.StatusText(status)))
	switch {
	case r.Kind == api.ReceiverPing && unknownCheck.MatchString(text):
		return said, Failure("the service knows no such check, so nothing watches the pings: copy the check's URL again")
	case status/100 == 2:
		return said, nil
	case status/100 == 3: // its body has the final URL, which is as secret as this one
		return "", Failure(fmt.Sprintf("it answered with status %d, and redirects are not followed: give the final URL", status))
	}
	return said, Failure(fmt.Sprintf("it answered with status %d %s", status, http.StatusText(status)))
}

// unknownCheck is how Healthchecks answers, with status 200, the ping of a check that does not exist.
var unknownCheck = regexp.MustCompile(`^OK \(not found\)$`)

// reachHTTP sends OPTIONS *, which names no resource. Any status shows that the route works.
func reachHTTP(ctx context.Context, r api.Receiver) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodOptions, endpoint(r), nil)
	if err != nil {
		return err
	}
	req.URL = &url.URL{Scheme: req.URL.Scheme, Host: req.URL.Host, Opaque: "*"}
	_, _, err = exchange(r, req)
	return err
}

// exchange follows no redirect, because a message is only for the configured host.
func exchange(r api.Receiver, req *http.Request) (status int, text string, _ error) {
	ctx, cancel := context.WithCancel(req.Context())
	defer cancel()
	transport := &http.Transport{
		DisableKeepAlives: true, MaxResponseHeaderBytes: 16 << 10, TLSClientConfig: tlsConfig(r, ""),
		Proxy: http.ProxyFromEnvironment, OnProxyConnectResponse: judgeProxy,
		DialContext: func(_ context.Context, _, address string) (net.Conn, error) {
			return dial(req.Context(), address, req.URL.Scheme == "https" && r.Proxy == "")
		},
	}
	if r.Proxy != "" {
		transport.Proxy = func(*http.Request) (*url.URL, error) { return url.Parse(r.Proxy) }
	}
	client := &http.Client{Transport: transport, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	req.Header.Set("User-Agent", "zerokeeper")
	resp, err := client.Do(req.WithContext(ctx))
	if err != nil {
		return 0, "", err
	}
	defer resp.Body.Close()
	defer time.AfterFunc(bodyWait, cancel).Stop()
	return resp.StatusCode, beginning(resp.Body), nil
}

// The bounds of reading an answer's body. The status has decided by then.
const (
	maxBody  = 4 << 10
	bodyWait = 2 * time.Second
)

// beginning reads a body. One that is cut off loses its last word, which may be half of a secret.
func beginning(body io.Reader) string {
	text, err := io.ReadAll(io.LimitReader(body, maxBody))
	if err != nil || len(text) == maxBody {
		text = append(text[:bytes.LastIndexAny(text, " \n\",")+1], "..."...)
	}
	return string(bytes.TrimSpace(text))
}

func judgeProxy(_ context.Context, _ *url.URL, _ *http.Request, resp *http.Response) error {
	if resp.StatusCode != http.StatusOK {
		return Failure(fmt.Sprintf("the HTTP proxy answered with status %d %s", resp.StatusCode, http.StatusText(resp.StatusCode)))
	}
	return nil
}
