package mysql

import (
	"bytes"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/link"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

const (
	noEscapes = packet.StatusNoBackslashEscapes
	// plainUser has no global privileges, so init_connect runs for it.
	plainUser = "plain"
)

// setGlobal changes a server's variable until the test ends.
func (s *mariadb) setGlobal(t *testing.T, name, value string) {
	t.Helper()
	before := s.scalar(t, "SELECT @@GLOBAL."+name)
	if name != "autocommit" {
		before = "'" + before + "'"
	}
	s.exec(t, "SET GLOBAL "+name+"="+value)
	t.Cleanup(func() { s.exec(t, "SET GLOBAL "+name+"="+before) })
}

// plainProxy is a proxy for plainUser. It knows the server's present greeting, and no later one.
func plainProxy(t *testing.T, s *mariadb, change ...func(*Config)) *testProxy {
	t.Helper()
	s.exec(t, "CREATE OR REPLACE USER plain@'%' IDENTIFIED BY 'app-password'; GRANT ALL ON shop.* TO plain@'%'")
	t.Cleanup(func() { s.exec(t, "DROP USER plain@'%'") })
	var heard ServerGreeting
	if err := (Dialer{Greeted: func(g ServerGreeting) { heard = g }}).Probe(t.Context(), s.addr, testUser, testPassword); err != nil {
		t.Fatal(err)
	}
	p := newProxy(t, s.addr, append(change, func(cfg *Config) { cfg.Greeting = func() ServerGreeting { return heard } })...)
	p.dir.setGroup(Group{Name: "main", Gate: p.gate, Greeting: &heard})
	p.dir.addUser(User{Name: plainUser, Password: testPassword, HostGroup: "main"})
	return p
}

// logInWith logs in as plainUser. change may alter how.
func logInWith(t *testing.T, address string, change ...func(*backend.Login)) (*rawClient, backend.LoginResult) {
	t.Helper()
	login := backend.Login{User: plainUser, Password: testPassword, Caps: rawCaps &^ packet.CapNoSchema, Collation: 45, MaxPacket: 1 << 24}
	for _, f := range change {
		f(&login)
	}
	nc, res, err := Dialer{Timeout: 20 * time.Second}.dial(t.Context(), address, login)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { nc.Close() })
	if err := nc.SetDeadline(time.Now().Add(20 * time.Second)); err != nil {
		t.Fatal(err)
	}
	return &rawClient{t: t, l: link.Link{Net: nc}, caps: res.Caps, id: res.ThreadID}, res
}

func connector(name string) func(*backend.Login) {
	return func(p *backend.Login) {
		p.Attrs = fmt.Appendf(nil, "\x04_pid\x0242\x0c_client_name%c%s", len(name), name)
	}
}

// has checks a session's variables against status flags.
func (c *rawClient) has(when string, flags uint16) {
	c.t.Helper()
	got := c.value("SELECT @@autocommit*2+(LOCATE('NO_BACKSLASH',@@sql_mode)>0)*512+(LOCATE('ANSI_QUOTES',@@sql_mode)>0)*32768")
	if got != fmt.Sprint(flags) {
		c.t.Errorf("%s: the session's variables make the flags %s, want %d", when, got, flags)
	}
}

type flagSetting struct {
	name, variable, value string
	flags                 uint16
}

var flagSettings = []flagSetting{
	{"autocommit off", "autocommit", "0", 0},
	{"no backslash escapes", "sql_mode", "'NO_BACKSLASH_ESCAPES'", packet.StatusAutocommit | noEscapes},
	{"ANSI quotes", "sql_mode", "'ANSI_QUOTES,STRICT_ALL_TABLES'", packet.StatusAutocommit | backend.StatusANSIQuotes},
	{"init_connect", "init_connect", `'SET autocommit=0, sql_mode="NO_BACKSLASH_ESCAPES"'`, noEscapes},
}

// flagSettingsOf omits ANSI_QUOTES on MySQL, which has no flag for it.
func flagSettingsOf(t *testing.T) []flagSetting {
	return slices.DeleteFunc(slices.Clone(flagSettings), func(s flagSetting) bool { return onMySQL(t) && s.flags&backend.StatusANSIQuotes != 0 })
}

