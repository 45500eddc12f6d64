package relays

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/check"
	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/tunnel"
	"github.com/zerokeeper/zero/transport/wire"
)

// tryCommand opens a command tunnel that acknowledges every call and never closes by itself.
func (l lab) tryCommand(ctx context.Context, node int) (*wire.Invoker, error) {
	inv, _, err := tunnel.Dial(ctx, l.at(node, fleet.FramePort), tunnel.TLS(), wire.Config{
		Handler: func(context.Context, *wire.Request) (*wire.Response, error) { return &wire.Response{}, nil },
	})
	if err == nil {
		served := make(chan error, 1)
		go func() { served <- inv.Serve(l.Context()) }()
		l.Cleanup(func() { <-served })
	}
	return inv, err
}

func (l lab) command(node int) *wire.Invoker {
	l.Helper()
	inv, err := l.tryCommand(l.Context(), node)
	l.must(err)
	return inv
}

func (l lab) register() (id tunnel.Identity) {
	l.Helper()
	l.must(rpc.Call(l.within(patience), l.command(n1).Call, "/client/Register", nil, tunnel.RegisterRequest{}, &id))
	return id
}

func (l lab) login(ctx context.Context, inv *wire.Invoker, id tunnel.Identity, instance string) (answer tunnel.LoginAnswer, err error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	err = rpc.Call(ctx, inv.Call, tunnel.Login, tunnel.Terminal(id.ClientID),
		tunnel.LoginRequest{ClientID: id.ClientID, Token: id.Token, Instance: instance, Attempt: 1}, &answer)
	return answer, err
}

func (l lab) awaitClose(inv *wire.Invoker) time.Duration {
	l.Helper()
	start := time.Now()
	select {
	case <-inv.Done():
	case <-time.After(patience):
		l.Fatalf("the node at %s has not closed the tunnel", inv.RemoteAddr())
	}
	return time.Since(start)
}

// history records the logins of one client.
type history struct {
	lab
	id     tunnel.Identity
	victim int // the host that suffers a fault
	begin  time.Time
	logins atomic.Int64 // acknowledged

	mu  sync.Mutex
	ops []check.OwnerOp
}

func (l lab) history(victim int) *history {
	return &history{lab: l, id: l.register(), victim: victim, begin: time.Now()}
}

func (h *history) record(start time.Time, op check.OwnerOp) {
	op.Call, op.Return = start.Sub(h.begin), time.Since(h.begin)
	h.mu.Lock()
	defer h.mu.Unlock()
	h.ops = append(h.ops, op)
}

// takeOver logs in as a new process, and returns the function that closes the tunnel.
func (h *history) takeOver(inv *wire.Invoker, node int) (hangUp func(), err error) {
	name, start := rand.Text(), time.Now()
	hangUp = func() {
		h.record(time.Now(), check.OwnerOp{Kind: check.HungUp, Login: name})
		inv.Close()
	}
	answer, err := h.login(h.Context(), inv, h.id, name)
	if err != nil {
		h.record(start, check.OwnerOp{Kind: check.MaybeLoggedIn, Login: name})
		return hangUp, err
	}
	h.logins.Add(1)
	h.record(start, check.OwnerOp{Kind: check.LoggedIn, Login: name, Epoch: answer.Epoch, Fragile: node == h.victim})
	return hangUp, nil
}

func (h *history) read() {
	start, op := time.Now(), check.OwnerOp{Kind: check.SawOwner}
	row, err := h.show(h.id.ClientID)
	if row.Login != nil {
		op.Login, op.Epoch = row.Login.Instance, row.Login.Epoch
	}
	if err == nil { // an unanswered read says nothing
		h.record(start, op)
	}
}

// verify checks the history. As a control, the history must fail when its last read is replaced.
func (h *history) verify(wrong check.OwnerOp) {
	verdict := check.OneOwner(h.ops)
	h.Logf("%d logins: %v", h.logins.Load(), verdict.Stats)
	if !verdict.OK {
		h.Fatalf("%v: %+v", verdict.Err(), h.ops)
	}
	last := &h.ops[len(h.ops)-1]
	last.Kind, last.Login, last.Epoch = check.SawOwner, wrong.Login, wrong.Epoch
	control := check.OneOwner(h.ops)
	h.must(expect(!control.OK && !control.Unknown, "the control was not caught: %+v", control))
}

func TestLogins(t *testing.T) {
	l := newLab(t)
	l.run("bad input", badLogins)
	l.run("in turn", loginsInTurn)
	l.run("node killed", func(l lab) { racingLogins(l, kill, n2) })
	l.run("node frozen", func(l lab) { racingLogins(l, freeze, n3) })
	l.run("node cut off", func(l lab) { racingLogins(l, isolate, n2) })
	l.run("leader killed", func(l lab) { racingLogins(l, kill, l.leader()) })
}

