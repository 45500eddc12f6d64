package fleet

import (
	"reflect"
	"testing"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

// R45: only a committed lossless failover lets an agent cut its server's binary log.
func TestReplacement(t *testing.T) {
	const uuid = "11111111-1111-1111-1111-111111111111"
	failover := func(generation uint64) *fsm.Switch {
		return &fsm.Switch{
			Group: "orders", Kind: fsm.KindFailover, State: fsm.StatePromoting, Policy: fsm.PolicyLossless, Generation: generation,
			FromAddress: "a", Members: []string{"a", "b", "c"},
			Replicas: []fsm.Replica{{Address: "b", Stopped: true, Received: uuid + ":1-7"}, {Address: "c", Stopped: true, Received: uuid + ":1-9"}},
		}
	}
	earlier := &api.Replacement{Generation: 1, Received: uuid + ":1-9", AskedAll: true}
	for name, c := range map[string]struct {
		change func(*fsm.Switch)
		want   *api.Replacement
	}{
		"lossless":             {func(*fsm.Switch) {}, &api.Replacement{Generation: 3, Received: uuid + ":1-9", AskedAll: true}},
		"an unasked server":    {func(s *fsm.Switch) { s.Replicas = s.Replicas[:1] }, &api.Replacement{Generation: 3, Received: uuid + ":1-7"}},
		"not committed":        {func(s *fsm.Switch) { s.State = fsm.StateCatchingUp }, earlier},
		"of the next primary":  {func(s *fsm.Switch) { s.FromAddress = "b" }, earlier},
		"planned":              {func(s *fsm.Switch) { s.Kind = fsm.KindPlanned }, nil},
		"the policy available": {func(s *fsm.Switch) { s.Policy = fsm.PolicyAvailable }, nil},
		"a possible loss":      {func(s *fsm.Switch) { s.MayBeLost = "the group was degraded" }, nil},
		"an unreadable set":    {func(s *fsm.Switch) { s.Replicas[0].Received = "?" }, nil},
	} {
		last := failover(3)
		c.change(last)
		if got := replacement([]*fsm.Switch{last, failover(1)}, "orders", "a"); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
}
