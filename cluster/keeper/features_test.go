package keeper

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wire"
)

// sample is a feature with one request.
type sample struct {
	name         string
	began, ended atomic.Uint64 // terms
}

func (s *sample) Handlers() wire.Handlers {
	return wire.Handlers{s.name: func(context.Context, *wire.Request) (*wire.Response, error) { return nil, api.ErrConflict }}
}

func (s *sample) Lead(ctx context.Context, term uint64) {
	s.began.Store(term)
	<-ctx.Done()
	s.ended.Store(term)
}

// idleKeeper returns a keeper that does not run yet.
func idleKeeper(t *testing.T) *Keeper {
	t.Helper()
	m := newRig(t, 1, tuning{}).leader()
	m.stop()
	k, err := New(m.keeper.Load().cfg)
	if err != nil {
		t.Fatal(err)
	}
	return k
}

func TestDuplicateRequestIsRefused(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		k := idleKeeper(t)
		for _, name := range []string{api.SwitchStart, api.Watch} { // the keeper's own, and another feature's
			if err := k.add(&sample{name: name}); err == nil || !strings.Contains(err.Error(), name) {
				t.Errorf("a second handler for %s: %v", name, err)
			}
		}
	})
}

func TestFeatureServesAndLeads(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		k, s := idleKeeper(t), &sample{name: "Sample"}
		if err := k.add(s); err != nil {
			t.Fatal(err)
		}
		_, err := k.Handler()(within(t), &wire.Request{Name: s.name})
		wantCode(t, "the feature's request, which has no row", err, api.Forbidden)
		_, err = k.handlers.Serve(within(t), &wire.Request{Name: s.name})
		wantCode(t, "the feature's request", err, api.Conflict)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		done := make(chan error, 1)
		go func() { done <- k.Run(ctx) }()
		eventually(t, "the feature leads in the keeper's term", func() bool { return s.began.Load() != 0 && s.began.Load() == k.term.current() })
		cancel()
		if err := <-done; s.ended.Load() != s.began.Load() {
			t.Errorf("Run returned %v before Lead did", err)
		}
	})
}