// loginsInTurn takes over at the same node and at another. Every second holder closes during the takeover.
func loginsInTurn(l lab) {
	h, old := l.history(hostCount), l.command(n1)
	hangUp, err := h.takeOver(old, n1)
	l.must(err)
	var slowest time.Duration
	for i := range size(60, 1000) {
		node := []int{n1, n2, n2}[i%3]
		inv := l.command(node)
		var closing sync.WaitGroup
		if i%2 == 0 {
			closing.Go(hangUp)
		}
		hangUp, err = h.takeOver(inv, node)
		closing.Wait()
		l.must(err)
		slowest, old = max(slowest, l.awaitClose(old)), inv
		h.read()
	}
	promised(l.T, "the slowest close of a displaced tunnel", slowest, 200*time.Millisecond)
	h.verify(check.OwnerOp{}) // as if a late close had deleted the newest login
}

// racingLogins logs one client in at all nodes concurrently, while a host fails and returns.
func racingLogins(l lab, strike nemesis, victim int) {
	h := l.history(victim)
	ctx, stop := context.WithCancel(l.Context())
	var wg sync.WaitGroup
	defer wg.Wait()
	defer stop()
	kept := make([][]*wire.Invoker, len(nodes))
	for i, node := range nodes {
		wg.Go(func() { kept[i] = h.race(ctx, node) })
	}
	progress := func() {
		want := h.logins.Load() + size[int64](15, 200)
		await(l.T, func() error { h.read(); return expect(h.logins.Load() >= want, "logins do not succeed") })
	}
	progress()
	heal := strike(l, victim)
	progress()
	if *long && victim >= n1 {
		l.awaitStatus(victim, api.NodeLost)
	}
	heal()
	l.ready(victim)
	progress()
	stop()
	wg.Wait()

	winner := l.command(n1)
	_, err := h.takeOver(winner, n1)
	l.must(err)
	for _, inv := range slices.Concat(kept...) {
		l.awaitClose(inv)
	}
	l.must(rpc.Call(l.within(patience), winner.Call, tunnel.TransferList, nil, struct{}{}, new(tunnel.Listing)))
	h.read()
	h.verify(h.ops[slices.IndexFunc(h.ops, func(op check.OwnerOp) bool { return op.Kind == check.LoggedIn })]) // as if the first owner had stayed
}

// race logs in at one node until ctx ends. It closes some tunnels, and returns those that the node must close.
func (h *history) race(ctx context.Context, node int) (kept []*wire.Invoker) {
	for tick := time.Tick(size(50*time.Millisecond, 20*time.Millisecond)); ctx.Err() == nil; <-tick {
		inv, err := h.tryCommand(ctx, node)
		if err != nil {
			continue // no login was sent
		}
		if hangUp, err := h.takeOver(inv, node); err != nil || random(1)[0]%2 == 0 {
			hangUp()
		} else {
			kept = append(kept, inv)
		}
		h.read()
	}
	return kept
}

// badLogins breaks the protocol's rules. The client's real login must not suffer.
func badLogins(l lab) {
	id, other, owner := l.register(), l.register(), l.command(n1)
	_, err := l.login(l.Context(), owner, id, "owner")
	l.must(err)
	for what, c := range map[string]struct {
		name string
		meta wire.Meta
		body any
	}{
		"a registration with a terminal id": {tunnel.Register, tunnel.Terminal(id.ClientID), struct{}{}},
		"a list before the login":           {tunnel.TransferList, tunnel.Terminal(id.ClientID), struct{}{}},
		"another client's token":            {tunnel.Login, tunnel.Terminal(id.ClientID), tunnel.LoginRequest{ClientID: id.ClientID, Token: other.Token}},
		"the auth code as a token":          {tunnel.Login, tunnel.Terminal(id.ClientID), tunnel.LoginRequest{ClientID: id.ClientID, Token: id.AuthCode}},
		"another client's terminal id":      {tunnel.Login, tunnel.Terminal(id.ClientID), tunnel.LoginRequest{ClientID: other.ClientID, Token: other.Token}},
	} {
		inv := l.command(n1)
		l.must(expect(rpc.Call(l.within(patience), inv.Call, c.name, c.meta, c.body, nil) != nil, "%s was accepted", what))
		l.awaitClose(inv)
	}
	garbage := [][]byte{
		append(binary.BigEndian.AppendUint64(nil, 1<<40), `{"type":"1"}`...),
		append(frame(2, nil)[:9], 0xff, 0xff, 0xff, 0xff),
	}
	for i := range size(10, 1000) {
		garbage = append(garbage, append(frame(2, append([]byte{byte(i % 6), 0}, random(i)...)), make([]byte, 13)...))
	}
	for _, bytes := range garbage {
		c := tls.Client(l.open(door{address: l.at(n1, fleet.FramePort)}), tunnel.TLS())
		_, err := c.Write(bytes)
		l.must(errors.Join(err, ends(c)))
	}
	l.must(rpc.Call(l.within(patience), owner.Call, tunnel.TransferList, nil, struct{}{}, new(tunnel.Listing)))
}
