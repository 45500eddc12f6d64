package history

import (
	"errors"
	"strings"
	"sync"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

func (n *node) metric(name string) float64 {
	registry := prometheus.NewPedanticRegistry()
	must(n.t, registry.Register(n.Store))
	families, err := registry.Gather()
	must(n.t, err)
	for _, f := range families {
		if m := f.Metric[0]; f.GetName() == "zero_history_"+name {
			return m.GetCounter().GetValue() + m.GetGauge().GetValue()
		}
	}
	n.t.Fatal("no metric", name)
	return 0
}

func (n *node) wantRefusal(want error) {
	n.t.Helper()
	if err := n.Append(n.t.Context(), []Value{at(99)}); !errors.Is(err, want) {
		n.t.Fatalf("got %v, want %v", err, want)
	}
}

// hang blocks the node's file, as a hanging disk does.
func (n *node) hang() (release func()) {
	n.replica.turn <- struct{}{}
	release = sync.OnceFunc(func() { <-n.replica.turn })
	n.t.Cleanup(release)
	return release
}

func TestAppendNeedsAMajority(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		k := startNodes(t, 3)
		k[2].stop()
		k[0].add(at(1))
		equal(t, k[1].metric("values"), 1)
		k[1].stop()
		eventually(t, func() bool { return k[0].metric("accepting") == 0 })
		k[0].wantRefusal(ErrNoMajority)
		equal(t, k[0].metric("values"), 1)
		equal(t, k[0].metric("appended_values_total"), 1)
		equal(t, k[0].metric("append_failures_total"), 1)
		k[2].start()
		eventually(t, func() bool { return k[0].Accepting() == nil })
		deafen(api.HistoryPut, k[2])
		k[0].wantRefusal(ErrNoMajority)
	})
}

func TestOnlyVotersCount(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		k := startNodes(t, 3)
		k[0].stop()
		k[1].stop()
		members := append([]api.Member{}, k[0].config.Members()...)
		members[2].Voter = false
		k[0].config.Members = func() []api.Member { return members }
		k[0].start()
		k[0].wantRefusal(ErrNoMajority)
	})
}

func TestHangingDiskStopsNoAppend(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		k := startNodes(t, 3)
		release, values := k[0].hang(), series(1, 2*maxPuts, 1)
		for _, v := range values {
			k[0].add(v)
		}
		k[0].wantAll(values...)
		release()
		k[0].awaitValues(2 * maxPuts)
	})
}

func TestWaitingAppendsAreBoundedAndShareBlocks(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		n := startNodes(t, 1)[0]
		release := n.hang()
		done := make(chan error, maxWaiting)
		for i := range maxWaiting {
			go func() { done <- n.Append(t.Context(), []Value{at(i)}) }()
		}
		eventually(t, func() bool { return n.waiting.Load() == maxWaiting })
		equal(t, n.Accepting(), ErrBusy)
		n.wantRefusal(ErrBusy)
		release()
		for range maxWaiting {
			must(t, <-done)
		}
		must(t, n.replica.view(t.Context(), func(file *tables) error {
			if blocks := file.heads.Stats().KeyN; blocks > maxWaiting/10 || file.Values != maxWaiting {
				t.Errorf("%d values in %d blocks", file.Values, blocks)
			}
			return nil
		}))
	})
}

func TestFullVolumesPushBack(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		k := startNodes(t, 3)
		k[0].full.Store(true)
		k[0].add(at(1))
		k[1].full.Store(true)
		eventually(t, func() bool { return errors.Is(k[2].Accepting(), ErrFull) })
		k[2].wantRefusal(ErrFull)
		k[0].wantAll(at(1))
		if s := k[2].Status(t.Context()).Keepers[0]; s.Values != 0 || !strings.Contains(s.Problem, "0 MiB free") {
			t.Fatalf("%+v", s)
		}
		k[0].full.Store(false)
		k[0].awaitValues(1)
		k[2].add(at(2))
	})
}

func TestBadRequests(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		n := startNodes(t, 1)[0]
		equal(t, errors.Is(n.Append(t.Context(), []Value{at(1), at(-1)}), ErrInvalid), true)
		for _, c := range []struct {
			role, name, body string
			want             api.Code
		}{
			{api.RoleOperator, api.HistoryRead, `{"itemid":1}`, api.OK},
			{api.RoleOperator, api.HistoryRead, `{"itemid":1,"limit":10001}`, api.BadRequest},
			{api.RoleClient, api.HistoryRead, `{"itemid":1}`, api.Forbidden},
			{api.RoleOperator, api.HistoryMarks, `{"cursor":9}`, api.Forbidden},
			{api.RoleKeeper, api.HistoryPut, ``, api.BadRequest},
			{api.RoleKeeper, api.HistoryPut, string(block{1, []byte("?")}.appendTo(nil)), api.BadRequest},
			{api.RoleKeeper, api.HistoryFetch, `{"last":18446744073709551615,"fence":true}`, api.BadRequest},
		} {
			_, err := n.client(c.role, "test").CallAt(t.Context(), n.address, c.name, nil, []byte(c.body))
			if code, _ := api.CodeOf(err); code != c.want {
				t.Errorf("%+v: %v", c, err)
			}
		}
		equal(t, n.metric("values"), 0)
	})
}
