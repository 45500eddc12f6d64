package verify

import (
	"slices"
	"testing"

	"github.com/zerokeeper/zero/cluster/keeper/internal/envtest"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
)

func TestAConversionBarsTheReplicasThatLackItsRows(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		s := newSite(t, 0)
		s.resign()
		var reporting []string
		s.every = func(b *api.AgentHeartbeatRequest) {
			if slices.Contains(reporting, b.Address) {
				b.Findings = []api.Finding{finding.ConvertedRowsMissing.New("it lacks rows")}
			}
		}
		w := s.driver.newWatcher(envtest.Term, "orders")
		for _, reporting = range [][]string{nil, {db3}, {db2, db3}, {db2}, nil} {
			if err := w.noteConversions(t.Context(), w.read()); err != nil || !slices.Equal(s.lacking(), reporting) {
				t.Errorf("%v report it, and %v count as lacking rows: %v", reporting, s.lacking(), err)
			}
			g := w.read()
			if critical := len(noFitReplica(g, w.record)) > 0; critical != (len(reporting) == 2) {
				t.Errorf("%v report it: no-fit-replica is %v", reporting, critical)
			}
		}
	})
}
