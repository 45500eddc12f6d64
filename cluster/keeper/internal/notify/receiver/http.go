package receiver

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"regexp"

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

func sendHTTP(ctx context.Context, r api.Receiver, m Message) error {
	switch r.Kind {
	case api.ReceiverPing:
		return request(ctx, r, http.MethodGet, nil)
	case api.ReceiverSlack:
		return post(ctx, r, map[string]string{"text": m.chat()})
	case api.ReceiverPagerDuty:
		return page(ctx, r, m)
	}
	return post(ctx, r, struct {
		Text string `json:"text"`
		Message
	}{m.chat(), m})
}

// page triggers or resolves the incident's alert. A test does both.
func page(ctx context.Context, r api.Receiver, m Message) error {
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
	if err := post(ctx, r, trigger); err != nil || m.Event != Test {
		return err
	}
	return post(ctx, r, event("resolve"))
}

func post(ctx context.Context, r api.Receiver, content any) error {
	body, err := json.Marshal(content)
	if err != nil {
		return err
	}
	return request(ctx, r, http.MethodPost, body)
}

func request(ctx context.Context, r api.Receiver, method string, body []byte) error {
	req, err := http.NewRequestWithContext(ctx, method, endpoint(r), bytes.NewReader(body))
	if err != nil {
		return err
	}
	if body != nil {
		req.Header.Set("Content-Type", "application/json")
	}
	switch status, err := exchange(r, req); {
	case err != nil || status/100 == 2:
		return err
	case status/100 == 3:
		return Failure(fmt.Sprintf("it answered with status %d, and redirects are not followed: give the final URL", status))
	default:
		return Failure(fmt.Sprintf("it answered with status %d %s", status, http.StatusText(status)))
	}
}

// reachHTTP sends OPTIONS *, which names no resource. Any status shows that the route works.
func reachHTTP(ctx context.Context, r api.Receiver) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodOptions, endpoint(r), nil)
	if err != nil {
		return err
	}
	req.URL = &url.URL{Scheme: req.URL.Scheme, Host: req.URL.Host, Opaque: "*"}
	_, err = exchange(r, req)
	return err
}

// exchange follows no redirect, because a message is only for the configured host.
func exchange(r api.Receiver, req *http.Request) (status int, _ error) {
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
	resp, err := client.Do(req)
	if err != nil {
		return 0, err
	}
	defer resp.Body.Close()
	return resp.StatusCode, nil
}

func judgeProxy(_ context.Context, _ *url.URL, _ *http.Request, resp *http.Response) error {
	if resp.StatusCode != http.StatusOK {
		return Failure(fmt.Sprintf("the HTTP proxy answered with status %d %s", resp.StatusCode, http.StatusText(resp.StatusCode)))
	}
	return nil
}
