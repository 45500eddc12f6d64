package stream

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/zerokeeper/zero/transport/relay"
)

func TestReplyAfterHalfClose(t *testing.T) {
	bothModes(t, func(t *testing.T, plain bool) {
		address := tunnelTo(t, plain, func(c *net.TCPConn) { c.Write(must(io.ReadAll(c))) })
		for _, size := range []int{0, 1, readAhead, tlsRecord, copySize + 1, 2 << 20} {
			conn, data := connect(t, address), random(size)
			conn.Write(data)
			conn.CloseWrite()
			wantAll(t, conn, data)
		}
	})
}

// On a slow line, the end of a chunk arrives long after its start.
func TestStartOfAChunkDoesNotWaitForItsEnd(t *testing.T) {
	bothModes(t, func(t *testing.T, plain bool) {
		s := must(twoHops(t.Context(), t, plain, joinTo(t, echo)).Open(t.Context(), nil, nil))
		defer s.conn.Close()
		s.conn.sock.SetDeadline(time.Now().Add(patience))
		data, got := random(copySize-1), make([]byte, maxDatagram)
		go s.conn.write(append(s.appendHead(nil, kindData, copySize), data...))
		if _, err := io.ReadFull(s, got); err != nil || !bytes.HasPrefix(data, got) {
			t.Errorf("the first bytes differ: %v", err)
		}
	})
}

func TestTargetSpeaksAndClosesFirst(t *testing.T) {
	bothModes(t, func(t *testing.T, plain bool) {
		data, done := random(1<<20), make(chan struct{})
		conn := connect(t, tunnelTo(t, plain, func(c *net.TCPConn) {
			defer close(done)
			c.Write([]byte("hello"))
			c.CloseWrite()
			wantAll(t, c, data)
		}))
		wantAll(t, conn, []byte("hello"))
		conn.Write(data)
		conn.Close()
		<-done
	})
}

func TestAbortIsNoCleanEnd(t *testing.T) {
	bothModes(t, func(t *testing.T, plain bool) {
		for _, who := range []string{"visitor", "target", "bridge"} {
			ctx, cut := context.WithCancel(t.Context())
			defer cut()
			accepted := make(chan *net.TCPConn)
			h := twoHops(ctx, t, plain, joinTo(t, func(c *net.TCPConn) { accepted <- c; <-t.Context().Done() }))
			ends := map[string]*net.TCPConn{"visitor": connect(t, h.entrance(t)), "target": <-accepted}
			ends["target"].Write([]byte{1})
			ends["visitor"].Read([]byte{0})
			if ends[who] == nil {
				cut()
			} else {
				relay.Reset(ends[who])
				delete(ends, who)
			}
			for name, conn := range ends {
				if _, err := io.ReadAll(conn); !errors.Is(err, syscall.ECONNRESET) {
					t.Errorf("the %s aborted, and the %s saw %v", who, name, err)
				}
			}
		}
	})
}

func TestAnswerBeforeAResetArrivesDuringAnUpload(t *testing.T) {
	bothModes(t, func(t *testing.T, plain bool) {
		address, upload := tunnelTo(t, plain, func(c *net.TCPConn) {
			io.CopyN(io.Discard, c, 1<<20)
			c.Write([]byte("too large"))
			relay.Reset(c)
		}), make([]byte, 8<<20)
		for range 3 {
			conn := connect(t, address)
			go conn.Write(upload)
			if got, err := io.ReadAll(conn); string(got) != "too large" {
				t.Errorf("got %q, %v", got, err)
			}
		}
	})
}

func TestVisitorLeavesEndlessDownload(t *testing.T) {
	bothModes(t, func(t *testing.T, plain bool) {
		ended := make(chan error, 1)
		conn := connect(t, tunnelTo(t, plain, func(c *net.TCPConn) {
			c.SetDeadline(time.Now().Add(patience))
			_, err := io.Copy(c, rand.NewChaCha8([32]byte{}))
			ended <- err
		}))
		conn.CloseWrite()
		must(io.CopyN(io.Discard, conn, 1<<20))
		conn.Close()
		if err := <-ended; errors.Is(err, os.ErrDeadlineExceeded) {
			t.Error(err)
		}
	})
}

// Half of the streams abort with data in flight in both directions.
func TestNoByteReachesTheNextStream(t *testing.T) {
	bothModes(t, func(t *testing.T, plain bool) {
		address := tunnelTo(t, plain, echo)
		var wg sync.WaitGroup
		for range 4 {
			wg.Go(func() {
				for i := range 24 {
					conn, data := connect(t, address), random(1+draw.IntN(1<<draw.IntN(20)))
					wg.Go(func() {
						conn.Write(data)
						if i%4 != 0 {
							conn.CloseWrite()
						}
					})
					part := make([]byte, draw.IntN(len(data)))
					if _, err := io.ReadFull(conn, part); err != nil || !bytes.HasPrefix(data, part) {
						t.Errorf("the first %d bytes differ: %v", len(part), err)
					}
					if i%2 == 1 {
						wantAll(t, conn, data[len(part):])
					}
					relay.Reset(conn)
				}
			})
		}
		wg.Wait()
	})
}

func TestDatagramsKeepTheirBoundaries(t *testing.T) {
	bothModes(t, func(t *testing.T, plain bool) {
		// Each write to a net.Pipe is one read, even an empty write.
		visitor, near := net.Pipe()
		far, target := net.Pipe()
		h := twoHops(t.Context(), t, plain, func(s *Stream, _, _ []byte) { JoinPackets(t.Context(), s, far) })
		datagrams := [][]byte{random(1), {}, random(2), random(maxDatagram), random(maxDatagram), {}, random(1400)}
		var wg sync.WaitGroup
		defer wg.Wait()
		wg.Go(func() { JoinPackets(t.Context(), must(h.Open(t.Context(), nil, nil)), near) })
		wg.Go(func() {
			for _, d := range datagrams {
				visitor.Write(d)
			}
			visitor.Close()
		})
		got := make([]byte, 2*maxDatagram)
		for _, want := range datagrams {
			if n, err := target.Read(got); err != nil || !bytes.Equal(got[:n], want) {
				t.Errorf("got %d bytes, %v; want %d", n, err, len(want))
			}
		}
		wantAll(t, target, nil)
	})
}
