package wire

import (
	"context"
	"encoding/binary"
	"fmt"
	"testing"
	"time"
)

// TestOffer: a peer that does not read costs no wait, and gets everything once it does;
// with a socket and without one.
func TestOffer(t *testing.T) {
	for name, wrap := range map[string]bool{"socket": false, "wrapped": true} {
		t.Run(name, func(t *testing.T) {
			refused := make(chan uint64, 1)
			connA, connB := tcpPair(t)
			if wrap {
				connB = wrapped{connB}
			}
			const more = 100
			serve(t, connB, Principal{}, Config{PingTimeout: time.Minute, WriteTimeout: time.Minute, Handler: func(context.Context, *Request) (*Response, error) {
				return &Response{Stream: func(_ context.Context, to *Sink) error {
					if to.Offer(make([]byte, fullPart)) || !to.Offer(nil) {
						t.Error("a part that needs two frames was taken, or an empty one refused")
					}
					part, n := make([]byte, 5000), uint64(0)
					for ; ; n++ {
						binary.LittleEndian.PutUint64(part, n)
						if !to.Offer(part) {
							break
						}
					}
					refused <- n
					for last := n + more; n < last; n++ {
						binary.LittleEndian.PutUint64(part, n)
						if err := to.Send(part); err != nil {
							return err
						}
					}
					return nil
				}}, nil
			}})
			a, err := NewInvoker(connA, Principal{}, Config{MaxUnread: 1 << 30, PingTimeout: time.Minute})
			if err != nil {
				t.Fatal(err)
			}
			over := make(chan error, 1)
			next := uint64(0)
			go func() {
				over <- a.Stream(t.Context(), "Count", nil, nil, func(part []byte) error {
					if n := binary.LittleEndian.Uint64(part); n != next || len(part) != 5000 {
						return fmt.Errorf("%d came, want %d", n, next)
					}
					next++
					return nil
				})
			}()
			// Nothing reads from connA before it is served; the request is written by hand.
			eventually(t, "the request is queued", func() bool { a.out.mu.Lock(); defer a.out.mu.Unlock(); return len(a.out.buf) > 0 })
			if err := a.out.flush(); err != nil {
				t.Fatal(err)
			}
			n := <-refused
			start(t, a)
			if err := <-over; err != nil || next != n+more || n == 0 {
				t.Errorf("%d were taken at once, %d came: %v", n, next, err)
			}
		})
	}
}

// TestOfferAfterTheEnd: nothing is taken for a caller or a connection that is gone.
func TestOfferAfterTheEnd(t *testing.T) {
	for name, end := range map[string]func(a *Invoker, cancel func()){
		"cancelled": func(_ *Invoker, cancel func()) { cancel() },
		"closed":    func(a *Invoker, _ func()) { a.Stop(nil) },
	} {
		taken := make(chan bool, 1)
		a, _ := invokers(t, Config{}, Config{Handler: func(context.Context, *Request) (*Response, error) {
			return &Response{Stream: func(ctx context.Context, to *Sink) error {
				if !to.Offer([]byte("begun")) {
					t.Error("the first was refused")
				}
				<-ctx.Done()
				taken <- to.Offer([]byte("late"))
				return nil
			}}, nil
		}})
		ctx, cancel := context.WithCancel(t.Context())
		err := a.Stream(ctx, "Wait", nil, nil, func([]byte) error { end(a, cancel); return nil })
		if err == nil || <-taken {
			t.Errorf("%s: ended with %v, or an offer was taken", name, err)
		}
		cancel()
	}
}
