package health

import (
	"context"
	"strings"
	"testing"

	driver "github.com/go-sql-driver/mysql"
	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/host"
)

// accounts is a database whose logins fail as scripted. It finds the server_id 7 everywhere.
type accounts struct{ fail map[string]error }

func (accounts) Address() string                                       { return own }
func (a accounts) Reach(context.Context, mysql.Source) (string, error) { return "7", a.fail["Reach"] }
func (a accounts) UnblockHosts(context.Context) (bool, error)          { return false, a.fail["UnblockHosts"] }

func newLogins(members ...api.Datasource) (_ *Logins, fail map[string]error) {
	fail, log := map[string]error{}, hclog.NewNullLogger()
	grants := func() []api.Grant { return []api.Grant{{Members: members}} }
	return &Logins{Database: accounts{fail}, Grants: grants, Alarms: NewAlarms(own, log), Log: log}, fail
}

// TestNoFollow: what fails once may be a moment's trouble; what fails twice is told, until it is over.
func TestNoFollow(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		members := []api.Datasource{{Address: own, ServerID: "7"}, {Address: primary, ServerID: "7"}, {Address: other, ServerID: "3"}}
		l, fail := newLogins(members...)
		said := l.Unreached
		look := func() { l.tryMembers(t.Context()) }
		look()
		if len(said()) != 0 {
			t.Errorf("after one look: %v", said())
		}
		look()
		if got := said(); len(got) != 1 || !strings.Contains(got[other], "another server answers there at "+other+", with server_id 7 instead of 3") {
			t.Errorf("one is another server: %v", got)
		}
		fail["Reach"] = &driver.MySQLError{Number: 1129, Message: "Host is blocked"}
		look()
		look()
		if got := said(); len(got) != 2 || got[primary] != host.Blocked {
			t.Errorf("this host is blocked: %v", got)
		}
		delete(fail, "Reach")
		members[2].ServerID = "7"
		look()
		if len(said()) != 0 {
			t.Errorf("it is over: %v", said())
		}
	})
}

// TestUnblockRefused: an agent that cannot raise max_connect_errors says so.
func TestUnblockRefused(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		l, fail := newLogins()
		fail["UnblockHosts"] = &driver.MySQLError{Number: 1227, Message: "SUPER needed"}
		l.letHostsIn(t.Context())
		wantAlarm(t, l.Alarms, "cannot raise max_connect_errors (Error 1227: SUPER needed)")
		delete(fail, "UnblockHosts")
		l.letHostsIn(t.Context())
		wantAlarm(t, l.Alarms, "")
	})
}
