package mysql

import (
	"context"
	"database/sql"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	driver "github.com/go-sql-driver/mysql"

	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/transport/api"
)

// patiently waits long, because a starved replica lags and then serves no read.
var patiently = testkit.Patience(time.Minute).Eventually

// splitServers returns a primary and its replica. The table here has another row on each, so a read shows where it ran.
func splitServers(t *testing.T) (a, b *mariadb) {
	t.Helper()
	a, b = servers(t)
	for s, row := range map[*mariadb]string{a: "'primary',0", b: "'replica',600"} {
		s.exec(t, "SET sql_log_bin=0; CREATE TABLE shop.here (name CHAR(7), pause INT); INSERT shop.here VALUES ("+row+"); SET sql_log_bin=1")
	}
	replicate(t, a, b)
	a.exec(t, "CREATE TABLE shop.regs (id INT PRIMARY KEY, n INT); INSERT shop.regs VALUES (0,0),(1,0),(2,0),(3,0)")
	return a, b
}

// splitProxy sends the reads of testUser to b, which the keepers call fit and recorded for ever.
func splitProxy(t *testing.T, a, b *mariadb, change ...func(*Config)) *testProxy {
	t.Helper()
	p := newProxy(t, a.addr, append(change, unhurried)...)
	primary, _, _ := p.gate.Current()
	g, _ := p.dir.LookupGroup("main")
	g.User, g.Password = "repl", "repl"
	g.Reads = &ReadServers{Primary: primary, PrimaryID: "1", Until: forever, Servers: []api.ReadServer{
		{Address: a.addr, ServerID: "1", Unfit: "it is the primary"}, {Address: b.addr, ServerID: "2", Recorded: true, Weight: 1},
	}}
	p.dir.setGroup(g)
	p.dir.addUser(User{Name: testUser, Password: testPassword, HostGroup: "main", ReadSplit: true})
	return p
}

// reads counts the reads that went to the primary for a reason, and with "" those that the replica has served.
func (p *testProxy) reads(reason string) uint64 {
	report, _ := p.Reads("main")
	if reason == "" {
		return report.Servers[0].Reads
	}
	return report.OnPrimary[reason]
}

// routes repeats f until one of its reads has counted for the reason.
func (p *testProxy) routes(t *testing.T, reason string, f func()) {
	t.Helper()
	patiently(t, fmt.Sprintf("a read counts for %q", reason), func() bool {
		before := p.reads(reason)
		f()
		return p.reads(reason) > before || t.Failed()
	})
}

// onReplica waits until the replica serves a session.
func onReplica(t *testing.T, c *sql.Conn) {
	t.Helper()
	patiently(t, "the replica serves a read", func() bool { return one(t, c, "SELECT name FROM here") == "replica" })
}

// patientRaw is raw with a deadline that outlasts patiently.
func (p *testProxy) patientRaw(t *testing.T, caps uint32) *rawClient {
	t.Helper()
	c := raw(t, p.addr, caps)
	if err := c.l.Net.SetDeadline(time.Now().Add(3 * time.Minute)); err != nil {
		t.Fatal(err)
	}
	return c
}

// rowsOf returns all rows of a query as text, or its error. Each parameter is 2.
func rowsOf(ctx context.Context, c *sql.Conn, query string) string {
	rows, err := c.QueryContext(ctx, query, []any{2}[:strings.Count(query, "?")]...)
	if err != nil {
		return err.Error()
	}
	defer rows.Close()
	names, err := rows.Columns()
	var text strings.Builder
	for err == nil && rows.Next() {
		row := make([]any, len(names))
		for i := range row {
			row[i] = new(sql.NullString)
		}
		err = rows.Scan(row...)
		for _, v := range row {
			text.WriteString(v.(*sql.NullString).String + " ")
		}
	}
	return fmt.Sprint(text.String(), err, rows.Err())
}

