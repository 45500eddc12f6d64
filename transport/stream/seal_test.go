package stream

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/zerokeeper/zero/transport/relay"
)

// chain is three hops with two bridges. Hop 0 ends at the target.
type chain struct {
	*testing.T
	hops    [3]*hop
	address string
	cut     context.CancelFunc
	ends    chan *Stream
	targets chan *net.TCPConn
	sealed  chan bool // the result of each Forward
}

// newChain calls prepare before the first connection.
func newChain(t *testing.T, prepare ...func(*chain)) *chain {
	ctx, cut := context.WithCancel(t.Context())
	c := &chain{T: t, cut: cut, ends: make(chan *Stream, 2), targets: make(chan *net.TCPConn, 1), sealed: make(chan bool, 2)}
	var bridges sync.WaitGroup
	t.Cleanup(bridges.Wait)
	join := joinTo(t, func(conn *net.TCPConn) { c.targets <- conn; <-t.Context().Done() })
	c.hops[0] = newHop(t, false, func(s *Stream, header, first []byte) { c.ends <- s; join(s, header, first) })
	for i := range 2 {
		far := c.hops[i]
		c.hops[i+1] = newHop(t, false, func(s *Stream, header, first []byte) {
			bridges.Add(1)
			c.sealed <- Forward(ctx, s, must(far.Open(ctx, header, first)), Meter{}, func(error) { bridges.Done() })
		})
	}
	for _, f := range prepare {
		f(c)
	}
	c.address = listen(t, func(conn *net.TCPConn) {
		s := must(c.hops[2].Open(t.Context(), nil, nil))
		c.ends <- s
		joinFor(t, s, conn)
	})
	return c
}

// open returns the two sockets of a running stream, and a function that starts its seal early.
func (c *chain) open() (visitor, target *net.TCPConn, offer func()) {
	visitor, target = connect(c, c.address), <-c.targets
	target.SetDeadline(time.Now().Add(patience))
	c.passes(target, visitor, random(1))
	server, opener := <-c.ends, <-c.ends
	return visitor, target, func() { server.wantSeal(); opener.wantSeal() }
}

func (c *chain) openSealed() (visitor, target *net.TCPConn) {
	visitor, target, offer := c.open()
	offer()
	c.wantSealed(true)
	offer() // a second offer would reset the stream
	return visitor, target
}

func (c *chain) wantSealed(want bool) {
	c.Helper()
	for range 2 {
		select {
		case got := <-c.sealed:
			if got != want {
				c.Errorf("sealed: %t", got)
			}
		case <-time.After(matureAfter - time.Second):
			c.Fatal("a bridge still reads chunks")
		}
	}
}

func (c *chain) passes(from, to *net.TCPConn, data []byte) {
	c.Helper()
	go from.Write(data)
	wantAll(c.T, io.LimitReader(to, int64(len(data))), data)
}

// finishes sends the last bytes of a direction.
func (c *chain) finishes(from, to *net.TCPConn, n int) {
	c.Helper()
	c.passes(from, to, random(n))
	from.CloseWrite()
	wantAll(c.T, to, nil)
}

func (c *chain) wantReset(conn *net.TCPConn, after string) {
	c.Helper()
	if got, err := io.ReadAll(conn); string(got) != after || !errors.Is(err, syscall.ECONNRESET) {
		c.Errorf("got %.32q, %v; want %q and a reset", got, err, after)
	}
}

func TestBulkIsSealedInEitherDirection(t *testing.T) {
	c := newChain(t)
	for _, download := range []bool{false, true} {
		a, b, _ := c.open()
		if download {
			a, b = b, a
		}
		c.passes(a, b, random(sealFrom+1<<20))
		c.wantSealed(true)
		c.finishes(a, b, 1<<20)
		c.finishes(b, a, 1<<20)
	}
}

