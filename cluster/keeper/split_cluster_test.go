package keeper

import (
	"strings"
	"sync/atomic"
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// meeting is a group that meets the keepers of another one.
type meeting struct {
	Group
	other *atomic.Pointer[rig]
}

func (m meeting) Foreign() []api.ForeignKeeper {
	f := m.other.Load()
	if f == nil {
		return nil
	}
	k := f.members[0]
	return []api.ForeignKeeper{{MemberID: k.node.ID(), Address: k.address, ClusterID: k.node.ClusterID()}}
}

// meets lets the keepers of a fleet meet those of another one.
func meets(other *atomic.Pointer[rig]) tuning {
	return tuning{config: func(c *Config) {
		shortLived.config(c)
		c.Group = meeting{c.Group, other}
	}}
}

// TestTwoGroupsOnePrimary: one group was recovered, and the other was not lost. The old one
// goes on while the recovered one has given nothing away, and this one does not thaw by
// what its agents say. When an operator thaws it nevertheless, the old one stops granting,
// although no proxy and no agent ever changed sides.
func TestTwoGroupsOnePrimary(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		var old, recovered atomic.Pointer[rig]
		o := world(t, 1, plainDocument, meets(&recovered))
		r := world(t, 1, plainDocument, meets(&old))
		r.raise(1)
		for _, a := range r.agents {
			a.remembers(0, 0, db0)
		}
		recovered.Store(r)
		old.Store(o)
		r.beatAll(r.agents...)
		o.beatAll(o.agents...)
		o.beatAll(o.proxies...)
		r.problem("the keepers of another group serve it too (cluster " + o.state().ClusterID())
		if answer := o.agents[0].beat(); len(answer.Grants) != 1 || !answer.Grants[0].Open {
			t.Errorf("the old group grants its primary %+v", answer.Grants)
		}
		if !r.state().Group("orders").IsFrozen() || o.state().Group("orders").IsFrozen() {
			t.Fatal("the recovered group serves beside the old one, or has stopped it")
		}

		request := api.GroupThawRequest{HostGroup: "orders", Primary: db0, Reason: "the other keepers are lost"}
		var answer api.GroupThawAnswer
		r.must(api.GroupThaw, request, &answer)
		if !strings.Contains(strings.Join(answer.Warnings, " "), "another group") {
			t.Errorf("an operator is not warned: %q", answer.Warnings)
		}
		request.Apply = true
		r.must(api.GroupThaw, request, &answer)
		eventually(t, "the old group is frozen", func() bool { return o.state().Group("orders").IsFrozen() })
		if answer := o.agents[0].beat(); len(answer.Grants) != 0 {
			t.Errorf("two primaries: the old group still grants %+v", answer.Grants)
		}
		o.problem("keeper " + r.members[0].address + " of cluster " + r.state().ClusterID() + " has seen the stamp")
	})
}
