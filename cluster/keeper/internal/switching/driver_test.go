package switching

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"go.uber.org/goleak"

	"github.com/zerokeeper/zero/cluster/keeper/internal/envtest"
	"github.com/zerokeeper/zero/fsm"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

var db0, db1, db2 = envtest.Servers[0], envtest.Servers[1], envtest.Servers[2]

// A switch never waits in a state for nobody.
func TestEveryStateHasAStep(t *testing.T) {
	for _, state := range fsm.States() {
		s := fsm.Switch{State: state}
		if _, ok := steps[state]; ok != s.IsOpen() {
			t.Errorf("%s: has a step: %v, is open: %v", state, ok, s.IsOpen())
		}
	}
	for state := range steps {
		if !slices.Contains(fsm.States(), state) {
			t.Errorf("%s has a step, and is no state", state)
		}
	}
}

// slowHooks keeps each driver from ending until the channel is closed.
type slowHooks struct {
	Hooks
	release chan struct{}
}

func (h slowHooks) Changed(string) { <-h.release }

// A switch has one driver at most, and only within a term. The term's end waits for that driver.
func TestOneDriverForASwitch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		env, _ := envtest.New(t)
		slow := slowHooks{release: make(chan struct{})}
		sw := New(Needs{Env: env, Waits: DefaultWaits, Hooks: slow})
		ctx, end := context.WithCancel(t.Context())
		var over atomic.Bool
		go func() { sw.Lead(ctx, envtest.Term); over.Store(true) }()
		synctest.Wait()
		if !sw.startDriver("orders-1") || sw.startDriver("orders-1") {
			t.Error("the switch has not exactly one driver")
		}
		end()
		synctest.Wait()
		if over.Load() || sw.startDriver("orders-2") {
			t.Error("a driver outlives its term")
		}
		close(slow.release)
		synctest.Wait()
		if !over.Load() {
			t.Error("the term does not end")
		}
	})
}
