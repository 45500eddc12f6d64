package tunnel

import (
	"io"
	"net"
	"sync/atomic"
	"testing"
	"time"
)

// forwarder relays each connection to the address that next returns. It calls beforeAnswer before it relays bytes back.
func (r *rig) forwarder(next func() string, beforeAnswer func()) string {
	return serveTCP(r.Context(), func(near *net.TCPConn) {
		defer near.Close()
		far, err := net.Dial("tcp", next())
		if err != nil {
			return
		}
		go func() { io.Copy(far, near); far.Close() }()
		for b := make([]byte, 32<<10); err == nil; {
			var n int
			n, err = far.Read(b)
			beforeAnswer()
			near.Write(b[:n])
		}
	})
}

func TestStreamsFindTheirNodeBehindABalancer(t *testing.T) {
	r := newRig(t)
	var used atomic.Bool
	r.opts.Nodes = []string{r.forwarder(func() string {
		if used.Swap(true) {
			return r.b.Address
		}
		return r.a.Address
	}, func() {})}
	r.online()
	r.exchange(r.dial("tcp", r.listen("tcp", r.echo)), "hello", "hello")
}

// The client's own line delays all answers. The late node therefore answers before the standby does.
func TestAFullLineCausesNoMove(t *testing.T) {
	r := newRig(t)
	r.late = 2 * time.Second
	var delayed atomic.Pointer[Client]
	r.listing.Nodes[1].Address = r.forwarder(func() string { return r.b.Address }, func() {
		if c := delayed.Load(); c != nil && c.moving.Load() && delayed.Swap(nil) != nil {
			r.a.frozen.Unlock()
			for news := c.news.next(); c.current.Load().silent.Load() && c.await(news); {
				news = c.news.next()
			}
		}
	})
	r.online()
	address := r.listen("tcp", r.echo)
	r.await(Standby)
	delayed.Store(r.client)
	r.a.frozen.Lock()
	r.dial("tcp", address) // starts the probes
	r.await(Standby)
	if len(r.events[Online]) > 0 {
		t.Error(r.await(Online))
	}
}
