package mysql

import (
	"net"
	"testing"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// BenchmarkWrite is one INSERT through the proxy to a server that answers at once, from a client on the same machine.
func BenchmarkWrite(b *testing.B) { benchmarkQuery(b, "INSERT INTO t VALUES (1)") }

// BenchmarkRead is a SELECT.
func BenchmarkRead(b *testing.B) { benchmarkQuery(b, "SELECT 1") }

func benchmarkQuery(b *testing.B, query string) {
	f := (&fakeServer{}).start(b)
	p := newProxy(b, f.addr)
	nc, _, err := Dialer{}.dial(b.Context(), p.addr, backend.Login{User: testUser, Password: testPassword, Collation: 45, MaxPacket: 1 << 24})
	if err != nil {
		b.Fatal(err)
	}
	defer nc.Close()
	sent := packet.AppendPacket(nil, 0, append([]byte{packet.ComQuery}, query...))
	roundTrip(b, nc, sent)
	b.ReportAllocs()
	for b.Loop() {
		roundTrip(b, nc, sent)
	}
}

func roundTrip(b *testing.B, nc net.Conn, query []byte) {
	var answer [64]byte
	if _, err := nc.Write(query); err != nil {
		b.Fatal(err)
	}
	if n, err := nc.Read(answer[:]); err != nil || n < 5 || answer[4] != packet.HeadOK {
		b.Fatalf("%d %v % x", n, err, answer[:n])
	}
}
