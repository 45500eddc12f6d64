package remotewrite

import (
	"context"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/goleak"

	"github.com/zerokeeper/zero/cluster/keeper/internal/envtest"
	"github.com/zerokeeper/zero/cluster/keeper/monitor/history"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/auth"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// The ids of the tests' items.
const (
	load = iota + 1
	ping
	version
	removed
)

const loadKey = `system.cpu-load["ä",avg1]`

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func itemState(t *testing.T) func() *fsm.State {
	m := fsm.New()
	for i, c := range []fsm.Command{
		&fsm.RegisterMember{ID: "m1", Name: "k1", Address: "127.0.0.1:7001", FeatureLevel: fsm.MonitorLevel},
		&fsm.RaiseFeatureLevel{Level: fsm.MonitorLevel},
		&fsm.PutMonitor{Hosts: []fsm.MonitorHost{{Name: "db 1"}}, Items: []fsm.MonitorItem{
			{ID: load, Host: "db 1", Key: loadKey, Type: fsm.ItemTrapper},
			{ID: ping, Host: "db 1", Key: "ping", Type: fsm.ItemTrapper, ValueType: fsm.ValueUnsigned},
			{ID: version, Host: "db 1", Key: "version", Type: fsm.ItemTrapper, ValueType: fsm.ValueChar},
		}},
	} {
		entry, err := fsm.Encode(fsm.Header{Time: 1}, c)
		must(t, err)
		_, err = m.Apply(uint64(i+1), 1, entry)
		must(t, err)
	}
	return m.State
}

// script is a queue of fixed batches, which ends the sender's term after the last batch.
// Package jepsen/suites/monitoring tests the sender with the history of real keepers.
type script struct {
	batches []history.Batch
	saved   history.Cursor
	end     context.CancelFunc
}

func (q *script) Cursor(context.Context) (history.Cursor, error) { return q.saved, nil }

func (q *script) SaveCursor(_ context.Context, c history.Cursor) error { q.saved = c; return nil }

func (q *script) Next(_ context.Context, after history.Cursor) (history.Batch, error) {
	if int(after) == len(q.batches) {
		q.end()
		return history.Batch{}, context.Canceled
	}
	q.batches[after].Next = after + 1
	return q.batches[after], nil
}

func queueOf(values ...history.Value) *script {
	return &script{batches: []history.Batch{{Values: values}}}
}

var began = time.Now().Unix()

func value(item uint64, ageS int, text string) history.Value {
	now := began
	if simnet.Simulated() {
		now = time.Now().Truncate(24 * time.Hour).Unix() // the bubble began at midnight
	}
	return history.Value{Item: item, Clock: now - int64(ageS), Value: text}
}

// inMemory puts a sender on the network of the bubble.
func inMemory(s *Sender) {
	s.receiver.client.Transport.(*http.Transport).DialContext = simnet.DialContext
}

// term runs a new sender over a queue. It checks the metrics that are not zero, and returns the log.
func term(t *testing.T, c Config, q *script, want string) string {
	t.Helper()
	var log strings.Builder
	s, err := New(c, q, itemState(t), hclog.New(&hclog.LoggerOptions{Output: &log}))
	must(t, err)
	if simnet.Simulated() {
		inMemory(s)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	q.end = cancel
	s.Run(ctx)
	registry := prometheus.NewPedanticRegistry()
	must(t, registry.Register(s))
	families, err := registry.Gather()
	must(t, err)
	var got []string
	for _, family := range families {
		for _, m := range family.Metric {
			name := strings.Split(family.GetName(), "_")[3]
			if len(m.Label) > 0 {
				name = m.Label[0].GetValue()
			}
			if n := m.GetCounter().GetValue() + m.GetGauge().GetValue(); n != 0 {
				got = append(got, fmt.Sprint(name, "=", n))
			}
		}
	}
	if strings.Join(got, " ") != want {
		t.Errorf("counted %v, want %s\n%s", got, want, &log)
	}
	return log.String()
}

func TestAnswers(t *testing.T) {
	for name, test := range map[string]struct {
		statuses   []int // followed by 204
		text, want string
	}{
		"an outage":                   {[]int{503, 429}, "", "failures=2 sent=2"},
		"a wrong token or path":       {[]int{401, 404}, "", "failures=2 sent=2"},
		"a redirect":                  {[]int{302}, "", "failures=1 sent=2"},
		"a web page":                  {[]int{200}, "<!doctype html>", "failures=1 sent=2"},
		"an empty request is refused": {[]int{400, 400}, "unsupported path", "failures=1 sent=2"},
		"one sample is refused":       {[]int{400, 204, 400}, "series limit", "refused=1 sent=1"},
		"a passing failure":           {[]int{500}, "", "failures=1 sent=2"},
		"an outage with status 500":   {[]int{500, 500, 500}, "", "failures=2 sent=2"},
		"a gateway quotes Prometheus": {[]int{503}, "too old sample", "failures=1 sent=2"},
		"the request is too large":    {[]int{413}, "", "sent=2"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			simnet.Bubble(t, func(t *testing.T) {
				var calls atomic.Int64
				server := envtest.ServeHTTP(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
					if n := int(calls.Add(1)); n <= len(test.statuses) {
						w.Header().Set("Location", "/login")
						http.Error(w, test.text, test.statuses[n-1])
						return
					}
					w.WriteHeader(http.StatusNoContent)
				}))
				term(t, Config{URL: server.URL}, queueOf(value(load, 2, "1"), value(ping, 1, "1")), test.want)
			})
		})
	}
}

