package cluster

import (
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
)

// provedConn is a connection whose certificate has that name.
type provedConn struct {
	net.Conn
	name     string
	refusal  error
	outdated func() bool
}

func (c provedConn) Keeper() (string, error) { return c.name, c.refusal }
func (c provedConn) Outdated() bool          { return c.outdated() }

func TestCertificatesMustFitTheMember(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := newFleet(t)
		n := f.group(1)[0]
		p := preamble{cluster: n.ClusterID(), sender: n.ID(), addressee: n.ID(), incarnation: n.stream.incarnation}
		for name, test := range map[string]struct {
			conn provedConn
			want preambleReply
		}{
			"its own name":   {provedConn{name: "k1"}, accepted},
			"plain":          {provedConn{}, accepted},
			"another keeper": {provedConn{name: "k2"}, otherName},
			"refused":        {provedConn{name: "k1", refusal: errors.New("revoked")}, needsProof},
		} {
			if got, err := n.stream.vet(test.conn, p); got != test.want || (err == nil) != (got == accepted) {
				t.Errorf("%s: %s, %v; want %s", name, got, err, test.want)
			}
		}
		if err := n.stream.fits(provedConn{name: "k2"}, n.ID()); err == nil || !strings.Contains(err.Error(), "is keeper k1") {
			t.Errorf("another keeper at the member's address: %v", err)
		}
	})
}

// An outdated connection is replaced between two RPCs, and never within one.
func TestOutboundReplacesItself(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		s := &stream{conns: make(map[*trackedConn]struct{})}
		var generation atomic.Int32
		received := make(chan string, 2)
		dial := func() (*trackedConn, error) {
			near, far := net.Pipe()
			context.AfterFunc(t.Context(), func() { _ = far.Close() })
			go func() { // answers one request of two bytes
				request := make([]byte, 2)
				if _, err := io.ReadFull(far, request); err == nil {
					received <- string(request)
					_, _ = far.Write([]byte("!")) // the test fails if it gets no answer
				}
			}()
			born := generation.Load()
			return s.track(provedConn{Conn: near, outdated: func() bool { return generation.Load() != born }}), nil
		}
		first, _ := dial()
		c := &outbound{trackedConn: first, redial: dial}
		for _, request := range []string{"ab", "cd"} {
			_, first := c.Write([]byte(request[:1]))
			generation.Add(1)
			_, second := c.Write([]byte(request[1:]))
			_, answer := c.Read(make([]byte, 1))
			if err := errors.Join(first, second, answer); err != nil {
				t.Fatal(err)
			}
			if got := <-received; got != request {
				t.Errorf("the peer got %q, want %q", got, request)
			}
		}
		if len(s.conns) != 1 {
			t.Errorf("%d connections are open", len(s.conns))
		}
	})
}
