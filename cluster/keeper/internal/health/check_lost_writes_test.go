package health

import (
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/envtest"
	"github.com/zerokeeper/zero/fsm"
)

func TestStatusShowsWhatAnOperatorsFailoverMayHaveLost(t *testing.T) {
	_, store := envtest.New(t)
	for _, to := range []string{fsm.ReplicaJoining, fsm.ReplicaMember} {
		g, address := store.State().Group("orders"), envtest.Servers[1]
		store.Must(&fsm.SetReplica{Group: g.Name, Address: address, From: g.Replica(address), To: to, Version: g.RecordVersion})
	}
	store.Must(&fsm.RequestSwitch{Group: "orders", Kind: fsm.KindFailover, To: 1, ByOperator: true, Policy: fsm.PolicyAvailable})
	for _, next := range []string{
		fsm.StatePreflight, fsm.StateVoting, fsm.StateStopping, fsm.StateFencing, fsm.StateCatchingUp, fsm.StatePromoting, fsm.StateSwitching,
		fsm.StateRecovering, fsm.StateRepointing, fsm.StateDone,
	} {
		s := store.State().Switches()[0]
		store.Must(&fsm.AdvanceSwitch{ID: s.ID, Generation: s.Generation, From: s.State, To: next, MayBeLost: "all after 0-1-7"})
	}
	shown := func(after time.Duration) bool {
		out := &report{}
		checkLossyFailovers(store.State(), store.State().Group("orders"), time.Now().Add(after), out)
		return len(out.list) == 1 && strings.Contains(out.list[0].Text, "all after 0-1-7")
	}
	if !shown(24*time.Hour) || shown(lossShownFor+time.Hour) {
		t.Error("want the loss after a day, and not after a week")
	}
	store.Must(&fsm.AckSwitch{ID: store.State().Switches()[0].ID, By: "ann"})
	if shown(0) {
		t.Error("the loss is shown after its acknowledgement")
	}
}