// Each direction ends at a random step of the seal. Later streams reuse the connections that stayed unsealed.
func TestSealRacesWithDataAndEnds(t *testing.T) {
	c := newChain(t)
	for round := range 30 {
		a, b, offer := c.open()
		if round%2 == 0 {
			a, b = b, a
		}
		var wg sync.WaitGroup
		wg.Go(offer)
		for from, to := range map[*net.TCPConn]*net.TCPConn{a: b, b: a} {
			wg.Go(func() {
				for range draw.IntN(8) {
					c.passes(from, to, random(1+draw.IntN(1<<draw.IntN(18))))
				}
				if round%3 != 0 {
					c.finishes(from, to, 1)
				}
			})
		}
		wg.Wait()
		if round%3 == 0 {
			relay.Reset(a)
			c.wantReset(b, "")
		}
		_, _ = <-c.sealed, <-c.sealed
	}
}

func TestStalledDirectionDelaysOnlyTheSeal(t *testing.T) {
	c := newChain(t)
	visitor, target, offer := c.open()
	sent, stalled := 0, error(nil)
	for block := make([]byte, 1<<20); stalled == nil; {
		visitor.SetWriteDeadline(time.Now().Add(100 * time.Millisecond))
		n, err := visitor.Write(block)
		sent, stalled = sent+n, err
	}
	go offer()
	c.passes(target, visitor, random(1<<20))
	must(io.CopyN(io.Discard, target, int64(sent)))
	c.wantSealed(true)
}

func TestSmallStreamKeepsItsConnections(t *testing.T) {
	c := newChain(t)
	visitor, target, _ := c.open()
	for range 8 {
		c.passes(target, visitor, random(offerFrom/2))
		c.passes(visitor, target, random(1))
	}
	c.finishes(target, visitor, 1)
	c.finishes(visitor, target, 1)
	c.wantSealed(false)
}

func TestOldHopPreventsTheSeal(t *testing.T) {
	for old := range 3 {
		c := newChain(t, func(c *chain) { c.hops[old].old.Store(true) })
		visitor, target, offer := c.open()
		offer()
		for range 8 {
			c.passes(target, visitor, random(1))
			c.passes(visitor, target, random(1))
		}
		c.finishes(target, visitor, 1)
		c.finishes(visitor, target, 1)
		c.wantSealed(false)
	}
}

func TestSealedAbortIsNoCleanEnd(t *testing.T) {
	c := newChain(t)
	visitor, target := c.openSealed()
	target.Write([]byte("last words"))
	relay.Reset(target)
	c.wantReset(visitor, "last words")

	visitor, target = c.openSealed()
	c.cut()
	c.wantReset(visitor, "")
	c.wantReset(target, "")
}

func TestSealedBytesAreSecretAndChecked(t *testing.T) {
	secret := []byte("the stream's own bytes")
	var damage atomic.Bool
	c := newChain(t, func(c *chain) {
		direct := c.hops[1].address
		c.hops[1].address = listen(t, func(near *net.TCPConn) {
			far := connect(t, direct)
			go func() { io.Copy(near, far); near.Close() }()
			io.Copy(writerFunc(func(b []byte) (int, error) {
				if bytes.Contains(b, secret) {
					t.Error("the network carries clear text")
				}
				if damage.Load() {
					b[len(b)-1] ^= 1
				}
				return far.Write(b)
			}), near)
		})
	})
	visitor, target := c.openSealed()
	c.passes(visitor, target, secret)
	damage.Store(true)
	visitor.Write(secret)
	c.wantReset(target, "")
	c.wantReset(visitor, "")
}

func TestReadsStopAtTheEndOfARecord(t *testing.T) {
	want := []string{"\x17\x03\x03\x01\x00" + string(random(256)), "\x17\x03\x03\x00\x00", "\x17\x03\x03\x00\x02ab"}
	address := listen(t, func(c *net.TCPConn) { io.WriteString(c, want[0]+want[1]+want[2]) })
	for _, arriving := range []uintptr{1, 2, 3, 4, 7, 512} {
		for _, room := range []int{1, 4, 512} {
			r, b := records{in: must(newIntake(connect(t, address), arriving))}, make([]byte, room)
			for _, record := range want {
				got := ""
				for len(got) < len(record) {
					got += string(b[:must(r.Read(b))])
				}
				if got != record {
					t.Fatalf("%d bytes at a time into %d: got %q, want %q", arriving, room, got, record)
				}
			}
		}
	}
}
