package keeper

import (
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// lostSite is a fleet whose keepers were recovered, and whose primary is gone, with these replicas. The others
// follow that primary still, and the second one has received most.
func lostSite(t *testing.T, lost ...int) *rig {
	f := world(t, 1, plainDocument, shortLived)
	f.agents[2].set(func(a *actor) { a.received = "0-1-120" })
	f.probesFail()
	for i, a := range f.agents {
		if i == 0 || slices.Contains(lost, i) {
			a.stop()
			a.disconnected()
		}
	}
	f.raise(1)
	for i, a := range f.agents {
		if i != 0 && !slices.Contains(lost, i) {
			a.remembers(0, 0, db0)
			f.beatAll(a)
		}
	}
	f.beatAll(f.proxies...)
	for _, i := range append(lost, 0) {
		f.problem(f.agents[i].hello.Address + ": its agent is silent")
	}
	return f
}

func (f *rig) thaw(primary string) (api.GroupThawAnswer, error) {
	var answer api.GroupThawAnswer
	err := f.ask(api.GroupThaw, api.GroupThawRequest{HostGroup: "orders", Primary: primary, Reason: "its site burnt", Apply: true}, &answer)
	return answer, err
}

// TestSiteLost: keepers and primary were lost together. The thaw says which replica has most; a
// failover promotes that one, though no agent ever stored the set with it (R17).
func TestSiteLost(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := lostSite(t)
		_, err := f.thaw(db1)
		wantCode(t, "a replica is named as the primary", err, api.InvalidSwitch)
		if !strings.Contains(err.Error(), "--primary "+db0) {
			t.Errorf("it does not say whom to name: %v", err)
		}
		answer, err := f.thaw(db0)
		if err != nil {
			t.Fatal(err)
		}
		if text := strings.Join(answer.Warnings, "; "); strings.Contains(text, "knows") {
			t.Errorf("all agree on %s, and it is warned of: %s", db0, text)
		}
		for _, w := range answer.Agents {
			if most := w.Address == db2; w.Most != most || most && w.Has != "0-1-120" {
				t.Errorf("what the replicas have: %+v", answer.Agents)
			}
		}
		if !strings.Contains(answer.Next, "--failover --policy available") || !strings.Contains(answer.Next, db2) {
			t.Errorf("what is left to do: %q", answer.Next)
		}

		refused := f.ask(api.SwitchStart, api.SwitchStartRequest{HostGroup: "orders", ToIndex: api.AnyIndex, Reason: "r", Kind: api.KindFailover}, nil)
		wantCode(t, "a lossless failover", refused, api.NoCandidate)
		if !strings.Contains(refused.Error(), "--policy available") {
			t.Errorf("it does not name the way out: %v", refused)
		}
		s := f.ended(f.failOver(api.AnyIndex, api.PolicyAvailable))
		wantStates(t, s, wayDone...)
		if s.To != db2 || !strings.Contains(s.MayBeLost, db0) || f.agents[2].isReadOnly() || !f.agents[1].isReadOnly() {
			t.Errorf("it fell on %s, may be lost: %q", s.To, s.MayBeLost)
		}
		if got := f.tape.of(api.PrepareDatasource); !slices.ContainsFunc(got, func(g given) bool { return g.to == "a1" }) {
			t.Errorf("prepared: %v: a replica that was not may promise the old primary something", got)
		}
	})
}

// TestSiteLostWithAReplica: one that is silent may keep the old primary writable by its promise. An
// operator has to say that it is gone.
func TestSiteLostWithAReplica(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := lostSite(t, 2)
		eventually(t, "naming a silent replica is warned of", func() bool {
			var wrong api.GroupThawAnswer
			f.must(api.GroupThaw, api.GroupThawRequest{HostGroup: "orders", Primary: db2}, &wrong)
			return strings.Contains(strings.Join(wrong.Warnings, "; "), db1+" knows "+db0+" as the primary")
		})
		if _, err := f.thaw(db0); err != nil {
			t.Fatal(err)
		}
		s := f.ended(f.failOver(1, api.PolicyAvailable))
		wantStates(t, s, undoneFrom(fsm.StatePreflight)...)
		if s.Code != api.NotRecorded || !strings.Contains(s.Error, "zeroctl group drop-replica orders "+db2) {
			t.Errorf("refused with %d %s", s.Code, s.Error)
		}
		f.must(api.ReplicaDrop, api.ReplicaDropRequest{HostGroup: "orders", Address: db2, Reason: "burnt too"}, nil)
		s = f.ended(f.failOver(1, api.PolicyAvailable))
		wantStates(t, s, wayDone...)
		if s.To != db1 {
			t.Errorf("it fell on %s", s.To)
		}
	})
}
