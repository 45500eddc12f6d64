package transport

import (
	"bytes"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"io"
	"net"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

// sections is a PlainOps in memory.
type sections struct {
	mu     sync.Mutex
	stored map[[2]string]section
	err    error // of every operation, when set
}

type section struct {
	timestamp int64
	data      []byte
}

func (s *sections) Update(_ context.Context, id, sec, data []byte) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err != nil {
		return s.err
	}
	if s.stored == nil {
		s.stored = make(map[[2]string]section)
	}
	s.stored[[2]string{string(id), string(sec)}] = section{time.Now().Unix(), bytes.Clone(data)}
	return nil
}

func (s *sections) Query(_ context.Context, id, sec []byte) (int64, []byte, bool, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	found, ok := s.stored[[2]string{string(id), string(sec)}]
	return found.timestamp, found.data, ok, s.err
}

func startServer(t testing.TB, cfg ServerConfig) (*Server, string) {
	t.Helper()
	l := listen(t)
	s, err := NewServer(cfg)
	if err != nil {
		t.Fatal(err)
	}
	background(t, func(ctx context.Context) error { return s.Serve(ctx, l) })
	return s, l.Addr().String()
}

type goldenFile struct {
	Frames     []goldenFrame `json:"frames"`
	EdgeFrames []goldenFrame `json:"edgeFrames"`
}

type goldenFrame struct {
	Name, Hex, Expect string
	Header            struct{ PayloadPlainHex string }
}

func loadGolden(t testing.TB) (g goldenFile, frames map[string][]byte) {
	t.Helper()
	b, err := os.ReadFile("testdata/frames.json")
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(b, &g); err != nil {
		t.Fatal(err)
	}
	frames = make(map[string][]byte)
	for _, f := range append(g.Frames, g.EdgeFrames...) {
		if frames[f.Name], err = hex.DecodeString(f.Hex); err != nil {
			t.Fatal(err)
		}
	}
	return g, frames
}

// readReply reads one op-0 reply.
func readReply(t testing.TB, conn net.Conn) wire.AgentResponse {
	t.Helper()
	h, payload, err := wire.ReadFrame(conn, nil)
	if err != nil {
		t.Fatal(err)
	}
	if h.Op != wire.OpAgent || h.Version != 1 {
		t.Errorf("reply has op %d, version %d", h.Op, h.Version)
	}
	a, err := wire.DecodeAgentResponse(payload)
	if err != nil {
		t.Fatal(err)
	}
	return a
}

func TestEdgeFramesOverTCP(t *testing.T) {
	g, frames := loadGolden(t)
	_, address := startServer(t, ServerConfig{Agent: new(sections)})
	conn := dialTo(t, address)
	write(t, conn, frames["agent_update_request"])
	if a := readReply(t, conn); a.Code != wire.AgentSuccess {
		t.Fatalf("update: %+v", a)
	}
	tested := 0
	for _, f := range append(g.EdgeFrames, goldenFrame{Name: "empty_payload_agent_op", Expect: "close, no reply"}) {
		t.Run(f.Name, func(t *testing.T) {
			tested++
			conn := dialTo(t, address)
			write(t, conn, frames[f.Name])
			switch f.Expect {
			case "close, no reply", "payload is read and checked, then close, no reply", "close as soon as the header is read":
				wantClosed(t, conn)
			case "accepted, normal reply (reply says version 1)":
				if a := readReply(t, conn); a.Code != wire.AgentSuccess || !bytes.HasSuffix(a.Payload, []byte("hello")) {
					t.Errorf("%+v", a)
				}
			case "server keeps reading payload":
				if _, err := conn.Write(make([]byte, wire.MaxPayload-1)); err != nil {
					t.Fatal(err)
				}
				if err := conn.SetReadDeadline(time.Now().Add(50 * time.Millisecond)); err != nil {
					t.Fatal(err)
				}
				if n, err := conn.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
					t.Errorf("%d bytes, %v", n, err)
				}
			default:
				t.Errorf("the file says %q, which this test does not know", f.Expect)
			}
		})
	}
	if tested != 8 {
		t.Errorf("%d edge frames tested, want 8", tested)
	}
}

// TestReplayByAnotherClient has a client that shares no code with the server.
func TestReplayByAnotherClient(t *testing.T) {
	python, err := exec.LookPath("python3")
	if err != nil {
		if os.Getenv("CI") == "true" {
			t.Fatal(err)
		}
		t.Skip("NOT TESTED: python3 is not installed, so no foreign client replayed the golden frames")
	}
	serve := func(ops PlainOps) (string, error) {
		_, address := startServer(t, ServerConfig{Agent: ops})
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		out, err := exec.CommandContext(ctx, python, "testdata/replay_frames.py", address).CombinedOutput()
		return string(out), err
	}
	if out, err := serve(new(sections)); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
	// The client must be able to tell a wrong server.
	if out, err := serve(&sections{err: api.ErrNoLeader}); err == nil || !strings.Contains(out, "agent_update_request: code is 1, want 0") {
		t.Errorf("a server that refuses everything passed: %v\n%s", err, out)
	}
}

