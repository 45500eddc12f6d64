package mysql

import (
	"bytes"
	"errors"
	"io"
	"net"
	"net/netip"
	"path/filepath"
	"strings"
	"testing"
	"time"

	driver "github.com/go-sql-driver/mysql"
	"github.com/pires/go-proxyproto"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// TestOrigin: a load balancer tells the client's address, and nobody else can.
func TestOrigin(t *testing.T) {
	f := (&fakeServer{}).start(t)
	from := &net.TCPAddr{IP: net.IPv4(192, 0, 2, 7), Port: 4711}
	to := &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1), Port: 3306}
	told := func(version byte, local bool) []byte {
		h := proxyproto.HeaderProxyFromAddrs(version, from, to)
		if local {
			h.Command = proxyproto.LOCAL
		}
		b, err := h.Format()
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	here := []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
	tests := []struct {
		name   string
		from   []netip.Prefix
		header []byte
		want   string // in the refusal; "": the connection is closed
	}{
		{"version 1", here, told(1, false), "'192.0.2.7'"},
		{"version 2", here, told(2, false), "'192.0.2.7'"},
		{"a health check", here, told(2, true), "'127.0.0.1'"},
		{"no header", here, nil, "'127.0.0.1'"},
		{"from elsewhere", []netip.Prefix{netip.MustParsePrefix("192.0.2.0/24")}, told(2, false), ""},
		{"without an end", here, []byte("PROXY TCP4 " + strings.Repeat("1", 200)), ""},
		{"nonsense", here, []byte("PROXY nobody from nowhere\r\n"), ""},
		{"a length that lies", here, append([]byte("\r\n\r\n\x00\r\nQUIT\n"), 0x21, 0x11, 0xff, 0xff), ""},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			p := newProxy(t, f.addr, func(cfg *Config) { cfg.Balancers, cfg.Handshake = tt.from, 2*time.Second })
			nc, err := new(net.Dialer).DialContext(t.Context(), "tcp", p.addr)
			if err != nil {
				t.Fatal(err)
			}
			defer nc.Close()
			if err := nc.SetDeadline(time.Now().Add(20 * time.Second)); err != nil {
				t.Fatal(err)
			}
			login := packet.AppendPacket(nil, 1, packet.AppendHandshakeResponse(nil, packet.HandshakeResponse{Caps: rawCaps, User: "nobody", Auth: make([]byte, 20), Plugin: packet.PluginNative}))
			if _, err := nc.Write(append(bytes.Clone(tt.header), login...)); err != nil {
				t.Fatal(err)
			}
			said, err := io.ReadAll(nc)
			if err != nil && tt.want != "" && !errors.Is(err, io.EOF) {
				t.Fatal(err)
			}
			if refused := strings.Contains(string(said), "Access denied for user 'nobody'@"+tt.want); refused != (tt.want != "") {
				t.Errorf("told %q, want %s", said, tt.want)
			}
		})
	}
}

func TestUnixSocket(t *testing.T) {
	f := (&fakeServer{}).start(t)
	p := newProxy(t, f.addr)
	p.dir.addUser(User{Name: "careful", Password: "x", HostGroup: "main", RequireTLS: true})
	path := filepath.Join(t.TempDir(), "mysql.sock")
	ln, err := new(net.ListenConfig).Listen(t.Context(), "unix", path)
	if err != nil {
		t.Fatal(err)
	}
	served := make(chan error, 1)
	go func() { served <- p.Serve(t.Context(), ln) }()
	t.Cleanup(func() { ln.Close(); <-served })
	for user, want := range map[string]string{"careful": "", "nobody": "'nobody'@'localhost'"} {
		db := p.db(t, func(cfg *driver.Config) {
			cfg.Net, cfg.Addr, cfg.User, cfg.Passwd, cfg.DBName = "unix", path, user, "x", ""
		})
		defer db.Close()
		if _, err := db.ExecContext(t.Context(), "DO 1"); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", user, err, want)
		}
	}
}
