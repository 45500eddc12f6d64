package mysql

import (
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	driver "github.com/go-sql-driver/mysql"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/transport/accounts"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/markers"
)

// proxyHost is the address from which a proxy of ownedBy reaches the servers.
const proxyHost = "127.1.0.1"

// ownedDirectory admits the servers' accounts in all groups. The name teller has replay and the read split.
type ownedDirectory struct {
	*directory
	servers []string
}

func (d ownedDirectory) Servers(string) []string { return d.servers }

func (d ownedDirectory) OwnedUsers(name string) (list []User) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for group := range d.groups {
		list = append(list, User{Name: name, HostGroup: group, Replay: name == "teller", ReadSplit: name == "teller"})
	}
	return list
}

func (d ownedDirectory) LookupGroup(name string) (Group, bool) {
	g, ok := d.directory.LookupGroup(name)
	g.User, g.Password = "zero_probe", "probe"
	return g, ok
}

// ownedBy gives the servers their procedures, and makes a proxy admit their accounts.
func ownedBy(t *testing.T, servers ...*mariadb) func(*Config) {
	var addresses []string
	for _, s := range servers {
		addresses = append(addresses, s.addr)
		s.exec(t, s.proc.Pick("", "SET GLOBAL super_read_only=0;")+"SET sql_log_bin=0; CREATE DATABASE zero_checks; CREATE USER zero_probe IDENTIFIED BY 'probe'; GRANT EXECUTE ON zero_checks.* TO zero_probe;"+
			strings.Join(accounts.Procedures(!onMySQL(t), "CURRENT_USER", "zero_probe"), ";")+"; SET sql_log_bin=1")
	}
	return func(c *Config) {
		c.Directory, c.Dialer.Dial = ownedDirectory{c.Directory.(*directory), addresses}, dialerAt(proxyHost).DialContext
		c.Handshake = time.Minute
	}
}

func dialerAt(host string) *net.Dialer {
	return &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(host)}}
}

func logInFrom(t *testing.T, address, from string, login backend.Login) (*backend.Conn, error) {
	login.Collation, login.MaxPacket = 45, 1<<24
	return Dialer{Timeout: time.Minute, Dial: dialerAt(from).DialContext}.dialForCalls(t.Context(), address, login)
}

// tryLogin returns the error of a login from 127.2.0.5.
func tryLogin(t *testing.T, address, user, password string) error {
	b, err := logInFrom(t, address, "127.2.0.5", backend.Login{User: user, Password: password})
	if err == nil {
		b.Leave()
	}
	return err
}

func withAccount(user, password string) func(*driver.Config) {
	return func(c *driver.Config) { c.User, c.Passwd = user, password }
}

func TestServerAccountsInASwitch(t *testing.T)      { serverAccountsInASwitch(t) }
func TestMySQLServerAccountsInASwitch(t *testing.T) { serverAccountsInASwitch(t) }

func serverAccountsInASwitch(t *testing.T) {
	t.Parallel()
	a, b := splitServers(t)
	a.exec(t, "CREATE USER teller IDENTIFIED BY 'one', late IDENTIFIED BY 'two'; GRANT ALL ON shop.* TO teller, late;"+strings.Join(markers.Statements("teller", "%"), ";"))
	p, mark := splitProxy(t, a, b, ownedBy(t, a, b)), &Confirmed{}
	g, _ := p.dir.LookupGroup("main")
	g.Pool.Max, g.Confirmed = 3, mark
	p.dir.setGroup(g)
	history := api.Confirmed{Era: "1", Lossless: "whole"}
	mark.Follow(g.Reads.Primary, history)
	for range 5 { // more sessions than connections
		mustExec(t, p.conn(t, withAccount("teller", "one")), "UPDATE regs SET n = n+1 WHERE id = 0")
	}
	c := p.conn(t, withAccount("teller", "one"))
	onReplica(t, c)
	if proven := p.ProvenUsers("main"); len(proven) != 1 || p.cfg.Dialer.ProbeUser(t.Context(), b.addr, proven[0], Visit{}) != nil {
		t.Errorf("no test login is possible with the %d proven users", len(proven))
	}
	mustExec(t, c, "BEGIN")
	mustExec(t, c, "UPDATE regs SET n = n+10 WHERE id = 0")

	p.gate.Hold()
	p.gate.Sever()
	a.proc.Kill()
	late := p.conn(t, withAccount("late", "two")) // its first login, which only the replica can check
	if err := tryLogin(t, p.addr, "late", "one"); !accessDenied(err) {
		t.Errorf("a wrong password without a primary: %v", err)
	}
	b.exec(t, "STOP SLAVE; SET GLOBAL read_only=0")
	g.Reads = nil
	p.dir.setGroup(g)
	mark.Follow(gate.Primary{Index: 2, Address: b.addr, Generation: 2}, history)
	p.moveTo(t, b.addr)
	mustExec(t, c, "COMMIT")
	if got := one(t, late, "SELECT n, CURRENT_USER() FROM regs WHERE id = 0"); got != "15|late@%" {
		t.Errorf("after the failover: %s", got)
	}
}