// playOn runs a script in a new session at an address, and returns all answers.
func (p *testProxy) playOn(t *testing.T, address string, script ...string) (answers string) {
	t.Helper()
	db := p.db(t, func(cfg *driver.Config) { cfg.Addr = address })
	defer db.Close()
	c, err := db.Conn(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for _, query := range script {
		answers += rowsOf(t.Context(), c, query) + "\n"
	}
	return answers
}

func TestMySQLSplit(t *testing.T) {
	if !*long {
		t.Skip("runs with -long")
	}
	for name, test := range map[string]func(*testing.T){
		"answers": TestSplitAnswersLikeThePrimary, "fresh": TestSplitIsNeverStale, "interrupted": TestSplitReadIsInterrupted,
		"globals": TestSplitFollowsGlobals,
	} {
		t.Run(name, test)
	}
}

// TestSplitAnswersLikeThePrimary: each script goes where it should, and gets the answers of a direct connection.
func TestSplitAnswersLikeThePrimary(t *testing.T) {
	t.Parallel()
	a, b := splitServers(t)
	a.exec(t, `CREATE VIEW shop.plain AS SELECT id FROM shop.regs; CREATE VIEW shop.hides AS SELECT CONNECTION_ID() id;
		CREATE VIEW shop.nested AS SELECT id FROM shop.hides; CREATE DATABASE other; CREATE TABLE other.regs (id INT); INSERT other.regs VALUES (9)`)
	p := splitProxy(t, a, b)
	const read, warns = "SELECT id FROM regs ORDER BY id", "SELECT id+'1x' FROM regs WHERE id="
	for _, c := range []struct {
		reason string // empty: the replica serves one of the reads
		script []string
	}{
		{"", []string{read, "SELECT FOUND_ROWS(), ROW_COUNT()"}},
		{"", []string{"SELECT id FROM regs WHERE id < 3", "SET @a=1", "SELECT FOUND_ROWS()"}},
		{"", []string{"SELECT 1", "SELECT id FROM regs WHERE id < 0", "SELECT FOUND_ROWS()"}},
		{"", []string{read + " LIMIT 1,2", "SET @a=1", "SELECT FOUND_ROWS()"}},
		{"", []string{read, "DELETE FROM regs WHERE id<0", "SELECT FOUND_ROWS()"}},
		{"", []string{warns + "1", "SHOW WARNINGS", read, "SHOW WARNINGS"}},
		{"", []string{"SELECT missing", "SELECT 1", read, "SHOW WARNINGS"}},
		{"", []string{"SELECT id FROM regs WHERE id<=?", "SELECT FOUND_ROWS()"}},
		{"", []string{warns + "?", "SHOW WARNINGS"}},
		{"", []string{"SET time_zone='+05:00'", "SELECT FROM_UNIXTIME(id) FROM regs WHERE id=1"}},
		{"", []string{"SET time_zone='+07:00'", "SELECT FROM_UNIXTIME(id) FROM regs WHERE id=1"}},
		{"", []string{"USE other", read}},
		{"", []string{"SELECT COUNT(*) FROM plain"}},
		{"", []string{"SELECT REPEAT(id,300000) FROM regs ORDER BY id"}},
		{"view", []string{"SELECT id>0, name FROM nested, here"}},
		{"statement", []string{"SELECT @@read_only FROM regs"}},
		{"statement", []string{"SELECT SQL_CALC_FOUND_ROWS id FROM regs LIMIT 1", "SELECT FOUND_ROWS()"}},
		{"session", []string{"CREATE TEMPORARY TABLE regs (id INT)", read}},
		{"session", []string{"SELECT CONNECTION_ID()>0", "SELECT name FROM here"}},
		{"session", []string{"SELECT GET_LOCK('l',60)", "SELECT name FROM here", "SELECT RELEASE_LOCK('l')"}},
		{"transaction", []string{"SET autocommit=0", "SELECT name FROM here", "COMMIT"}},
		{"transaction", []string{"START TRANSACTION READ ONLY", "SELECT name FROM here", "COMMIT"}},
		{"error", []string{"SELECT missing FROM regs", "SHOW WARNINGS"}},
	} {
		want := p.playOn(t, a.addr, c.script...)
		p.routes(t, c.reason, func() {
			if got := p.playOn(t, p.addr, c.script...); got != want {
				t.Errorf("%q: got %.300q, want %.300q", c.script, got, want)
			}
		})
	}

	// A reset or a change of user hands nothing of the last read on.
	c := p.patientRaw(t, poolCaps)
	p.routes(t, "", func() {
		c.must("SELECT 1") // a session with warnings stays on the primary
		c.must(warns + "1")
	})
	c.send(packet.ComResetConnection)
	if r := c.result(); r.err != nil || len(c.must("SHOW WARNINGS").rows) > 0 {
		t.Errorf("a warning outlasts the reset, which says %v", r.err)
	}
}

// TestSplitIsNeverStale stops the replica's applier, so every read that goes there misses a write.
func TestSplitIsNeverStale(t *testing.T) {
	t.Parallel()
	a, b := splitServers(t)
	p, other := splitProxy(t, a, b, func(cfg *Config) { cfg.BackendWait = 100 * time.Millisecond }), splitProxy(t, a, b)
	other.dir.addUser(User{Name: testUser, Password: testPassword, HostGroup: "main", ReadSplit: true, MaxStaleness: time.Hour})
	strict, lenient, writer := p.conn(t), other.conn(t), other.conn(t)
	const read = "SELECT n FROM regs WHERE id=1"
	reads := func(c *sql.Conn, want string) func() {
		return func() {
			if got := one(t, c, read); got != want {
				t.Errorf("a read returns %s, want %s", got, want)
			}
		}
	}
	onReplica(t, strict)
	onReplica(t, lenient)
	b.exec(t, "STOP SLAVE SQL_THREAD")
	mustExec(t, writer, "UPDATE regs SET n=1 WHERE id=1")
	p.routes(t, "lag", reads(strict, "1"))
	other.routes(t, "lag", reads(writer, "1"))
	patiently(t, "a user with a bound on staleness reads the old row", func() bool { return one(t, lenient, read) == "0" })
	other.dir.addUser(User{Name: testUser, Password: testPassword, HostGroup: "main", ReadSplit: true, MaxStaleness: time.Nanosecond})
	other.routes(t, "lag", reads(lenient, "1"))
	b.exec(t, "START SLAVE SQL_THREAD")
	p.routes(t, "", reads(strict, "1"))

	// The keepers' word ends, or names no replica that could vouch for an observer's rows.
	g, _ := p.dir.LookupGroup("main")
	expired, observer := *g.Reads, *g.Reads
	expired.Until, observer.Servers = 0, []api.ReadServer{{Address: b.addr, ServerID: "2", Weight: 1}}
	for reason, list := range map[string]*ReadServers{"no-replica": &expired, "doubt": &observer} {
		changed := g
		changed.Reads = list
		p.dir.setGroup(changed)
		p.routes(t, reason, reads(strict, "1"))
	}
	p.dir.setGroup(g)
	onReplica(t, strict)

	// Without a lease the last primary serves, until another server is writable.
	p.gate.Hold()
	p.routes(t, "no-lease", reads(strict, "1"))
	b.exec(t, "STOP SLAVE; SET GLOBAL read_only=0; UPDATE shop.regs SET n=2 WHERE id=1")
	patiently(t, "the replaced primary serves no read", func() bool {
		return strings.Contains(rowsOf(t.Context(), strict, read), "another server has become the primary")
	})

	// The switch was called off, and has left the replica with a write of its own.
	b.exec(t, "SET GLOBAL read_only=1")
	primary, _, _ := p.gate.Current()
	if err := p.gate.Open(primary, forever); err != nil {
		t.Fatal(err)
	}
	fresh := splitProxy(t, a, b)
	fresh.routes(t, "doubt", reads(fresh.conn(t), "1"))
}

// TestSplitSeesAFilter: a filtered replica has the primary's position without its rows.
func TestSplitSeesAFilter(t *testing.T) {
	t.Parallel()
	a, b := splitServers(t)
	onlyMariaDB(t, "filters that every account may read")
	p := splitProxy(t, a, b)
	c := p.conn(t)
	onReplica(t, c)
	b.exec(t, "STOP SLAVE; SET GLOBAL replicate_ignore_table='shop.regs'; START SLAVE")
	t.Cleanup(func() { b.exec(t, "STOP SLAVE; SET GLOBAL replicate_ignore_table=''") })
	mustExec(t, c, "UPDATE regs SET n=1")
	p.routes(t, "doubt", func() {
		if got := one(t, c, "SELECT SUM(n) FROM regs"); got != "4" {
			t.Errorf("a read returns %s", got)
		}
	})
}

// TestSplitKeepsAccountsApart: two addresses of one user are two accounts, also on shared connections.
func TestSplitKeepsAccountsApart(t *testing.T) {
	t.Parallel()
	a, b := splitServers(t)
	onlyMariaDB(t, "the PROXY protocol")
	a.exec(t, `CREATE USER plain@'127.0.0.2' IDENTIFIED BY 'app-password', plain@'127.0.0.3' IDENTIFIED BY 'app-password';
		GRANT SELECT ON shop.* TO plain@'127.0.0.2'; GRANT SELECT ON shop.here TO plain@'127.0.0.3'`)
	for _, s := range []*mariadb{a, b} {
		s.setGlobal(t, "proxy_protocol_networks", "'127.0.0.1/32'")
	}
	p := splitProxy(t, a, b).pooled(PoolLimits{Max: 4})
	g, _ := p.dir.LookupGroup("main")
	g.ClientAddress = true
	p.dir.setGroup(g)
	p.dir.addUser(User{Name: plainUser, Password: testPassword, HostGroup: "main", ReadSplit: true})
	from := func(last byte) *sql.Conn {
		return p.conn(t, func(cfg *driver.Config) {
			cfg.User, cfg.DialFunc = plainUser, (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, last)}}).DialContext
		})
	}
	may, mayNot := from(2), from(3)
	p.routes(t, "", func() { one(t, may, "SELECT n FROM regs") })
	onReplica(t, mayNot)
	p.routes(t, "", func() { one(t, may, "SELECT n FROM regs") })
	if got := rowsOf(t.Context(), mayNot, "SELECT n FROM regs"); !strings.Contains(got, "denied") {
		t.Errorf("an account without the privilege reads %s", got)
	}
}