func TestAnUnansweredBatchStaysQueued(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		q := queueOf(value(load, 1, "1"))
		var calls atomic.Int64
		server := envtest.ServeHTTP(t, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			if _, err := io.Copy(io.Discard, r.Body); err == nil && calls.Add(1) == 1 {
				q.end()
				<-r.Context().Done()
			}
		}))
		term(t, Config{URL: server.URL}, q, "")
		term(t, Config{URL: server.URL}, q, "sent=1")
		q.batches = append(q.batches, history.Batch{Lost: true})
		term(t, Config{URL: server.URL}, q, "gaps=1")
	})
}

func TestARotatedSecretOverTLS(t *testing.T) {
	simnet.RealTime(t, "a socket for the sender's TLS dialer")
	for user, want := range map[string]string{"": "Bearer new", "ada": "Basic YWRhOm5ldw=="} {
		c := Config{User: user, Tenant: "ops", SecretFile: filepath.Join(t.TempDir(), "secret"), CAFile: filepath.Join(t.TempDir(), "ca")}
		server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if got := r.Header.Get("Authorization"); got != want || r.Header.Get("X-Scope-OrgID") != "ops" {
				http.Error(w, fmt.Sprint(got, os.WriteFile(c.SecretFile, []byte("\ufeffnew\r\n"), 0o600)), http.StatusUnauthorized)
			}
		}))
		defer server.Close()
		c.URL = server.URL
		must(t, os.WriteFile(c.SecretFile, []byte("hunter2"), 0o600))
		must(t, os.WriteFile(c.CAFile, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600))
		if log := term(t, c, queueOf(value(load, 1, "1")), "failures=1 sent=1"); !strings.Contains(log, " ***") {
			t.Errorf("the log does not mask the echoed secret: %s", log)
		}
	}
}

func TestARenewedCANeedsNoRestart(t *testing.T) {
	t.Parallel()
	simnet.RealTime(t, "a socket for the sender's TLS dialer")
	c := Config{CAFile: filepath.Join(t.TempDir(), "ca")}
	_, err := auth.Pinned(c.CAFile)
	must(t, err)
	server := httptest.NewTLSServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer server.Close()
	c.URL = server.URL
	q := queueOf(value(load, 1, "1"))
	s, err := New(c, q, itemState(t), hclog.NewNullLogger())
	must(t, err)
	if err := s.receiver.post(t.Context(), nil); err == nil || !strings.Contains(err.Error(), "unknown authority") {
		t.Fatalf("with another CA: %v", err)
	}
	must(t, os.WriteFile(c.CAFile, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600))
	must(t, os.Chtimes(c.CAFile, time.Time{}, time.Now().Add(time.Minute)))
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	q.end = cancel
	s.Run(ctx)
	if q.saved != 1 {
		t.Error("the value was not sent")
	}
}

func TestBadConfig(t *testing.T) {
	const url = "http://127.0.0.1/write"
	for _, c := range []Config{
		{Tenant: "ops"}, {URL: "127.0.0.1:9090/hunter2"}, {URL: "http://ada:hunter2@127.0.0.1"}, {URL: url, User: "ada"},
		{URL: url, CAFile: "ca"}, {URL: url, Tenant: "a\n"}, {URL: url, SecretFile: os.DevNull}, {URL: "https://127.0.0.1", CAFile: os.DevNull},
	} {
		if _, err := New(c, nil, nil, nil); err == nil || !strings.HasPrefix(err.Error(), "--remote-write-") || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestSlowClockOfTheLeaderDropsNothing(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		server := envtest.ServeHTTP(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
		q := queueOf(value(load, -3600, "1"), value(load, -7200, "2"))
		q.batches[0].Skew = time.Hour
		term(t, Config{URL: server.URL}, q, "future=1 sent=1")
	})
}
