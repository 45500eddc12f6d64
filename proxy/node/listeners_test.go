package node

import (
	"fmt"
	"io"
	"net"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/tunnel"
)

func TestEachLeaderLearnsTheListeners(t *testing.T) {
	r := newRig(t)
	n := r.node("a")
	listener, target := r.pair(n, n, false)
	report := func(c *terminal, bound, problem string) {
		r.must(c.call(tunnel.Listening, nil, tunnel.Ports{Ports: []tunnel.Port{{Transfer: "echo", Type: api.TransferTCP, Bound: bound, Error: problem}}}, nil))
	}
	want := func(count int, address, problem string) {
		t.Helper()
		r.until("the leader knows "+address+problem, func() bool {
			r.mu.Lock()
			defer r.mu.Unlock()
			state := api.ListenerState{Transfer: "echo", Created: r.rows.Transfers["echo"].Index, Epoch: listener.Epoch, Address: address, Error: problem}
			return len(r.listeners) == count && r.listeners["echo"] == state
		})
	}
	report(listener, "", "busy")
	want(1, "", "busy")
	report(listener, "127.0.0.1:9", "")
	report(target, "", "not the listener")
	for i := range api.MaxListeners + 1 { // the node's own ports
		n.listeners.set(&api.Transfer{TransferSpec: api.TransferSpec{ID: fmt.Sprint(i)}}, 0, ":22", "")
	}
	want(api.MaxListeners+2, "127.0.0.1:9", "")
	r.commit(func() { r.listeners = nil })
	want(api.MaxListeners+2, "127.0.0.1:9", "")
	r.transfer(n.dir.Transfer("echo").TransferSpec, target) // an equal transfer, of which the client hears nothing
	want(api.MaxListeners+2, "127.0.0.1:9", "")
}

func TestTheLeaderLearnsWhichTargetsAClientForbids(t *testing.T) {
	r := newRig(t)
	n := r.node("a")
	old := r.join(n)
	add := func(id, target string) {
		r.transfer(api.TransferSpec{ID: id, Kind: api.TransferHTTP, ListenAddr: id + ".test", TargetAddr: target}, old)
	}
	want := func(id string, epoch uint64, forbidden bool) {
		t.Helper()
		r.until("the leader knows the target of "+id, func() bool {
			r.mu.Lock()
			defer r.mu.Unlock()
			return r.targets[id] == api.TargetState{Transfer: id, Created: r.rows.Transfers[id].Index, Epoch: epoch, Forbidden: forbidden}
		})
	}
	for i := range targetsPerCheck + 1 {
		add(fmt.Sprint("t", i), forbiddenTarget)
	}
	want("t0", old.Epoch, false) // an older client is not asked

	c := r.dial(n)
	c.id = old.id
	login := tunnel.LoginRequest{ClientID: c.id.ClientID, Token: c.id.Token, ChecksTargets: true}
	r.must(c.call(tunnel.Login, tunnel.Terminal(c.id.ClientID), login, &c.LoginAnswer))
	c.await(func(tunnel.Listing) bool { return true })
	for i := range targetsPerCheck + 1 {
		want(fmt.Sprint("t", i), c.Epoch, true)
	}
	add("t0", "db:22")
	want("t0", c.Epoch, false)
}

func TestTheLeaderLearnsOfANodeWithAWrongAddress(t *testing.T) {
	r := newRig(t)
	var open atomic.Bool
	var own string
	firewall := r.listen()
	r.node("a")
	b := r.node("b", func(c *Config) { own, c.Address = c.Address, firewall.Addr().String() })
	r.wg.Go(func() {
		serveEach(firewall, func(in net.Conn) {
			if !open.Load() {
				return
			}
			if out, err := net.Dial("tcp", own); err == nil {
				r.wg.Go(func() { io.Copy(out, in); out.Close() })
				io.Copy(in, out)
			}
		})
	})
	want := func(unreachable bool) {
		t.Helper()
		testkit.Patience(3*patience).Eventually(t, fmt.Sprint("unreachable is ", unreachable), func() bool {
			r.mu.Lock()
			defer r.mu.Unlock()
			return unreachable == slices.ContainsFunc(r.unreachable["a"], func(u api.UnreachableNode) bool { return u.NodeID == b.cfg.ID })
		})
	}
	want(true)
	open.Store(true)
	want(false)
}

func TestANodeIsProbedAgainOnlyAfterAFailedDial(t *testing.T) {
	var r reach
	b := &api.Node{NodeRecord: api.NodeRecord{NodeRef: api.NodeRef{NodeID: "b"}}}
	due := func() bool { return len(r.due([]*api.Node{b})) == 1 }
	if !due() || r.note(b.NodeRef, nil) || due() {
		t.Error("want one probe of a new node")
	}
	for i := 1; i <= failedProbes; i++ {
		r.doubt(b.NodeRef)
		if !due() || r.note(b.NodeRef, io.EOF) != (i == failedProbes) || len(r.unreachable()) != i/failedProbes {
			t.Errorf("after %d failures: %+v", i, r.nodes)
		}
	}
	r.due(nil)
	if r.unreachable() != nil {
		t.Error("a node that has left is still unreachable")
	}
}
