package ctl

import (
	"context"
	"encoding/json"
	"errors"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/zerokeeper/zero/cli/ctl/internal/connection"
	"github.com/zerokeeper/zero/cli/ctl/internal/exit"
	"github.com/zerokeeper/zero/transport"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

// peer is a real server on loopback that answers with one handler.
type peer struct {
	address string
	mu      sync.Mutex
	seen    []wire.Request
	hello   wire.Principal
	cluster string
}

func newPeer(t *testing.T, answer func(p *peer, req *wire.Request) (any, error)) *peer {
	t.Helper()
	p := &peer{}
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	p.address = ln.Addr().String()
	server, err := transport.NewServer(transport.ServerConfig{
		Hello: func(_ context.Context, caller wire.Principal, _ *wire.Request) (wire.Principal, *wire.Response, error) {
			p.mu.Lock()
			defer p.mu.Unlock()
			p.hello = caller
			data, err := json.Marshal(api.HelloAnswer{Version: api.ProtocolVersion, MemberID: p.address, ClusterID: p.cluster})
			return caller, &wire.Response{Data: data}, err
		},
		Invoker: wire.Config{Handler: func(_ context.Context, req *wire.Request) (*wire.Response, error) {
			p.mu.Lock()
			p.seen = append(p.seen, *req)
			p.mu.Unlock()
			body, err := answer(p, req)
			if err != nil {
				return nil, err
			}
			data, err := json.Marshal(body)
			return &wire.Response{Data: data}, err
		}},
	})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var served sync.WaitGroup
	served.Go(func() { server.Serve(ctx, ln) })
	t.Cleanup(func() {
		cancel()
		ln.Close()
		done, stop := context.WithTimeout(context.Background(), time.Millisecond)
		defer stop()
		server.Shutdown(done)
		served.Wait()
	})
	return p
}

func (p *peer) requests() []wire.Request {
	p.mu.Lock()
	defer p.mu.Unlock()
	return append([]wire.Request(nil), p.seen...)
}

// connectReal is the client that zeroctl really uses.
func connectReal(t *testing.T, c Connection) *ClientKeepers {
	t.Helper()
	k, err := NewClientKeepers(c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { k.Close() })
	return k
}

// TestClientKeepers follows a redirect, sends a write with its place in a
// session, and gives errors back with their codes.
func TestClientKeepers(t *testing.T) {
	leader := newPeer(t, func(_ *peer, req *wire.Request) (any, error) {
		switch req.Name {
		case api.SectionGet:
			return api.SectionAnswer{Data: []byte{0, 0xff}, Index: 7}, nil
		case api.SectionPut:
			return struct{}{}, nil
		case api.GroupList:
			return "no object", nil
		}
		return nil, api.Errorf(api.SwitchInProgress, "switch sw-6 is in progress")
	})
	follower := newPeer(t, func(_ *peer, req *wire.Request) (any, error) {
		if req.Name == api.NodeStatus {
			return api.NodeStatusAnswer{Name: "follower"}, nil
		}
		hint, err := json.Marshal(api.LeaderHint{ID: leader.address, Address: leader.address, Term: 3})
		if err != nil {
			return nil, err
		}
		return nil, &api.Error{Code: api.NotLeader, Msg: "ask the leader", Data: string(hint)}
	})
	k := connectReal(t, Connection{Endpoints: []string{follower.address}, Consistency: "leader", MaxAge: 1500 * time.Millisecond})
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()

	var section api.SectionAnswer
	if err := k.Read(ctx, api.SectionGet, api.SectionRequest{ID: []byte("i")}, &section); err != nil || string(section.Data) != "\x00\xff" {
		t.Fatalf("read: %+v, %v", section, err)
	}
	for range 2 {
		if err := k.Write(ctx, api.SectionPut, api.SectionRequest{ID: []byte("i")}, nil); err != nil {
			t.Fatal(err)
		}
	}
	if err := k.Write(ctx, api.SwitchStart, api.SwitchStartRequest{}, nil); exit.Of(err) != ExitRefused {
		t.Errorf("refused: exit %d, %v", exit.Of(err), err)
	}
	if err := k.Read(ctx, api.GroupList, struct{}{}, &api.GroupListAnswer{}); exit.APICode(err) != api.DataRead {
		t.Errorf("an answer that cannot be read: %v", err)
	}
	var status api.NodeStatusAnswer
	if err := k.At(ctx, follower.address, api.NodeStatus, struct{}{}, &status); err != nil || status.Name != "follower" {
		t.Errorf("at: %+v, %v", status, err)
	}

	seen := leader.requests()
	if len(seen) != 5 {
		t.Fatalf("the leader saw %d requests", len(seen))
	}
	if got := seen[0].Meta.Get(api.MetaConsistency); got != "leader" {
		t.Errorf("consistency %q", got)
	}
	if got := seen[0].Meta.Get(api.MetaMaxAge); got != "1500" {
		t.Errorf("an age of %q ms at most", got)
	}
	first, second := seen[1].Meta, seen[2].Meta
	if first.Get(api.MetaSession) == "" || first.Get(api.MetaSession) != second.Get(api.MetaSession) || first.Get(api.MetaSeq) != "1" || second.Get(api.MetaSeq) != "2" {
		t.Errorf("writes without their place: %v, %v", first, second)
	}
	if leader.hello.Role != api.RoleOperator || !strings.Contains(leader.hello.ID, "@") {
		t.Errorf("the caller is %+v", leader.hello)
	}
}

func TestClientKeepersWithoutKeepers(t *testing.T) {
	closed, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	address := closed.Addr().String()
	closed.Close()
	k := connectReal(t, Connection{Endpoints: []string{address}})
	ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
	defer cancel()
	err = k.Read(ctx, api.GroupList, struct{}{}, nil)
	if !errors.Is(err, ErrUnreachable) || exit.Of(err) != ExitUnreachable || exit.APICode(err) != api.NetConnect {
		t.Errorf("exit %d, code %d: %v", exit.Of(err), exit.APICode(err), err)
	}
	if err := k.At(t.Context(), address, api.NodeStatus, struct{}{}, nil); err == nil || connection.NetReason(err) != "connect: connection refused" {
		t.Errorf("at: %v (%s)", err, connection.NetReason(err))
	}
	if _, err := NewClientKeepers(Connection{}); err == nil {
		t.Error("a client without endpoints was made")
	}
}

// TestKeepersOfTwoGroups: which of two groups answers would be chance, so neither is asked.
func TestKeepersOfTwoGroups(t *testing.T) {
	serve := func(cluster string) *peer {
		p := newPeer(t, func(*peer, *wire.Request) (any, error) { return struct{}{}, nil })
		p.mu.Lock()
		defer p.mu.Unlock()
		p.cluster = cluster
		return p
	}
	a, b, other := serve("aa"), serve("aa"), serve("bb")
	mixed := connectReal(t, Connection{Endpoints: []string{a.address, other.address, b.address}})
	for name, err := range map[string]error{
		"read":  mixed.Read(t.Context(), api.SectionGet, struct{}{}, nil),
		"write": mixed.Write(t.Context(), api.SectionPut, struct{}{}, nil),
	} {
		if !errors.Is(err, &api.Error{Code: api.ForeignCluster}) || !strings.Contains(err.Error(), other.address+" of cluster bb") {
			t.Errorf("%s: %v", name, err)
		}
	}
	if n := len(a.requests()) + len(b.requests()) + len(other.requests()); n != 0 {
		t.Errorf("%d requests were sent", n)
	}
	one := connectReal(t, Connection{Endpoints: []string{a.address, b.address}})
	if err := one.Write(t.Context(), api.SectionPut, struct{}{}, nil); err != nil {
		t.Errorf("keepers of one group: %v", err)
	}
}

// The last attempt goes to a dead keeper here, because the survivor names that keeper as the leader.
func TestExitWithoutMajority(t *testing.T) {
	dead, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer dead.Close()
	survivor := newPeer(t, func(*peer, *wire.Request) (any, error) {
		hint, _ := json.Marshal(api.LeaderHint{Address: dead.Addr().String(), Term: 1})
		return nil, &api.Error{Code: api.NotLeader, Data: string(hint)}
	})
	k := connectReal(t, Connection{Endpoints: []string{survivor.address}})
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		conn, err := dead.Accept()
		cancel()
		if err == nil {
			conn.Close()
		}
	}()
	if err := k.Read(ctx, api.MonitorList, struct{}{}, nil); exit.Of(err) != ExitUnreachable || !strings.Contains(exit.Advice(err), "majority") {
		t.Errorf("exit %d: %v. %s", exit.Of(err), err, exit.Advice(err))
	}
}
