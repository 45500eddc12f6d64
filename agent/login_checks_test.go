package agent

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	driver "github.com/go-sql-driver/mysql"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/host"
)

// TestNoFollow: what fails once may be a moment's trouble; what fails twice is told, until it is over.
func TestNoFollow(t *testing.T) {
	r := newLeased(t, replica())
	r.grants = []api.Grant{{HostGroup: "orders", Members: []api.Datasource{{Address: own, ServerID: "7"}, {Address: primary, ServerID: "7"}, {Address: other, ServerID: "3"}}}}
	said := func() map[string]string { return r.heartbeat(1).NoFollow }
	var before unreached
	look := func() { before = r.tryMembers(t.Context(), r.db, before) }
	if look(); len(said()) != 0 {
		t.Errorf("after one look: %v", said())
	}
	look()
	if got := said(); len(got) != 1 || !strings.Contains(got[other], "another server answers there at "+other+", with server_id 7 instead of 3") {
		t.Errorf("one is another server: %v", got)
	}
	r.db.set(func() { r.db.fail["Reach"] = &driver.MySQLError{Number: 1129, Message: "Host is blocked"} })
	look()
	look()
	if got := said(); len(got) != 2 || got[primary] != host.Blocked {
		t.Errorf("this host is blocked: %v", got)
	}
	r.db.set(func() { delete(r.db.fail, "Reach") })
	r.grants[0].Members[2].ServerID = "7"
	if look(); len(said()) != 0 {
		t.Errorf("it is over: %v", said())
	}
}

// TestOwnLogin: connections that are open hide that the agent's account is refused.
func TestOwnLogin(t *testing.T) {
	r := newLeased(t, replica())
	refused := &driver.MySQLError{Number: 1045, Message: "Access denied for user 'zero_agent'"}
	r.db.set(func() { r.db.fail["Login"] = fmt.Errorf("%w: %w", mysql.ErrLogin, refused) })
	r.tryLogin(t.Context(), r.db)
	r.alarmed("Access denied for user 'zero_agent'")
	r.db.set(func() { r.db.fail["Login"] = context.DeadlineExceeded })
	r.tryLogin(t.Context(), r.db)
	r.alarmed("Access denied for user 'zero_agent'") // a timeout proves nothing
	r.db.set(func() {
		delete(r.db.fail, "Login")
		r.db.fail["UnblockHosts"] = &driver.MySQLError{Number: 1227, Message: "SUPER needed"}
	})
	r.tryLogin(t.Context(), r.db)
	r.letHostsIn(t.Context(), r.db)
	r.alarmed("cannot raise max_connect_errors (Error 1227: SUPER needed)")
	r.db.set(func() { delete(r.db.fail, "UnblockHosts") })
	r.letHostsIn(t.Context(), r.db)
	r.alarmed("")
}

// TestRenewed: replication whose password was changed is set up again as soon as the agent has the new one.
func TestRenewed(t *testing.T) {
	for _, c := range []struct {
		name    string
		errno   uint
		retry   int64
		reach   error
		did     []string
		alarmed string
	}{
		{"the agent has the new password", 1045, 1, nil, []string{"Reach", "Follow"}, ""},
		{"it has the old one as well", 1045, 1, fmt.Errorf("%w: no", mysql.ErrLogin), []string{"Reach"}, "the agents' password for it is refused as well"},
		{"the source is away", 2003, 1, nil, nil, "source not reachable"},
		{"the source is back, and the next try is far", 2003, 60, nil, []string{"Reach", "Follow"}, ""},
		{"the source is away, and the next try is far", 2003, 60, errors.New("refused"), []string{"Reach"}, "source not reachable"},
	} {
		t.Run(c.name, func(t *testing.T) {
			state := replica()
			state.Replication.IORunning, state.Replication.IOErrno, state.Replication.ConnectRetry = "Connecting", c.errno, c.retry
			r := newLeased(t, state)
			r.db.set(func() { r.db.fail["Reach"] = c.reach })
			if err := r.hear(grant(stamp(1, api.StepIdle), 1, primary, true)); err != nil && c.reach == nil {
				t.Error(err)
			}
			r.did(c.did...)
			r.alarmed(c.alarmed)
		})
	}
}
