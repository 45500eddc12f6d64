package roster_test

import (
	"encoding/json"
	"errors"
	"reflect"
	"slices"
	"testing"

	"github.com/zerokeeper/zero/cluster/keeper/internal/keepertest"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/trust"
)

// obstacles returns why the fleet does not close.
func (r *rig) obstacles(req api.CloseRequest) (o api.CloseObstacles) {
	r.t.Helper()
	keepertest.Eventually(r.t, "every keeper has reported", func() bool {
		refusal, ok := errors.AsType[*api.Error](r.call(r.op, api.TrustClose, req, nil))
		if !ok || refusal.Code != api.Conflict {
			r.t.Fatalf("TrustClose: %v", refusal)
		}
		o = api.CloseObstacles{}
		must(0, json.Unmarshal([]byte(refusal.Data), &o))
		return len(o.Silent) == 0
	})
	return o
}

func TestFromOpenToClosedAndBack(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		holders := []*trust.Holder{trust.New(), trust.New(), trust.New()}
		r := start(t, newFiles(), holders...)
		r.apply(&fsm.RegisterProxy{Cluster: "shop", ID: "p1", Address: "p:1", Incarnation: "i"})
		r.finds("trust-open")

		r.give(holders[0], 0, api.TrustOpen)
		r.give(holders[1], 1, api.TrustOpen)
		r.finds("trust-not-begun", "trust-open")
		newFiles().give(holders[2], 2, api.TrustOpen)
		r.finds("trust-ca-differs", "trust-open")
		if state := r.State(); state.Trust() != nil {
			t.Fatalf("trust has begun: %+v", state.Trust())
		}
		r.give(holders[2], 2, api.TrustOpen)
		r.finds("trust-mixed")

		// A plain link stays through the enrolment. New ones are refused once the daemon has moved.
		p1 := proxy("p1")
		link := r.ClientAs(nil, p1.hello())
		must(0, r.call(link, api.NodeStatus, struct{}{}, nil))
		if o := r.obstacles(api.CloseRequest{}); len(o.Unenrolled) != 1 || o.Unenrolled[0].Name != "p1" {
			t.Errorf("before the enrolment: %+v", o)
		}
		r.enrol(p1, r.proxy)
		must(0, r.greet(nil, p1.hello()))
		r.follow(p1)
		keepertest.Eventually(t, "a plain p1 is refused", func() bool { return errors.Is(r.greet(nil, p1.hello()), &api.Error{Code: api.PlainRefused}) })
		must(0, r.call(link, api.NodeStatus, struct{}{}, nil))

		// A follower's callers count too.
		follower := r.Members[slices.IndexFunc(r.Members, func(m *keepertest.Member) bool { return m != r.Leader() })]
		op0 := must(simnet.Dial(t.Context(), follower.Address))
		defer op0.Close()
		follower.Keeper.SectionPermits()(op0)([]byte("host-1"), false)
		o := r.obstacles(api.CloseRequest{})
		if want := []api.PlainSections{{From: "127.0.0.1/32", Prefixes: []string{"host-1"}}}; len(o.Unenrolled) != 0 || !reflect.DeepEqual(o.Proposed, want) {
			t.Errorf("after the enrolment: %+v", o)
		}
		allow := api.CloseRequest{Allow: api.PlainRule{Sections: o.Proposed}}
		if callers := r.obstacles(allow).Callers; len(callers) != 1 || callers[0].Name != "dba" {
			t.Errorf("%+v are in the way, and only the plain operator should be", callers)
		}
		must(0, r.Operator.Close())
		allow.QuietMs = 1
		var answer api.ModeAnswer
		keepertest.Eventually(t, "the fleet closes", func() bool { return r.call(r.op, api.TrustClose, allow, &answer) == nil })
		r.Operator = r.op
		if answer.Mode != api.TrustClosed || len(answer.Plain.Sections) != 1 {
			t.Errorf("the answer: %+v", answer)
		}
		all := func(mode api.TrustMode) {
			t.Helper()
			keepertest.Eventually(t, "all hold "+string(mode), func() bool {
				return !slices.ContainsFunc(append(holders, p1.Holder), func(h *trust.Holder) bool { return h.Mode() != mode })
			})
		}
		all(api.TrustClosed)
		r.finds()

		r.ask(api.TrustReopen, api.ReopenRequest{}, nil)
		all(api.TrustMixed)
		r.ask(api.TrustReopen, api.ReopenRequest{Mode: api.TrustOpen}, nil)
		all(api.TrustOpen)
		keepertest.Eventually(t, "a plain p1 is served", func() bool { return r.greet(nil, p1.hello()) == nil })
		r.finds("trust-open")

		// A removed keeper loses its identity, and the other two are then both needed.
		gone, _ := holders[slices.Index(r.Members, follower)].Identity()
		keepertest.Eventually(t, "the keepers' keys are recorded", func() bool { c := r.State().Credential(gone.Key); return c != nil && c.Member != "" })
		r.ask(api.MemberRemove, api.MemberRemoveRequest{Member: follower.Name}, nil)
		r.Members = slices.DeleteFunc(r.Members, func(m *keepertest.Member) bool { return m == follower })
		if r.State().Credential(gone.Key).Revoked == 0 {
			t.Error("the removed keeper's key is valid")
		}
		for _, m := range r.Members {
			r.refused(r.revoke(api.RoleKeeper, m.Name, false), api.Conflict, "--force")
		}
	})
}

// TestOnlyANewGroupClosesAtOnce: a keeper with a join file and an empty directory may have got the snapshot of an open fleet.
func TestOnlyANewGroupClosesAtOnce(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		holder := trust.New()
		r := start(t, newFiles(), holder)
		r.apply(&fsm.RaiseClusterEpoch{Epoch: 1})
		r.give(holder, 0, api.TrustClosed)
		r.finds("trust-mixed")

		r.apply(&fsm.RegisterAgent{Address: "a:1", ID: "a1", Incarnation: "i"})
		must(0, r.revoke(api.RoleAgent, "", false))
		r.finds("trust-uninvited", "trust-mixed")
		r.ask(api.TrustClose, api.CloseRequest{Force: true}, nil)
		r.finds("trust-locked-out")
	})
}
