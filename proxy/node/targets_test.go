package node

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/stream"
	"github.com/zerokeeper/zero/transport/tunnel"
	"github.com/zerokeeper/zero/transport/wire"
)

// The rig's other targets do not name listeners, as older clients do not.
func TestATargetsConnectionsCarryTheListenersTerminalID(t *testing.T) {
	r := newRig(t)
	a, b := r.node("a"), r.node("b")
	target := &terminal{rig: r, id: r.register(b), address: b.cfg.Address}
	var lastTerminal atomic.Value // of the connection that has carried the last stream
	supply := func(d tunnel.Demand) error {
		hello := tunnel.Hello{Type: wire.ConnectionTarget, TerminalID: d.TerminalID, ClientID: target.id.ClientID, ConnectionID: target.ConnectionID}
		conn, err := stream.Dial(t.Context(), target.address, tunnel.TLS(), hello.Encode(), target.Key)
		if err == nil {
			r.wg.Go(func() {
				target.server.Serve(t.Context(), conn, func(s *stream.Stream, header, first []byte) {
					lastTerminal.Store(hello.TerminalID)
					target.deliver(s, header, first)
				})
			})
		}
		return err
	}
	var err error
	ignore := func(context.Context, *wire.Request) (*wire.Response, error) { return nil, nil }
	handlers := wire.Handlers{tunnel.TargetOut: on(supply), tunnel.Changed: ignore}
	target.inv, _, err = tunnel.Dial(t.Context(), target.address, tunnel.TLS(), wire.Config{Handler: handlers.Serve})
	r.must(err)
	r.wg.Go(func() { target.inv.Serve(t.Context()) })
	login := tunnel.LoginRequest{ClientID: target.id.ClientID, Token: target.id.Token, NamesListeners: true}
	r.must(target.call(tunnel.Login, tunnel.Terminal(login.ClientID), login, &target.LoginAnswer))
	r.must(target.call(tunnel.TransferList, nil, struct{}{}, nil))

	echo := r.echo()
	var listeners []*terminal
	for i := range maxWarmSources + 1 {
		listeners = append(listeners, r.join([]testNode{a, b}[i%2]))
		r.transfer(api.TransferSpec{ID: fmt.Sprint(i), Kind: api.TransferTCP, ListenClientID: listeners[i].id.ClientID, TargetAddr: echo}, target)
		for j, listener := range listeners {
			r.finish(listener.open(fmt.Sprint(j), "", false))
			if lastTerminal.Load() != listener.id.ClientID {
				t.Fatalf("a stream of %s took a connection of %v", listener.id.ClientID, lastTerminal.Load())
			}
		}
	}
	r.commit(func() { clear(r.rows.Transfers) })
	pools := b.logins.get(login.ClientID, target.ConnectionID).pools
	r.must(target.call(tunnel.TransferList, nil, struct{}{}, nil))
	r.until("the listeners' pools are gone", func() bool {
		r.must(target.call(tunnel.TransferList, nil, struct{}{}, nil))
		pools.mu.Lock()
		defer pools.mu.Unlock()
		return len(pools.byListener) == 0
	})
}
