package mysql

import (
	"context"
	"fmt"
	"net"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/internal/state"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// pooled turns the host group's pool on.
func (p *testProxy) pooled(limits PoolLimits) *testProxy {
	g, _ := p.dir.LookupGroup("main")
	g.Pool = limits
	p.dir.setGroup(g)
	return p
}

// unhurried keeps a starved machine from failing a renewal, after which the pool would open another connection.
func unhurried(cfg *Config) { cfg.Dialer.Timeout, cfg.Handshake = time.Minute, 2*time.Minute }

// pool returns the figures of a server's pool.
func (p *testProxy) pool(s *mariadb) PoolStats {
	for _, st := range p.Pools() {
		if st.Address == s.addr {
			return st
		}
	}
	return PoolStats{}
}

// leave ends a client, and waits until the proxy has ended its session.
func (p *testProxy) leave(c *rawClient) {
	c.t.Helper()
	c.send(packet.ComQuit)
	c.dropped()
}

// poolCaps leave out NO_SCHEMA, with which the proxy could not list user variables.
const poolCaps = rawCaps &^ packet.CapNoSchema

func inShop(p *backend.Login) { p.Database = "shop" }

func TestMySQLPool(t *testing.T) {
	for name, test := range map[string]func(*testing.T){
		"nothing inherited": TestPoolHandsNothingOn, "state follows": TestPooledSessionKeepsItsState, "pins": TestPoolPinsAndRefuses,
		"busy server": TestGivingBackLosesNoValue, "cancel": TestCancelInAFullPool, "account's limit": TestIdleConnectionsYieldToTheirAccount,
		"view": TestAViewsSettingFollowsItsSession, "view's lock": TestPingReportsALostLock,
	} {
		t.Run(name, test)
	}
}

// TestPoolHandsNothingOn: on the only connection of a pool, each client starts as on a direct connection.
func TestPoolHandsNothingOn(t *testing.T) {
	t.Parallel()
	a, _ := servers(t)
	a.exec(t, `CREATE USER plain@'%' IDENTIFIED BY 'app-password'; GRANT ALL ON shop.* TO plain@'%'; CREATE ROLE pooled; GRANT pooled TO plain@'%';
		CREATE TABLE shop.t (id SERIAL); INSERT shop.t VALUES (1),(2),(3)`)
	t.Cleanup(func() { a.exec(t, "DROP USER plain@'%'; DROP ROLE pooled") })
	p := newProxy(t, a.addr, unhurried).pooled(PoolLimits{Max: 1})
	p.dir.addUser(User{Name: plainUser, Password: testPassword, HostGroup: "main"})
	const look = `SELECT CONCAT_WS('|',IFNULL(CURRENT_ROLE(),'-'),IFNULL(DATABASE(),'-'),IFNULL(@v,'-'),IFNULL(@init,'-'),
		LAST_INSERT_ID(),@@sql_mode,@@wait_timeout,@@time_zone,@@autocommit,@@collation_connection,IS_FREE_LOCK('l'),(SELECT COUNT(*) FROM shop.t))`
	a.exec(t, "SET GLOBAL interactive_timeout=1234")
	t.Cleanup(func() { a.exec(t, "SET GLOBAL interactive_timeout=DEFAULT") })
	for _, initConnect := range []string{"", "SET @init=7; SET time_zone=''+02:00''"} {
		a.setGlobal(t, "init_connect", "'"+initConnect+"'")
		for _, role := range []string{"DO 1", "SET ROLE pooled", "SET ROLE NONE"} {
			if role == "SET ROLE NONE" && initConnect != "" {
				a.exec(t, a.proc.Pick("SET DEFAULT ROLE pooled FOR plain@'%'", "SET DEFAULT ROLE pooled TO plain@'%'"))
			}
			opener, _ := logInWith(t, p.addr) // from its second renewal on, a connection may need only one round trip
			p.leave(opener)
			first, _ := logInWith(t, p.addr, inShop)
			// After SET ROLE NONE, MySQL 8.0.33 denies everything in the current database until the next USE.
			for _, text := range []string{role, "USE shop", "SET NAMES latin1, @v=1, @init=8, sql_mode='ANSI', time_zone='+05:00', autocommit=0", "INSERT t VALUES (NULL)",
				"CREATE TEMPORARY TABLE t (id INT)", "DO GET_LOCK('l',0)", "SELECT 1/0 UNION SELECT 2 UNION SELECT 3"} {
				first.must(text)
			}
			p.leave(first)
			before := p.pool(a).Opened
			id, _ := strconv.Atoi(a.scalar(t, "SELECT MAX(ID) FROM information_schema.PROCESSLIST"))
			second, _ := logInWith(t, p.addr)
			direct, _ := logInWith(t, a.addr)
			if got := second.value("SELECT FOUND_ROWS()"); got != "0" {
				t.Errorf("init_connect %q, %s: the next client finds %s rows", initConnect, role, got)
			}
			if got, want := second.value(look), direct.value(look); got != want {
				t.Errorf("init_connect %q, %s: the next client has\n%s, a direct one\n%s", initConnect, role, got, want)
			}
			if got, _ := strconv.Atoi(second.value("SELECT CONNECTION_ID()")); got > id || p.pool(a).Opened != before {
				t.Errorf("init_connect %q, %s: connection %d is a new one", initConnect, role, got)
			}
			p.leave(second)
			p.leave(direct)
		}
	}
	a.exec(t, "SET GLOBAL init_connect=''")
	for range 2 {
		c, _ := logInWith(t, p.addr)
		p.leave(c)
	}
	a.exec(t, "ALTER USER plain@'%' ACCOUNT LOCK")
	_, _, err := Dialer{Timeout: 20 * time.Second}.dial(t.Context(), p.addr, backend.Login{User: plainUser, Password: testPassword,
		Caps: rawCaps &^ packet.CapNoSchema, Collation: 45, MaxPacket: 1 << 24})
	if err == nil || !strings.Contains(err.Error(), "locked") {
		t.Errorf("a locked account logs in: %v", err)
	}
}

// TestPooledSessionKeepsItsState: clients that take turns on one connection each see their own session.
func TestPooledSessionKeepsItsState(t *testing.T) {
	t.Parallel()
	a, b := servers(t)
	a.exec(t, "CREATE TABLE shop.t (id SERIAL, v INT)")
	p := newProxy(t, a.addr, unhurried).pooled(PoolLimits{Max: 1})
	c, other := raw(t, p.addr, poolCaps), raw(t, p.addr, poolCaps)
	id, _, _ := c.prepare("SELECT v FROM t")
	for _, step := range [][2]string{
		{"SET @v=CONCAT('a','b'), time_zone='+03:00'"}, {"INSERT t(v) VALUES (1),(2)"}, {"SELECT ROW_COUNT()", "2"},
		{"SELECT * FROM t"}, {"select found_rows() AS n", "2"},
		{"SELECT CONCAT(@v,@@time_zone,LAST_INSERT_ID(),DATABASE())", "ab+03:001shop"},
	} {
		if step[1] == "" {
			c.must(step[0])
		} else if got := c.value(step[0]); got != step[1] {
			t.Errorf("%s: %s, want %s", step[0], got, step[1])
		}
		if got := other.value("SELECT CONCAT(IFNULL(@v,'-'),LAST_INSERT_ID())"); got != "-0" {
			t.Errorf("after %s the other client has %s", step[0], got)
		}
	}
	if r := c.execute(id, 0); r.err != nil || len(r.rows) != 2 {
		t.Errorf("the prepared statement: %d rows, %v", len(r.rows), r.err)
	}
	if st := p.pool(a); st.Opened != 1 || st.Reused < 12 {
		t.Errorf("%+v", st)
	}
	eventually(t, "idle clients give the connection back", func() bool { return p.pool(a).Idle == 1 })
	p.moveTo(t, b.addr)
	if got, want := c.value("SELECT CONCAT(@v,@@port)"), "ab"+b.scalar(t, "SELECT @@port"); got != want {
		t.Errorf("after a switch: %s, want %s", got, want)
	}
	eventually(t, "the old primary's connection is closed", func() bool { return p.pool(a).Open == 0 })
}

func TestAViewsSettingFollowsItsSession(t *testing.T) {
	t.Parallel()
	a, _ := servers(t)
	a.exec(t, `CREATE FUNCTION shop.zone() RETURNS INT DETERMINISTIC BEGIN SET time_zone='+08:00'; RETURN 1; END;
		CREATE VIEW shop.zoned AS SELECT shop.zone() n`)
	p := newProxy(t, a.addr, unhurried).pooled(PoolLimits{Max: 2})
	c := raw(t, p.addr, poolCaps&^packet.CapDeprecateEOF)
	c.must("SELECT * FROM zoned")
	eventually(t, "the session gives its connection back, or is pinned", func() bool {
		st := p.pool(a)
		return st.Idle == 1 || len(st.Pinned) > 0
	})
	if got := c.value("SELECT @@time_zone"); got != "+08:00" {
		t.Errorf("the time zone is %s", got)
	}
}

// TestPingReportsALostLock: giving a connection back releases a lock that a view has taken. A client that only pings while
// it relies on the lock must learn of the loss too.
func TestPingReportsALostLock(t *testing.T) {
	t.Parallel()
	a, _ := servers(t)
	a.exec(t, `CREATE FUNCTION shop.elects() RETURNS INT DETERMINISTIC RETURN GET_LOCK('leader',0);
		CREATE VIEW shop.elected AS SELECT shop.elects() n`)
	p := newProxy(t, a.addr, unhurried).pooled(PoolLimits{Max: 2})
	c := raw(t, p.addr, poolCaps)
	c.must("SELECT * FROM elected")
	eventually(t, "the lock is released", func() bool { return a.scalar(t, "SELECT IS_FREE_LOCK('leader')") == "1" })
	c.send(packet.ComPing)
	if e := c.result().err; e == nil || e.Code != packet.CodeConnectionKilled || !strings.Contains(e.Message, "GET_LOCK") {
		t.Fatalf("the ping's error is %v, want 1927 about the lock", e)
	}
	c.dropped()
}

// TestPoolPinsAndRefuses: state that cannot follow keeps the connection, and a full pool ends in error 1040.
func TestPoolPinsAndRefuses(t *testing.T) {
	t.Parallel()
	a, _ := servers(t)
	a.exec(t, "CREATE PROCEDURE shop.hides() SET @hidden=1")
	for text, reason := range map[string]string{
		"BEGIN": "open transaction", "CREATE TEMPORARY TABLE t (id INT)": "temporary tables", "DO GET_LOCK('l',0)": "GET_LOCK",
		"CALL hides()": "a routine", "SELECT connection_id()": "CONNECTION_ID()",
	} {
		p := newProxy(t, a.addr, unhurried).pooled(PoolLimits{Max: 1})
		other := raw(t, p.addr, poolCaps)
		c := raw(t, p.addr, poolCaps)
		c.must(text)
		eventually(t, text+" pins its session", func() bool { return strings.Contains(fmt.Sprint(p.pool(a).Pinned), reason) })
		if err := p.gate.Configure(gateConfig(50)); err != nil {
			t.Fatal(err)
		}
		if st := p.pool(a); st.Full && st.Refused == 0 {
			t.Errorf("%s: a pool that has refused nobody counts as full", text)
		}
		if r := other.query("SELECT 1"); r.err == nil || r.err.Code != packet.CodeConCount {
			t.Errorf("%s: a client of the full pool gets %v", text, r.err)
		}
		if st := p.pool(a); !st.Full {
			t.Errorf("%s: after a refusal the pool is %+v", text, st)
		}
		if err := p.gate.Configure(gateConfig(10_000)); err != nil {
			t.Fatal(err)
		}
		c.l.Net.Close()
		eventually(t, "a vanished client leaves no lock", func() bool { return other.value("SELECT IS_FREE_LOCK('l')") == "1" })
		p.leave(other)
	}
}

// TestCancelInAFullPool: a second connection logs in and kills the statement that fills the pool.
func TestCancelInAFullPool(t *testing.T) {
	t.Parallel()
	a, _ := servers(t)
	defer a.lockTable(t, "locked")()
	p := newProxy(t, a.addr, unhurried).pooled(PoolLimits{Max: 1})
	c := raw(t, p.addr, poolCaps)
	c.send(packet.ComQuery, []byte("SELECT * FROM locked")...)
	eventually(t, "the statement waits", func() bool {
		return a.scalar(t, "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE INFO='SELECT * FROM locked' AND STATE LIKE 'Waiting%'") == "1"
	})
	if err := p.gate.Configure(gateConfig(50)); err != nil {
		t.Fatal(err)
	}
	opening := raw(t, p.addr, poolCaps)
	opening.send(packet.ComQuery, []byte("SET NAMES utf8mb4")...)
	if r := opening.result(); r.err == nil || r.err.Code != packet.CodeConCount {
		t.Errorf("a connector's first statement ends with %v", r.err)
	}
	raw(t, p.addr, poolCaps).must(fmt.Sprint("KILL QUERY ", c.id))
	if r := c.result(); r.err == nil || r.err.Code != packet.CodeQueryInterrupted {
		t.Errorf("the statement ends with %v", r.err)
	}
	if st := p.pool(a); st.Refused != 3 { // two logins and the SET
		t.Errorf("%+v", st)
	}
}

// TestIdleConnectionsYieldToTheirAccount: clients that come one at a time never meet their account's limit.
func TestIdleConnectionsYieldToTheirAccount(t *testing.T) {
	t.Parallel()
	a, _ := servers(t)
	a.exec(t, "CREATE USER plain@'%' IDENTIFIED BY 'app-password' WITH MAX_USER_CONNECTIONS 2")
	t.Cleanup(func() { a.exec(t, "DROP USER plain@'%'") })
	p := newProxy(t, a.addr, unhurried).pooled(PoolLimits{Max: 8})
	p.dir.addUser(User{Name: plainUser, Password: testPassword, HostGroup: "main"})
	for _, collation := range []byte{45, 8, 33, 45, 45} {
		c, _ := logInWith(t, p.addr, func(l *backend.Login) { l.Collation = collation })
		c.must("DO 1")
		p.leave(c)
	}
}

// TestFullPoolDelaysNoDrain: a write that waits for the pool leaves the drain, and a held write leaves the pool.
func TestFullPoolDelaysNoDrain(t *testing.T) {
	t.Parallel()
	a, b := servers(t)
	for _, s := range []*mariadb{a, b} {
		s.exec(t, "CREATE TABLE shop.t (v INT)")
	}
	p := newProxy(t, a.addr, unhurried).pooled(PoolLimits{Max: 2})
	reader, writer, tx, second := raw(t, p.addr, poolCaps), raw(t, p.addr, poolCaps), raw(t, p.addr, poolCaps), raw(t, p.addr, poolCaps)
	tx.must("BEGIN")
	second.must("BEGIN")
	writer.send(packet.ComQuery, []byte("INSERT t VALUES (1)")...)
	eventually(t, "the write waits for the pool", func() bool { return p.pool(a).Waiting == 1 })
	p.gate.Hold()
	eventually(t, "the write is held", func() bool { return p.Stats().Held == 1 })
	second.must("COMMIT")
	second.send(packet.ComQuery, []byte("INSERT t VALUES (2)")...)
	eventually(t, "both writes are held", func() bool { return p.Stats().Held == 2 })
	reader.must("SELECT 1")
	tx.must("COMMIT")
	p.moveTo(t, b.addr)
	for _, c := range []*rawClient{writer, second} {
		if r := c.result(); r.err != nil {
			t.Error(r.err)
		}
	}
	if got := b.scalar(t, "SELECT SUM(v) FROM shop.t"); got != "3" {
		t.Errorf("the new primary has %s", got)
	}
}

// TestPoolUnderLoad: many clients share few connections, which were opened beforehand.
func TestPoolUnderLoad(t *testing.T) {
	t.Parallel()
	a, _ := servers(t)
	p := newProxy(t, a.addr, unhurried, func(cfg *Config) { cfg.WarmUsers = func() []string { return []string{testUser} } }).pooled(PoolLimits{Max: 3, Init: 2})
	eventually(t, "init_conn opens connections", func() bool { return p.pool(a).Idle == 2 })
	var wg sync.WaitGroup
	for i := range 12 {
		c := p.conn(t)
		mustExec(t, c, fmt.Sprintf("SET @me=%d", i))
		wg.Go(func() {
			for range 15 {
				var sum int
				if err := c.QueryRowContext(t.Context(), "SELECT @me+?", 100).Scan(&sum); err != nil || sum != i+100 {
					t.Errorf("client %d reads %d, %v", i, sum, err)
					return
				}
			}
		})
	}
	wg.Wait()
	if st := p.pool(a); st.Open > 3 || st.Reused == 0 {
		t.Errorf("%+v", st)
	}
}

// busyConn is a connection to a server that misses every short deadline.
type busyConn struct{ net.Conn }

func (c busyConn) SetReadDeadline(at time.Time) error {
	if !at.IsZero() && time.Until(at) <= 2*state.LeavingTimeout {
		at = past
	}
	return c.Conn.SetReadDeadline(at)
}

// TestGivingBackLosesNoValue: LAST_INSERT_ID() and the count of SQL_CALC_FOUND_ROWS follow a session, also from a busy server.
func TestGivingBackLosesNoValue(t *testing.T) {
	t.Parallel()
	a, _ := servers(t)
	a.exec(t, "CREATE TABLE shop.t (id SERIAL)")
	p := newProxy(t, a.addr, unhurried, func(cfg *Config) {
		cfg.Dialer.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			nc, err := new(net.Dialer).DialContext(ctx, network, address)
			return busyConn{nc}, err
		}
	}).pooled(PoolLimits{Max: 1})
	c, other := raw(t, p.addr, poolCaps), raw(t, p.addr, poolCaps)
	for _, step := range [][3]string{
		{"INSERT t VALUES (NULL),(NULL),(NULL)", "SELECT LAST_INSERT_ID()", "1"},
		{"SELECT SQL_CALC_FOUND_ROWS * FROM t LIMIT 1", "SELECT FOUND_ROWS()+0", "3"},
	} {
		c.must(step[0])
		other.must("DO 1")
		if got := c.value(step[1]); got != step[2] {
			t.Errorf("%s: %s, want %s", step[1], got, step[2])
		}
	}
}

