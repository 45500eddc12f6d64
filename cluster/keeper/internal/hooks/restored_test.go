package hooks

import (
	"context"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/hook"
	"github.com/zerokeeper/zero/cluster/keeper/internal/envtest"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

func TestRestoredSiteRunsNoHookUntilItIsAdopted(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		var calls atomic.Int32
		server := envtest.ServeHTTP(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) { calls.Add(1) }))
		specs := []hook.Spec{{Name: "dns", URL: server.URL, On: []string{hook.FindingRaised, beforeSwitch}, Timeout: time.Second}}
		env, store := envtest.New(t)
		s := &fsm.Switch{ID: "orders-1", Group: "orders", Steps: []fsm.Step{{State: fsm.StateRequested}}}
		findings := func() []api.Finding { return []api.Finding{finding.GroupFrozen.About("orders", "it is frozen")} }
		expect := func(want int32) {
			t.Helper()
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			result := New(env, specs).run(ctx, specs[0], s, eventsOf(s)[0])
			notifierOf(env, specs, time.Second, findings).Lead(ctx, envtest.Term)
			if !result.OK || calls.Load() != want {
				t.Errorf("%d calls, want %d; the switch has %+v", calls.Load(), want, result)
			}
		}
		store.Suspend()
		expect(0)
		store.Must(&fsm.AdvanceRestoration{From: fsm.RestoreUndecided, To: fsm.RestoreAdopted})
		expect(2)
	})
}
