package ctl

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/transport/api"
)

// twoGroups has the group shop with four servers, and the group logs with two on one host.
func twoGroups(change func(shop *api.Group)) *fake {
	agents := []api.Agent{
		{ID: "db1", Address: "a.example:3306"}, {ID: "db2", Address: "b.example:3306"}, {ID: "db3", Address: "c.example:3306"},
		{ID: "log1", Address: "10.0.0.9:3306"},
	}
	groupOf := func(name string, addresses ...string) api.Group {
		g := api.Group{Name: name, Primary: addresses[0], Detail: &api.GroupDetail{Agents: agents}}
		for i, address := range addresses {
			g.Datasources = append(g.Datasources, api.GroupMember{Index: i, Address: address, LagMS: new(int64(0))})
		}
		return g
	}
	groups := []api.Group{groupOf("shop", "a.example:3306", "b.example:3306", "c.example:3306", "d.example:3306"), groupOf("logs", "10.0.0.9:3306", "10.0.0.9:3307")}
	if change != nil {
		change(&groups[0])
	}
	f := healthy()
	f.handlers[api.AgentList] = say(api.AgentListAnswer{Agents: agents})
	f.handlers[api.GroupList] = func(body []byte) (any, error) {
		var r api.GroupListRequest
		err := json.Unmarshal(body, &r)
		return api.GroupListAnswer{Groups: slices.DeleteFunc(slices.Clone(groups), func(g api.Group) bool { return r.Name != "" && g.Name != r.Name })}, err
	}
	for _, name := range []string{api.CloneStart, api.CloneCancel, api.TaskList, api.BackupCreate, api.RewindPlan} {
		f.handlers[name] = refuse(api.TaskRefused, "enough")
	}
	return f
}

// sent returns the body of the last request of a name, or "".
func (f *fake) sent(name string) (body string) {
	for _, c := range f.calls {
		if c.Name == name {
			body = c.Body
		}
	}
	return body
}

func TestServersAndGroupsAreSpelledFreely(t *testing.T) {
	for _, test := range []struct{ args, request, body string }{
		{"switch start shop --to db2 --reason r", api.SwitchStart, `{"hostGroup":"shop","toIndex":1,`},
		{"switch start shop --group shop --to 3 --reason r", api.SwitchStart, `"toIndex":3,`},
		{"switchover shop --from db1 --to c.example:3306", api.SwitchStart, `"fromIndex":0,"toIndex":2,"reason":"no reason was given"}`},
		{"switchover --group shop --to D.example", api.SwitchStart, `"toIndex":3,`},
		{"switchover shop --to d", api.SwitchStart, `"toIndex":3,`},
		{"switchover shop --to shop/2", api.SwitchStart, `"toIndex":2,`},
		{"failover shop", api.SwitchStart, `{"hostGroup":"shop","fromIndex":0,"toIndex":-1,"reason":"no reason was given","kind":"failover"}`},
		{"failover shop --to db3 --policy available --dry-run", api.SwitchDryRun, `"toIndex":2,"reason":"dry run","kind":"failover","policy":"available"`},
		{"switch list shop", api.SwitchList, `"hostGroup":"shop"`},
		{"agent load db2", api.AgentLoad, `"b.example:3306"`},
		{"agent load 3", api.AgentLoad, `"d.example:3306"`},
		{"agent load gone:3306", api.AgentLoad, `"gone:3306"`},
		{"agent binlog logs/1", api.AgentBinlog, `"10.0.0.9:3307"`},
		{"clone start db3 --from 1", api.CloneStart, `{"address":"c.example:3306","donor":"b.example:3306"`},
		{"clone status db3", api.TaskList, `"c.example:3306"`},
		{"clone cancel log1", api.CloneCancel, `"10.0.0.9:3306"`},
		{"backup create shop --from db3", api.BackupCreate, `"c.example:3306"`},
		{"backup rewind shop --on db2 --to-gtid 0-1-1", api.RewindPlan, `"b.example:3306"`},
		{"group drop-replica logs 1 --reason r", api.ReplicaDrop, `"10.0.0.9:3307"`},
		{"group hands-off shop db2 off", api.GroupHandsOff, `"b.example:3306"`},
		{"group thaw shop --primary db1", api.GroupThaw, `"a.example:3306"`},
	} {
		f := twoGroups(nil)
		got := run{fake: f}.do(strings.Fields(test.args)...)
		if body := f.sent(test.request); !strings.Contains(body, test.body) {
			t.Errorf("%s: sent %q, want %s in it\n%s", test.args, body, test.body, got.err)
		}
	}
}

func TestMistakesAreRefusedInPlainWords(t *testing.T) {
	for _, test := range []struct {
		args string
		exit int
		say  string
	}{
		{"switchover shop --to db9", ExitBadInput, `--to: host group shop has no server "db9"; it has shop/0 = db1 (a.example:3306), `},
		{"switchover shop --to db1", ExitRefused, "--to: db1 (a.example:3306) is the primary of shop already"},
		{"switchover shop --to log1", ExitBadInput, `has no server "log1"`},
		{"switchover shop --to logs/1", ExitBadInput, `has no server "logs/1"`},
		{"switchover shop --to=", ExitUsage, "want the name, address or index"},
		{"switchover shop --to=-1", ExitUsage, "want the name, address or index"},
		{"switchover shops", ExitBadInput, `no host group "shops"`},
		{"switchover", ExitUsage, "GROUP is missing"},
		{"switchover shop db2", ExitUsage, `the argument "db2" is one too many`},
		{"switchover shop --group logs", ExitUsage, "name two host groups"},
		{"switch start shop --reason r", ExitUsage, "`zeroctl switchover shop`"},
		{"clone start 1", ExitBadInput, `"1" fits 2 servers`},
		{"clone start 10.0.0.9", ExitBadInput, `"10.0.0.9" fits 2 servers`},
		{"clone start 10", ExitBadInput, `no server is called "10"`},
		{"clone start db2 --from log1", ExitBadInput, `host group shop has no server "log1"`},
		{"group hands-off shop db2", ExitUsage, "on|off is missing"},
		{"group drop-replica shop db2", ExitUsage, "--reason is missing"},
		{"notify add email dba@example.net --smtp localhost:25", ExitUsage, "the kind for email is `mail`"},
		{"stauts", ExitUsage, `did you mean "zeroctl status"?`},
		{"rollback", ExitUsage, `did you mean "zeroctl config rollback"?`},
		{"switch list --limit many", ExitUsage, `"many"`},
	} {
		f := twoGroups(nil)
		got := run{fake: f}.do(strings.Fields(test.args)...)
		if got.code != test.exit || !strings.Contains(got.err, test.say) || slices.ContainsFunc(f.calls, func(c call) bool { return c.Write }) {
			t.Errorf("%s: exit %d, want %d and %q: %s%+v", test.args, got.code, test.exit, test.say, got.err, f.calls)
		}
	}
}