// TestSplitFollowsGlobals: with a pool, a new session gets no connection from before a SET GLOBAL.
func TestSplitFollowsGlobals(t *testing.T) {
	t.Parallel()
	a, b := splitServers(t)
	p := splitProxy(t, a, b).pooled(PoolLimits{Max: 4})
	onReplica(t, p.conn(t))
	for _, s := range []*mariadb{a, b} {
		s.setGlobal(t, "time_zone", "'+05:17'")
	}
	a.exec(t, "UPDATE shop.regs SET n=1") // the proxy must ask the replica again
	c := p.conn(t)
	patiently(t, "the replica serves a read", func() bool {
		where, at, _ := strings.Cut(one(t, c, "SELECT name, FROM_UNIXTIME(60) FROM here"), "|")
		if at != "1970-01-01 05:18:00" {
			t.Errorf("the %s returns %s", where, at)
		}
		return where == "replica" || t.Failed()
	})
}

// TestSplitBypassesTheQueryCache: a replica's cache can hold rows from before its position.
func TestSplitBypassesTheQueryCache(t *testing.T) {
	t.Parallel()
	a, b := splitServers(t)
	onlyMariaDB(t, "the query cache")
	for _, s := range []*mariadb{a, b} {
		s.setGlobal(t, "query_cache_type", "'ON'")
	}
	const cached = "SELECT SUM(VARIABLE_VALUE) FROM information_schema.GLOBAL_STATUS WHERE VARIABLE_NAME IN ('QCACHE_INSERTS','QCACHE_HITS')"
	c, before := splitProxy(t, a, b).conn(t), b.scalar(t, cached)
	onReplica(t, c)
	mustExec(t, c, "SET query_cache_type=ON")
	onReplica(t, c)
	if after := b.scalar(t, cached); after != before {
		t.Errorf("the replica's cache was used %s times before the reads, and %s after them", before, after)
	}
}

