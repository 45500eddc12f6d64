package keeper

import (
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// A replica with disputed rows is not zero's first choice. An operator may switch to it, and is told what clients will get.
func TestSwitchToDisputedRows(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, plainDocument, tuning{})
		everybody := slices.Concat(f.proxies, f.agents)
		beatOnce(everybody)
		f.beatAll(everybody...)
		failover := api.SwitchStartRequest{HostGroup: "orders", Kind: api.KindFailover, ToIndex: api.AnyIndex, Reason: "test"}
		before := f.dryRun(failover).To
		record := fsm.Verification{Group: "orders", Differences: []fsm.Difference{{Table: "shop.items", Sides: []fsm.Side{{Servers: []string{db0, db2}}, {Servers: []string{db1}}}}}}
		eventually(t, "the keeper has registered, and the level is raised", func() bool {
			_, err := f.leader().node.Propose(t.Context(), fsm.Header{}, &fsm.RaiseFeatureLevel{Level: fsm.ChecksLevel})
			return err == nil
		})
		if _, err := feature.Refused(f.leader().node.Propose(within(t), fsm.Header{}, &fsm.RecordVerify{Record: record})); err != nil {
			t.Fatal(err)
		}
		if dry := f.dryRun(failover); before != db1 || dry.To != db2 {
			t.Errorf("a failover chose %s, and now: %+v", before, dry)
		}
		warns := func(list []string) bool { return strings.Contains(strings.Join(list, ""), "other rows, because "+db1) }
		failover.ToIndex = 1
		if !warns(f.dryRun(failover).Warnings) {
			t.Error("a failover's dry run does not warn")
		}
		for to, want := range map[int]bool{1: true, 2: false} {
			if dry := f.dryRun(api.SwitchStartRequest{HostGroup: "orders", ToIndex: to, Reason: "test"}); !dry.Would || warns(dry.Warnings) != want {
				t.Errorf("to %d: %+v", to, dry)
			}
		}
		record.Differences = append(record.Differences, fsm.Difference{Sides: []fsm.Side{{Servers: []string{db0, db1}}, {Servers: []string{db2}}}, Drifted: []string{db2}})
		record.Version, failover.ToIndex = 1, 2
		if _, err := feature.Refused(f.leader().node.Propose(within(t), fsm.Header{}, &fsm.RecordVerify{Record: record})); err != nil {
			t.Fatal(err)
		}
		if dry := f.dryRun(failover); !strings.Contains(strings.Join(dry.Warnings, ""), db2+" has drifted") {
			t.Errorf("got %+v", dry)
		}
		if s := f.ended(f.startSwitch(1)); s.State != fsm.StateDone || !warns(s.Warnings) {
			t.Errorf("got %+v", s)
		}
	})
}
