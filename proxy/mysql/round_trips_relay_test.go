package mysql

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// tripRelay carries connections to servers in rounds: what was sent in one round is answered in the next. So the rounds of an
// action are its round trips, and work on several connections at once counts once.
//
// A round ends when all connections have been still for a moment. A goroutine that misses that moment adds a round. Nothing can
// hide one, because no answer is read in the round of its question.
type tripRelay struct {
	mu      sync.Mutex
	round   int64
	reading int // connections that wait for their server
	stirred time.Time
}

const stillness = 2 * time.Millisecond

// stir notes activity, and returns the round.
func (r *tripRelay) stir(reading int) int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.reading, r.stirred = r.reading+reading, time.Now()
	return r.round
}

// over reports whether a round has ended.
func (r *tripRelay) over(round int64) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.round == round && r.reading == 0 && time.Since(r.stirred) >= stillness {
		r.round, r.stirred = round+1, time.Now()
	}
	return r.round > round
}

func (r *tripRelay) await(round int64) {
	for !r.over(round) {
		<-time.After(stillness / 8)
	}
}

// count returns the round trips of an action.
func (r *tripRelay) count(action func()) int64 {
	before := r.stir(0)
	action()
	return r.stir(0) - before
}

// dial takes the round trip of TCP's handshake. The greeting answers that handshake's last packet.
func (r *tripRelay) dial(ctx context.Context, network, address string) (net.Conn, error) {
	r.await(r.stir(0))
	nc, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	c := &relayedConn{Conn: nc, relay: r}
	c.sent.Store(r.stir(0))
	return c, nil
}

type relayedConn struct {
	net.Conn
	relay *tripRelay
	sent  atomic.Int64 // the round of the latest write
}

// NetConn lets the proxy peek at the socket.
func (c *relayedConn) NetConn() net.Conn { return c.Conn }

func (c *relayedConn) Write(p []byte) (int, error) {
	c.sent.Store(c.relay.stir(0))
	return c.Conn.Write(p)
}

func (c *relayedConn) Read(p []byte) (int, error) {
	c.relay.await(c.sent.Load())
	c.relay.stir(1)
	defer c.relay.stir(-1)
	return c.Conn.Read(p)
}
