package keeper

import (
	"context"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// readsFilters adds a reading to an agent's answers to an order. Its heartbeats say nothing of it.
func (a *actor) readsFilters(order string, reading api.FilterReading) {
	a.on(order, func(ctx context.Context, g given) (any, error) {
		answer, err := a.obeyAgent(ctx, g)
		state := answer.(api.AgentState)
		state.Filters = &reading
		return state, err
	})
}

// R38: a failover goes by the filters in the answers to its orders. They are on the replica that it would otherwise choose.
func TestFiltersAreReadAfresh(t *testing.T) {
	t.Parallel()
	young, unread := api.FilterReading{Filters: map[string]string{"replicate_ignore_table": "shop.u"}}, api.FilterReading{Error: "access denied"}
	for _, test := range []struct {
		name, order, policy string
		reading             api.FilterReading
		fenced, ahead       bool
		primary             int    // 0: refused
		says                string // in the refusal, or as what may be lost
	}{
		{name: "none", order: api.StopReceivingDatasource, primary: 1},
		{name: "at the stop", order: api.StopReceivingDatasource, reading: young, primary: 2},
		{name: "after applying", order: api.DrainDatasource, reading: young, primary: 2},
		{name: "beside a fenced primary", order: api.WaitPosition, reading: young, fenced: true, primary: 2},
		{name: "unreadable", order: api.StopReceivingDatasource, reading: unread, primary: 2},
		{name: "ahead", order: api.StopReceivingDatasource, reading: young, ahead: true, says: "left rows out"},
		{name: "ahead after applying", order: api.DrainDatasource, reading: young, ahead: true, says: "left rows out"},
		{name: "ahead and unreadable", order: api.StopReceivingDatasource, reading: unread, ahead: true, says: "access denied"},
		{name: "available", order: api.DrainDatasource, reading: young, policy: api.PolicyAvailable, primary: 1, says: "replicate_ignore_table"},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			simnet.Bubble(t, func(t *testing.T) {
				f := world(t, 1, plainDocument, steady)
				f.agents[0].set(func(a *actor) { a.dead = !test.fenced })
				f.agents[1].readsFilters(test.order, test.reading)
				if test.ahead {
					f.agents[1].set(func(a *actor) { a.received = "0-1-100" })
				}
				for _, a := range f.agents {
					a.set(func(a *actor) { a.says = func(b *api.AgentHeartbeatRequest) { b.Clients = &api.ClientView{} } })
					a.beat()
				}
				s := f.ended(f.failOver(api.AnyIndex, test.policy))
				if said := s.Error + s.MayBeLost; f.group().Writable != test.primary || !strings.Contains(said, test.says) || test.says == "" && said != "" {
					t.Errorf("the primary is %d, want %d and %q: %+v", f.group().Writable, test.primary, test.says, s)
				}
			})
		})
	}
}
