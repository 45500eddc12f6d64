package keyrotation

import (
	"testing"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

func TestLocalProxiesAloneKeepTheOldCAOnlyForAWhile(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		behind := []api.Straggler{{Identity: api.Identity{Key: "web", Accounts: "app"}}, {Identity: api.Identity{Key: "db"}}}
		var late lateLocals
		for _, list := range [][]api.Straggler{behind, behind, behind[:1]} {
			if command := late.overdue(list); command != nil {
				t.Fatalf("too early: %+v", command)
			}
			time.Sleep(localGrace) // simulated
		}
		if command, ok := late.overdue(behind[:1]).(*fsm.RevokeCredentials); !ok || command.Credentials[0].Key != "web" {
			t.Errorf("in the end: %+v", command)
		}
	})
}
