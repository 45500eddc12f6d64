package shutdown

import (
	"context"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/internal/rolelock"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
)

func TestBusyApplierEndsBeforeTheStop(t *testing.T) {
	for name, test := range map[string]struct {
		busy, hangs       bool
		proceeds, unlocks time.Duration
	}{
		"it has caught up":   {},
		"it is busy":         {busy: true, unlocks: signalWait},
		"its rollback lasts": {busy: true, hangs: true, proceeds: applierWait, unlocks: applierWait + signalWait},
	} {
		simnet.Run(t, name, func(t *testing.T) {
			interrupted, began := false, time.Now()
			a := Applier{RoleLock: new(rolelock.Lock), Log: hclog.NewNullLogger(), Interrupt: func(ctx context.Context) (bool, error) {
				if test.hangs {
					<-ctx.Done()
				}
				interrupted = true
				return test.busy, ctx.Err()
			}}
			a.endBefore(t.Context(), func() {
				_, _, free := a.RoleLock.Try(t.Context())
				if free || !interrupted || time.Since(began) != test.proceeds {
					t.Errorf("the stop goes on after %v; interrupted %t, the reconcile loop may act %t", time.Since(began), interrupted, free)
				}
			})
			if _, _, free := a.RoleLock.Try(t.Context()); !free || time.Since(began) != test.unlocks {
				t.Errorf("the role lock is free %t after %v", free, time.Since(began))
			}
		})
	}
}
