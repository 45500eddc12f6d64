package scope_test

import (
	"crypto/tls"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/cluster/keeper/internal/keepertest"
	"github.com/zerokeeper/zero/cluster/keeper/internal/scope"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/trust"
	"github.com/zerokeeper/zero/transport/wire"
)

// op0 is a connection of op 0.
type op0 struct {
	net.Conn
	t *testing.T
}

// update sends an update of each id in one write. want has a part of each refusal's text, or "" for a success.
func (c op0) update(ids, want []string) {
	c.t.Helper()
	var frames []byte
	for _, id := range ids {
		update := wire.UpdateRequest{ID: []byte(id), Section: []byte("s"), Data: []byte("d")}
		request := wire.AgentRequest{Cmd: []byte(wire.CmdUpdate), Payload: update.Append(nil)}
		var err error
		frames, err = wire.AppendFrame(frames, wire.OpAgent, wire.RandomMask(), request.Append(nil))
		must(c.t, err)
	}
	must(c.t, c.SetDeadline(time.Now().Add(time.Minute)))
	_, err := c.Write(frames)
	must(c.t, err)
	for i, id := range ids {
		_, payload, err := wire.ReadFrame(c, nil)
		must(c.t, err)
		answer, err := wire.DecodeAgentResponse(payload)
		must(c.t, err)
		if (answer.Code == wire.AgentFailed) != (want[i] != "") || !strings.Contains(string(answer.Msg), want[i]) {
			c.t.Errorf("an update of %q: code %d, %q; want %q", id, answer.Code, answer.Msg, want[i])
		}
	}
}

func (c op0) put(id, want string) {
	c.t.Helper()
	c.update([]string{id}, []string{want})
}

// The ports stand before a follower, which forwards as a keeper: what they refuse must not reach the leader.
func TestOp0FollowsTheRoster(t *testing.T) {
	t.Parallel()
	simnet.RealTime(t, "sockets that epoll can watch")
	r := newRig(t, 3)
	var noted atomic.Int64
	judge := scope.NewOp0(&feature.Env{Trust: r.holder, Log: hclog.NewNullLogger(), NotePlain: func(string, net.Addr, string) { noted.Add(1) }})
	follower := r.Members[(slices.Index(r.Members, r.Leader())+1)%3]
	cfg := transport.ServerConfig{Agent: follower.Keeper.Sections(), Permit: judge.Permit}
	server, plainPort := r.serve(nil, cfg)
	_, securePort := r.serve(r.holder.ServerTLS(), cfg)
	opened := func(conn net.Conn, err error) op0 {
		must(t, err)
		t.Cleanup(func() { conn.Close() })
		return op0{conn, t}
	}
	as := func(h *trust.Holder) op0 { return opened(tls.Dial("tcp", securePort, h.ClientTLS(api.RoleKeeper))) }
	change := func(f func(*api.Roster)) {
		roster := r.holder.Roster()
		roster.Version++
		f(&roster)
		must(t, r.holder.SetRoster(roster))
	}

	change(func(roster *api.Roster) { roster.Mode = api.TrustMixed })
	plain := opened(simnet.Dial(t.Context(), plainPort))
	keepertest.Eventually(t, "the connection is polled", func() bool {
		plain.put("any", "")
		return server.Counters.Polled.Load() == 1
	})
	served := noted.Load()
	change(func(roster *api.Roster) { roster.Mode = api.TrustClosed })
	plain.put("refused/polled", "the fleet is closed")
	plain.put("refused/single", "trust allow")
	if served == 0 || noted.Load() != served {
		t.Errorf("%d served frames were noted, and %d refused ones", served, noted.Load()-served)
	}
	change(func(roster *api.Roster) {
		roster.Plain.Sections = []api.PlainSections{{From: "127.0.0.0/8", Prefixes: []string{"host-"}}, {From: "192.0.2.0/24"}}
	})
	plain.update([]string{"host-1", "refused/pipelined", "host-2"}, []string{"", "the fleet is closed", ""})

	shop := r.issue(api.Identity{Role: api.RoleClient, Name: "shop", Prefixes: []string{"shop/"}})
	client := as(shop)
	client.update([]string{"shop/1", "refused/prefix"}, []string{"", "may use only ids"})
	as(r.issue(api.Identity{Role: api.RoleNode, Name: "n"})).put("relayed", "")
	as(r.issue(api.Identity{Role: api.RoleAgent, Name: "a", Datasource: "a:1"})).put("refused/agent", "may not send")
	as(r.issue(api.Identity{Role: api.RoleViewer, Name: "v"})).put("refused/viewer", "may not send")
	anonymous := shop.ClientTLS(api.RoleKeeper)
	anonymous.Certificates, anonymous.GetClientCertificate = nil, nil
	opened(tls.Dial("tcp", securePort, anonymous)).put("refused/anonymous", "no certificate")
	id, _ := shop.Identity()
	change(func(roster *api.Roster) { roster.Revoked = []string{id.Key} })
	client.put("shop/revoked", "is revoked")

	change(func(roster *api.Roster) { roster.Mode = api.TrustMixed })
	plain.put("reopened", "")
	var stored []string
	for s := range r.State().SectionsOf("", nil) {
		stored = append(stored, s.ID)
	}
	if got := fmt.Sprint(stored); got != "[any host-1 host-2 relayed reopened shop/1]" {
		t.Errorf("the leader has stored %s", got)
	}
}
