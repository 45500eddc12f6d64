package proxy

import (
	"strings"
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

func TestOnlyTheOwnerWritesTheDataDirectory(t *testing.T) {
	for _, test := range []struct {
		name           string
		old, new, want uint64 // generations
	}{{"the successor is ahead", 1, 2, 2}, {"the predecessor is ahead", 3, 2, 3}} {
		simnet.Run(t, test.name, func(t *testing.T) {
			old := up(t)
			next := reopen(t, old.dir, func(c *Config) { c.Locked, c.Successor = true, true })
			stored := func(want uint64) {
				t.Helper()
				if s, err := old.store.group("orders"); err != nil || s.Stamp.Generation != want {
					t.Fatalf("the directory has %+v, %v; want generation %d", s, err, want)
				}
			}
			ok(t, old.hear(grant(stamp(test.old, api.StepIdle), 0, 0, addrA, true)))
			ok(t, next.hear(grant(stamp(test.new, api.StepIdle), 0, 0, addrA, true)))
			stored(test.old)
			old.HandOver()
			ok(t, next.TakeOver())
			stored(test.want)

			ok(t, old.hear(grant(stamp(4, api.StepIdle), 4, 1, addrB, true)))
			old.is(addrB, true)
			stored(test.want)
			ok(t, next.hear(grant(stamp(4, api.StepIdle), 4, 1, addrB, true)))
			stored(4)
			if !old.heartbeat(1, api.StatusUp).Beside || next.heartbeat(1, api.StatusUp).Beside {
				t.Error("the heartbeats name the wrong process as the one with the ports")
			}
		})
	}
}

func TestOldKeepersRefuseAReload(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := up(t)
		r.leaseMS.Store(30_000)
		for want, heard := range map[string]api.HeartbeatAnswer{
			"leading keeper is too old": {}, "one proxy: k2, k3;": {KnowsReload: true, OldKeepers: []string{"k2", "k3"}},
		} {
			r.line.heard.Store(&heard)
			if err := r.CanHandOver(); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%+v: %v, want %q", heard, err, want)
			}
			if rejected := r.Rejected() != nil; rejected == heard.KnowsReload {
				t.Errorf("%+v: an old process stops: %v", heard, rejected)
			}
		}
		r.line.heard.Store(&api.HeartbeatAnswer{KnowsReload: true})
		ok(t, r.CanHandOver())
	})
}
