package configs

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/envtest"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

// TestPushesOfOneProxyInTurn: what is old does not come after what is new.
func TestPushesOfOneProxyInTurn(t *testing.T) {
	p := newPushes()
	if !p.begin("a", false) || p.begin("a", false) || !p.begin("b", true) {
		t.Error("one at a time for each proxy")
	}
	p.end("a", "2.0.0", context.DeadlineExceeded)
	if p.begin("a", true) || !p.wasRefused("a", "2.0.0") || p.wasRefused("a", "3.0.0") {
		t.Error("after a failure the background waits")
	}
	if !p.begin("a", false) {
		t.Error("after a failure an operator does not wait")
	}
	p.end("a", "", nil)
	if !p.begin("a", true) || p.wasRefused("a", "2.0.0") {
		t.Error("after a success nothing waits")
	}
	p.failed["c"] = failedPush{at: time.Now().Add(-2 * refusalKept)}
	p.end("a", "", nil)
	if len(p.failed) != 0 {
		t.Error("old failures are kept")
	}
}

// refusing is a proxy that refuses every order.
type refusing struct{}

func (refusing) HasProxy(*fsm.Proxy) bool { return true }

func (refusing) OrderProxy(context.Context, *fsm.Proxy, string, wire.Meta, any, any) error {
	return api.Errorf(api.ConfigCheck, "no")
}

// refused returns a publisher whose only proxy refuses. Its background tasks run at once, and are counted.
func refused(t *testing.T) (pub *Publisher, proxy func() *fsm.Proxy, tasks *int) {
	env, store := envtest.New(t)
	store.Must(&fsm.RegisterProxy{Cluster: "shop", ID: "p1", Address: "p1:3307", Incarnation: "1"})
	tasks = new(int)
	pub = New(Needs{Env: env, Connections: refusing{}, Background: func(task func(context.Context, uint64)) bool {
		*tasks++
		task(t.Context(), envtest.Term)
		return true
	}})
	return pub, func() *fsm.Proxy { return store.State().Proxy("shop", "p1") }, tasks
}

// What an order of an older term brought is not recorded in this one: another leader may have given the proxy something else since.
func TestAnswerToAnOlderTerm(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		pub, proxy, _ := refused(t)
		for _, term := range []uint64{envtest.Term - 1, envtest.Term} {
			if refusal, err := pub.pushTo(t.Context(), term, proxy(), "1.0.0", ""); refusal != "1.0.0" || err == nil {
				t.Fatalf("term %d: pushed: %q, %v", term, refusal, err)
			}
			if recorded := proxy().ConfError != ""; recorded != (term == envtest.Term) {
				t.Errorf("term %d: recorded is %v", term, recorded)
			}
		}
	})
}

// A proxy is offered a refused version again only after refusalKept, though the pause between tries is over.
func TestRefusedVersionIsNotOfferedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pub, proxy, tasks := refused(t)
		for _, step := range []struct {
			after time.Duration
			want  int
		}{{0, 1}, {2 * pushRetry, 1}, {refusalKept, 2}} {
			time.Sleep(step.after)
			pub.Offer(proxy(), api.ProxyHeartbeatRequest{ConfError: "no"})
			if *tasks != step.want {
				t.Errorf("%v later: %d pushes, want %d", step.after, *tasks, step.want)
			}
		}
	})
}

func TestNothingIsCarriedOnWithoutATerm(t *testing.T) {
	pub := New(Needs{Background: func(func(context.Context, uint64)) bool { return false }})
	if _, err := pub.carryOn(t.Context(), nil); !errors.Is(err, api.ErrOutcomeUnknown) {
		t.Errorf("the answer is %v", err)
	}
}
