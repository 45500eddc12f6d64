package transport

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/zerokeeper/zero/transport/wire"
)

// slowSections answers an update only when so many are under way, or ctx ends.
type slowSections struct {
	sections
	want  int
	mu    sync.Mutex
	now   int
	most  int
	clash bool // two for one section were under way
	keys  map[string]bool
	full  chan struct{} // closed when want are under way
}

func (s *slowSections) Update(ctx context.Context, id, section, data []byte) error {
	s.mu.Lock()
	s.clash = s.clash || s.keys[string(section)]
	s.keys[string(section)] = true
	s.now++
	s.most = max(s.most, s.now)
	if s.now == s.want {
		close(s.full)
	}
	s.mu.Unlock()
	defer func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.now--
		s.keys[string(section)] = false
	}()
	select {
	case <-s.full:
		return s.sections.Update(ctx, id, section, data)
	case <-ctx.Done():
		return ctx.Err()
	}
}

// What arrives together is done together, answered in order, and a section's
// requests follow each other.
func TestFramesInFlight(t *testing.T) {
	const n = 40
	ops := &slowSections{want: n, keys: make(map[string]bool), full: make(chan struct{})}
	_, address := startServer(t, ServerConfig{Agent: ops})
	conn := dialTo(t, address)
	// The first frame may be taken alone: it must not wait for the others.
	keys := wire.QueryRequest{ID: []byte("id"), Section: []byte("none")}
	query := op0Frame(t, wire.CmdQuery, keys.Append(nil))
	all := bytes.Clone(query)
	put := func(section, data string) {
		u := wire.UpdateRequest{ID: []byte("id"), Section: []byte(section), Data: []byte(data)}
		all = append(all, op0Frame(t, wire.CmdUpdate, u.Append(nil))...)
	}
	for i := range n {
		put(strconv.Itoa(i), "first")
	}
	write(t, conn, all) // little enough to arrive at once
	all = nil
	for i := range 3 * n { // more than may be in flight
		section := strconv.Itoa(i % 3)
		put(section, fmt.Sprint("data ", i))
		get := wire.QueryRequest{ID: []byte("id"), Section: []byte(section)}
		all = append(all, op0Frame(t, wire.CmdQuery, get.Append(nil))...)
	}
	write(t, conn, all)
	if a := readReply(t, conn); string(a.Msg) != wire.NotExisted {
		t.Errorf("%+v", a)
	}
	for i := range n {
		if a := readReply(t, conn); a.Code != wire.AgentSuccess || string(a.Cmd) != wire.CmdUpdate {
			t.Fatalf("update %d: %+v", i, a)
		}
	}
	for i := range 3 * n {
		if a := readReply(t, conn); a.Code != wire.AgentSuccess || string(a.Cmd) != wire.CmdUpdate {
			t.Fatalf("update %d: %+v", i, a)
		}
		a := readReply(t, conn)
		found, err := wire.DecodeQueryResponse(a.Payload)
		if want := fmt.Sprint("data ", i); err != nil || string(found.Data) != want {
			t.Fatalf("a query behind the update to %q found %q, %v", want, found.Data, err)
		}
	}
	if ops.most < n || ops.most > maxOp0Requests || ops.clash {
		t.Errorf("%d updates were under way at once, of one section: %v", ops.most, ops.clash)
	}
}

// Answers beyond what one write takes, and frames beyond what is read ahead.
func TestLargeFramesInFlight(t *testing.T) {
	large := bytes.Repeat([]byte("0123456789abcdef"), 12<<10)
	_, address := startServer(t, ServerConfig{Agent: new(sections)})
	conn := dialTo(t, address)
	var sent sync.WaitGroup
	defer sent.Wait()
	var all []byte
	for i := range 12 {
		u := wire.UpdateRequest{ID: []byte{byte(i)}, Data: large[:len(large)/(1+i%4*100)]}
		all = append(all, op0Frame(t, wire.CmdUpdate, u.Append(nil))...)
		q := wire.QueryRequest{ID: u.ID}
		for range 3 {
			all = append(all, op0Frame(t, wire.CmdQuery, q.Append(nil))...)
		}
	}
	sent.Go(func() {
		if _, err := conn.Write(all); err != nil {
			t.Error(err)
		}
	})
	for i := range 12 {
		if a := readReply(t, conn); a.Code != wire.AgentSuccess {
			t.Fatalf("update %d: %+v", i, a)
		}
		for range 3 {
			found, err := wire.DecodeQueryResponse(readReply(t, conn).Payload)
			if err != nil || !bytes.Equal(found.Data, large[:len(large)/(1+i%4*100)]) {
				t.Fatalf("query %d: %d bytes, %v", i, len(found.Data), err)
			}
		}
	}
}