func TestServerAccounts(t *testing.T)      { serverAccounts(t) }
func TestMySQLServerAccounts(t *testing.T) { serverAccounts(t) }

func serverAccounts(t *testing.T) {
	t.Parallel()
	a, b := servers(t)
	owned := ownedBy(t, a, b)
	proxy := func(t *testing.T) *testProxy {
		p := newProxy(t, a.addr, owned)
		g, _ := p.dir.LookupGroup("main")
		g.Pool.Max = 4
		p.dir.setGroup(g)
		return p
	}
	create := func(s *mariadb, account, password string) {
		s.exec(t, fmt.Sprintf("CREATE USER %s IDENTIFIED BY '%s'; GRANT ALL ON shop.* TO %[1]s", account, password))
	}
	says := func(t *testing.T, err error, want string) {
		t.Helper()
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	const admitted, terse = "<nil>", "(using password: YES)"

	t.Run("changes", func(t *testing.T) {
		p := proxy(t)
		create(a, "web", "old")
		says(t, tryLogin(t, p.addr, "web", "old"), admitted)
		proven := p.ProvenUsers("main")[0]
		a.exec(t, "ALTER USER web IDENTIFIED BY 'new'")
		says(t, tryLogin(t, p.addr, "web", "old"), terse) // although the pool has its connection
		says(t, p.cfg.Dialer.ProbeUser(t.Context(), a.addr, proven, Visit{}), ErrUntested.Error())
		eventually(t, "the new password counts", func() bool { return tryLogin(t, p.addr, "web", "new") == nil })
	})
	t.Run("dropped", func(t *testing.T) {
		p := proxy(t)
		for i := range 12 { // MySQL asks for a random plugin for each name that it does not know
			name := fmt.Sprint("gone", i)
			create(a, name, "x")
			says(t, tryLogin(t, p.addr, name, "x"), admitted)
			a.exec(t, "DROP USER "+name)
			if tryLogin(t, p.addr, name, "x") == nil {
				t.Errorf("the dropped account %s logs in", name)
			}
		}
	})
	t.Run("another account appears for the proxy's host", func(t *testing.T) {
		p := proxy(t)
		create(a, "clerk", "x")
		says(t, tryLogin(t, p.addr, "clerk", "x"), admitted)
		a.exec(t, fmt.Sprintf("CREATE USER clerk@'%s' IDENTIFIED BY 'x'; GRANT SELECT ON *.* TO clerk@'%[1]s'", proxyHost))
		says(t, tryLogin(t, p.addr, "clerk", "x"), proxyHost)
		says(t, tryLogin(t, p.addr, "zero_probe", "probe"), terse)
	})
	t.Run("change of user, and KILL", func(t *testing.T) {
		p := proxy(t)
		create(a, "first", "x")
		create(a, "other", "y")
		c, err := logInFrom(t, p.addr, "127.2.0.5", backend.Login{User: "first", Password: "x"})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		change := func(password string) error {
			says(t, c.Write(packet.AppendPacket(nil, 0, packet.AppendChangeUser(nil, packet.HandshakeResponse{Caps: c.Caps, Collation: 45, User: "other"}))), admitted)
			_, err := (&backend.Authentication{Password: password}).Run(&c.Link)
			return err
		}
		says(t, change("x"), terse)
		says(t, change("y"), admitted)
		kill := fmt.Sprint("KILL QUERY ", c.ThreadID)
		_, err = p.conn(t, withAccount("first", "x")).ExecContext(t.Context(), kill)
		says(t, err, "not owner")
		mustExec(t, p.conn(t, withAccount("other", "y")), kill)
		_, err = p.KillFor(t.Context(), "other\tbilling", c.ThreadID, false)
		says(t, err, "not owner")
		if found, err := p.KillFor(t.Context(), "other\tmain", c.ThreadID, false); !found || err != nil {
			t.Errorf("a KILL from another proxy: %v, %v", found, err)
		}
	})
	t.Run("several groups", func(t *testing.T) {
		p, second := proxy(t), newProxy(t, b.addr)
		p.dir.setGroup(Group{Name: "billing", Gate: second.gate})
		create(a, "twin", "1")
		create(b, "twin", "2")
		for _, id := range []string{"1", "2", "1"} {
			if got := one(t, p.conn(t, withAccount("twin", id)), "SELECT @@server_id"); got != id {
				t.Errorf("the password of server %s leads to server %s", id, got)
			}
		}
		create(a, "same", "x")
		create(b, "same", "x")
		says(t, tryLogin(t, p.addr, "same", "x"), "--group")
	})
	t.Run("limits", func(t *testing.T) {
		p := proxy(t)
		create(a, "single", "x")
		a.exec(t, "ALTER USER single WITH MAX_USER_CONNECTIONS 1")
		p.conn(t, withAccount("single", "x"))
		says(t, tryLogin(t, p.addr, "single", "x"), "max_user_connections")
		create(a, "guarded", "x")
		a.exec(t, a.proc.Pick("SET GLOBAL max_password_errors=2", "ALTER USER guarded FAILED_LOGIN_ATTEMPTS 2 PASSWORD_LOCK_TIME 1"))
		defer a.exec(t, a.proc.Pick("SET GLOBAL max_password_errors=DEFAULT", "DO 0"))
		says(t, tryLogin(t, p.addr, "guarded", "x"), admitted)
		says(t, tryLogin(t, p.addr, "guarded", "a"), terse)
		says(t, tryLogin(t, p.addr, "guarded", "b"), "Access denied")
		says(t, tryLogin(t, a.addr, "guarded", "x"), "blocked")
		says(t, tryLogin(t, p.addr, "guarded", "x"), "blocked")
		says(t, tryLogin(t, p.addr, "guarded", "c"), "blocked")
	})
	t.Run("a role of everybody", func(t *testing.T) {
		if !onMySQL(t) && a.scalar(t, "SELECT VERSION() REGEXP '^10[.]([0-9]|10)[.]'") == "1" {
			t.Skip("the server has no role PUBLIC")
		}
		create(a, "humble", "x")
		a.exec(t, a.proc.Pick("GRANT SUPER ON *.* TO PUBLIC", "CREATE ROLE boss; GRANT SUPER ON *.* TO boss; SET GLOBAL mandatory_roles='none1, `boss`@`%`'"))
		defer a.exec(t, a.proc.Pick("REVOKE SUPER ON *.* FROM PUBLIC; DELETE FROM mysql.global_priv WHERE User='PUBLIC'; FLUSH PRIVILEGES", "SET GLOBAL mandatory_roles=''"))
		says(t, tryLogin(t, proxy(t).addr, "humble", "x"), "bypasses read_only")
	})
	t.Run("unreadable", func(t *testing.T) {
		p := proxy(t)
		create(a, "nosy", "x")
		create(b, "nosy", "x")
		refusal := func(user, password string) error {
			refusal, err := p.cfg.Dialer.RefusesAccounts(t.Context(), a.addr, user, password)
			says(t, err, admitted)
			return refusal
		}
		says(t, refusal("zero_probe", "probe"), admitted)
		says(t, refusal(testUser, testPassword), accounts.ErrWithheld.Error())
		a.exec(t, "DROP DATABASE zero_checks")
		says(t, refusal("zero_probe", "probe"), "zero_checks")
		says(t, tryLogin(t, p.addr, "nosy", "x"), "zeroctl status")
		says(t, tryLogin(t, p.addr, "nosy", "y"), terse)
		says(t, tryLogin(t, p.addr, testUser, testPassword), admitted)
	})
}
