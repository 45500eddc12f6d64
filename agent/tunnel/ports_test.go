package tunnel

import (
	"fmt"
	"net"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit"
	protocol "github.com/zerokeeper/zero/transport/tunnel"
)

func TestEachNodeLearnsWhatBecameOfThePorts(t *testing.T) {
	r := newRig(t)
	r.ports = map[string]protocol.Port{}
	r.online()
	busy := must(net.Listen("tcp", "127.0.0.3:0"))
	defer busy.Close()
	listens := []protocol.Listen{
		{Transfer: "busy", Type: "tcp", Address: busy.Addr().String()},
		{Transfer: "public", Type: "udp", Address: "0.0.0.0:0"},
	}
	for i := range portsPerReport {
		listens = append(listens, protocol.Listen{Transfer: fmt.Sprint("any", i), Type: "tcp", Address: "127.0.0.1:0"})
	}
	r.push(listens...)
	want := func(key, bound, problem string) {
		t.Helper()
		testkit.Patience(patience).Eventually(t, "the report "+key, func() (ok bool) {
			r.locked(func() { ok = r.ports[key].Bound == bound && strings.Contains(r.ports[key].Error, problem) })
			return ok
		})
	}
	for range portsPerReport {
		e := r.await(Listening)
		want("a "+e.Transfer, e.Address, "")
	}
	want("a busy", "", "address already in use")
	want("a public", "", "allow-listen")
	busy.Close()
	want("a busy", busy.Addr().String(), "")
	r.a.kill()
	want("b busy", busy.Addr().String(), "")
	want("b public", "", "allow-listen")
}
