package switching

import (
	"testing"

	"github.com/zerokeeper/zero/cluster/keeper/internal/position"
	"github.com/zerokeeper/zero/fsm"
)

// R33: each of three replicas has a transaction that the others lack.
func TestCatchUpFromSeveralSources(t *testing.T) {
	const uuid = "3e11fa47-71ca-11e1-9e33-c80aa9429562"
	list := []contender{
		{address: "a", stopped: true, received: uuid + ":1-5:7"}, {address: "b", stopped: true, received: uuid + ":1-6"},
		{address: "c", stopped: true, received: uuid + ":1-5:8"},
	}
	if _, err := choose(list, nil, fsm.PolicyLossless); err == nil {
		t.Fatalf("a choice among %v", list)
	}
	tried := map[pair]bool{}
	for plan, ok := planCatchUp(list, nil, fsm.PolicyLossless, tried); ok; plan, ok = planCatchUp(list, nil, fsm.PolicyLossless, tried) {
		c, source := &list[plan.candidate], list[plan.source]
		tried[pair{c.address, source.address}], c.received = true, position.Join(c.received, source.received)
	}
	found, err := choose(list, nil, fsm.PolicyLossless)
	if err != nil || list[indexOf(list, found.address)].received != uuid+":1-8" || len(tried) > len(list) {
		t.Errorf("%+v among %v after %v: %v", found, list, tried, err)
	}
}
