package traffic

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"net/netip"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/pires/go-proxyproto"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

func TestFieldChoosesTheHost(t *testing.T) { bothWays(t, fieldChoosesTheHost) }

func fieldChoosesTheHost(t *testing.T, r *rig) {
	data := strings.Repeat("x", 1<<20)
	r.expect(r.dial(), frame("web", "a", "old")+data, "a:"+data)
	if up, down, n := r.count("bytes_total", "up"), r.count("bytes_total", "down"), r.count("relays_total", "web"); up != len(data) || down != len(data)+2 || n != 1 {
		t.Errorf("counted %d up and %d down in %d relays", up, down, n)
	}
	r.expect(r.dial(), frame("web", "A", "new"), "default:")
	r.expect(r.dial(), frame("web", data[:wire.MaxPayload-22], "new"), "default:")
	r.change(func(s *api.Service) { s.Open, s.Allow = true, []string{"127.0.0.0/8"} })
	r.expect(r.dial(), frame("web", "a", "anything"), "a:")
}

func TestExpressTakesOnlyWholeFrames(t *testing.T) {
	r, good := start(t), frame("web", "a", "old")
	for range 20 { // the kernel also delivers a connection that is silent for a second, as on a busy machine
		r.expect(r.dial(), good+"data", "a:data")
	}
	before := r.serves.Load()
	if before > 10 {
		t.Errorf("Express left %d of 20 whole frames to Serve", before)
	}
	split := r.dial()
	must(io.WriteString(split, good[:len(good)-1]))
	for began := time.Now(); r.serves.Load() == before && time.Since(began) < time.Minute; {
		runtime.Gosched()
	}
	r.expect(split, good[len(good)-1:]+"data", "a:data")
}

func TestRefusalsSendNothingAndAreCounted(t *testing.T) {
	bothWays(t, refusalsSendNothingAndAreCounted)
}

func refusalsSendNothingAndAreCounted(t *testing.T, r *rig) {
	good, same := frame("web", "a", "old"), func(*api.Service) {}
	corrupt := []byte(good)
	corrupt[2]++
	for _, c := range []struct {
		reason, frame string
		edit          func(*api.Service)
	}{
		{"frame", string(corrupt), same},
		{"frame", good[:20], same},
		{"frame", framed(wire.OpTraffic, []byte("\x00\x00\x00\x00\xff\xff\xff\xff")), same},
		{"frame", framed(wire.OpTraffic, (&wire.TrafficRequest{Operation: 1, Service: []byte("web"), Token: []byte("old")}).Append(nil)), same},
		{"service", frame("other", "a", "old"), same},
		{"token", frame("web", "a", ""), same},
		{"token", good, func(s *api.Service) { s.Tokens = nil }},
		{"source", good, func(s *api.Service) { s.Allow = []string{"10.0.0.0/8"} }},
		{"source", good, func(s *api.Service) { s.Allow = []string{"malformed"} }},
		{"field", frame("web", "b", "old"), func(s *api.Service) { s.Hosts = s.Hosts[:1] }},
		{"draining", good, func(s *api.Service) { s.Draining = true }},
		{"forbidden", good, func(s *api.Service) { s.Hosts = []api.ServiceHost{echo(t, "a", "127.0.0.2")} }},
		{"unreachable", good, func(s *api.Service) {
			s.Hosts = []api.ServiceHost{{Field: "a", Host: "127.0.0.1", Service: "no-such-port"}}
		}},
		{"limit", good, func(s *api.Service) { r.change(same); r.open("old"); s.MaxConnections = 1 }},
	} {
		r.change(c.edit)
		before := r.count("refused_total", c.reason)
		got := r.finish(r.dial(), c.frame)
		for began := time.Now(); r.count("refused_total", c.reason) == before && time.Since(began) < time.Minute; {
			runtime.Gosched() // a relay closes first and reports afterwards
		}
		if got != "" || r.count("refused_total", c.reason) != before+1 {
			t.Errorf("%s: not counted, or answered with %q", c.reason, got)
		}
	}
}

