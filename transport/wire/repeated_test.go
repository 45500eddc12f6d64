package wire

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"

	"github.com/zerokeeper/zero/transport/api"
)

// report is a body of about 3 KiB, which does not compress by itself. Only seq tells two apart.
func report(seq int) []byte {
	rng, body := rand.New(rand.NewPCG(1, 1)), fmt.Appendf(nil, `{"seq":%d`, seq)
	for range 100 {
		body = fmt.Appendf(body, `,"%x":%d`, rng.Uint32(), rng.Uint64())
	}
	return append(body, '}')
}

func beat(t *testing.T, inv *Invoker, seq int) {
	t.Helper()
	resp, err := inv.Call(t.Context(), api.AgentHeartbeat, nil, report(seq))
	if err != nil || !bytes.Equal(resp.Data, report(seq)) || resp.Meta.String() != "name="+api.AgentHeartbeat {
		t.Errorf("heartbeat %d: %+v, %v", seq, resp, err)
	}
}

func TestHeartbeatsCarryTheirChanges(t *testing.T) {
	var failing bool
	var counters Counters
	a, _ := invokers(t, Config{Counters: &counters}, Config{Handler: func(ctx context.Context, req *Request) (*Response, error) {
		if failing || len(req.Meta) != 1 { // the deadline
			return nil, api.Errorf(api.Conflict, "metadata %v", req.Meta)
		}
		return echo(ctx, req)
	}})
	received := func(seq int) int64 {
		before := counters.BytesIn.Load()
		beat(t, a, seq)
		return counters.BytesIn.Load() - before
	}
	if whole, changes := received(1), received(2); whole < 3000 || changes > 150 {
		t.Errorf("the first answer took %d bytes, and the second %d", whole, changes)
	}
	failing = true
	if _, err := a.Call(t.Context(), api.AgentHeartbeat, nil, report(3)); !errors.Is(err, api.ErrConflict) || counters.Calls.Load() != 3 {
		t.Errorf("the handler's error became %v, after %d calls", err, counters.Calls.Load())
	}
	failing = false
	if whole := received(4); whole < 3000 {
		t.Errorf("the answer after an error took only %d bytes", whole)
	}
}

func TestConcurrentHeartbeatsArriveWhole(t *testing.T) {
	a, _ := invokers(t, Config{}, Config{Handler: echo})
	var callers sync.WaitGroup
	for caller := range 8 {
		callers.Go(func() {
			for i := range 50 {
				beat(t, a, 100*caller+i)
			}
		})
	}
	callers.Wait()
}

func TestHeartbeatsOfAndToOlderPrograms(t *testing.T) {
	a, _ := invokers(t, Config{}, Config{Handler: echo})
	for seq := range 2 {
		resp, err := a.call(t.Context(), api.AgentHeartbeat, nil, report(seq)) // as an older agent sends it
		if err != nil || !bytes.Equal(resp.Data, report(seq)) || strings.Contains(resp.Meta.String(), metaKeep) {
			t.Errorf("from an older agent: %+v, %v", resp, err)
		}
		resp, err = a.callRepeated(t.Context(), "Echo", nil, report(seq)) // the peer keeps nothing, as an older keeper
		if err != nil || !bytes.Equal(resp.Data, report(seq)) {
			t.Errorf("to an older keeper: %+v, %v", resp, err)
		}
	}
}

func TestCompressedHeartbeatIsChecked(t *testing.T) {
	a, _ := invokers(t, Config{}, Config{Handler: echo})
	for name, block := range map[string][]byte{"too large": compress(make([]byte, MaxPayload+1), report(1)), "damaged": {200, 1, 255}} {
		beat(t, a, 1)
		meta := Meta{{metaKeep, ""}, {metaBase, a.called.take(api.AgentHeartbeat).id}}
		if _, err := a.call(t.Context(), api.AgentHeartbeat, meta, block); !errors.Is(err, api.ErrBadRequest) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
