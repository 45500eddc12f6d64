package mysql

import (
	"net"
	"testing"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/internal/login"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// greetingAt reads the greeting of whoever listens at address.
func greetingAt(t *testing.T, address string) ServerGreeting {
	t.Helper()
	nc, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer nc.Close()
	_ = nc.SetDeadline(time.Now().Add(20 * time.Second))
	payload, _, err := (&link.Link{Net: nc}).ReadPayload(packet.MaxLoginPacket)
	if err != nil {
		t.Fatal(err)
	}
	g, err := packet.ParseGreeting(payload)
	if err != nil {
		t.Fatal(err)
	}
	return greetingOf(g)
}

// TestGreetsAsTheServer: what a login to the server hears, refused or not, is what clients are told.
func TestGreetsAsTheServer(t *testing.T) {
	t.Parallel()
	a, _ := servers(t)
	fake := func(version string, collation byte) string {
		return (&fakeServer{greeting: packet.Greeting{Version: version, Caps: login.OfferedCaps, Collation: collation, Status: packet.StatusAutocommit, Plugin: packet.PluginNative}}).start(t).addr
	}
	for name, address := range map[string]string{
		"the server of the tests": a.addr,
		"latin1":                  fake("5.5.5-10.6.18-MariaDB-log", 8),
		"MariaDB 11":              fake("11.8.3-MariaDB", 0), // utf8mb4_uca1400_ai_ci is 0x900
		"MySQL 8":                 fake("8.0.36", 255),
	} {
		t.Run(name, func(t *testing.T) {
			var heard ServerGreeting
			_ = Dialer{Greeted: func(g ServerGreeting) { heard = g }}.Probe(t.Context(), address, "nobody", "wrong") // refused by the real one
			p := newProxy(t, address, func(cfg *Config) { cfg.Greeting = func() ServerGreeting { return heard } })
			got, want := greetingAt(t, p.addr), greetingAt(t, address)
			want.Extended &= login.ExtendedCaps
			if got != want {
				t.Errorf("clients are greeted with %+v, by the server with %+v", got, want)
			}
		})
	}
}

func TestGreetingWithoutAServer(t *testing.T) {
	unknown := func(cfg *Config) { cfg.Greeting = func() ServerGreeting { return ServerGreeting{} } }
	known := func(cfg *Config) {
		cfg.Greeting = func() ServerGreeting { return ServerGreeting{Version: "8.0.36", Collation: 255} }
	}
	for _, tt := range []struct {
		name   string
		change []func(*Config)
		want   ServerGreeting
	}{
		{"nobody to ask", nil, ServerGreeting{Version: "5.5.5-10.11.0-MariaDB-zero", Collation: 45}},
		{"nothing heard yet", []func(*Config){unknown}, ServerGreeting{Version: "5.5.5-10.11.0-MariaDB-zero", Collation: 45}},
		{"a version that is set", []func(*Config){known, func(cfg *Config) { cfg.ServerVersion = "5.7.44" }}, ServerGreeting{Version: "5.7.44", Collation: 255}},
		{"a collation that is set", []func(*Config){known, func(cfg *Config) { cfg.Collation = 8 }}, ServerGreeting{Version: "8.0.36", Collation: 8}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if got := greetingAt(t, newProxy(t, "", tt.change...).addr); got != tt.want {
				t.Errorf("greeted with %+v, want %+v", got, tt.want)
			}
		})
	}
}