// TestSplitReadIsInterrupted: a read on the replica loses its connection, is killed, or loses its client.
func TestSplitReadIsInterrupted(t *testing.T) {
	t.Parallel()
	a, b := splitServers(t)
	p := splitProxy(t, a, b, func(cfg *Config) { cfg.Digests = true })
	// stuck returns once the replica sleeps before the last row. The primary never does.
	stuck := func(ctx context.Context, query string) (v api.ClientSession, answer <-chan string) {
		c, got := p.conn(t), make(chan string, 1)
		got <- ""
		patiently(t, "the replica runs the read", func() bool {
			select {
			case <-got:
				go func() { got <- rowsOf(ctx, c, query) }()
			default:
			}
			for _, v = range p.Sessions(api.ProxySessionsRequest{}).Sessions {
				if v.Server == b.addr {
					return b.scalar(t, fmt.Sprint("SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE STATE='User sleep' AND ID=", v.Thread)) == "1"
				}
			}
			return false
		})
		return v, got
	}
	const slow = "SELECT REPEAT(id,%d), IF(id=3,SLEEP((SELECT pause FROM here)),0) FROM regs ORDER BY id"
	for _, size := range []int{1, 400_000} { // the proxy holds the first answer back, and has passed a part of the second on
		query := fmt.Sprintf(slow, size)
		v, answer := stuck(t.Context(), query)
		if got := p.killAsAgent(t, b, v.Thread, answer) + "\n"; got != p.playOn(t, a.addr, query) {
			t.Errorf("rows of %d bytes: got %d bytes that end with %q", size, len(got), got[max(len(got)-100, 0):])
		}
	}
	c := p.conn(t)
	p.routes(t, "", func() {
		one(t, c, "SELECT 1") // clears MySQL's warning of FOUND_ROWS()
		one(t, c, "SELECT id FROM regs LIMIT 0,4")
		one(t, c, "SELECT FOUND_ROWS()")
	})
	one(t, c, "SELECT 1") // a session counts a statement before it reads the next
	for _, d := range p.Digests(0).Digests {
		rows := uint64(1)
		if strings.Contains(d.Text, "regs") {
			rows = 4
		}
		if d.Rows != rows*d.Calls || d.Errors > 0 {
			t.Errorf("a repeated read counts in its digest: %+v", d)
		}
	}

	v, answer := stuck(t.Context(), fmt.Sprintf(slow, 1))
	mustExec(t, c, fmt.Sprint("KILL QUERY ", v.ID))
	if got := <-answer; !strings.Contains(got, "1317") {
		t.Errorf("a killed read returns %s", got)
	}

	ctx, leave := context.WithCancel(t.Context())
	v, answer = stuck(ctx, fmt.Sprintf(slow, 1))
	leave()
	<-answer
	patiently(t, "the session of a vanished client ends", func() bool { return p.session(v.ID) == nil })
	_, _ = b.root.Exec(fmt.Sprint("KILL ", v.Thread)) // the server may have noticed
}

