package relays

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/zerokeeper/zero/jepsen/fault/netns"
	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

// draw makes the random choices of the tests in this package.
var draw = testkit.Rand("relays")

// listen opens a port on all addresses of a host.
func (l lab) listen(host, port int) (ln *net.TCPListener) {
	l.must(netns.In(l.fleet.Net().Namespace(host), func() (err error) {
		ln, err = net.ListenTCP("tcp", &net.TCPAddr{Port: port})
		return err
	}))
	l.Cleanup(func() { ln.Close() })
	return ln
}

// echoAt starts a TCP server that returns what it reads.
func (l lab) echoAt(host int) (port int, accepted *atomic.Int64) {
	var wg sync.WaitGroup
	l.Cleanup(wg.Wait)
	port, accepted = newPort(), new(atomic.Int64)
	ln := l.listen(host, port)
	wg.Go(func() {
		for {
			c, err := ln.Accept()
			if err != nil {
				return
			}
			accepted.Add(1)
			wg.Go(func() {
				defer c.Close()
				defer context.AfterFunc(l.Context(), func() { c.Close() })()
				// The wrappers prevent splice, whose pipes cost descriptors. The visitor notices any error.
				_, _ = io.CopyBuffer(struct{ io.Writer }{c}, struct{ io.Reader }{c}, make([]byte, 4096))
			})
		}
	})
	return port, accepted
}

func (l lab) echo() int {
	port, _ := l.echoAt(plant)
	return port
}

// echoUDP starts a UDP echo server at the plant.
func (l lab) echoUDP() int {
	var c net.PacketConn
	port := newPort()
	l.must(netns.In(l.fleet.Net().Namespace(plant), func() (err error) {
		c, err = net.ListenPacket("udp", loopback(port))
		return err
	}))
	var wg sync.WaitGroup
	l.Cleanup(func() { c.Close(); wg.Wait() })
	wg.Go(func() {
		for buf := make([]byte, 1<<16); ; {
			n, from, err := c.ReadFrom(buf)
			if err != nil {
				return
			}
			_, _ = c.WriteTo(buf[:n], from) // the visitor notices a loss
		}
	})
	return port
}

// A door is an address, and the bytes that a visitor sends there first.
type door struct {
	address string
	first   []byte
}

// door returns the way to a service without `service dial`.
func (l lab) door(s service, node int) door {
	payload := make([]byte, 4)
	for _, text := range []string{s.Service, "", s.Token} {
		payload = append(binary.LittleEndian.AppendUint32(payload, uint32(len(text))), text...)
	}
	return door{l.at(node, fleet.FramePort), frame(1, payload)}
}

func frame(op byte, payload []byte) []byte {
	head := []byte{0x68, 0x66, 0, 1, op, 0, 0, 0, 0}
	for _, b := range payload {
		head[2] ^= b
	}
	return append(binary.LittleEndian.AppendUint32(head, uint32(len(payload))), payload...)
}

// open connects. The connection closes when ctx ends.
func (d door) open(ctx context.Context) (*net.TCPConn, error) {
	c, err := (&net.Dialer{Timeout: patience}).DialContext(ctx, "tcp", d.address)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { c.Close() })
	if err = c.SetDeadline(time.Now().Add(patience)); err == nil && d.first != nil {
		_, err = c.Write(d.first)
	}
	return c.(*net.TCPConn), err
}

// ping reaches an echo server over a new connection.
func (d door) ping(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	c, err := d.open(ctx)
	if err != nil {
		return err
	}
	return echoes(c)
}

func (l lab) open(d door) *net.TCPConn {
	l.Helper()
	c, err := d.open(l.Context())
	l.must(err)
	return c
}

// hold returns a working connection to an echo server.
func (l lab) hold(d door) *net.TCPConn {
	l.Helper()
	c := l.open(d)
	l.must(echoes(c))
	return c
}

// refused returns nil if the door closes without a byte. Silence is no refusal.
func (l lab) refused(d door) error {
	err := d.ping(l.Context())
	return expect(closed(err), "%s did not refuse: %v", d.address, err)
}

