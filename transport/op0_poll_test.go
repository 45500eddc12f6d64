package transport

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/zerokeeper/zero/transport/wire"
)

// batched makes BatchOps of any PlainOps. Some of the answers come out of order.
type batched struct{ PlainOps }

func (b batched) UpdateAll(ctx context.Context, updates []wire.UpdateRequest, answer func(int, error)) {
	for i := range updates {
		i ^= 1
		if i == len(updates) {
			i--
		}
		answer(i, b.Update(ctx, updates[i].ID, updates[i].Section, updates[i].Data))
	}
}

func (b batched) QueryAll(ctx context.Context, queries []wire.QueryRequest, answer func(int, Found)) {
	for i, q := range queries {
		var f Found
		f.Timestamp, f.Data, f.OK, f.Err = b.Query(ctx, q.ID, q.Section)
		answer(i, f)
	}
}

// asker is a client of op 0 with an id of its own, which knows what it has stored.
type asker struct {
	t      *testing.T
	conn   net.Conn
	id     []byte
	stored map[string][]byte
}

// starter starts a server, and returns a way to connect to it.
type starter func(*testing.T, ServerConfig) (server *Server, dial func() net.Conn)

// bothWays runs a test without TLS and with it.
func bothWays(t *testing.T, test func(*testing.T, starter)) {
	t.Run("plain", func(t *testing.T) {
		test(t, func(t *testing.T, cfg ServerConfig) (*Server, func() net.Conn) {
			server, address := startServer(t, cfg)
			return server, func() net.Conn { return dialTo(t, address) }
		})
	})
	t.Run("TLS", func(t *testing.T) {
		test(t, func(t *testing.T, cfg ServerConfig) (*Server, func() net.Conn) {
			serverTLS, clientTLS := certificates(t)
			clientTLS.ServerName = "127.0.0.1"
			l := listen(t)
			mux, err := NewMux(l, MuxConfig{TLS: serverTLS})
			if err != nil {
				t.Fatal(err)
			}
			server, err := NewServer(cfg)
			if err != nil {
				t.Fatal(err)
			}
			frames := mux.Match(PrefixFrames)
			background(t, mux.Serve)
			background(t, func(ctx context.Context) error { return server.Serve(ctx, frames) })
			return server, func() net.Conn { return tls.Client(dialTo(t, l.Addr().String()), clientTLS) }
		})
	})
}

func newAsker(t *testing.T, conn net.Conn, id string) *asker {
	return &asker{t: t, conn: conn, id: []byte(id), stored: make(map[string][]byte)}
}

func (a *asker) put(section string, data []byte) []byte {
	a.stored[section] = data
	u := wire.UpdateRequest{ID: a.id, Section: []byte(section), Data: data}
	return op0Frame(a.t, wire.CmdUpdate, u.Append(nil))
}

func (a *asker) get(section string) []byte {
	q := wire.QueryRequest{ID: a.id, Section: []byte(section)}
	return op0Frame(a.t, wire.CmdQuery, q.Append(nil))
}

// answered reads the answer to a put, and to a get when want is not nil.
func (a *asker) answered(want []byte) error {
	_, payload, err := wire.ReadFrame(a.conn, nil)
	if err != nil {
		return err
	}
	answer, err := wire.DecodeAgentResponse(payload)
	if err != nil || answer.Code != wire.AgentSuccess || want == nil {
		return errors.Join(err, failed(answer))
	}
	found, err := wire.DecodeQueryResponse(answer.Payload)
	if err == nil && !bytes.Equal(found.Data, want) {
		err = fmt.Errorf("%s found %d bytes, want %d", a.id, len(found.Data), len(want))
	}
	return err
}

func failed(a wire.AgentResponse) error {
	if a.Code == wire.AgentSuccess {
		return nil
	}
	return fmt.Errorf("%s: code %d, %q", a.Cmd, a.Code, a.Msg)
}

// request does one thing of a random kind and checks its answer.
func (a *asker) request(random *rand.Rand) error {
	section := fmt.Sprint(random.IntN(4))
	data := bytes.Repeat([]byte{byte(random.IntN(256))}, 1+random.IntN(600))
	frames, answers := a.put(section, data), [][]byte{nil}
	switch random.IntN(40) {
	case 0: // two at once
		frames = append(frames, a.get(section)...)
		answers = append(answers, data)
	case 1: // more than the poller reads, and sends, in one go
		data = bytes.Repeat(data[:1], 300<<10)
		frames = append(a.put(section, data), a.get(section)...)
		answers = append(answers, data)
	case 2: // the same, but asked for alone
		data = bytes.Repeat(data[:1], 300<<10)
		frames = a.put(section, data)
	case 3: // in pieces
		if _, err := a.conn.Write(frames[:9]); err != nil {
			return err
		}
		frames = frames[9:]
	}
	if random.IntN(2) == 0 && len(answers) == 1 {
		if _, err := a.conn.Write(frames); err != nil {
			return err
		}
		if err := a.answered(nil); err != nil {
			return err
		}
		frames, answers = a.get(section), [][]byte{data}
	}
	if _, err := a.conn.Write(frames); err != nil {
		return err
	}
	for _, want := range answers {
		if err := a.answered(want); err != nil {
			return err
		}
	}
	return nil
}

// TestPolledConnections: whatever a client sends between its plain requests, and whatever
// others send at that time, every answer is its own.
func TestPolledConnections(t *testing.T) { bothWays(t, testPolledConnections) }