// The replica goes on computing for a client that has gone, so an operator must still find that read.
func TestSplitListsADesertedRead(t *testing.T) {
	t.Parallel()
	a, b := splitServers(t)
	p := splitProxy(t, a, b)
	const endless = "SELECT IF(pause>0, (SELECT COUNT(*) FROM seq_1_to_90000000000 WHERE seq%7=8), 0) FROM here"
	ctx, leave := context.WithCancel(t.Context())
	c, left := p.conn(t), make(chan struct{})
	go func() {
		defer close(left)
		for ctx.Err() == nil {
			rowsOf(ctx, c, endless) // the primary answers at once
		}
	}()
	defer func() { leave(); <-left }()
	var v api.ClientSession
	running := func() bool {
		return b.scalar(t, fmt.Sprint("SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE INFO LIKE 'SELECT IF(pause%' AND ID=", v.Thread)) == "1"
	}
	patiently(t, "the replica runs the read", func() bool {
		for _, v = range p.Sessions(api.ProxySessionsRequest{}).Sessions {
			if v.Server == b.addr {
				return running()
			}
		}
		return false
	})
	s := p.session(v.ID)
	leave()
	patiently(t, "the proxy notices that the client has gone", func() bool {
		s.ctl.mu.Lock()
		defer s.ctl.mu.Unlock()
		return s.ctl.reading == nil || s.ctl.reading.halfClosed
	})
	if listed := p.Sessions(api.ProxySessionsRequest{}).Sessions; len(listed) != 1 || listed[0].Thread != v.Thread || !running() {
		t.Errorf("the replica's thread %d is not among %+v", v.Thread, listed)
	}
	mustExec(t, p.conn(t), fmt.Sprint("KILL ", v.ID))
	patiently(t, "the read and its session end", func() bool { return !running() && p.session(v.ID) == nil })
}
