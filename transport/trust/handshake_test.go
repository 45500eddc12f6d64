package trust

import (
	"context"
	"crypto/tls"
	"net"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/transport/api"
)

var (
	aKeeper   = api.Identity{Role: api.RoleKeeper, Name: "k1"}
	aProxy    = api.Identity{Role: api.RoleProxy, Name: "p1", Cluster: "shop"}
	anAgent   = api.Identity{Role: api.RoleAgent, Name: "db1", Datasource: "[::1]:3306"}
	theAdmin  = api.Identity{Role: api.RoleOperator, Name: "ann"}
	yesterday = time.Now().Add(-24 * time.Hour)
)

// got fails the test unless a call succeeds: got(call())(t).
func got[T any](value T, err error) func(testing.TB) T {
	return func(t testing.TB) T {
		t.Helper()
		succeeds(t, err)
		return value
	}
}

func succeeds(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func refused(t testing.TB, err error, want api.Code, text string) {
	t.Helper()
	if code, msg := api.CodeOf(err); code != want || !strings.Contains(msg, text) {
		t.Errorf("code %d (%s), want %d with %q", code, msg, want, text)
	}
}

// meet serves one handshake of call, and returns how the server judges the caller.
func meet(t testing.TB, server *Holder, call func(context.Context, net.Conn) error) (caller api.Identity, served, called error) {
	t.Helper()
	l := got(net.Listen("tcp", "127.0.0.1:0"))(t)
	defer l.Close()
	near := got(net.Dial("tcp", l.Addr().String()))(t)
	defer near.Close()
	far := tls.Server(got(l.Accept())(t), server.ServerTLS())
	defer far.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	result := make(chan error, 1)
	go func() { result <- call(ctx, near) }()
	if served = far.HandshakeContext(ctx); served == nil {
		caller, served = server.Peer(new(far.ConnectionState()))
	}
	return caller, served, <-result
}

func calls(h *Holder, roles ...string) func(context.Context, net.Conn) error {
	return func(ctx context.Context, conn net.Conn) error {
		_, _, err := h.Client(ctx, conn, roles...)
		return err
	}
}

func pins(j *Join) func(context.Context, net.Conn) error {
	return func(ctx context.Context, conn net.Conn) error {
		_, err := New().Pinned(ctx, conn, j)
		return err
	}
}

func linked(t testing.TB, client, server *Holder) {
	t.Helper()
	if _, served, called := meet(t, server, calls(client)); served != nil || called != nil {
		t.Fatalf("the server: %v; the caller: %v", served, called)
	}
}

// shown is what a peer sees of a holder.
func shown(t testing.TB, h *Holder) *tls.ConnectionState {
	t.Helper()
	return &tls.ConnectionState{PeerCertificates: got(parseChain(h.Certificate().Certificate))(t)}
}

func amend(t testing.TB, h *Holder, change func(*api.Roster)) {
	t.Helper()
	r := h.Roster()
	r.Version++
	change(&r)
	succeeds(t, h.SetRoster(r))
}

func TestAHandshakeProvesTheWholeIdentity(t *testing.T) {
	ca := got(NewAuthority("shop"))(t)
	keeper := got(ca.Issue(aKeeper))(t)
	for _, want := range []api.Identity{
		aProxy, anAgent, {Role: api.RoleProxy, Name: "p", Node: true},
		{Role: api.RoleClient, Name: "a/b?cluster=c#ü %", Prefixes: []string{"x&node=true", "\x00\xff"}},
	} {
		want.Key = "a caller's claim, which Sign ignores"
		h := got(ca.Issue(want))(t)
		want.Fleet, want.Key = "shop", digest(h.Certificate().Leaf.RawSubjectPublicKeyInfo)
		if id, served, called := meet(t, keeper, calls(h, api.RoleKeeper)); served != nil || called != nil || !reflect.DeepEqual(id, want) {
			t.Errorf("%+v, %v, %v; want %+v", id, served, called, want)
		}
	}
	_, err := ca.Issue(api.Identity{Role: "root", Name: "x"})
	refused(t, err, api.BadRequest, "role")
}

func TestRefusedHandshakes(t *testing.T) {
	ca := got(NewAuthority("shop"))(t)
	keeper, proxy := got(ca.Issue(aKeeper))(t), got(ca.Issue(aProxy))(t)
	for fleet, text := range map[string]string{"other": "of the fleet other", "shop": "no trusted CA"} {
		stranger := got(got(NewAuthority(fleet))(t).Issue(aKeeper))(t)
		_, _, err := meet(t, stranger, calls(proxy))
		refused(t, err, api.ForeignIdentity, text)
		_, err = keeper.Peer(shown(t, stranger))
		refused(t, err, api.ForeignIdentity, text)
		_, _, err = meet(t, stranger, pins(NewToken(ca.Hash(), api.RoleProxy)))
		refused(t, err, api.ForeignIdentity, "zeroctl trust token")

		// Public certificates of the fleet beside a stranger's key prove nothing.
		mixed := shown(t, stranger)
		mixed.PeerCertificates = append(mixed.PeerCertificates, shown(t, keeper).PeerCertificates...)
		_, err = proxy.Peer(mixed)
		refused(t, err, api.ForeignIdentity, text)
		_, err = Under(mixed, ca.Hash())
		refused(t, err, api.ForeignIdentity, "no trusted CA")
	}

	node := got(ca.Issue(api.Identity{Role: api.RoleNode, Name: "n1"}))(t)
	for _, call := range []func(context.Context, net.Conn) error{calls(proxy, api.RoleKeeper), pins(NewToken(ca.Hash(), api.RoleProxy))} {
		_, _, err := meet(t, node, call)
		refused(t, err, api.Forbidden, "node n1")
	}

	_, served, called := meet(t, keeper, pins(NewToken(ca.Hash(), api.RoleProxy)))
	succeeds(t, called)
	refused(t, served, api.Unauthenticated, "no certificate")
	_, err := keeper.Peer(nil)
	refused(t, err, api.PlainRefused, "join file")
	_, err = (*Holder)(nil).Peer(shown(t, proxy))
	refused(t, err, api.ForeignIdentity, "no identity")
}

func TestARevocationReachesLinksAndSessions(t *testing.T) {
	ca := got(NewAuthority(""))(t)
	keeper, proxy := got(ca.Issue(aKeeper))(t), got(ca.Issue(aProxy))(t)
	if !keeper.ServerTLS().SessionTicketsDisabled {
		t.Error("a session can be resumed")
	}
	id, _, _ := meet(t, keeper, calls(proxy))
	succeeds(t, keeper.Check(id))
	older, changed := keeper.Roster(), keeper.Changed()
	amend(t, keeper, func(r *api.Roster) { r.Revoked = []string{id.Key} })
	<-changed
	succeeds(t, keeper.SetRoster(older))
	refused(t, keeper.Check(id), api.Revoked, "proxy p1")
	_, err, _ := meet(t, keeper, calls(proxy))
	refused(t, err, api.Revoked, "proxy p1")
}

func TestOnlyAKeeperChecksAnOperatorsDate(t *testing.T) {
	ca := got(NewAuthority(""))(t)
	keeper, proxy := got(ca.Issue(aKeeper))(t), got(ca.Issue(aProxy))(t)
	dated := func(id api.Identity) *Holder {
		h := New()
		key, _, err := ParseRequest(got(h.Request())(t))
		succeeds(t, err)
		succeeds(t, h.Install(got(ca.SignUntil(id, key, yesterday))(t), ca.Roster(api.TrustClosed)))
		return h
	}
	agent, operator := dated(anAgent), dated(theAdmin)
	linked(t, agent, keeper)
	linked(t, operator, proxy)
	_, err, _ := meet(t, keeper, calls(operator))
	refused(t, err, api.IdentityExpired, "zerokeeper trust operator")
	if !agent.Expires().IsZero() || operator.Expires().Unix() != yesterday.Unix() {
		t.Errorf("the agent expires at %v, and the operator at %v", agent.Expires(), operator.Expires())
	}
}

func BenchmarkHandshake(b *testing.B) {
	ca := got(NewAuthority(""))(b)
	keeper, proxy := got(ca.Issue(aKeeper))(b), got(ca.Issue(aProxy))(b)
	for b.Loop() {
		linked(b, proxy, keeper)
	}
}
