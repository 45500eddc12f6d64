package wire

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zerokeeper/zero/transport/api"
)

// streaming answers a request with a stream.
func streaming(f func(ctx context.Context, send func([]byte) error) error) Config {
	stream := func(ctx context.Context, to *Sink) error { return f(ctx, to.Send) }
	return Config{Handler: func(context.Context, *Request) (*Response, error) { return &Response{Stream: stream}, nil }}
}

// count sends numbers until ctx ends.
func count(ctx context.Context, send func([]byte) error) error {
	for n := uint64(0); ; n++ {
		if err := send(binary.LittleEndian.AppendUint64(nil, n)); err != nil {
			return err
		}
	}
}

func TestStreamKeepsParts(t *testing.T) {
	var parts [][]byte
	for i, size := range []int{1, fullPart - 1, fullPart, fullPart + 1, 7, 3 * fullPart, 2*fullPart + 9, 1} {
		parts = append(parts, bytes.Repeat([]byte{byte(i + 1)}, size))
	}
	for _, end := range []error{nil, api.Errorf(api.Compacted, "too old")} {
		a, _ := invokers(t, Config{MaxUnread: 64 << 20}, streaming(func(_ context.Context, send func([]byte) error) error {
			for _, part := range parts {
				if err := errors.Join(send(part), send(nil)); err != nil {
					return err
				}
			}
			return end
		}))
		var got [][]byte
		err := a.Stream(t.Context(), "Parts", nil, nil, func(part []byte) error {
			got = append(got, part)
			return nil
		})
		if !errors.Is(err, end) {
			t.Errorf("ended with %v, want %v", err, end)
		}
		if len(got) != len(parts) {
			t.Fatalf("%d parts came, want %d", len(got), len(parts))
		}
		for i := range parts {
			if !bytes.Equal(got[i], parts[i]) {
				t.Errorf("part %d has %d bytes, want %d", i, len(got[i]), len(parts[i]))
			}
		}
		if a.assembling != 0 {
			t.Errorf("%d bytes are still accounted for", a.assembling)
		}
	}
}

// TestStreamOfAnOrdinaryAnswer: who expects a stream gets what is none in pieces, and
// who calls for what is one gets all of it.
func TestStreamOfAnOrdinaryAnswer(t *testing.T) {
	data := bytes.Repeat([]byte("0123456789"), 2*MaxPayload/10)
	a, _ := invokers(t, Config{}, Config{Handler: Handlers{
		"Whole": func(context.Context, *Request) (*Response, error) { return &Response{Data: data}, nil },
		"Flow": func(context.Context, *Request) (*Response, error) {
			return &Response{Stream: func(_ context.Context, to *Sink) error {
				return errors.Join(to.Send(data[:10]), to.Send(data[10:]))
			}}, nil
		},
	}.Serve})
	var got []byte
	if err := a.Stream(t.Context(), "Whole", nil, nil, func(part []byte) error { got = append(got, part...); return nil }); err != nil || !bytes.Equal(got, data) {
		t.Errorf("%d bytes, %v", len(got), err)
	}
	if resp, err := a.Call(t.Context(), "Flow", nil, nil); err != nil || !bytes.Equal(resp.Data, data) {
		t.Errorf("called for a stream: %v", err)
	}
	if err := a.Stream(t.Context(), "Nobody", nil, nil, nil); !errors.Is(err, &api.Error{Code: api.UnknownRequest}) {
		t.Errorf("an unknown name: %v", err)
	}
}

func TestStreamEndsWithItsReader(t *testing.T) {
	over := make(chan error, 1)
	a, b := invokers(t, Config{}, streaming(func(ctx context.Context, send func([]byte) error) error {
		err := count(ctx, send)
		over <- err
		return err
	}))
	enough := errors.New("enough")
	err := a.Stream(t.Context(), "Count", nil, nil, func(part []byte) error {
		if binary.LittleEndian.Uint64(part) == 100 {
			return enough
		}
		return nil
	})
	if !errors.Is(err, enough) {
		t.Errorf("the reader had enough: %v", err)
	}
	<-over
	ctx, cancel := context.WithCancel(t.Context())
	if err := a.Stream(ctx, "Count", nil, nil, func([]byte) error { cancel(); return nil }); !errors.Is(err, context.Canceled) {
		t.Errorf("cancelled: %v", err)
	}
	<-over
	eventually(t, "nothing is in flight", func() bool {
		b.mu.Lock()
		defer b.mu.Unlock()
		return len(b.handling) == 0 && len(b.streams) == 0
	})
	if a.Err() != nil || b.Err() != nil {
		t.Errorf("the connection ended: %v, %v", a.Err(), b.Err())
	}
}

// TestStreamOutlivesItsDeadline: the deadline bounds the beginning.
func TestStreamOutlivesItsDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		connA, connB := net.Pipe()
		a := serve(t, connA, Principal{}, Config{CallTimeout: 50 * time.Millisecond})
		serve(t, connB, Principal{}, Config{Handler: func(ctx context.Context, req *Request) (*Response, error) {
			if req.Name == "Never" {
				<-ctx.Done()
				return nil, ctx.Err()
			}
			return &Response{Stream: func(_ context.Context, to *Sink) error {
				<-ctx.Done()
				return to.Send([]byte("late"))
			}}, nil
		}})
		parts := 0
		if err := a.Stream(t.Context(), "Slow", nil, nil, func([]byte) error { parts++; return nil }); err != nil || parts != 1 {
			t.Errorf("%d parts, %v", parts, err)
		}
		if err := a.Stream(t.Context(), "Never", nil, nil, nil); !errors.Is(err, api.ErrDeadline) {
			t.Errorf("nothing began: %v", err)
		}
	})
}

