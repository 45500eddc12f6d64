package proxy

import (
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/wait"
)

func TestAvoidedServerGetsNoConnection(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		ln, err := simnet.Listen("127.0.0.1:0")
		ok(t, err)
		defer ln.Close()
		dialled := make(chan error, 1)
		go func() {
			if conn, err := ln.Accept(); err == nil {
				dialled <- conn.Close()
			}
		}()
		k, original := newKeepers(t, 1), ln.Addr().String()
		k.confID, k.content, k.avoid = "1.0.0", document("", "orders "+original), []string{original}
		k.linked(newRig(t))
		wait.Sleep(t.Context(), 20*time.Second)
		if len(dialled) > 0 {
			t.Fatal("the proxy has connected to a server of the original site")
		}
		k.set(func() { k.avoid = nil })
		eventually(t, "a probe", func() bool { return len(dialled) > 0 })
	})
}
