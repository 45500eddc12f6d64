package node

import (
	"fmt"
	"testing"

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