// TestStreamReadTooSlowly: what came is handed over, then the reader is told; others
// of the connection are not held up.
func TestStreamReadTooSlowly(t *testing.T) {
	cfg := streaming(count)
	answer := cfg.Handler
	cfg.Handler = func(ctx context.Context, req *Request) (*Response, error) {
		if req.Name == "Echo" {
			return echo(ctx, req)
		}
		return answer(ctx, req)
	}
	a, _ := invokers(t, Config{MaxUnread: 15_000}, cfg)
	next := uint64(0)
	err := a.Stream(t.Context(), "Count", nil, nil, func(part []byte) error {
		if n := binary.LittleEndian.Uint64(part); n != next {
			return fmt.Errorf("%d came, want %d", n, next)
		}
		if next++; next == 1 {
			eventually(t, "too much waits", func() bool { a.mu.Lock(); defer a.mu.Unlock(); return len(a.calls) == 0 })
			_, err := a.Call(t.Context(), "Echo", nil, nil)
			return err
		}
		return nil
	})
	const queue = 15_000 / (8 + partCost) // the reader may have taken a whole queue with its first part
	if !errors.Is(err, ErrBehind) || next < queue || next > 2*queue {
		t.Errorf("after %d parts: %v", next, err)
	}
}

// TestStreamToAPeerThatDoesNotRead costs no more than streamQueue and what the kernel
// takes, and ends with the write's time.
func TestStreamToAPeerThatDoesNotRead(t *testing.T) {
	connA, connB := tcpPair(t)
	cfg := streaming(func(ctx context.Context, send func([]byte) error) error {
		for part := make([]byte, 10_000); ; {
			if err := send(part); err != nil {
				return err
			}
		}
	})
	cfg.WriteTimeout, cfg.PingTimeout = 200*time.Millisecond, time.Minute
	b := serve(t, connB, Principal{}, cfg)
	for id := range uint64(5) {
		if _, err := connA.Write(rawFrame(t, &Message{Kind: KindRequest, ID: id + 1, Name: "Count"})); err != nil {
			t.Fatal(err)
		}
	}
	for ended := false; !ended; {
		select {
		case <-b.Done():
			ended = true
		case <-time.After(time.Millisecond):
		}
		b.out.mu.Lock()
		if len(b.out.buf) > streamQueue+5*10_100 {
			t.Errorf("%d bytes wait", len(b.out.buf))
			ended = true
		}
		b.out.mu.Unlock()
	}
	if _, err := io.Copy(io.Discard, connA); err != nil {
		t.Log("the rest:", err)
	}
}

func TestDrainEndsStreams(t *testing.T) {
	a, b := invokers(t, Config{}, streaming(func(ctx context.Context, send func([]byte) error) error {
		if err := send([]byte("begun")); err != nil {
			return err
		}
		<-ctx.Done()
		return ctx.Err()
	}))
	drained := make(chan error, 1)
	err := a.Stream(t.Context(), "Wait", nil, nil, func([]byte) error {
		go func() { drained <- b.Drain(t.Context()) }()
		return nil
	})
	if !errors.Is(err, api.ErrNotReady) {
		t.Errorf("the stream ended with %v", err)
	}
	if err := <-drained; err != nil {
		t.Errorf("drain: %v", err)
	}
}

func TestStreamThatPanics(t *testing.T) {
	a, b := invokers(t, Config{}, streaming(func(_ context.Context, send func([]byte) error) error {
		if err := send([]byte("x")); err != nil {
			return err
		}
		panic("on purpose")
	}))
	if err := a.Stream(t.Context(), "Panic", nil, nil, func([]byte) error { return nil }); !errors.Is(err, &api.Error{Code: api.Common}) {
		t.Errorf("%v", err)
	}
	if b.cfg.Counters.Panics.Load() != 1 || a.Err() != nil {
		t.Errorf("%d panics counted; the connection: %v", b.cfg.Counters.Panics.Load(), a.Err())
	}
}

func TestStreamOfALostConnection(t *testing.T) {
	a, b := invokers(t, Config{MaxUnread: 1 << 30}, streaming(count)) // a late reader is not behind
	err := a.Stream(t.Context(), "Count", nil, nil, func(part []byte) error {
		if binary.LittleEndian.Uint64(part) == 0 {
			b.Stop(nil)
		}
		return nil
	})
	if !errors.Is(err, &api.Error{Code: api.NetConnect}) {
		t.Errorf("%v", err)
	}
	if err := a.Stream(t.Context(), "Count", nil, nil, nil); !errors.Is(err, ErrNotSent) {
		t.Errorf("on a connection that ended: %v", err)
	}
}

func TestStreamProtocol(t *testing.T) {
	for name, answers := range map[string][]Message{
		"a part before the beginning":      {{Kind: KindPart, More: true, Data: []byte("b")}},
		"a second answer within the first": {{Kind: KindResponse, More: true}, {Kind: KindResponse, More: true}},
	} {
		connA, connB := tcpPair(t)
		a := serve(t, connA, Principal{}, Config{})
		done := make(chan error, 1)
		go func() { done <- a.Stream(t.Context(), "N", nil, nil, func([]byte) error { return nil }) }()
		id := readMessage(t, connB).ID
		for _, m := range answers {
			m.ID = id
			if _, err := connB.Write(rawFrame(t, &m)); err != nil {
				t.Error(err)
			}
		}
		if err := <-done; err == nil || !errors.Is(a.Err(), ErrProtocol) {
			t.Errorf("%s: %v, and the connection ended with %v", name, err, a.Err())
		}
	}
}
