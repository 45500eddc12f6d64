package settings

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/tuning"
)

type set = map[string]string

// three returns the servers a, b and c, of which a is the primary.
func three(values set) rollout {
	r := rollout{group: "g", values: values}
	for _, address := range []string{"a", "b", "c"} {
		r.servers = append(r.servers, serverOf(address, api.AgentHeartbeatRequest{
			MySQL: api.MySQLStatus{Status: 1}, Settings: &api.SettingsReport{Done: true, Own: set{}}, Clients: &api.ClientView{Settings: set{packetLimit: "16777216"}},
		}, true))
	}
	return r
}

// waves lets the agents obey, and returns who got an order in each round.
func waves(r rollout) string {
	var all []string
	for due := r.due(); len(due) > 0 && len(all) < 9; due = r.due() {
		all = append(all, strings.Join(slices.Sorted(maps.Keys(due)), ""))
		for i, s := range r.servers {
			if order, has := due[s.Address]; has {
				r.servers[i].ID, r.servers[i].Done = order.ID, s.Away == ""
			}
		}
	}
	return strings.Join(all, " ")
}

func TestTheOrderOfARollout(t *testing.T) {
	off := three(set{"back_log": "9"})
	off.servers[1] = serverOf("b", api.AgentHeartbeatRequest{}, false)
	for want, r := range map[string]rollout{"": three(nil), "bc a": three(set{packetLimit: "64M"}), "bc a bc": three(set{packetLimit: "4M"}), "c a": off} {
		if got := waves(r); got != want {
			t.Errorf("%v: got %q, want %q", r.values, got, want)
		}
	}
}

func TestAFailedStartHoldsItsValueBack(t *testing.T) {
	r := three(set{"back_log": "9"})
	waves(r)
	r.servers[1].Failed = set{"back_log": "9"}
	if held, list := r.due()["c"].Held, r.findings(""); len(held) != 1 || len(list) != 1 || list[0].Kind != "setting-reverted" {
		t.Error(held, list)
	}
	r.values = set{"back_log": "8"}
	if held, list := r.due()["c"].Held, r.findings(""); len(held)+len(list) > 0 {
		t.Error("another value deserves a start:", held, list)
	}
}

func TestWhatASwitchWouldUndoIsNoted(t *testing.T) {
	r := three(nil)
	for i := range r.servers {
		r.servers[i].Own["back_log"] = "9"
	}
	r.servers[0].Own["sql_mode"], r.servers[0].Changed = "", set{"max_connections": "900"}
	if list := r.findings(""); len(list) != 1 || list[0].Commands[0].Shell != "zeroctl group set g max_connections=900 sql_mode=" {
		t.Error(list)
	}
}

func TestFunctionCreatorsAreTrustedEverywhereOrNowhere(t *testing.T) {
	r := three(nil)
	expect := func(when string, edition int, want string) {
		t.Helper()
		if got := r.withDefaults(edition).order(r.values).Values[tuning.TrustCreators]; got != want {
			t.Errorf("%s: got %q, want %q", when, got, want)
		}
	}
	r.servers[0].MayTrust, r.servers[1].MayTrust = true, true
	expect("one server cannot", 3, "")
	r.servers[2].MayTrust = true
	expect("an earlier edition", 2, "")
	expect("all can", 3, "ON")
	waves(r.withDefaults(3))
	r.servers[2] = serverOf("c", api.AgentHeartbeatRequest{}, false)
	expect("one is away", 3, "ON")
	r.values = set{tuning.TrustCreators: "OFF"}
	expect("the operator's choice", 3, "OFF")
}
