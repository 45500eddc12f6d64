package agent

import (
	"fmt"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

// TestUnsupportedServerTakesNoGrant: the keepers name the server as primary. Its agent says why it stays out, reports
// neither a death nor a hang, and takes the role once a supported server answers.
func TestUnsupportedServerTakesNoGrant(t *testing.T) {
	k := &keeper{grants: []api.Grant{grant(stamp(1, api.StepIdle), 1, own, true)}}
	r := newRig(t, fenced())
	foreign := fmt.Errorf("%w: mysql 8.4.2", mysql.ErrUnsupported)
	r.db.fail["State"], r.db.fail["SetReadOnly"] = foreign, foreign
	r.dead = true // a supported server ran here before
	r.run(k)
	eventually(t, "the keepers have answered", func() bool { return k.count() > 2 })
	r.db.set(func() { r.db.fail["State"], r.db.fail["Greets"] = mysql.ErrUnreachable, mysql.ErrUnreachable })
	looks := r.db.called("State")
	eventually(t, "it has been silent for some checks", func() bool { return r.db.called("State") > looks+2*muteLooks })
	b := k.last()
	if !b.MySQL.Unsupported || b.Dead || b.HungMS != 0 || !strings.Contains(b.Alarm, "mysql 8.4.2") || b.Unfit == "" {
		t.Errorf("heartbeat: %+v", b)
	}
	if m := r.memory.Get(); m.Role != "" || r.lease.Holds() == nil || r.db.called("Kill") != 0 {
		t.Errorf("role %q, lease %v, %d kills", m.Role, r.lease.Holds(), r.db.called("Kill"))
	}
	r.db.set(func() { clear(r.db.fail) })
	eventually(t, "a supported server is made writable", func() bool { return !r.db.readOnly() && !k.last().MySQL.Unsupported })
}

// TestUnsupportedServerIsNotKilledLater: the next agent process cannot ask a server that hangs what it is.
func TestUnsupportedServerIsNotKilledLater(t *testing.T) {
	r := newLeased(t, fenced())
	ok(t, r.hear(grant(stamp(1, api.StepIdle), 1, own, true)))
	r.db.set(func() { r.db.fail["State"] = mysql.ErrUnsupported })
	if _, err := r.ask(t.Context()); err == nil || !r.checkSupport(t.Context()) {
		t.Fatal("the server counts as supported")
	}
	r.db.set(func() { r.db.hang["SetReadOnly"] = true })
	ok(t, r.Close())
	k := new(keeper)
	reopen(t, r.dir, r.db).run(k)
	eventually(t, "the fence has missed its deadline", func() bool { return k.count() > 0 })
	if r.db.called("Kill") != 0 {
		t.Error("the server was killed")
	}
}
