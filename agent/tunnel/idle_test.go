package tunnel

import (
	"sync/atomic"
	"testing"
	"time"

	protocol "github.com/zerokeeper/zero/transport/tunnel"
	"github.com/zerokeeper/zero/transport/wire"
)

func TestAnIdleClientSendsNoProbes(t *testing.T) {
	r := newRig(t)
	var answers atomic.Int64
	r.opts.Nodes = []string{r.forwarder(func() string { return r.a.Address }, func() { answers.Add(1) })}
	r.listing.Targets, r.listing.Nodes = 1, r.listing.Nodes[:1]
	r.online()
	before := answers.Load()
	time.Sleep(12 * probeInterval) // silence has no event to wait for
	if n := answers.Load() - before; n > 3 {
		t.Errorf("the node has answered an idle client %d times", n)
	}
}

func TestAnIdleClientLeavesASilentNode(t *testing.T) {
	for _, cause := range []string{"the standby's alarm", "a visitor"} {
		t.Run(cause, func(t *testing.T) {
			r := newRig(t)
			r.late = 3 * time.Second
			r.online()
			address := r.listen("tcp", r.echo)
			r.await(Standby)
			r.a.frozen.Lock()
			defer r.a.frozen.Unlock()
			if cause == "a visitor" {
				r.dial("tcp", address)
			} else {
				var spare *wire.Invoker
				r.locked(func() { spare = r.spare })
				if err := spare.Send(t.Context(), protocol.Changed, nil, []byte("{}")); err != nil {
					t.Fatal(err)
				}
			}
			// The slow pings would end the tunnel instead, and the login after that has no reason.
			if e := r.await(Online); e.NodeID != "b" || e.Reason == "" {
				t.Fatal(e)
			}
		})
	}
}
