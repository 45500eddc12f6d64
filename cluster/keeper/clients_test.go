package keeper

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// shows makes an agent say what clients find at its server, in heartbeats and when it is examined.
func shows(a *actor, view api.ClientView) {
	a.set(func(a *actor) { a.says = func(beat *api.AgentHeartbeatRequest) { beat.Clients = &view } })
	a.on(api.PreflightDatasource, func(ctx context.Context, g given) (any, error) {
		answer, err := a.usual(ctx, g)
		if examined, ok := answer.(api.PreflightAnswer); ok {
			examined.Clients = &view
			answer = examined
		}
		return answer, err
	})
}

// beatOnce lets the leader hear of everybody what there is to say now.
func beatOnce(actors []*actor) {
	for _, a := range actors {
		a.beat()
	}
}

func mode(sqlMode string) api.ClientView {
	return api.ClientView{Settings: map[string]string{"sql_mode": sqlMode, "max_connections": "100"}}
}

// TestFitForClients: what would make clients fail or alter data refuses a planned switch, in the dry run as well, and status names it. Its
// operator may accept it, and the record says so.
func TestFitForClients(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, plainDocument, tuning{})
		less := mode("")
		less.Settings["max_connections"] = "50"
		shows(f.agents[0], mode("STRICT_TRANS_TABLES"))
		shows(f.agents[1], less)
		f.proxies[0].set(func(p *actor) {
			p.users = &api.UserLogins{Users: 2, Refused: map[string]map[string]string{db1: {"web": "1045 Access denied"}}}
		})
		everybody := slices.Concat(f.proxies, f.agents)
		beatOnce(everybody)
		f.beatAll(everybody...) // what a silent proxy said counts no more

		if text := f.problems(); !strings.Contains(text, "server "+db1+" of host group orders is not fit for clients, so no switchover goes to it: it differs from the primary in login of web, sql_mode") || strings.Contains(text, db2+" of host group orders is not fit") {
			t.Errorf("problems:\n%s", text)
		}
		if members := f.group().Datasources; len(members[0].Differences) != 0 || len(members[1].Differences) != 3 || len(members[2].Differences) != 0 {
			t.Errorf("differences: %+v", members)
		}
		request := api.SwitchStartRequest{HostGroup: "orders", ToIndex: 1, Reason: "maintenance"}
		if dry := f.dryRun(request); dry.Would || dry.Code != api.PreflightFailed || !strings.Contains(dry.Error, "2 of ") || !strings.Contains(dry.Error, "login of web") {
			t.Errorf("the dry run: %+v", dry)
		}
		s := f.ended(f.startSwitch(1))
		wantStates(t, s, undoneFrom(fsm.StatePreflight)...)
		f.cooldown()

		request.AcceptDifferences = true
		if dry := f.dryRun(request); !dry.Would {
			t.Errorf("the dry run of one that accepts them: %s", dry.Error)
		}
		var started api.SwitchStarted
		f.must(api.SwitchStart, request, &started)
		s = f.ended(started.ID)
		wantStates(t, s, wayDone...)
		accepted, told := 0, 0
		for _, c := range s.Checks {
			if strings.HasPrefix(c.Rule, ruleFit+": ") && strings.Contains(c.Detail, "accepted by operator") {
				accepted++
			} else if strings.HasPrefix(c.Rule, ruleFit+": ") {
				told++
			}
		}
		if accepted != 2 || told != 1 {
			t.Errorf("%d differences are recorded as accepted, %d as told: %+v", accepted, told, s.Checks)
		}
	})
}

// TestOlderAgentDiffersInNothing: a release that does not say what clients find is no obstacle.
func TestOlderAgentDiffersInNothing(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, plainDocument, tuning{})
		shows(f.agents[0], mode("STRICT_TRANS_TABLES"))
		s := f.ended(f.startSwitch(1))
		wantStates(t, s, wayDone...)
		if i := slices.IndexFunc(s.Checks, func(c api.Check) bool { return c.Rule == ruleFit }); i < 0 || !strings.Contains(s.Checks[i].Input, "not known: an agent is older") {
			t.Errorf("recorded is %+v", s.Checks)
		}
	})
}

