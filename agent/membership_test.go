package agent

import (
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

func TestIsMember(t *testing.T) {
	for name, test := range map[string]struct {
		change func(*rig, *api.Grant)
		want   string // part of the reason; empty: ready
	}{
		"a member":            {func(*rig, *api.Grant) {}, ""},
		"the primary":         {func(r *rig, g *api.Grant) { r.db.state, g.Primary = writable(), me() }, ""},
		"a read-only primary": {func(r *rig, g *api.Grant) { r.db.state, g.Primary = fenced(), me() }, "read-only"},
		"the keepers object":  {func(_ *rig, g *api.Grant) { g.Membership.Lacks = "joining" }, "joining"},
		"older keepers":       {func(_ *rig, g *api.Grant) { g.Membership = nil }, "too old"},
		"a switch":            {func(_ *rig, g *api.Grant) { g.Stamp.Step = api.StepStopping }, "switching"},
		"restarted":           {func(r *rig, _ *api.Grant) { r.db.state.Started++ }, "since its start"},
		"asynchronous":        {func(r *rig, _ *api.Grant) { r.db.state.SemiSync.ReplicaActive = false }, "acknowledge"},
		"behind":              {func(r *rig, _ *api.Grant) { r.db.state.Replication.SecondsBehind = 3 }, "lag"},
		"stopping":            {func(r *rig, _ *api.Grant) { r.contact.SetStopping("1") }, "being stopped"},
		"a stopped observer":  {func(r *rig, g *api.Grant) { g.Apart, r.db.state.Replication.SQLRunning = api.ApartObserver, "No" }, "applying is No"},
		"a delayed observer": {func(r *rig, g *api.Grant) {
			g.Apart, g.Membership.Lacks, r.db.state.Replication.SecondsBehind = api.ApartObserver, "no member", 3600
		}, ""},
	} {
		simnet.Run(t, name, func(t *testing.T) {
			r, g := newLeased(t, replica()), grant(stamp(1, api.StepIdle), 1, primary, true)
			r.db.state.SemiSync.ReplicaActive, g.Membership = true, &api.Membership{}
			test.change(r, &g)
			r.granted(g)
			look := func() error {
				if source := r.db.state.Replication; source != nil {
					source.Heartbeats++
				}
				_, err := r.server.Probe(t.Context())
				ok(t, err)
				return IsMember(r.Agent)
			}
			_ = look() // the second probe shows that the source is heard
			if err := look(); (err == nil) != (test.want == "") || err != nil && !strings.Contains(err.Error(), test.want) {
				t.Errorf("%v, want %q", err, test.want)
			}
			<-time.After(10 * time.Second)
			if look() == nil {
				t.Error("ready by an old answer of the keepers")
			}
		})
	}
}
