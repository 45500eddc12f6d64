package keeper

import (
	"slices"
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	kinds "github.com/zerokeeper/zero/transport/finding"
)

func TestStatusHasOneIncidentForACause(t *testing.T) {
	t.Parallel()
	for cause, byAgent := range map[kinds.Kind][3][]kinds.Kind{
		kinds.ServerDisk:       {2: {kinds.ReplicationBroken, kinds.AgentDisk, kinds.CommitsStalled, kinds.ServerDisk}},
		kinds.ConnectionsFull:  {2: {kinds.BackupAccount, kinds.RoleWrong, kinds.ConnectionsFull}},
		kinds.AccountsReplaced: {{kinds.AgentLoginRefused, kinds.BackupAccount}, {kinds.AccountsReplaced}, {kinds.AccountsReplaced}},
	} {
		simnet.Run(t, string(cause), func(t *testing.T) {
			f, _ := announcingWorld(t, 1)
			byAgent[2] = append(byAgent[2], kinds.BackupFailed)
			for i, reported := range byAgent {
				says := func(b *api.AgentHeartbeatRequest) {
					for _, kind := range reported {
						b.Findings = append(b.Findings, kind.New("text"))
					}
				}
				f.agents[i].set(func(a *actor) { a.says = says })
				f.agents[i].beat()
			}
			f.finds(string(cause), db2, api.SeverityCritical)
			var view api.ClusterViewAnswer
			f.must(api.ClusterView, struct{}{}, &view)
			var got []kinds.Kind
			for _, in := range kinds.Incidents(view.Findings) {
				if kind := kinds.Kind(in.Cause.Kind); in.Severity == api.SeverityCritical || slices.Contains(slices.Concat(byAgent[:]...), kind) {
					got = append(got, kind)
				}
			}
			if want := []kinds.Kind{cause, kinds.BackupFailed}; !slices.Equal(got, want) {
				t.Errorf("the causes are %v, want %v", got, want)
			}
		})
	}
}