func TestManyFramesOnOneConnection(t *testing.T) {
	_, frames := loadGolden(t)
	_, address := startServer(t, ServerConfig{Agent: new(sections)})
	conn := dialTo(t, address)
	var all []byte
	for range 50 {
		all = append(all, frames["agent_update_request"]...)
		all = append(all, frames["agent_query_request"]...)
	}
	write(t, conn, append(all, frames["bad_checksum"]...))
	for range 50 {
		if a := readReply(t, conn); a.Code != wire.AgentSuccess || string(a.Cmd) != wire.CmdUpdate {
			t.Fatalf("%+v", a)
		}
		if a := readReply(t, conn); a.Code != wire.AgentSuccess || string(a.Cmd) != wire.CmdQuery {
			t.Fatalf("%+v", a)
		}
	}
	wantClosed(t, conn)

	// A client that ends its side after the request still gets the reply.
	half := dialTo(t, address)
	write(t, half, frames["agent_query_request"])
	if err := half.(*net.TCPConn).CloseWrite(); err != nil {
		t.Fatal(err)
	}
	if a := readReply(t, half); a.Code != wire.AgentSuccess {
		t.Errorf("%+v", a)
	}
	wantClosed(t, half)

	// Op 0 and others do not mix on a connection.
	mixed := dialTo(t, address)
	write(t, mixed, append(bytes.Clone(frames["agent_query_request"]), frames["traffic_proxy_request_github"]...))
	readReply(t, mixed)
	wantClosed(t, mixed)
}

func op0Frame(t testing.TB, cmd string, payload []byte) []byte {
	t.Helper()
	q := wire.AgentRequest{Cmd: []byte(cmd), Payload: payload}
	frame, err := wire.AppendFrame(nil, wire.OpAgent, wire.RandomMask(), q.Append(nil))
	if err != nil {
		t.Fatal(err)
	}
	return frame
}

func TestPlainErrors(t *testing.T) {
	ops := new(sections)
	_, address := startServer(t, ServerConfig{Agent: ops})
	update := wire.UpdateRequest{ID: []byte("i"), Section: []byte("s"), Data: []byte("d")}
	for _, test := range []struct {
		name          string
		err           error
		update, query string // the msgs
	}{
		{"no leader", api.Errorf(api.NoLeader, "no keeper leads since 3 s"), "no leader", "no leader"},
		{"outcome unknown", errors.Join(api.ErrOutcomeUnknown, io.EOF), "outcome unknown", "outcome unknown"},
		{"time is over", context.DeadlineExceeded, "outcome unknown", "context deadline exceeded"},
		{"code without words", api.ErrBusy, "busy, try again later", "busy, try again later"},
		{"other", errors.New("disk on fire"), "disk on fire", "disk on fire"},
		{"long", errors.New(strings.Repeat("x", 5000)), strings.Repeat("x", maxOp0Msg), strings.Repeat("x", maxOp0Msg)},
	} {
		t.Run(test.name, func(t *testing.T) {
			ops.err = test.err
			conn := dialTo(t, address)
			write(t, conn, op0Frame(t, wire.CmdUpdate, update.Append(nil)))
			if a := readReply(t, conn); a.Code != wire.AgentFailed || string(a.Msg) != test.update || len(a.Payload) != 0 {
				t.Errorf("update: code %d, msg %q, payload %x", a.Code, a.Msg, a.Payload)
			}
			keys := wire.QueryRequest{ID: update.ID, Section: update.Section}
			write(t, conn, op0Frame(t, wire.CmdQuery, keys.Append(nil)))
			if a := readReply(t, conn); a.Code != wire.AgentFailed || string(a.Msg) != test.query || !bytes.Equal(a.Payload, make([]byte, 12)) {
				t.Errorf("query: code %d, msg %q, payload %x", a.Code, a.Msg, a.Payload)
			}
		})
	}
}

func TestPlainEdges(t *testing.T) {
	ops := &sections{stored: map[[2]string]section{{"", ""}: {7, make([]byte, wire.MaxPayload-31)}, {"fits", ""}: {7, make([]byte, wire.MaxPayload-33)}}}
	_, address := startServer(t, ServerConfig{Agent: ops})
	for _, bad := range [][]byte{
		op0Frame(t, "Query", new(wire.QueryRequest).Append(nil)), // the match is exact
		op0Frame(t, "", nil),
		op0Frame(t, wire.CmdUpdate, new(wire.QueryRequest).Append(nil)), // no data
		op0Frame(t, wire.CmdQuery, nil),
	} {
		conn := dialTo(t, address)
		write(t, conn, bad)
		wantClosed(t, conn)
	}
	conn := dialTo(t, address)
	write(t, conn, op0Frame(t, wire.CmdQuery, new(wire.QueryRequest).Append(nil)))
	if a := readReply(t, conn); a.Code != wire.AgentFailed || !strings.Contains(string(a.Msg), "too large") || len(a.Payload) != 12 {
		t.Errorf("data that fits no frame: code %d, msg %q, payload of %d", a.Code, a.Msg, len(a.Payload))
	}
	keys := wire.QueryRequest{ID: []byte("fits")}
	write(t, conn, op0Frame(t, wire.CmdQuery, append(keys.Append(nil), "ignored"...)))
	if a := readReply(t, conn); a.Code != wire.AgentSuccess || len(a.Payload) != 12+wire.MaxPayload-33 {
		t.Errorf("the largest data: code %d, msg %q, payload of %d", a.Code, a.Msg, len(a.Payload))
	}
}