// TestGreetingHasTheServersFlags also covers a login that gets no server connection.
func TestGreetingHasTheServersFlags(t *testing.T) {
	t.Parallel()
	_, b := servers(t)
	for _, tt := range flagSettingsOf(t) {
		t.Run(tt.name, func(t *testing.T) {
			b.setGlobal(t, tt.variable, tt.value)
			p := plainProxy(t, b)
			_, want := logInWith(t, b.addr)
			p.gate.Hold()
			c, got := logInWith(t, p.addr)
			if onMySQL(t) && tt.variable == "autocommit" { // the server's own flags are wrong
				want.Greeting.Status, want.Status = want.Greeting.Status&^packet.StatusAutocommit, 0
			}
			if greetingOf(got.Greeting).status() != greetingOf(want.Greeting).status() || greetingOf(got.Greeting).status() != want.Status || got.Status != want.Status {
				t.Errorf("greeting and OK have %#x and %#x, directly %#x and %#x", greetingOf(got.Greeting).status(), got.Status, greetingOf(want.Greeting).status(), want.Status)
			}
			p.open(t, b.addr)
			c.has("after a login during a hold", tt.flags)
		})
	}
}

// TestOKDescribesTheSession: each OK that begins a session has that session's flags, although the greeting is out of date.
func TestOKDescribesTheSession(t *testing.T) {
	t.Parallel()
	_, b := servers(t)
	for _, tt := range flagSettingsOf(t) {
		t.Run(tt.name, func(t *testing.T) {
			p := plainProxy(t, b)
			b.setGlobal(t, tt.variable, tt.value)
			check := func(when string, c *rawClient, told uint16) {
				t.Helper()
				if told != tt.flags {
					t.Errorf("%s: told %#x, want %#x", when, told, tt.flags)
				}
				c.has(when, told)
			}
			c, res := logInWith(t, p.addr)
			c.send(packet.ComPing)
			check("ping", c, c.result().ok.Status)
			check("login", c, res.Status)
			c, res = logInWith(t, p.addr, func(p *backend.Login) { p.Database = "shop" })
			check("login with a database", c, res.Status)
			change := func(p *backend.Login) { p.ChangedTo = new(uint16(8)) }
			_, want := logInWith(t, b.addr, change)
			changed, got := logInWith(t, p.addr, change)
			changed.has("COM_CHANGE_USER", got.Status)
			if got.Status != want.Status && !onMySQL(t) {
				t.Errorf("COM_CHANGE_USER: told %#x, directly %#x", got.Status, want.Status)
			}

			p.moveTo(t, b.addr)
			c.send(packet.ComResetConnection)
			if told := c.result().ok.Status; tt.variable != "init_connect" {
				check("reset after a switch", c, told)
			} else {
				c.has("reset after a switch", told)
				if told != packet.StatusAutocommit {
					t.Errorf("reset after a switch: told %#x, as if init_connect had run", told)
				}
			}
			if tt.variable == "autocommit" {
				onlyMariaDB(t, "a true flag in the answer to a reset")
			}
			c.must("SET autocommit=1, sql_mode=''")
			c.send(packet.ComResetConnection)
			told := c.result().ok.Status & backend.SessionFlags // a server's reset runs no init_connect
			p.moveTo(t, b.addr)
			c.has("a switch after a reset", told)
		})
	}
}

// TestFlagsOutlastAServersChange: a client acts on the flags that it has seen, so a new connection must have them too.
func TestFlagsOutlastAServersChange(t *testing.T) {
	t.Parallel()
	_, b := servers(t)
	for _, tt := range flagSettingsOf(t) {
		t.Run(tt.name, func(t *testing.T) {
			p := plainProxy(t, b)
			before, _ := logInWith(t, p.addr)
			before.must(`SET @path='C:\\temp'`)
			var during *rawClient
			t.Run("changed", func(inner *testing.T) {
				b.setGlobal(inner, tt.variable, tt.value)
				during, _ = logInWith(t, p.addr)
				p.moveTo(t, b.addr)
				before.has("moved to the changed server", packet.StatusAutocommit)
				if got := before.value("SELECT @path"); got != `C:\temp` {
					t.Errorf("the moved variable is %s", got)
				}
			})
			p.moveTo(t, b.addr)
			during.has("moved to the server that was changed back", tt.flags)
		})
	}
}

