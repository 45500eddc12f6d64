package mysql

import (
	"crypto/sha256"
	"crypto/tls"
	"errors"
	"net"
	"testing"
	"time"

	driver "github.com/go-sql-driver/mysql"

	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

func offersTLS(t testing.TB) (func(*Config), []byte) {
	t.Helper()
	cert := testkit.Issue(t, testkit.CertificateConfig{}).Certificate // nobody has a reason to trust it
	print := sha256.Sum256(cert.Certificate[0])
	return func(cfg *Config) { cfg.TLS = &tls.Config{Certificates: []tls.Certificate{cert}} }, print[:]
}

func TestEncryptedClients(t *testing.T) {
	t.Parallel()
	a, b := servers(t)
	offer, _ := offersTLS(t)
	p := newProxy(t, a.addr, offer)
	p.dir.addUser(User{Name: "careful", Password: testPassword, HostGroup: "main", BackendUser: testUser, BackendPassword: testPassword, RequireTLS: true})
	for name, tt := range map[string]struct {
		user, tls string
		refused   bool
	}{
		"encrypted":                        {testUser, "skip-verify", false},
		"preferred":                        {testUser, "preferred", false},
		"plain":                            {testUser, "false", false},
		"required and encrypted":           {"careful", "skip-verify", false},
		"required and plain":               {"careful", "false", true},
		"a certificate that nobody trusts": {testUser, "true", true},
	} {
		t.Run(name, func(t *testing.T) {
			before := p.Stats().Encrypted
			c := p.db(t, func(cfg *driver.Config) { cfg.User, cfg.TLSConfig = tt.user, tt.tls })
			defer c.Close()
			var got string
			err := c.QueryRowContext(t.Context(), "SELECT REPEAT('x', 100000)").Scan(&got)
			if (err != nil) != tt.refused || err == nil && len(got) != 100_000 {
				t.Errorf("%d bytes, %v", len(got), err)
			}
			if encrypted := p.Stats().Encrypted > before; encrypted == (tt.tls == "false" || tt.tls == "true") {
				t.Errorf("encrypted: %v", encrypted)
			}
		})
	}
	// A session moves whether its client uses TLS or not.
	c := p.conn(t, func(cfg *driver.Config) { cfg.TLSConfig = "skip-verify" })
	mustExec(t, c, "SET @kept = 7")
	p.moveTo(t, b.addr)
	var kept int
	if err := c.QueryRowContext(t.Context(), "SELECT @kept").Scan(&kept); err != nil || kept != 7 {
		t.Errorf("after the move: %d, %v", kept, err)
	}
}

// startTLS connects, asks for TLS and returns what the login needs. It sends the beginning of TLS together with the
// request for it if eager is set, as some connectors do.
func startTLS(t *testing.T, address string, eager bool) (link.Link, packet.Greeting) {
	t.Helper()
	nc, err := new(net.Dialer).DialContext(t.Context(), "tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { nc.Close() })
	if err := nc.SetDeadline(time.Now().Add(20 * time.Second)); err != nil {
		t.Fatal(err)
	}
	l := link.Link{Net: nc}
	payload, _, err := l.ReadPayload(1 << 16)
	if err != nil {
		t.Fatal(err)
	}
	g, err := packet.ParseGreeting(payload)
	if err != nil || g.Caps&packet.CapSSL == 0 {
		t.Fatalf("TLS is not offered: %+v, %v", g, err)
	}
	request := packet.AppendPacket(nil, 1, packet.AppendTLSRequest(nil, packet.HandshakeResponse{Caps: rawCaps | packet.CapSSL, MaxPacket: 1 << 24, Collation: 45}))
	socket := &eagerSocket{Conn: nc}
	if eager {
		socket.first = request
	} else if _, err := nc.Write(request); err != nil {
		t.Fatal(err)
	}
	l.Net = tls.Client(socket, &tls.Config{InsecureSkipVerify: true})
	return l, g
}

// eagerSocket sends first together with what is written first.
type eagerSocket struct {
	net.Conn
	first []byte
}

func (s *eagerSocket) Write(p []byte) (int, error) {
	if s.first == nil {
		return s.Conn.Write(p)
	}
	n, err := s.Conn.Write(append(s.first, p...))
	n = max(0, n-len(s.first))
	s.first = nil
	return n, err
}

// TestCertificateIsProved: the OK of each login, and of each change of the user, proves the certificate with the
// password of that user.
func TestCertificateIsProved(t *testing.T) {
	f := (&fakeServer{}).start(t)
	offer, fingerprint := offersTLS(t)
	p := newProxy(t, f.addr, offer)
	for _, eager := range []bool{false, true} {
		l, g := startTLS(t, p.addr, eager)
		r := packet.HandshakeResponse{Caps: rawCaps | packet.CapSSL, MaxPacket: 1 << 24, Collation: 45, User: testUser,
			Auth: packet.NativeResponse(g.Salt, testPassword), Plugin: packet.PluginNative}
		for _, login := range [][]byte{
			packet.AppendPacket(nil, 2, packet.AppendHandshakeResponse(nil, r)),
			packet.AppendPacket(nil, 0, packet.AppendChangeUser(nil, r)),
		} {
			if err := l.Write(login); err != nil {
				t.Fatal(err)
			}
			ok, _, err := l.ReadPayload(1 << 16)
			if err != nil {
				t.Fatal(err)
			}
			said := string(ok[min(8, len(ok)):]) // behind seven bytes of an OK and one of a length
			if want := packet.CertificateProof(testPassword, g.Salt, fingerprint); said != want {
				t.Errorf("eager %v: the OK says %q, want %q", eager, said, want)
			}
		}
	}
}

// TestBrokenTLS: whoever sends nonsense in place of TLS, or half of it, is closed, and nobody else notices.
func TestBrokenTLS(t *testing.T) {
	f := (&fakeServer{}).start(t)
	offer, _ := offersTLS(t)
	p := newProxy(t, f.addr, offer, func(cfg *Config) { cfg.Handshake = 300 * time.Millisecond })
	request := packet.AppendPacket(nil, 1, packet.AppendTLSRequest(nil, packet.HandshakeResponse{Caps: rawCaps | packet.CapSSL}))
	for name, sent := range map[string][]byte{
		"nothing":         nil,
		"half a record":   {0x16, 3, 1, 1, 0, 1, 0},
		"not TLS":         []byte("SELECT 1 -- this is not what was asked for"),
		"asked twice":     request,
		"a plain login":   packet.AppendPacket(nil, 2, packet.AppendHandshakeResponse(nil, packet.HandshakeResponse{Caps: rawCaps, User: testUser})),
		"a record's size": {0x16, 3, 1, 0xff, 0xff},
	} {
		t.Run(name, func(t *testing.T) {
			nc, err := new(net.Dialer).DialContext(t.Context(), "tcp", p.addr)
			if err != nil {
				t.Fatal(err)
			}
			defer nc.Close()
			if err := nc.SetDeadline(time.Now().Add(10 * time.Second)); err != nil {
				t.Fatal(err)
			}
			l := link.Link{Net: nc}
			if _, _, err := l.ReadPayload(1 << 16); err != nil {
				t.Fatal(err)
			}
			if _, err := nc.Write(append(append([]byte{}, request...), sent...)); err != nil {
				t.Fatal(err)
			}
			buf := make([]byte, 1<<16)
			for {
				if _, err = nc.Read(buf); err != nil { // an alert may come first
					break
				}
			}
			var late net.Error
			if errors.As(err, &late) && late.Timeout() {
				t.Errorf("the connection stays open: %v", err)
			}
		})
	}
	eventually(t, "the sessions end", func() bool { return p.Stats().Connections == 0 })
	p.mu.Lock()
	p.cfg.Handshake = time.Minute // a good login can take longer on a busy machine
	p.mu.Unlock()
	raw(t, p.addr, rawCaps).must("DO 1")
}
