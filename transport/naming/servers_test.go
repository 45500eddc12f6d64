package naming

import (
	"maps"
	"testing"

	"github.com/zerokeeper/zero/transport/api"
)

func TestNamesInTexts(t *testing.T) {
	names := Servers{"10.0.0.1:3306": "db1", "db2:3306": "db2", "[::1]:3306": "db3"}
	for text, want := range map[string]string{
		"10.0.0.1:3306: behind db2:3306 and [::1]:3306.": "db1: behind db2 and db3.",
		"proxy db1 cannot reach 10.0.0.1:3306's port":    "proxy db1 cannot reach db1's port",
		"`a` (10.0.0.1:3306,db2:3306) `b`":               "`a` (db1,db2) `b`",
	} {
		if got := names.In(text); got != want {
			t.Errorf("%q became %q", text, got)
		}
	}
	for _, stays := range []string{
		"110.0.0.1:3306", "10.0.0.1:33060", "db1 (10.0.0.1:3306)", "run `mysql 10.0.0.1:3306`", "dial tcp 10.0.0.1:3306", "master 'repl@10.0.0.1:3306'",
		"--mysql 10.0.0.1:3306", "--mysql=10.0.0.1:3306", "SET GLOBAL clone_valid_donor_list = '10.0.0.1:3306'", `"db2:3306"`, "/srv/db2:3306", "db2:3306@5",
	} {
		if got := names.In(stays); got != stays {
			t.Errorf("%q became %q", stays, got)
		}
	}
}

func TestANameMeansOneServer(t *testing.T) {
	agents := []api.Agent{
		{ID: "twin", Address: "a:1"}, {ID: "twin", Address: "a:2"}, {ID: "moved", Address: "old:1"}, {ID: "moved", Address: "new:1"},
		{ID: "spare", Address: "b:1"}, {ID: "2", Address: "c:1"},
	}
	groups := []api.Group{{Datasources: []api.GroupMember{{Address: "a:1"}, {Address: "a:2"}, {Address: "new:1"}, {Address: "c:1"}}}}
	if got := New(agents, groups); !maps.Equal(got, Servers{"new:1": "moved", "b:1": "spare"}) {
		t.Error(got)
	}
}
