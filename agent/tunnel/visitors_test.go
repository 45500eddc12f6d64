package tunnel

import (
	"io"
	"net"
	"testing"
	"time"

	protocol "github.com/zerokeeper/zero/transport/tunnel"
)

// The scripted node checks no visitor.
func TestAListenerChecksAndLogsItsVisitors(t *testing.T) {
	for _, kind := range []string{"tcp", "socks5", "udp"} {
		t.Run(kind, func(t *testing.T) {
			r := newRig(t)
			refused := r.watchLog("outside --allow-from: transfer=" + kind + r.echo + " visitor=127.0.0.8:")
			r.online()
			r.push(protocol.Listen{Transfer: kind + r.echo, Type: kind, Address: "127.0.0.1:0", AllowFrom: "127.0.0.7/32"})
			address, network := r.await(Listening).Address, "tcp"
			dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 8)}}
			if kind == "udp" {
				network, dialer.LocalAddr = kind, &net.UDPAddr{IP: net.IPv4(127, 0, 0, 8)}
			}
			if conn, err := dialer.Dial(network, address); err == nil { // the reset can overtake the end of the dial
				defer conn.Close()
				conn.SetDeadline(time.Now().Add(patience))
				io.WriteString(conn, "\x05\x01\x00")
				if kind != "udp" {
					if got, _ := io.ReadAll(conn); len(got) > 0 {
						t.Errorf("an outsider got %q", got)
					}
				}
			}
			refused()
		})
	}
}

func TestBothEndsLogAVisitor(t *testing.T) {
	for _, line := range []string{" visitor=127.0.0.7:", " via=127.0.0.1:"} {
		t.Run(line, func(t *testing.T) {
			r := newRig(t)
			logged := r.watchLog(line)
			r.online()
			r.push(protocol.Listen{Transfer: "tcp" + r.echo, Type: "tcp", Address: "127.0.0.1:0", AllowFrom: "127.0.0.7/32"})
			dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 7)}}
			conn := must(dialer.Dial("tcp", r.await(Listening).Address))
			defer conn.Close()
			conn.SetDeadline(time.Now().Add(patience))
			r.exchange(conn, "x", "x")
			logged()
		})
	}
}
