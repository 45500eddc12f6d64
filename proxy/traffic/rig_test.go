package traffic

import (
	"context"
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/goleak"

	"github.com/zerokeeper/zero/proxy/directory"
	"github.com/zerokeeper/zero/proxy/ingress"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/relay"
	"github.com/zerokeeper/zero/transport/wire"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

var loopback = []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}

// replica is a directory of one service, whose lag the test controls.
type replica struct {
	mu     sync.Mutex
	row    *api.Service
	leader func(context.Context) error
	notify func(directory.Update)
}

func (r *replica) Service(name string) *api.Service {
	r.mu.Lock()
	defer r.mu.Unlock()
	if name != "web" {
		return nil
	}
	return r.row
}

func (r *replica) Sync(ctx context.Context) error { return r.leader(ctx) }

func (r *replica) Subscribe(f func(directory.Update)) func() { r.notify = f; return func() {} }

func (r *replica) put(row *api.Service) {
	r.mu.Lock()
	old := r.row
	r.row = row
	r.mu.Unlock()
	r.notify(directory.Update{Services: []directory.Change[api.Service]{{Old: old, New: row}}})
}

type rig struct {
	replica
	t         *testing.T
	proxy     *Proxy
	sections  Sections
	address   string
	hosts     []api.ServiceHost
	serves    atomic.Int32 // connections that Express has not taken
	balancers []netip.Prefix
	ordinary  bool // the port has no Express
}

// bothWays runs a test with and without Express.
func bothWays(t *testing.T, test func(*testing.T, *rig)) {
	t.Run("express", func(t *testing.T) { test(t, start(t)) })
	t.Run("ordinary", func(t *testing.T) { test(t, start(t, func(r *rig) { r.ordinary = true })) })
}

// start runs a proxy with the service "web". At the end, every descriptor must be back in the budget.
func start(t *testing.T, setup ...func(*rig)) *rig {
	files, log := relay.NewFiles(100), hclog.NewNullLogger()
	r := &rig{t: t, hosts: []api.ServiceHost{echo(t, "a", "127.0.0.1"), echo(t, "default", "127.0.0.1")}, sections: Sections{Files: files, Logger: log}}
	r.leader = func(context.Context) error { return nil }
	for _, f := range setup {
		f(r)
	}
	r.proxy = New(Config{Directory: r, Check: relay.Guard{Allow: loopback}.Check, Files: files, Logger: log})
	cfg := ingress.Config{Sections: r.sections.Serve, Balancers: r.balancers, Files: files, HandshakeTimeout: time.Hour, Traffic: func(ctx context.Context, c *ingress.Conn) {
		r.serves.Add(1)
		r.proxy.Serve(ctx, c)
	}}
	if !r.ordinary {
		cfg.Express = r.proxy.Express
	}
	port := ingress.New(cfg)
	ln := must(ingress.Listen(t.Context(), "127.0.0.1:0"))
	r.address = ln.Addr().String()
	var accepting sync.WaitGroup
	accepting.Go(func() { port.Serve(ln) })
	t.Cleanup(func() {
		ln.Close()
		accepting.Wait()
		port.Close()
		r.proxy.Close()
		if files.Left() != 100 || r.proxy.Open() != 0 || port.Counters.Open.Load() != 0 {
			t.Errorf("%d of 100 descriptors are free; %d relays and %d connections are open", files.Left(), r.proxy.Open(), port.Counters.Open.Load())
		}
	})
	r.change(func(*api.Service) {})
	return r
}

// change stores the initial service with one edit.
func (r *rig) change(edit func(*api.Service)) {
	s := &api.Service{ServiceSpec: api.ServiceSpec{Name: "web", Hosts: r.hosts},
		Tokens: []api.ServiceToken{{ID: "1", Digest: api.Digest("old")}, {ID: "2", Digest: api.Digest("new")}}}
	edit(s)
	r.put(s)
}

// echo runs a target that sends its field and a colon, and then echoes.
func echo(t *testing.T, field, host string) api.ServiceHost {
	ln := must(net.Listen("tcp", host+":0"))
	t.Cleanup(func() { ln.Close() })
	go func() {
		for c, err := ln.Accept(); err == nil; c, err = ln.Accept() {
			go func() { defer c.Close(); io.WriteString(c, field+":"); io.Copy(c, c) }()
		}
	}()
	_, port, _ := net.SplitHostPort(ln.Addr().String())
	return api.ServiceHost{Field: field, Host: host, Service: port}
}

func framed(op byte, payload []byte) string {
	return string(must(wire.AppendFrame(nil, op, wire.RandomMask(), payload)))
}

func frame(service, field, token string) string {
	return framed(wire.OpTraffic, (&wire.TrafficRequest{Service: []byte(service), Field: []byte(field), Token: []byte(token)}).Append(nil))
}

func (r *rig) dial() *net.TCPConn {
	c := must(net.Dial("tcp", r.address)).(*net.TCPConn)
	r.t.Cleanup(func() { c.Close() })
	c.SetDeadline(time.Now().Add(time.Minute))
	return c
}

// open returns a running relay.
func (r *rig) open(token string) *net.TCPConn {
	c := r.dial()
	must(io.WriteString(c, frame("web", "a", token)))
	must(io.ReadFull(c, make([]byte, len("a:"))))
	return c
}

// finish sends data and a FIN, and returns the whole answer.
func (r *rig) finish(c *net.TCPConn, data string) string {
	go func() { io.WriteString(c, data); c.CloseWrite() }()
	got, err := io.ReadAll(c)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		r.t.Fatal("the proxy left the connection open")
	}
	return string(got)
}

func (r *rig) expect(c *net.TCPConn, data, want string) {
	r.t.Helper()
	if got := r.finish(c, data); got != want {
		r.t.Fatalf("got %.80q (%d bytes), want %.80q", got, len(got), want)
	}
}

// count sums the counters of a name that have a label with this value.
func (r *rig) count(name, label string) (sum int) {
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(r.proxy)
	for _, family := range must(registry.Gather()) {
		for _, m := range family.Metric {
			for _, l := range m.Label {
				if strings.HasSuffix(family.GetName(), name) && l.GetValue() == label {
					sum += int(m.GetCounter().GetValue())
				}
			}
		}
	}
	return sum
}
