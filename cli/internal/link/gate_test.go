package link

import (
	"crypto/tls"
	"sync"
	"testing"
	"time"

	"github.com/zerokeeper/zero/transport"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/trust"
	"github.com/zerokeeper/zero/transport/wire"
)

func TestRefusalsReachTheCallerAndTheLog(t *testing.T) {
	t.Parallel()
	k := newKeeper(t, api.TrustClosed)
	revoked := k.as(api.RoleOperator, "gone")
	k.revoke(t, revoked.Trust)
	for name, test := range map[string]struct {
		caller Network
		hello  api.HelloRequest
		code   api.Code
		text   string
	}{
		"plain":        {Network{}, ann, api.PlainRefused, "this fleet is closed"},
		"revoked":      {revoked, api.HelloRequest{Role: api.RoleOperator, ID: "gone"}, api.Revoked, "gone is revoked"},
		"another role": {k.as(api.RoleProxy, "p1"), api.HelloRequest{Role: api.RoleOperator, ID: "p1"}, api.Forbidden, "cannot claim the role"},
		"another name": {k.as(api.RoleProxy, "p2"), p1, api.Forbidden, "is for the name"},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := ask(t, test.caller, test.hello, k.address, named) // one keeper is down
			wantCode(t, err, test.code, test.text)
			k.log.await(t, test.text)
		})
	}
	if got, err := ask(t, k.as(api.RoleProxy, "p1"), p1, k.address); got != "p1" {
		t.Errorf("a fitting certificate: %q, %v", got, err)
	}
}

func TestStrangersOnlyEnrol(t *testing.T) {
	t.Parallel()
	k, other := newKeeper(t, api.TrustMixed), newKeeper(t, api.TrustMixed)
	client := func(config *tls.Config) *transport.Client {
		config.VerifyConnection, config.InsecureSkipVerify = nil, true // so that the keeper is the one that refuses
		c := must(transport.NewClient(transport.ClientConfig{Endpoints: []string{k.address}, Hello: ann, TLS: config, DialTimeout: time.Minute}))
		t.Cleanup(func() { c.Close() })
		return c
	}
	_, err := who(t.Context(), client(new(tls.Config)))
	wantCode(t, err, api.Unauthenticated, "needs a certificate")
	_, err = who(t.Context(), client(other.as(api.RoleOperator, "ann").Trust.ClientTLS()))
	wantCode(t, err, api.ForeignIdentity, "check the address")
	k.log.await(t, "is of the fleet")
	_, err = client(new(tls.Config)).Stream(t.Context(), k.address, wire.ConnectionCommand, nil)
	wantCode(t, err, api.Unauthenticated, "no certificate")
}

func TestFalseKeepers(t *testing.T) {
	t.Parallel()
	k := newKeeper(t, api.TrustMixed)
	agent := must(k.ca.Issue(api.Identity{Role: api.RoleAgent, Name: "a", Datasource: "a:1"}))
	for name, test := range map[string]struct {
		keeper *fakeKeeper
		code   api.Code
		text   string
	}{
		"of another fleet": {newKeeper(t, api.TrustOpen), api.ForeignIdentity, "check the address"},
		"an agent":         {startKeeper(t, k.ca, agent), api.Forbidden, "check the address"},
		"that is plain":    {startKeeper(t, k.ca, trust.New()), api.PlainRefused, "does not fall back"},
	} {
		t.Run(name, func(t *testing.T) {
			caller := k.as(api.RoleOperator, "ann")
			_, err := ask(t, caller, ann, test.keeper.address)
			wantCode(t, err, test.code, test.text)
			for range 4 { // a client begins at a random endpoint
				if got, err := ask(t, caller, ann, test.keeper.address, k.address); got != "ann" {
					t.Errorf("beside a true keeper: %q, %v", got, err)
				}
			}
		})
	}
}

func TestARosterEndsOpenConnections(t *testing.T) {
	t.Parallel()
	k := newKeeper(t, api.TrustMixed)
	var log journal
	proved := k.as(api.RoleProxy, "p1")
	plain, secured := linked(t, Network{}, k, nil), linked(t, proved, k, log.logger())
	connection := func(c *transport.Client) (inv *wire.Invoker) {
		eventually(t, "a link", func() bool { inv = c.CommandConnection(); return inv != nil })
		return inv
	}
	for range 2 {
		open := connection(plain)
		k.change(t, func(r *api.Roster) { r.Mode = api.TrustClosed })
		<-open.Done()
		eventually(t, "the end of the link", func() bool { return plain.CommandConnection() != open })
		k.change(t, func(r *api.Roster) { r.Mode = api.TrustMixed })
	}
	open := connection(secured)
	k.revoke(t, proved.Trust)
	<-open.Done()
	log.await(t, "p1 is revoked")

	// A caller also leaves a keeper that its own roster revokes.
	proved = k.as(api.RoleProxy, "p1")
	open = connection(linked(t, proved, k, nil))
	(&fakeKeeper{Network: proved}).revoke(t, k.Trust)
	<-open.Done()
}

func TestRaftConnections(t *testing.T) {
	t.Parallel()
	k := newKeeper(t, api.TrustOpen)
	connect := func(from Network) (dialled, accepted *raftConn) {
		conn := must(from.DialRaft(t.Context(), k.address))
		must(conn.Write([]byte(transport.PrefixRaft)))
		accepted = must(k.raft.Accept()).(*raftConn)
		t.Cleanup(func() { conn.Close(); accepted.Close() })
		must(accepted.Read(make([]byte, len(transport.PrefixRaft))))
		return conn.(*raftConn), accepted
	}
	ended := func(c *raftConn) {
		if _, err := c.Read(make([]byte, 1)); err == nil {
			t.Error("a forbidden connection is still open")
		}
	}
	_, accepted := connect(k.as(api.RoleProxy, "p1"))
	_, err := accepted.Keeper()
	wantCode(t, err, api.Forbidden, "no keeper")

	k2 := k.as(api.RoleKeeper, "k2")
	secured, accepted := connect(k2)
	if name, err := accepted.Keeper(); name != "k2" || err != nil || secured.Outdated() {
		t.Errorf("a keeper: %q, %v", name, err)
	}
	k.revoke(t, k2.Trust)
	ended(secured)

	plain, accepted := connect(Network{})
	if name, err := accepted.Keeper(); name != "" || err != nil {
		t.Errorf("plain in an open fleet: %q, %v", name, err)
	}
	k.change(t, func(r *api.Roster) { r.Mode = api.TrustMixed })
	_, accepted = connect(Network{})
	_, err = accepted.Keeper()
	wantCode(t, err, api.PlainRefused, "only TLS")
	_, err = ask(t, Network{}, api.HelloRequest{Role: api.RoleKeeper, ID: "k4"}, k.address)
	wantCode(t, err, api.PlainRefused, "trust token keeper")
	ended(plain)
}

// More callers than the port has turns for come from one address at once.
func TestACrowdFromOneAddressGetsIn(t *testing.T) {
	t.Parallel()
	k := newKeeper(t, api.TrustClosed)
	caller := k.as(api.RoleOperator, "ann")
	for range 40 { // these begin a handshake and stall
		conn := must(caller.Dial(t.Context(), k.address))
		defer conn.Close()
		must(conn.Write([]byte{0x16}))
	}
	var crowd sync.WaitGroup
	for range 100 {
		crowd.Go(func() {
			if got, err := ask(t, caller, ann, k.address); got != "ann" {
				t.Errorf("%q, %v", got, err)
			}
		})
	}
	crowd.Wait()
}
