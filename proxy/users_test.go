package proxy

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/proxy/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/drill"
	"github.com/zerokeeper/zero/transport/markers"
)

// serverLogins lets these log in to a server of package mysql.
type serverLogins map[string]string

func (a serverLogins) LookupUser(name string) (mysql.User, bool) {
	password, known := a[name]
	return mysql.User{Name: name, Password: password}, known
}
func (serverLogins) LookupGroup(string) (mysql.Group, bool) { return mysql.Group{}, false }

// TestUsersLogIn: heartbeats say which configured user a server refuses, and no more once that user can log in.
func TestUsersLogIn(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		a, _ := datasource(t, func(c *mysql.Config) {
			c.Directory = serverLogins{"probe": "probe-password", "app": "app-password", "web": "web-password"}
		})
		b, _ := datasource(t, func(c *mysql.Config) {
			c.Directory = serverLogins{"probe": "probe-password", "app": "app-password"}
		})
		content := document("", "orders "+a+" "+b)
		user := func(name string) string {
			return fmt.Sprintf("  - name: %s\n    password: %s-password\n    host_group: orders\n", name, name)
		}
		k := newKeepers(t, 1)
		k.confID, k.content = "1.0.0", content+"users:\n"+user("app")+user("web")
		k.grants = []api.Grant{grant(stamp(1, api.StepIdle), 0, 0, a, true)}
		k.linked(newRig(t))
		eventually(t, "the heartbeat names the user", func() bool {
			users := k.last().Probes["orders"].Users
			return users != nil && users.Users == 2 && len(users.Refused) == 1 && len(users.Refused[b]) == 1 && strings.Contains(users.Refused[b]["web"], "1045")
		})
		k.set(func() { k.confID, k.content = "2.0.0", content+"users:\n"+user("app") })
		eventually(t, "a user who is not configured any more is forgotten", func() bool {
			users := k.last().Probes["orders"].Users
			return users != nil && users.Users == 1 && len(users.Refused) == 0
		})
	})
}

func TestUserIsDue(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		for _, test := range []struct {
			attempt attempt
			due     bool
		}{
			{attempt{}, true},
			{attempt{at: time.Now().Add(-drill.DefaultEvery), known: true}, false},
			{attempt{at: time.Now().Add(-usersEvery), known: true}, true},
			{attempt{at: time.Now(), known: true, refused: "1045"}, false},
			{attempt{at: time.Now().Add(-drill.DefaultEvery), known: true, refused: "1045"}, true},
			{attempt{at: time.Now().Add(-drill.DefaultEvery)}, true}, // the server did not answer
		} {
			if got := test.attempt.due(drill.DefaultEvery); got != test.due {
				t.Errorf("%+v is due: %v", test.attempt, got)
			}
		}
	})
}

// TestShortfalls: a missing privilege counts when both servers have been asked again.
func TestShortfalls(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		primary, replica := userLogin{address: "a:1", name: "app"}, userLogin{address: "b:1", name: "app"}
		attempts := map[userLogin]attempt{
			primary: {grants: mysql.Grants{{Privilege: "INSERT", On: "`shop`.*"}: true, {Privilege: "EXECUTE", On: "`zero_markers`.*"}: true}},
			replica: {grants: mysql.Grants{}},
		}
		for _, again := range []userLogin{replica, primary} {
			if found := shortfalls(attempts, primary.address); len(found) > 0 || !attempts[again].recheck {
				t.Errorf("before the second login to %s: %v, %+v", again.address, found, attempts)
			}
			next := attempts[again]
			next.at = time.Now().Add(time.Second)
			attempts[again] = next
		}
		if found := shortfalls(attempts, primary.address); len(found) != 1 || found[replica] != "without INSERT ON `shop`.*" {
			t.Errorf("after it: %v", found)
		}
		if found := shortfalls(attempts, replica.address); len(found) > 0 || attempts[primary].recheck {
			t.Errorf("a replica with more privileges: %v", found)
		}
	})
}

// TestRefusedFor: a server that is full, or ends, refuses nobody's account.
func TestRefusedFor(t *testing.T) {
	for err, want := range map[error]bool{
		nil: false, errors.New("connection refused"): false,
		&mysql.MySQLError{Code: 1045}: true, &mysql.MySQLError{Code: 1130}: true,
		&mysql.MySQLError{Code: 1040}: false, &mysql.MySQLError{Code: 1053}: false, &mysql.MySQLError{Code: 1129}: false, &mysql.MySQLError{Code: 1226}: false,
	} {
		if got := mysql.Refused(err); got != want {
			t.Errorf("%v is a refusal: %v", err, got)
		}
	}
}

func TestShortfallsLeaveOutMarkers(t *testing.T) {
	ours := "`" + markers.Database + "`"
	everywhere := mysql.Grant{Privilege: "SELECT", On: "*.*"}
	has := mysql.Grants{everywhere: true, {Privilege: "REVOKE SELECT", On: ours + ".*"}: true}
	wanted := mysql.Grants{everywhere: true, {Privilege: "UPDATE", On: ours + ".`app`"}: true, {Privilege: "UPDATE", On: "`shop`.*"}: true}
	if lacks := lacksBesideMarkers(has, wanted); len(lacks) != 1 || lacks[0] != "UPDATE ON `shop`.*" {
		t.Errorf("the account lacks %q, want only UPDATE on shop", lacks)
	}
}
