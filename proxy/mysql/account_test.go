package mysql

import (
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

func (d *directory) removeUser(name string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.users, name)
}

// TestRotatedPassword: a session moves at every stage of a rotation, in either order.
func TestRotatedPassword(t *testing.T) {
	t.Parallel()
	_, b := servers(t)
	onServer := func(t *testing.T) { b.exec(t, "ALTER USER plain@'%' IDENTIFIED BY 'second'") }
	rotated := User{Name: plainUser, Password: "second", HostGroup: "main"}
	for name, rotate := range map[string]func(*testing.T, *testProxy){
		"both":            func(t *testing.T, p *testProxy) { onServer(t); p.dir.addUser(rotated) },
		"only the proxy":  func(_ *testing.T, p *testProxy) { p.dir.addUser(rotated) },
		"file unreadable": func(_ *testing.T, p *testProxy) { p.dir.removeUser(plainUser) },
		"another account": func(t *testing.T, p *testProxy) {
			onServer(t)
			p.dir.addUser(User{Name: plainUser, HostGroup: "main", BackendUser: testUser, BackendPassword: testPassword})
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := plainProxy(t, b)
			c, _ := logInWith(t, p.addr)
			rotate(t, p)
			p.moveTo(t, b.addr)
			c.must("DO 1")
			if p.Stats().Moves != 1 {
				t.Error("the session has not moved")
			}
		})
	}
	t.Run("the server first", func(t *testing.T) {
		p := plainProxy(t, b)
		c, _ := logInWith(t, p.addr)
		onServer(t)
		p.moveTo(t, b.addr)
		const refusals = "SELECT VARIABLE_VALUE FROM information_schema.GLOBAL_STATUS WHERE VARIABLE_NAME='ACCESS_DENIED_ERRORS'"
		before := b.scalar(t, refusals)
		c.send(packet.ComQuery, []byte("DO 1")...)
		eventually(t, "the server refuses the old password", func() bool { return b.scalar(t, refusals) != before })
		p.dir.addUser(rotated)
		if r := c.result(); r.err != nil {
			t.Error(r.err)
		}
	})
	t.Run("never the proxy", func(t *testing.T) {
		p := plainProxy(t, b, func(cfg *Config) { cfg.BackendWait = time.Millisecond })
		c, _ := logInWith(t, p.addr)
		onServer(t)
		p.moveTo(t, b.addr)
		if r := c.query("DO 1"); r.err == nil || r.err.Code != packet.CodeAccessDenied {
			t.Errorf("got %+v, want the server's refusal", r)
		}
	})
}

func TestRemovedUser(t *testing.T) {
	t.Parallel()
	_, b := servers(t)
	p := plainProxy(t, b)
	b.exec(t, "CREATE OR REPLACE TABLE shop.leaver (a INT)")
	idle, _ := logInWith(t, p.addr)
	inTx, _ := logInWith(t, p.addr)
	held, _ := logInWith(t, p.addr)
	other := raw(t, p.addr, rawCaps)
	inTx.must("BEGIN")
	inTx.must("INSERT INTO shop.leaver VALUES (1)")
	p.gate.Hold()
	held.send(packet.ComQuery, []byte("INSERT INTO shop.leaver VALUES (2)")...)
	eventually(t, "the write is held", func() bool { return p.Stats().Held == 1 })
	p.dir.removeUser(plainUser)
	if n := p.CloseUser(plainUser); n != 3 {
		t.Errorf("closed %d sessions, want 3", n)
	}
	if r := held.result(); r.err == nil || !strings.Contains(r.err.Message, "its user was removed") {
		t.Errorf("the held write got %+v", r)
	}
	for _, c := range []*rawClient{idle, inTx, held} {
		c.dropped()
	}
	p.moveTo(t, b.addr)
	if got := other.value("SELECT COUNT(*) FROM leaver"); got != "0" {
		t.Errorf("the removed user wrote %s rows", got)
	}
}

// leaving is a Directory whose users are removed as soon as they were looked up.
type leaving struct{ *directory }

func (d leaving) LookupUser(name string) (User, bool) {
	defer d.removeUser(name)
	return d.directory.LookupUser(name)
}

func TestUserRemovedDuringItsLogin(t *testing.T) {
	p := newProxy(t, "", func(cfg *Config) { cfg.Directory = leaving{cfg.Directory.(*directory)} })
	if err := Probe(t.Context(), p.addr, testUser, testPassword); err == nil || !strings.Contains(err.Error(), "its user was removed") {
		t.Errorf("the login ended with %v", err)
	}
}
