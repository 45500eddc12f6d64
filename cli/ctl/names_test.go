package ctl

import (
	"strings"
	"testing"

	"github.com/zerokeeper/zero/transport/api"
)

func TestErrorsHaveNamesOnlyForPeople(t *testing.T) {
	for format, want := range map[string]string{"table": "db2 is busy: `ping b.example:3306`", "json": "b.example:3306 is busy"} {
		f := twoGroups(nil)
		f.handlers[api.CloneStart] = refuse(api.TaskRefused, "b.example:3306 is busy: `ping b.example:3306`")
		if got := (run{fake: f}).do("clone", "start", "db2", "-o", format); !strings.Contains(got.out+got.err, want) {
			t.Errorf("%s: %+v", format, got)
		}
	}
}

func TestAServerOutsideTheGroupsHasAName(t *testing.T) {
	p := newPublishing()
	if got := (run{fake: p.fake}).do("server", "add", "db3"); !strings.Contains(p.versions[0].Content, "[::1]:3306") {
		t.Errorf("%+v", got)
	}
}

func TestSessionsShowWhoWaitsForWhom(t *testing.T) {
	const server = "a.example:3306"
	f := twoGroups(nil)
	f.handlers[api.ProxySessions] = say(api.ProxySessionsAnswer{Sessions: []api.ClientSession{
		{ID: 91, State: "idle", Server: server, Thread: 1}, {ID: 92, State: "running", Server: server, Thread: 2},
	}})
	f.handlers[api.LockList] = say(api.Locks{Holders: []api.LockHolder{
		{Server: server, Thread: 1, Proxy: "p1", Session: 91, Waiting: 1, Waiters: []uint64{2}},
		{Server: "b.example:3306", Thread: 5, User: "report", Waiting: 1, Waiters: []uint64{2}, Applier: true},
	}})
	got := run{fake: f}.do("proxy", "sessions", "--active")
	for _, want := range []string{"idle, blocks 1", "running, waits for 91  ", "db1 #2", "\n#5 ", "db2", "1, with replication"} {
		if !strings.Contains(got.out, want) {
			t.Errorf("no %q in %+v", want, got)
		}
	}
}