func TestFrameMustComeInTime(t *testing.T) {
	_, frames := loadGolden(t)
	_, address := startServer(t, ServerConfig{Agent: new(sections), FrameTimeout: 60 * time.Millisecond})
	full := frames["agent_query_request"]
	for _, n := range []int{0, 5, wire.HeaderSize, len(full) - 1} {
		begin := time.Now() // the server counts from its accept
		conn := dialTo(t, address)
		write(t, conn, full[:n])
		wantClosed(t, conn)
		if took := time.Since(begin); took < 30*time.Millisecond {
			t.Errorf("%d bytes: closed after %v", n, took)
		}
	}
	// The limit is absolute: bytes that trickle in do not move it.
	conn := dialTo(t, address)
	begin := time.Now()
	for _, b := range full {
		if _, err := conn.Write([]byte{b}); err != nil {
			break
		}
		time.Sleep(10 * time.Millisecond)
	}
	wantClosed(t, conn)
	if took := time.Since(begin); took > 5*time.Second {
		t.Errorf("closed after %v", took)
	}
}

func TestTraffic(t *testing.T) {
	_, frames := loadGolden(t)
	seen := make(chan string, 1)
	handler := func(_ context.Context, conn net.Conn, req wire.TrafficRequest) {
		seen <- string(req.Service) + "/" + string(req.Field) + "/" + string(req.Token)
		inner, unread := Unwrap(conn)
		if _, ok := inner.(*net.TCPConn); !ok {
			t.Errorf("%T within", inner)
		}
		rest, err := io.ReadAll(inner)
		if err != nil {
			t.Error(err)
		}
		if _, err := inner.Write(append(unread, rest...)); err != nil {
			t.Error(err)
		}
	}
	_, address := startServer(t, ServerConfig{Traffic: handler, FrameTimeout: time.Second})
	conn := dialTo(t, address)
	write(t, conn, append(bytes.Clone(frames["traffic_proxy_request_github"]), "same segment "...))
	write(t, conn, []byte("next one"))
	if err := conn.(*net.TCPConn).CloseWrite(); err != nil {
		t.Fatal(err)
	}
	if got, err := io.ReadAll(conn); err != nil || string(got) != "same segment next one" {
		t.Errorf("%q, %v", got, err)
	}
	if s := <-seen; s != "test_http/github/test_http_token" {
		t.Error(s)
	}
	bad := wire.TrafficRequest{Operation: 1}
	frame, err := wire.AppendFrame(nil, wire.OpTraffic, wire.RandomMask(), bad.Append(nil))
	if err != nil {
		t.Fatal(err)
	}
	for _, b := range [][]byte{frame, frames["raw_five_bytes_tail_mask_op1"], frames["agent_query_request"]} {
		conn := dialTo(t, address)
		write(t, conn, b)
		wantClosed(t, conn)
	}
	_, none := startServer(t, ServerConfig{Agent: new(sections)})
	conn = dialTo(t, none)
	write(t, conn, frames["traffic_proxy_request_github"])
	wantClosed(t, conn)
}

// TestConnectionCap: those that have sent a frame stay, those that have not make room.
func TestConnectionCap(t *testing.T) {
	_, frames := loadGolden(t)
	query := frames["agent_query_request"]
	s, address := startServer(t, ServerConfig{Agent: new(sections), MaxConns: 3, Patience: 1})
	served := func() net.Conn {
		t.Helper()
		conn := dialTo(t, address)
		write(t, conn, query)
		readReply(t, conn)
		return conn
	}
	first := served()
	var begun []net.Conn
	for i := range 4 { // two more than there is room for
		begun = append(begun, dialTo(t, address))
		write(t, begun[i], query[:2+i])
		eventually(t, "it is accepted", func() bool { return s.Counters.Accepted.Load() == int64(i+2) })
	}
	wantClosed(t, begun[0])
	wantClosed(t, begun[1])
	second := served()
	wantClosed(t, begun[2])
	write(t, begun[3], query[5:])
	readReply(t, begun[3])
	wantClosed(t, dialTo(t, address))
	if n := s.Counters.Refused.Load(); n != 4 {
		t.Errorf("%d refused, want 4", n)
	}
	first.Close()
	eventually(t, "one is over", func() bool { return s.Counters.Open.Load() == 2 })
	served()
	write(t, second, query)
	readReply(t, second)
}
