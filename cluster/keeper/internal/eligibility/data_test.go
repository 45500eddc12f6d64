package eligibility

import (
	"testing"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

func TestErrantBesideADeadPrimary(t *testing.T) {
	for _, c := range []struct{ name, logged, applied, want string }{
		{"a write in another domain", "0-1-5,9-2-1", "0-1-5", "9-2-1"},
		{"a former primary", "0-2-8,7-2-3", "0-1-9,7-2-3", ""},
		{"an unknown applied position", "0-2-8", "", ""},
		{"an unreadable position", "?", "0-1-5", ""},
	} {
		replica := api.AgentHeartbeatRequest{ServerID: "2", Role: "replica", Position: c.logged, Applied: c.applied}
		if got := Errant(&api.AgentHeartbeatRequest{ServerID: "1", Dead: true}, &replica); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestWhatAReplicaLacks(t *testing.T) {
	type difference = fsm.Difference
	for name, c := range map[string]struct {
		change func(*difference)
		lacks  bool
	}{
		"other values":                 {func(*difference) {}, true},
		"whatever the votes":           {func(d *difference) { d.Odd = "a" }, true},
		"rows":                         {func(d *difference) { d.Sides[1].Absent = true }, true},
		"a table":                      {func(d *difference) { d.Kind, d.Detail = api.DifferentTable, "it does not exist on b, c" }, true},
		"a dump's GTIDs":               {func(d *difference) { d.Kind = api.DifferentGTIDs }, true},
		"tables without room to name":  {func(d *difference) { d.Kind, d.Table = "", "" }, true},
		"after the replica's crash":    {func(d *difference) { d.Crashed = "b" }, true},
		"after the primary's crash":    {func(d *difference) { d.Crashed = "a" }, false},
		"rows that only it has":        {func(d *difference) { d.Sides[0].Absent = true }, false},
		"something harmless":           {func(d *difference) { d.Harmless = true }, false},
		"a view":                       {func(d *difference) { d.Kind = "view" }, false},
		"an index, as stored by 0.6":   {func(d *difference) { d.Kind, d.Detail = api.DifferentTable, "index n differs" }, false},
		"checksums, as stored by 0.6":  {func(d *difference) { d.Table = "percona.checksums" }, false},
		"a difference of another":      {func(d *difference) { d.Sides[0].Servers, d.Sides[1].Servers = []string{"a", "b"}, []string{"c"} }, false},
		"a comparison that skipped it": {func(d *difference) { d.Sides[1].Servers = []string{"c"} }, false},
	} {
		d := difference{Kind: api.DifferentRows, Table: "shop.items", Sides: []fsm.Side{{Servers: []string{"a"}}, {Servers: []string{"b", "c"}}}}
		c.change(&d)
		if Lacks(d, "a", "b") != c.lacks {
			t.Errorf("%s: want %v", name, c.lacks)
		}
	}
}
