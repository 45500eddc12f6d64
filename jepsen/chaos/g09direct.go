package chaos

import (
	"context"
	"slices"
	"time"

	"github.com/zerokeeper/zero/jepsen/check"
)

const (
	// pinnedPause keeps the replicas' refusals a small share of the history.
	pinnedPause = 100 * time.Millisecond
	// impatience is shorter than a lease, so that a cut-off primary gets new writes while older commits still wait.
	impatience = time.Second
)

func init() {
	register(&Scenario{
		Name: "G9-direct", Title: "partitions, and clients that write to every server past the proxies", Invariants: "I3 I4 I5 I6 I8 I12 I14",
		Nodes: 3, Fabric: bridged, Limit: 4 * time.Minute, Variant: true, Quiet: errantAlarms,
		Data: &dataPlan{Proxies: 3, Databases: 3},
		Play: func(ctx context.Context, r *Run) error {
			defer r.writers.toEveryServer(ctx)()
			return r.playSplits(ctx, dataFaults(mendedAfter), pace{on: 3 * time.Second, off: 600 * time.Millisecond})
		},
		Judge: func(ctx context.Context, r *Run) {
			judgeMoved(ctx, r)
			judgeDirectWrites(r)
		},
	})
}

// toEveryServer adds two clients for each server, which no partition cuts off. No proxy holds their writes, so only the fence
// keeps a replaced primary from confirming one (R15, R43). The patient client would receive a late confirmation.
func (w *Writers) toEveryServer(ctx context.Context) (stop func()) {
	var clients []*writer
	for server := range w.data.Hosts {
		for _, timeout := range []time.Duration{impatience, directTimeout} {
			clients = append(clients, &writer{server: server, pinned: true, timeout: timeout})
		}
	}
	return w.addDirect(ctx, pinnedPause, clients...)
}

// judgeDirectWrites voids a run unless those clients have written on two servers, and have met a write that waited.
func judgeDirectWrites(r *Run) {
	direct := slices.DeleteFunc(slices.Clone(r.Writes.Writes()), func(w check.DBWrite) bool { return w.Client < dataWriters })
	servers, unanswered := map[string]bool{}, 0
	for _, w := range direct {
		if w.Outcome == check.OK {
			servers[w.Proxy] = true
		}
		if w.Outcome == check.Unknown {
			unanswered++
		}
	}
	r.Stat("direct writes without an answer", unanswered)
	if len(servers) < 2 || unanswered == 0 {
		r.worse(Void, "%d servers have confirmed direct writes, and %d such writes got no answer", len(servers), unanswered)
	}
}
