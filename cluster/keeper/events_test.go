package keeper

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/access"
	"github.com/zerokeeper/zero/transport/api"
)

// event waits for an event of a request with that outcome.
func (f *rig) event(request, outcome string) (found api.Event) {
	f.t.Helper()
	eventually(f.t, "the event "+request+" "+outcome, func() bool {
		var answer api.EventListAnswer
		if err := f.ask(api.EventList, api.EventListRequest{Request: request, Outcome: outcome, Last: 1}, &answer); err != nil || len(answer.Events) == 0 {
			return false
		}
		found = answer.Events[0]
		return true
	})
	return found
}

// logged reports whether the state has an event of a request.
func logged(state *fsm.State, request string) bool {
	events, _ := state.EventsAfter(0, 0)
	return slices.ContainsFunc(events, func(e *fsm.Event) bool { return e.Cause.Request == request })
}

func TestEventsOfASwitch(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, plainDocument, tuning{})
		var off api.EventListAnswer
		f.must(api.EventList, api.EventListRequest{}, &off)
		if off.Started || f.state().FeatureLevel() >= fsm.EventLevel {
			t.Fatal("the log has closed the way back to an older program unasked")
		}
		f.must(api.EventStart, nil, nil)
		f.ended(f.startSwitch(1))
		e := f.event(api.SwitchStart, fsm.EventStarted)
		if e.Role != api.RoleOperator || e.Name != "dba" || e.Proved || !strings.HasPrefix(e.From, "127.") || !strings.Contains(e.Subject, "id=orders-1") {
			t.Errorf("the start: %+v", e)
		}
		if e := f.event("SwitchEnd", fsm.StateDone); e.Role != fsm.RoleZero || !strings.Contains(e.Subject, "to="+db1) {
			t.Errorf("the end: %+v", e)
		}
		if state := f.state(); logged(state, api.ProxyHeartbeat) || logged(state, api.AgentHeartbeat) {
			t.Error("a heartbeat has left an event")
		}

		// An order that bypasses Raft finds its event committed.
		for request, order := range map[string]string{api.ProxyDrop: api.UnregisterProxy, api.ProxyActivate: api.ActivateProxy} {
			state := f.leader().node.State
			f.proxies[0].on(order, func(context.Context, given) (any, error) {
				if !logged(state(), request) {
					t.Errorf("%s came before the event of %s", order, request)
				}
				return nil, api.ErrConflict
			})
			if err := f.ask(request, api.ProxyRef{ID: "p1", Force: true}, nil); err == nil {
				t.Errorf("%s has succeeded", request)
			}
			f.event(request, "failed")
		}
	})
}

// TestEventsSurviveTheLeader: the new leader has the transfer, its outcome, and what a follower refused.
func TestEventsSurviveTheLeader(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := newRig(t, 3, tuning{config: func(c *Config) { c.StartEvents = true }})
		f.settled()
		eventually(t, "a new group starts its log", func() bool { return f.state().FeatureLevel() >= fsm.EventLevel })
		eventually(t, "a transfer", func() bool { return f.ask(api.LeaderTransfer, api.LeaderTransferRequest{}, nil) == nil })
		f.event(api.LeaderTransfer, fsm.EventStarted)
		f.event(api.LeaderTransfer, fsm.EventOK)

		leader := f.leader()
		eventually(t, "the event of the election", func() bool {
			return strings.HasPrefix(f.event("LeaderElected", fsm.EventOK).Subject, "member="+leader.name+" term=")
		})
		follower := f.members[slices.IndexFunc(f.members, func(m *member) bool { return m != leader })]
		eventually(t, "the follower has the log", func() bool { return follower.node.State().FeatureLevel() >= fsm.EventLevel })
		client := f.client(api.HelloRequest{Role: api.RoleClient, ID: "app"}, nil)
		_, err := client.CallAt(within(t), follower.address, api.BrakeSet, nil, []byte(`{"on":true}`))
		wantCode(t, "a client's brake", err, api.Forbidden)
		if e := f.event(api.BrakeSet, "refused"); e.Name != "app" || e.Code != api.Forbidden || e.Kind != api.EventRefusal {
			t.Errorf("the refusal: %+v", e)
		}
	})
}

// TestEveryChangeLeavesAnEvent sends each changing request of the table, whatever its outcome may be.
func TestEveryChangeLeavesAnEvent(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := newRig(t, 1, tuning{})
		clients := callers(f)
		f.settled()
		f.must(api.EventStart, nil, nil)
		sent := uint64(1)
		for name, d := range requestSpecs {
			if !access.Changes(name) || name == api.SectionPut || name == api.SectionUpdate {
				continue
			}
			role := api.RoleClient
			if d.roles != nil {
				role = d.roles[0]
			}
			if name == api.KeeperJoin { // the state machine records a join that succeeds
				role = api.RoleClient
			}
			_, err := clients[role].CallAt(within(t), f.members[0].address, name, nil, []byte(d.body))
			t.Logf("%s: %v", name, err)
			if !errors.Is(err, api.ErrNoLeader) { // a request that finds no leader leaves no event
				sent++
			}
		}
		f.must(api.SectionPut, api.SectionRequest{ID: []byte("a"), Section: []byte("b")}, nil)
		if e := f.event("SectionWrites", fsm.EventOK); e.Kind != api.EventSections {
			t.Errorf("the count of sections: %+v", e)
		}
		eventually(t, fmt.Sprint("events of ", sent, " requests"), func() bool {
			events, _ := f.state().EventsAfter(0, 0)
			var count uint64
			for _, e := range events {
				if e.Cause.Role != fsm.RoleZero && e.Cause.Kind != fsm.EventSections && (e.Outcome != fsm.EventStarted || e.Cause.Request == api.MonitorTaskRun) {
					count += max(e.Count, 1)
				}
			}
			return count >= sent
		})
	})
}

// An agent's report is marked as one, and can neither displace changes nor prove a name.
func TestEventsOfAnAgent(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := newRig(t, 1, tuning{})
		f.settled()
		f.must(api.EventStart, nil, nil)
		report := api.EventReportRequest{Events: []api.Event{{Kind: api.EventChange, Name: "anna", Proved: true, Request: "grpc.Clone", Outcome: "ok"}}}
		if err := send(t, callers(f)[api.RoleAgent], api.EventReport, nil, report, nil); err != nil {
			t.Fatal(err)
		}
		if e := f.event("grpc.Clone", "ok"); e.Kind != api.EventRoutine || e.Proved || e.Subject != "reportedBy=x:1" {
			t.Errorf("%+v", e)
		}
	})
}
