package relay

import (
	"errors"
	"io"
	"net"
	"sync/atomic"
	"testing"
	"time"
)

// layered stands for TLS above a socket.
type layered struct{ net.Conn }

func (l layered) NetConn() net.Conn { return l.Conn }

// securePair returns the far ends of a running JoinSecure, and its result.
func securePair(t *testing.T, o Options) (client, target *net.TCPConn, result <-chan error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	connect := func() (near, far *net.TCPConn) {
		dialled, err := net.Dial("tcp", listener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { dialled.Close() })
		accepted, err := listener.Accept()
		if err != nil {
			t.Fatal(err)
		}
		return accepted.(*net.TCPConn), dialled.(*net.TCPConn)
	}
	a, client := connect()
	b, target := connect()
	done := make(chan error, 1)
	go func() { done <- JoinSecure(t.Context(), layered{Direct(a)}, b, o) }()
	return client, target, done
}

func TestJoinSecurePassesHalfCloses(t *testing.T) {
	var up atomic.Int64
	limit := new(Limiter)
	limit.SetRate(100)
	began := time.Now()
	client, target, result := securePair(t, Options{Up: Flow{Bytes: &up, Limit: limit}})
	for _, way := range [][2]*net.TCPConn{{client, target}, {target, client}} {
		_, err := io.WriteString(way[0], "twelve bytes")
		if err := errors.Join(err, way[0].CloseWrite()); err != nil {
			t.Fatal(err)
		}
		if got, err := io.ReadAll(way[1]); string(got) != "twelve bytes" || err != nil {
			t.Fatalf("%q, %v", got, err)
		}
	}
	if err := <-result; err != nil || up.Load() != 12 || time.Since(began) < 50*time.Millisecond {
		t.Errorf("%d bytes in %v: %v", up.Load(), time.Since(began), err)
	}
}

func TestJoinSecureResets(t *testing.T) {
	for name, c := range map[string]struct {
		options Options
		act     func(client *net.TCPConn)
		want    error // nil: any
	}{
		"idle":        {Options{Idle: 10 * time.Millisecond}, func(*net.TCPConn) {}, ErrIdle},
		"half-closed": {Options{HalfClose: 10 * time.Millisecond}, func(c *net.TCPConn) { c.CloseWrite() }, ErrHalfClosed},
		"reset":       {Options{}, func(c *net.TCPConn) { Reset(c) }, nil},
	} {
		t.Run(name, func(t *testing.T) {
			client, target, result := securePair(t, c.options)
			c.act(client)
			if err := <-result; err == nil || c.want != nil && !errors.Is(err, c.want) {
				t.Errorf("the relay ended with %v", err)
			}
			if c.want == ErrHalfClosed {
				target = client
			}
			if _, err := io.ReadAll(target); err == nil {
				t.Error("the peer saw a clean end")
			}
		})
	}
}