// However frames are cut into segments, the answers are those of requests that
// are done one after the other.
func TestFramesInAnySegments(t *testing.T) {
	for seed := range uint64(20) {
		var ops PlainOps = new(sections)
		if seed%2 == 0 {
			ops = batched{ops}
		}
		_, address := startServer(t, ServerConfig{Agent: ops})
		random := rand.New(rand.NewPCG(seed, 0))
		id := fmt.Appendf(nil, "id %d", seed)
		stored := make(map[string]string)
		var all []byte
		var want []string // the data of a query; "" for an update, and for what is not there
		for i := range 300 {
			section := strconv.Itoa(random.IntN(8))
			if random.IntN(2) == 0 {
				q := wire.QueryRequest{ID: id, Section: []byte(section)}
				all = append(all, op0Frame(t, wire.CmdQuery, q.Append(nil))...)
				want = append(want, stored[section])
				continue
			}
			stored[section] = strings.Repeat(strconv.Itoa(i), 1+random.IntN(1<<random.IntN(12)))
			u := wire.UpdateRequest{ID: id, Section: []byte(section), Data: []byte(stored[section])}
			all = append(all, op0Frame(t, wire.CmdUpdate, u.Append(nil))...)
			want = append(want, "")
		}
		conn := dialTo(t, address)
		var sent sync.WaitGroup
		sent.Go(func() {
			for len(all) > 0 {
				n := min(1+random.IntN(1<<random.IntN(16)), len(all))
				if _, err := conn.Write(all[:n]); err != nil {
					t.Error(err)
					return
				}
				all = all[n:]
			}
		})
		for i, data := range want {
			a := readReply(t, conn)
			var found wire.QueryResponse
			if string(a.Cmd) == wire.CmdQuery {
				var err error
				if found, err = wire.DecodeQueryResponse(a.Payload); err != nil {
					t.Fatal(err)
				}
			}
			if string(found.Data) != data || (a.Code != wire.AgentSuccess && string(a.Msg) != wire.NotExisted) {
				t.Fatalf("seed %d, answer %d to %s: code %d, %q, %.20q, want %.20q", seed, i, a.Cmd, a.Code, a.Msg, found.Data, data)
			}
		}
		sent.Wait()
	}
}

// counted counts what was stored.
type counted struct {
	noSections
	updates atomic.Int64
}

func (c *counted) Update(context.Context, []byte, []byte, []byte) error {
	c.updates.Add(1)
	return nil
}

// A shutdown closes no connection between an update and its answer.
func TestShutdownLosesNoAnswer(t *testing.T) {
	put := wire.UpdateRequest{ID: []byte("id"), Section: []byte("section")}
	frame := op0Frame(t, wire.CmdUpdate, put.Append(nil))
	for round := range 20 {
		ops := new(counted)
		cfg := ServerConfig{Agent: ops}
		if round%2 == 0 {
			cfg.Agent = batched{ops}
		}
		l := listen(t)
		server, err := NewServer(cfg)
		if err != nil {
			t.Fatal(err)
		}
		served := make(chan error, 1)
		go func() { served <- server.Serve(context.Background(), l) }()
		var answers atomic.Int64
		var clients sync.WaitGroup
		for range 20 {
			conn := dialTo(t, l.Addr().String())
			clients.Go(func() {
				for {
					if _, err := conn.Write(frame); err != nil {
						return
					}
					if _, _, err := wire.ReadFrame(conn, nil); err != nil {
						return
					}
					answers.Add(1)
				}
			})
		}
		eventually(t, "all clients are served", func() bool { return answers.Load() > 200 })
		if err := server.Shutdown(t.Context()); err != nil {
			t.Fatal(err)
		}
		clients.Wait()
		if err := <-served; err != nil {
			t.Fatal(err)
		}
		if got, want := answers.Load(), ops.updates.Load(); got != want {
			t.Fatalf("%d answers to %d updates", got, want)
		}
	}
}