func TestLoginWithoutAServer(t *testing.T) {
	t.Parallel()
	_, b := servers(t)
	p := plainProxy(t, b)
	p.gate.Hold()
	presumed, _ := logInWith(t, p.addr)
	p.dir.setGroup(Group{Name: "main", Gate: p.gate})
	guessed, _ := logInWith(t, p.addr)
	b.setGlobal(t, "autocommit", "0")
	p.open(t, b.addr)
	presumed.has("told by the last greeting", packet.StatusAutocommit)
	if r := guessed.query("DO 1"); r.err == nil || r.err.Code != packet.CodeConnectionKilled {
		t.Errorf("a session that was told a wrong guess got %+v", r)
	}
}

// TestTransactionOfInitConnect: a write needs a ticket, even if the server began the session with a transaction.
func TestTransactionOfInitConnect(t *testing.T) {
	t.Parallel()
	_, b := servers(t)
	p := plainProxy(t, b)
	b.setGlobal(t, "init_connect", "'BEGIN'")
	c, _ := logInWith(t, p.addr)
	p.gate.Hold()
	c.send(packet.ComQuery, []byte("CREATE TEMPORARY TABLE shop.held (a INT)")...)
	eventually(t, "the write is held", func() bool { return p.Stats().Held == 1 })
}

func TestOKCarriesTheTrackers(t *testing.T) {
	t.Parallel()
	_, b := servers(t)
	p := plainProxy(t, b)
	for _, caps := range []uint32{rawCaps, rawCaps | packet.CapSessionTrack} {
		login := func(p *backend.Login) { p.Caps, p.Database = caps, "shop" }
		_, want := logInWith(t, b.addr, login)
		_, got := logInWith(t, p.addr, login)
		if tracked := caps&packet.CapSessionTrack != 0; tracked != bytes.Contains(want.Welcome.Changes, []byte("shop")) {
			t.Fatalf("capabilities %#x: the server reports %q", caps, want.Welcome.Changes)
		}
		if !bytes.Equal(got.Welcome.Changes, want.Welcome.Changes) || got.Status&backend.SessionFlags != want.Status&backend.SessionFlags {
			t.Errorf("capabilities %#x: the OK has %#x and %q, directly %#x and %q", caps, got.Status, got.Welcome.Changes, want.Status, want.Welcome.Changes)
		}
	}
}

// TestGreetingIsKeptTrue plays the connectors that ignore the login's OK, behind a greeting that is wrong for their server.
func TestGreetingIsKeptTrue(t *testing.T) {
	t.Parallel()
	_, b := servers(t)
	p := plainProxy(t, b)
	b.setGlobal(t, "autocommit", "0")
	b.setGlobal(t, "sql_mode", "'NO_BACKSLASH_ESCAPES'")
	const byGreeting, byServer = `SELECT 'C:\\temp'`, `SELECT 'C:\temp'`
	for _, tt := range []struct {
		connector, first, quoted string
		flags                    uint16
	}{
		{"pymysql", "", byGreeting, packet.StatusAutocommit},
		{"pymysql", "SELECT 1", byGreeting, packet.StatusAutocommit},
		{"pymysql", "DO 1", byServer, packet.StatusAutocommit | noEscapes},
		{"mysqlnd", "", byGreeting, 0},
		{"mysqlnd", "SELECT 1", byServer, noEscapes},
		{"libmariadb", "", byServer, noEscapes},
	} {
		for _, held := range []bool{false, true} {
			if held && (tt.first != "" || tt.quoted == byServer) {
				continue // the proxy has only its outdated greeting to go by
			}
			t.Run(fmt.Sprintf("%s after %q, held %v", tt.connector, tt.first, held), func(t *testing.T) {
				want := tt.flags
				if held {
					onlyMariaDB(t, outdatedAutocommit)
					p.gate.Hold()
					want |= packet.StatusAutocommit
				}
				c, _ := logInWith(t, p.addr, connector(tt.connector))
				if held {
					p.open(t, b.addr)
				}
				if tt.first != "" {
					c.must(tt.first)
				}
				if got := c.value(tt.quoted); got != `C:\temp` {
					t.Errorf("the server read %s", got)
				}
				c.must("COMMIT")
				p.moveTo(t, b.addr)
				c.has("after a switch", want)
			})
		}
	}
}