func closed(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
}

// random returns other bytes at each call, so that mixed-up streams are noticed.
func random(n int) []byte { return testkit.RandomBytes(fmt.Sprint(draw.Uint64()), n) }

func echoes(c net.Conn) error { return passes(c, c, 32) }

// passes sends n random bytes, which must fit the sockets' buffers, and checks their arrival.
func passes(from, to net.Conn, n int) error {
	sent, got, deadline := random(n), make([]byte, n), time.Now().Add(patience)
	if err := errors.Join(from.SetDeadline(deadline), to.SetDeadline(deadline)); err != nil {
		return err
	}
	if _, err := from.Write(sent); err != nil {
		return err
	}
	if _, err := io.ReadFull(to, got); err != nil {
		return err
	}
	return expect(bytes.Equal(got, sent), "sent %x, got %x", sent, got)
}

// discard reads to the end. Its patience starts now, however old the connection is.
func discard(c net.Conn) error {
	if err := c.SetReadDeadline(time.Now().Add(patience)); err != nil {
		return err
	}
	_, err := io.Copy(io.Discard, c)
	return err
}

// ends reads until the peer closes or resets the connection.
func ends(c net.Conn) error {
	err := discard(c)
	return expect(err == nil || closed(err), "the connection did not end: %v", err)
}

// isReset reads until a reset. A clean end would make a truncated stream look complete.
func isReset(c net.Conn) error {
	err := discard(c)
	return expect(errors.Is(err, syscall.ECONNRESET), "the connection ended with %v, want a reset", err)
}

func (l lab) udp(address string) net.Conn {
	c, err := net.Dial("udp", address)
	l.must(err)
	l.Cleanup(func() { c.Close() })
	return c
}

// datagram sends n bytes to an echo server and waits for exactly those.
func datagram(c net.Conn, n int, wait time.Duration) error {
	sent, got := random(n), make([]byte, 1<<16)
	_, err := c.Write(sent)
	for err = errors.Join(err, c.SetReadDeadline(time.Now().Add(wait))); err == nil; {
		var m int
		if m, err = c.Read(got); err == nil && bytes.Equal(got[:m], sent) {
			return nil
		}
	}
	return fmt.Errorf("a datagram of %d bytes: %w", n, err)
}

// loop repeats a request in the background. No request may fail.
type loop struct {
	lab
	done atomic.Int64
	stop func() []time.Duration // returns the time of each request
}

// loop starts up to 200 requests a second.
func (l lab) loop(request func(context.Context) error) *loop {
	ctx, cancel := context.WithCancel(l.Context())
	var (
		wg       sync.WaitGroup
		mu       sync.Mutex
		times    []time.Duration
		failures []error
	)
	p := &loop{lab: l, stop: sync.OnceValue(func() []time.Duration {
		cancel()
		wg.Wait()
		if len(failures) > 0 {
			l.Errorf("%d of %d requests failed, the first at %v", len(failures), len(times), failures[0])
		}
		return times
	})}
	l.Cleanup(func() { p.stop() })
	tick := time.Tick(size(20*time.Millisecond, 5*time.Millisecond))
	for range 4 {
		wg.Go(func() {
			for <-tick; ctx.Err() == nil; <-tick {
				start := time.Now()
				err := request(l.Context())
				mu.Lock()
				times = append(times, time.Since(start))
				if err != nil && l.Context().Err() == nil {
					failures = append(failures, fmt.Errorf("%s: %w", start.Format(time.StampMilli), err))
				}
				mu.Unlock()
				p.done.Add(1)
			}
		})
	}
	p.goOn(0)
	return p
}

// goOn lets the loop run for at least ten further requests and the given time.
func (p *loop) goOn(least time.Duration) {
	p.Helper()
	want, start := p.done.Load()+10, time.Now()
	await(p.T, func() error { return expect(p.done.Load() >= want && time.Since(start) >= least, "the requests hang") })
}