// TestInitConnLogsInLikeAClient: with a hash or client_address, init_conn waits for a client, and then opens connections that suit it.
func TestInitConnLogsInLikeAClient(t *testing.T) {
	t.Parallel()
	a, _ := servers(t)
	a.setGlobal(t, "proxy_protocol_networks", "'127.0.0.1'")
	for _, hashed := range []bool{true, false} {
		p := newProxy(t, a.addr, unhurried)
		p.dir.setGroup(Group{Name: "main", Gate: p.gate, ClientAddress: !hashed, Pool: PoolLimits{Max: 2, Init: 2}})
		user := User{Name: testUser, Password: testPassword, HostGroup: "main", Hashed: hashed}
		if hashed {
			user.Password = a.scalar(t, "SELECT PASSWORD(?)", testPassword)
		}
		p.dir.addUser(user)
		p.warm(p.pools.of("main"), user)
		if p.pool(a).Opened != 0 {
			t.Fatalf("hashed: %v; a login before the first client: %+v", hashed, p.pool(a))
		}
		raw(t, p.addr, poolCaps).must("BEGIN")
		p.warm(p.pools.of("main"), user)
		raw(t, p.addr, poolCaps).must("BEGIN")
		if st := p.pool(a); st.Opened != 2 || st.Reused == 0 {
			t.Errorf("hashed: %v; the second client gets no connection of init_conn: %+v", hashed, st)
		}
	}
}