func testPolledConnections(t *testing.T, start starter) {
	server, dial := start(t, ServerConfig{Agent: batched{new(sections)}})
	var clients sync.WaitGroup
	var seen atomic.Bool
	for i := range 20 {
		a := newAsker(t, dial(), fmt.Sprint("host ", i))
		clients.Go(func() {
			random := rand.New(rand.NewPCG(uint64(i), 0))
			for n := range 100 {
				if err := a.request(random); err != nil {
					t.Errorf("request %d of client %d: %v", n, i, err)
					return
				}
				if server.Counters.Polled.Load() > 0 {
					seen.Store(true)
				}
			}
		})
	}
	clients.Wait()
	if !seen.Load() {
		t.Error("no connection was polled")
	}
}

// polled returns a client whose connection is polled.
func polled(t *testing.T, server *Server, dial func() net.Conn) *asker {
	a := newAsker(t, dial(), "host")
	before := server.Counters.Polled.Load()
	for range pollAfter {
		write(t, a.conn, a.put("s", []byte("data")))
		if err := a.answered(nil); err != nil {
			t.Fatal(err)
		}
	}
	eventually(t, "it is polled", func() bool { return server.Counters.Polled.Load() == before+1 })
	return a
}

func TestPolledEnds(t *testing.T) { bothWays(t, testPolledEnds) }

func testPolledEnds(t *testing.T, start starter) {
	end := func(t *testing.T, a *asker) {
		if n, err := a.conn.Read(make([]byte, 1)); n != 0 || err != io.EOF {
			t.Errorf("read %d bytes, %v, want the end", n, err)
		}
	}
	t.Run("half-closed behind the last request", func(t *testing.T) {
		server, dial := start(t, ServerConfig{Agent: batched{new(sections)}})
		a := polled(t, server, dial)
		write(t, a.conn, a.get("s"))
		if err := closeWrite(a.conn); err != nil {
			t.Fatal(err)
		}
		if err := a.answered([]byte("data")); err != nil {
			t.Error(err)
		}
		end(t, a)
		eventually(t, "it is forgotten", func() bool { return server.Counters.Open.Load() == 0 })
		if n := server.Counters.BadFrames.Load(); n != 0 {
			t.Errorf("%d bad frames are counted", n)
		}
	})
	t.Run("a second record behind the last request before the poller", func(t *testing.T) {
		server, dial := start(t, ServerConfig{Agent: batched{new(sections)}})
		for before := range 2 * pollAfter {
			a := newAsker(t, dial(), "host")
			for i := range before + 1 {
				write(t, a.conn, a.put("s", []byte("data")))
				if i == before {
					write(t, a.conn, a.get("s"))
				}
				if err := a.answered(nil); err != nil {
					t.Fatal(err)
				}
			}
			if err := a.answered([]byte("data")); err != nil {
				t.Fatalf("after %d requests: %v", before, err)
			}
		}
		if n := server.Counters.BadFrames.Load(); n != 0 {
			t.Errorf("%d bad frames are counted", n)
		}
	})
	t.Run("answers that are read late", func(t *testing.T) {
		server, dial := start(t, ServerConfig{Agent: batched{new(sections)}})
		a, data := newAsker(t, dial(), "late"), bytes.Repeat([]byte{7}, largeAnswer-1)
		for range pollAfter {
			write(t, a.conn, a.put("s", data))
			if err := a.answered(nil); err != nil {
				t.Fatal(err)
			}
		}
		eventually(t, "it is polled", func() bool { return server.Counters.Polled.Load() == 1 })
		// Each request waits for the one before, so only a full socket ends the polling.
		asked := int64(0)
		for ; server.Counters.Polled.Load() == 1; asked++ {
			write(t, a.conn, a.get("s"))
			eventually(t, "it is read", func() bool { return server.Counters.Queries.Load() > asked || server.Counters.Polled.Load() == 0 })
		}
		for range asked {
			if err := a.answered(data); err != nil {
				t.Fatal(err)
			}
		}
	})
	t.Run("no frame", func(t *testing.T) {
		server, dial := start(t, ServerConfig{Agent: batched{new(sections)}})
		a := polled(t, server, dial)
		write(t, a.conn, []byte("hello, are you there?"))
		if _, err := a.conn.Read(make([]byte, 1)); err == nil {
			t.Error("an answer to what is no frame")
		}
		eventually(t, "it is counted", func() bool { return server.Counters.BadFrames.Load() == 1 })
	})
	t.Run("nothing comes", func(t *testing.T) {
		server, dial := start(t, ServerConfig{Agent: batched{new(sections)}, FrameTimeout: time.Second})
		end(t, polled(t, server, dial))
	})
	t.Run("shutdown", func(t *testing.T) {
		server, dial := start(t, ServerConfig{Agent: batched{new(sections)}})
		a := polled(t, server, dial)
		if err := server.Shutdown(within(t, 10*time.Second)); err != nil {
			t.Error(err)
		}
		end(t, a)
	})
	t.Run("cut off in the middle of a request", func(t *testing.T) {
		ops := &stuck{begun: make(chan struct{})}
		server, dial := start(t, ServerConfig{Agent: batched{ops}})
		a := polled(t, server, dial)
		write(t, a.conn, a.get("s"))
		<-ops.begun
		if err := server.Shutdown(within(t, 50*time.Millisecond)); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("shut down: %v", err)
		}
	})
}

// stuck answers no query before ctx ends.
type stuck struct {
	noSections
	begun chan struct{}
}

func (s *stuck) Query(ctx context.Context, _, _ []byte) (int64, []byte, bool, error) {
	close(s.begun)
	<-ctx.Done()
	return 0, nil, false, ctx.Err()
}