// TestFitReplicaGoesFirst: a failover falls on a replica that is fit for clients, though another is preferred. When nobody is fit it goes on
// all the same.
func TestFitReplicaGoesFirst(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name  string
		other string // sql_mode of the second replica
		want  int
		why   string
	}{
		{"one is fit", "STRICT_TRANS_TABLES", 2, db1 + " was passed over, it is not fit for clients: sql_mode"},
		{"nobody is", "ANSI", 1, "not fit for clients: sql_mode"},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			simnet.Bubble(t, func(t *testing.T) {
				f := world(t, 1, autoDocument("  prefer: "+db1+"\n"), short)
				shows(f.agents[0], mode("STRICT_TRANS_TABLES"))
				shows(f.agents[1], mode(""))
				shows(f.agents[2], mode(test.other))
				beatOnce(f.agents)
				f.beating()
				f.kill()
				s := f.opened()
				if s.State != fsm.StateDone || s.ToIndex != test.want {
					t.Fatalf("it went to %d: %s %s", s.ToIndex, s.State, s.Error)
				}
				said := ""
				for _, c := range s.Checks {
					said += c.Input + " " + c.Detail + "\n"
				}
				if !strings.Contains(said, test.why) {
					t.Errorf("the record does not say %q:\n%s", test.why, said)
				}
			})
		})
	}
}

// TestEventsGoOn: the new primary is told to enable what was enabled on the old one, and nothing else.
func TestEventsGoOn(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, plainDocument, tuning{})
		asleep := api.ClientView{Asleep: []string{"shop.off", "shop.tick"}}
		shows(f.agents[0], api.ClientView{Events: []string{"shop.tick"}})
		shows(f.agents[1], asleep)
		shows(f.agents[2], asleep)
		beatOnce(f.agents)
		told := func(i int) []string {
			if grants := f.agents[i].beat().Grants; len(grants) == 1 {
				return grants[0].Events
			}
			return []string{"no grant"}
		}
		for i := range f.agents {
			if events := told(i); len(events) != 0 {
				t.Errorf("agent %d is told to enable %v before the switch", i, events)
			}
		}
		wantStates(t, f.ended(f.startSwitch(1)), wayDone...)
		for i, want := range []string{"", "shop.tick", ""} {
			if got := strings.Join(told(i), ","); got != want {
				t.Errorf("agent %d is told to enable %q, want %q", i, got, want)
			}
		}
		shows(f.agents[0], asleep)
		shows(f.agents[1], api.ClientView{Events: []string{"shop.tick"}, Asleep: []string{"shop.off"}})
		beatOnce(f.agents)
		if events := told(1); len(events) != 0 {
			t.Errorf("it is told to enable %v again", events)
		}
		f.cooldown()
		wantStates(t, f.ended(f.startSwitch(2)), wayDone...)
		if events := told(2); !slices.Equal(events, []string{"shop.tick"}) {
			t.Errorf("the third primary is told to enable %v", events)
		}
	})
}

// The primary's host dies with the leader, so only the replicas' agents know which events ran.
func TestEventsGoOnUnderANewLeader(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := world(t, 1, plainDocument, tuning{})
		replica := api.ClientView{Asleep: []string{"shop.off", "shop.tick"}}
		shows(f.agents[0], api.ClientView{Events: []string{"shop.tick"}})
		shows(f.agents[1], replica)
		shows(f.agents[2], replica)
		beatOnce(f.agents)
		replica.PrimaryEvents = f.agents[1].beat().Grants[0].PrimaryEvents
		if !slices.Equal(replica.PrimaryEvents, []string{"shop.tick"}) {
			t.Fatalf("a replica is told that %v run", replica.PrimaryEvents)
		}
		shows(f.agents[1], replica)
		if again := f.agents[1].beat().Grants[0].PrimaryEvents; again != nil {
			t.Errorf("it is told %v again", again)
		}
		wantStates(t, f.ended(f.startSwitch(1)), wayDone...)
		f.leader().keeper.Load().fleet.Presence.Reset()
		if told := f.agents[2].beat().Grants[0].PrimaryEvents; told != nil {
			t.Errorf("a leader that has not heard the primary says that %v run", told)
		}
		if wake := f.agents[1].beat().Grants[0].Events; !slices.Equal(wake, []string{"shop.tick"}) {
			t.Errorf("the new primary is told to enable %v", wake)
		}
		if told := f.agents[2].beat().Grants[0].PrimaryEvents; !slices.Equal(told, []string{"shop.tick"}) {
			t.Errorf("before that is done, the other replica is told that %v run", told)
		}
	})
}