func TestRefusalIsCheckedWithTheLeader(t *testing.T) {
	r := start(t)
	r.leader = func(context.Context) error { r.change(func(*api.Service) {}); return nil }
	r.put(nil)
	r.expect(r.dial(), frame("web", "a", "old"), "a:")
}

func TestServicesOutliveTheKeepers(t *testing.T) {
	r := start(t)
	r.leader = func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() }
	r.expect(r.dial(), frame("web", "a", "wrong"), "")
	r.expect(r.dial(), frame("web", "a", "old"), "a:")
}

func wantReset(t *testing.T, c net.Conn) {
	t.Helper()
	if _, err := io.ReadAll(c); !errors.Is(err, syscall.ECONNRESET) {
		t.Fatalf("the relay ended with %v, want a reset", err)
	}
}

func TestOnlyCutAndDeleteEndRunningRelays(t *testing.T) {
	r := start(t)
	revoked, cut, other, deleted := r.open("old"), r.open("old"), r.open("new"), r.open("new")
	r.change(func(s *api.Service) { s.Tokens[0].Revoked = true })
	r.expect(r.dial(), frame("web", "a", "old"), "")
	r.expect(revoked, "on", "on")
	r.change(func(s *api.Service) { s.Tokens[0].Revoked, s.Tokens[0].Cut, s.Draining = true, true, true })
	wantReset(t, cut)
	r.expect(other, "on", "on")
	r.put(nil)
	wantReset(t, deleted)
}

func TestLimitsReachTheRelay(t *testing.T) {
	r := start(t)
	running, data, begin := r.open("old"), strings.Repeat("x", 30_000), time.Now()
	r.change(func(s *api.Service) { s.BytesPerSecond, s.IdleTimeoutMs = 100_000, 20 })
	r.expect(running, data, data)
	if time.Since(begin) < 200*time.Millisecond {
		t.Error("the new bandwidth did not slow a running relay")
	}
	idle := r.dial()
	must(io.WriteString(idle, frame("web", "a", "old")))
	wantReset(t, idle)
}

func TestProxyProtocolNamesTheClient(t *testing.T) { bothWays(t, proxyProtocolNamesTheClient) }

func proxyProtocolNamesTheClient(t *testing.T, r *rig) {
	for _, version := range []int{1, 2} {
		r.change(func(s *api.Service) { s.ProxyProtocol = version })
		c := r.open("old")
		echoed := bufio.NewReader(strings.NewReader(r.finish(c, "data")))
		h := must(proxyproto.Read(echoed))
		if int(h.Version) != version || h.SourceAddr.String() != c.LocalAddr().String() || h.DestinationAddr.String() != r.address || string(must(io.ReadAll(echoed))) != "data" {
			t.Errorf("version %d: %+v", version, h)
		}
	}
}

func TestSectionsReachAKeeperOnlyFromListedSources(t *testing.T) {
	keeper, query := echo(t, "keeper", "127.0.0.1"), framed(wire.OpAgent, []byte("query"))
	for want, from := range map[string][]netip.Prefix{"": nil, "keeper:" + query: loopback} {
		r := start(t, func(r *rig) {
			r.sections.From, r.sections.Keepers = from, func() []string { return []string{"no port", "127.0.0.1:" + keeper.Service} }
		})
		r.expect(r.dial(), query, want)
	}
}

func TestWildcardPortIsGuardedAtEveryLocalAddress(t *testing.T) {
	targets := Targets{Allow: loopback, Own: []string{"[::]:4885"}, Internal: []string{"192.0.2.1:http"}, Logger: hclog.NewNullLogger()}
	targets.Refresh(t.Context())
	for _, a := range must(localAddresses()) {
		if targets.Check(netip.AddrPortFrom(a, 4885)) == nil {
			t.Errorf("%s is not guarded", a)
		}
	}
	if targets.Check(netip.MustParseAddrPort("192.0.2.1:80")) == nil || targets.Check(netip.MustParseAddrPort("192.0.2.1:81")) != nil {
		t.Error("the guard must refuse only the internal port")
	}
}
