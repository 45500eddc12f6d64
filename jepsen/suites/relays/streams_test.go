package relays

import (
	"bytes"
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
)

// pairs returns a function that opens a connection through a route and returns both ends. Neither end has sent a byte.
func (l lab) pairs(via route) func(lab) (visitor, server *net.TCPConn) {
	port := newPort()
	ln, address := l.listen(plant, port), via(l, port)
	return func(l lab) (visitor, server *net.TCPConn) {
		l.Helper()
		visitor = l.open(door{address: address})
		l.must(ln.SetDeadline(time.Now().Add(patience)))
		server, err := ln.AcceptTCP()
		l.must(err)
		l.Cleanup(func() { server.Close() })
		l.must(server.SetDeadline(time.Now().Add(patience)))
		return visitor, server
	}
}

// sealedPairs returns a function that opens a tunnel connection and waits for its seal.
func (l lab) sealedPairs() func(lab) (visitor, server *net.TCPConn) {
	pair := l.pairs(routes["tunnel"])
	return func(l lab) (visitor, server *net.TCPConn) {
		l.Helper()
		before := l.seals()
		visitor, server = pair(l)
		for range 4 << 20 / (32 << 10) {
			l.must(passes(server, visitor, 32<<10))
		}
		await(l.T, func() error { return expect(l.seals() > before, "no node has counted a seal") })
		return visitor, server
	}
}

func (l lab) seals() (sum float64) {
	for _, node := range nodes {
		sum += l.metric(node, "zero_node_sealed_streams_total", "")
	}
	return sum
}

// A relayed connection must behave like a direct one, in both directions.
func TestStreams(t *testing.T) {
	fleet.Variant(t, "TestServices")
	l := newLab(t).startClients()
	pairs := map[string]func(lab) (visitor, server *net.TCPConn){"sealed": l.sealedPairs()}
	for name, via := range routes {
		pairs[name] = l.pairs(via)
	}
	if l.fleet.Closed() {
		pairs["service in TLS"] = l.pairs(func(l lab, port int) string {
			return l.dialer(l.service(port), n1, "--identity", l.fleet.IdentityFile())
		})
	}
	for name, pair := range pairs {
		for what, test := range map[string]func(l lab, a, b *net.TCPConn){
			"half-closes": func(l lab, a, b *net.TCPConn) {
				l.must(deliver(a, b, 1))
				l.must(deliver(b, a, 10_000_000))
			},
			"half-closes without a byte": func(l lab, a, b *net.TCPConn) {
				l.must(deliver(a, b, 0))
				l.must(deliver(b, a, 1))
			},
			"resets": func(l lab, a, b *net.TCPConn) {
				l.must(passes(a, b, 1))
				l.must(errors.Join(a.SetLinger(0), a.Close()))
				l.must(isReset(b))
			},
			"leaves an endless stream": func(l lab, a, b *net.TCPConn) {
				l.must(passes(b, a, 1))
				l.must(a.Close())
				await(l.T, func() error {
					_, err := b.Write([]byte("event\n"))
					return expect(closed(err), "the sender has not noticed: %v", err)
				})
			},
			"stops reading": func(l lab, a, b *net.TCPConn) {
				sent := fill(l, b)
				visitor, server := pair(l)
				l.must(deliver(server, visitor, 1<<20))
				l.must(b.CloseWrite())
				got, err := io.Copy(io.Discard, a)
				l.must(expect(err == nil && int(got) == sent, "%d of %d bytes arrived: %v", got, sent, err))
			},
		} {
			l.run(name+"/the visitor "+what, func(l lab) { visitor, server := pair(l); test(l, visitor, server) })
			l.run(name+"/the server "+what, func(l lab) { visitor, server := pair(l); test(l, server, visitor) })
		}
	}
	l.run("every stream has ended at the nodes", func(l lab) {
		for _, node := range nodes {
			await(l.T, func() error {
				return expect(l.metric(node, "zero_node_running_streams", "") == 0, "%s has running streams", hostNames[node])
			})
		}
	})
	l.run("a dead server resets a visitor that only writes", func(l lab) {
		c, err := door{l.transfer(newPort()), []byte("print this")}.open(l.Context())
		if !errors.Is(err, syscall.ECONNRESET) {
			l.must(err)
			l.must(isReset(c))
		}
	})
	l.run("a kick cuts a sealed stream", func(l lab) {
		visitor, server := pairs["sealed"](l)
		l.ctl("client", "kick", l.target.ClientID)
		l.must(errors.Join(isReset(visitor), isReset(server)))
	})
}

// deliver sends n bytes and a FIN, and checks that both arrive.
func deliver(from, to *net.TCPConn, n int) error {
	sent, written := random(n), make(chan error, 1)
	go func() {
		_, err := from.Write(sent)
		written <- errors.Join(err, from.CloseWrite())
	}()
	got, err := io.ReadAll(to)
	return errors.Join(err, <-written, expect(bytes.Equal(got, sent), "%d bytes arrived, which differ from the %d sent", len(got), n))
}

// fill writes until the connection blocks, and returns the number of bytes.
func fill(l lab, c net.Conn) (sent int) {
	for block := make([]byte, 1<<20); sent < 256<<20; {
		l.must(c.SetWriteDeadline(time.Now().Add(200 * time.Millisecond)))
		n, err := c.Write(block)
		sent += n
		if errors.Is(err, os.ErrDeadlineExceeded) {
			return sent
		}
		l.must(err)
	}
	l.Fatalf("the relay took %d bytes that nobody reads", sent)
	return sent
}
