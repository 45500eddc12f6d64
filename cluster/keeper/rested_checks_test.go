package keeper

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	kinds "github.com/zerokeeper/zero/transport/finding"
	"github.com/zerokeeper/zero/transport/rpc"
)

func TestStatusWaitsForRestedChecks(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, autoDocument(""), tuning{})
		f.beating()
		rest := func(checksTake time.Duration) {
			agent := f.agents[1]
			eventually(t, "the checks may rest", func() bool { return agent.beat().Rest })
			ends := time.Now().Add(checksTake)
			agent.set(func(a *actor) {
				a.says = func(b *api.AgentHeartbeatRequest) {
					b.Rehearsal = &api.Rehearsal{Rested: true}
					if time.Now().After(ends) {
						b.Rehearsal = &api.Rehearsal{Findings: []api.Finding{kinds.AgentSecret.New("the secret is gone")}}
					}
				}
			})
			agent.beat()
		}
		const old = "the agent of " + db1 + " are still running"

		rest(time.Hour)
		if problems := f.problems(); !strings.Contains(problems, old) {
			t.Errorf("old results pass for fresh ones: %s", problems)
		}
		if f.agents[1].beat().Rest {
			t.Error("the checks still rest after a status")
		}

		rest(time.Hour)
		hurried, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		var view api.ClusterViewAnswer
		err := rpc.Call(hurried, f.op.Query, api.ClusterView, nil, struct{}{}, &view)
		isNote := func(f api.Finding) bool { return strings.Contains(f.Text, old) && f.Severity == api.SeverityNote }
		if err != nil || !slices.ContainsFunc(view.Findings, isNote) {
			t.Errorf("with a short timeout: %v, %+v", err, view.Findings)
		}

		rest(time.Second)
		if problems := f.problems(); !strings.Contains(problems, "the secret is gone") || strings.Contains(problems, old) {
			t.Errorf("the status has not waited for the results: %s", problems)
		}
	})
}
