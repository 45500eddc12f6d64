package mysql

import (
	"context"
	"database/sql"
	"fmt"
	"strings"
	"sync"
	"testing"

	driver "github.com/go-sql-driver/mysql"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/markers"
)

const (
	beginReadOnly = "START TRANSACTION READ ONLY"
	readRegs      = "SELECT id, n FROM regs ORDER BY id"
	readHere      = "SELECT name FROM here"
)

// splitScene is a primary a and its replica b, for one act after the other.
type splitScene struct{ a, b *mariadb }

func TestMySQLSplitTransactions(t *testing.T) { TestSplitTransactions(t) }

func TestSplitTransactions(t *testing.T) {
	t.Parallel()
	var s splitScene
	s.a, s.b = splitServers(t)
	s.a.exec(t, `CREATE TABLE shop.more (id INT PRIMARY KEY); INSERT shop.more VALUES (1); CREATE TABLE shop.flat (id INT) ENGINE=MyISAM;
		CREATE VIEW shop.total AS SELECT SUM(n) n FROM shop.regs; CREATE VIEW shop.ids AS SELECT id FROM shop.regs;
		CREATE PROCEDURE shop.counts() SELECT ROW_COUNT(), FOUND_ROWS(); CREATE PROCEDURE shop.sums() SELECT SUM(n) FROM regs`)
	t.Run("answers", s.answers)
	t.Run("two snapshots", s.twoSnapshots)
	t.Run("transfers", s.transfers)
	t.Run("metadata locks", s.metadataLocks)
	t.Run("interruptions", s.interruptions)
	t.Run("replay", s.replays)
	t.Run("table locks", s.tableLocks)
	t.Run("a lock during a read", s.lockDuringRead)
	t.Run("uncommitted rows", s.uncommitted)
	t.Run("no lease", s.noLease)
	t.Run("rolled-back failover", s.rolledBackFailover)
	t.Run("switch", s.plannedSwitch)
}

func (s splitScene) proxy(t *testing.T, change ...func(*Config)) *testProxy {
	p := splitProxy(t, s.a, s.b, change...)
	p.dir.addUser(User{Name: testUser, Password: testPassword, HostGroup: "main", ReadSplit: true, SplitTransactions: true, UnpinAfterRoutines: true})
	return p
}

// awaitThread waits until a server has a thread that meets a condition, and returns its id.
func (m *mariadb) awaitThread(t *testing.T, condition string) (id string) {
	t.Helper()
	patiently(t, "a thread has "+condition, func() bool {
		id = m.scalar(t, "SELECT IFNULL(MAX(ID),0) FROM information_schema.PROCESSLIST WHERE "+condition)
		return id != "0"
	})
	return id
}

const waitsForTable = "STATE LIKE 'Waiting for table%'"

// cutReplica ends the clients' connections to the replica, as its crash does.
func (s splitScene) cutReplica(t *testing.T) {
	for id := range strings.FieldsSeq(s.b.scalar(t, "SELECT IFNULL(GROUP_CONCAT(ID SEPARATOR ' '),'') FROM information_schema.PROCESSLIST WHERE USER='"+testUser+"'")) {
		_, _ = s.b.root.Exec("KILL " + id) // the proxy may have closed it
	}
}

func (p *testProxy) drainReplica() {
	g, _ := p.dir.LookupGroup("main")
	list := *g.Reads
	list.Servers = []api.ReadServer{list.Servers[0], list.Servers[1]}
	list.Servers[1].Unfit, g.Reads = "it is being stopped", &list
	p.dir.setGroup(g)
}

func (p *testProxy) snapshots() int {
	report, _ := p.Reads("main")
	return report.Servers[0].Transactions
}

// splitBy returns a session in a transaction whose first read the replica has served.
func (p *testProxy) splitBy(t *testing.T, read string) *sql.Conn {
	t.Helper()
	c := p.conn(t)
	p.routes(t, "", func() {
		mustExec(t, c, "ROLLBACK")
		mustExec(t, c, beginReadOnly)
		rowsOf(t.Context(), c, read)
		mustExec(t, c, "DO 0") // the read is counted by now
	})
	return c
}

func inBackground(t *testing.T, c *sql.Conn, query string) <-chan string {
	answer := make(chan string, 1)
	go func() { answer <- rowsOf(t.Context(), c, query) }()
	return answer
}

func wantIn(t *testing.T, got, want string) {
	t.Helper()
	if !strings.Contains(got, want) {
		t.Errorf("got %.300q, want %q in it", got, want)
	}
}

// answers compares scripts with a direct connection. B begins, R reads, W is another session's write, and the replica must serve
// the steps with a star and no others.
func (s splitScene) answers(t *testing.T) {
	const jdbc = "set session transaction read only|SET autocommit=0|"
	for _, script := range []string{
		"B|*R|W|*R|*SELECT n FROM total|*SELECT * FROM more|COMMIT|B|*R|ROLLBACK",
		jdbc + "*R|W|*execute SELECT n FROM regs WHERE id=? <- 1|COMMIT|*R|SET autocommit=1|set session transaction read write|DELETE FROM flat",
		"SET TRANSACTION READ ONLY|BEGIN|SELECT 1|W|*R|COMMIT|BEGIN|R",
		"SET autocommit=0|SET TRANSACTION READ ONLY|*R|COMMIT|R|DELETE FROM regs",
		jdbc + "SELECT missing FROM regs|SHOW ERRORS|W|SELECT n, NOW()>0 FROM regs",
		"SET autocommit=0|SET TRANSACTION READ ONLY|SELECT missing FROM regs|SHOW ERRORS|W|DELETE FROM regs",
		"SET TRANSACTION ISOLATION LEVEL READ COMMITTED|B|*R|W|*R|cut|W|R|COMMIT|B|*R|W|*R",
		"SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED, READ ONLY|BEGIN|*R|W|*R|W|CALL sums()",
		"SET SESSION TRANSACTION ISOLATION LEVEL SERIALIZABLE|B|SELECT n FROM regs WHERE id=3|W|R",
		"SET TRANSACTION ISOLATION LEVEL SERIALIZABLE|B|R|COMMIT AND CHAIN|R",
		"SET TRANSACTION ISOLATION LEVEL READ UNCOMMITTED|B|R|W|R",
		"SET time_zone='+05:00'|B|*SELECT FROM_UNIXTIME(id) FROM more|W|SET time_zone='+07:00'|SELECT FROM_UNIXTIME(n) FROM regs",
		"DO LAST_INSERT_ID(7)|B|*R|W|SELECT GET_LOCK('own',60)|SET @a=@a+1|SELECT @a, LAST_INSERT_ID()|*R|COMMIT|SELECT RELEASE_LOCK('own')",
		"B|*R|W|UPDATE regs SET n=9|SHOW ERRORS|*R|SHOW WARNINGS|SELECT n FROM regs FOR UPDATE|SELECT n FROM regs LOCK IN SHARE MODE|R",
		"B|*R|*execute SELECT n FROM regs WHERE id=? <- 1|close|W|SELECT n INTO @a FROM regs WHERE id=0|SELECT @a|R",
		"B|*SELECT n FROM total|W|CALL sums()|R",
		jdbc + "*R|W|SELECT n, NOW()>0 FROM regs|COMMIT|R",
		"B|*R|W|CREATE TEMPORARY TABLE regs (id INT, n INT)|R",
		"CREATE TEMPORARY TABLE regs (id INT, n INT)|B|INSERT regs VALUES (7,7)|R",
		jdbc + "*R|W|ALTER TABLE more COMMENT 'x'|*R",
		"B|*R|W|cut|R|COMMIT",
		"B|*R|W|drain|R|COMMIT",
		"B|*R|SAVEPOINT s|W|*R|ROLLBACK TO s|R",
		"B|*R|W|*SELECT missing FROM regs|SHOW ERRORS|*SELECT 1 FROM missing|*R|SELECT FOUND_ROWS()|*SELECT id+'1x' FROM more|SHOW WARNINGS",
		"B|*WITH w AS (SELECT n FROM regs) SELECT * FROM w|W|SELECT * FROM flat|R",
		"B|*R|W|BEGIN|R|DELETE FROM regs|R",
		"B|*R|W|reset|BEGIN|R",
		"B|*R|SELECT 1|SELECT FOUND_ROWS() FROM more",
		"B|*R|DO 0|SELECT ROW_COUNT() FROM more",
		"B|*R|SELECT 1 INTO @a|CALL counts()",
		"B|*R|CALL counts()",
		"B|*R|SELECT 1|SET time_zone='+07:00'|SELECT FOUND_ROWS()",
		"B|*R|SELECT 1|SELECT @@warning_count FROM more",
		"B|*R|SAVEPOINT s|ROLLBACK TO s|SELECT FOUND_ROWS()",
		"SET TRANSACTION ISOLATION LEVEL READ COMMITTED|B|SELECT 1|*R|W|*R",
		"SET autocommit=0|SET SESSION TRANSACTION READ ONLY|SET TRANSACTION ISOLATION LEVEL READ COMMITTED|COMMIT|*R|W|*R",
		"SET TRANSACTION ISOLATION LEVEL READ COMMITTED|SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ|B|*R|W|*R",
		"START TRANSACTION READ ONLY, WITH CONSISTENT SNAPSHOT|W|R",
	} {
		want, _ := s.play(t, nil, script)
		patiently(t, "the replica serves the stars of "+script, func() bool {
			got, routed := s.play(t, s.proxy(t).pooled(PoolLimits{Max: 2}), script)
			if got != want {
				t.Errorf("through the proxy:\n%sdirectly:\n%s", got, want)
			}
			return routed || got != want
		})
	}
}

// play runs a script, directly if p is nil. routed is false if the replica has lagged.
func (s splitScene) play(t *testing.T, p *testProxy, script string) (answers string, routed bool) {
	s.a.exec(t, "UPDATE shop.regs SET n=0")
	address := s.a.addr
	routed = true
	if p != nil {
		address = p.addr
	}
	c := newSequenceClient(t, address, poolCaps)
	defer c.l.Net.Close()
	defer c.do("reset")
	var stars uint64
	for step := range strings.SplitSeq(script, "|") {
		step, star := strings.CutPrefix(step, "*")
		switch step {
		case "W":
			s.a.exec(t, "UPDATE shop.regs SET n=n+1 WHERE id=0; UPDATE shop.regs SET n=n+2 WHERE id=1")
			continue
		case "cut":
			s.cutReplica(t)
			continue
		case "drain":
			if p != nil {
				p.drainReplica()
			}
			continue
		case "B":
			step = beginReadOnly
		case "R":
			step = readRegs
		}
		answers += step + " => " + c.do(step) + "\n"
		if star {
			stars++
		}
		if p != nil && routed {
			if err := (&rivalry{testProxy: p}).whenIdle(c.address(), func(*session) {}); err != nil { // the read is counted by then
				t.Fatal(err)
			}
			if routed = p.reads("") == stars; !routed && p.reads("lag")+p.reads("lost")+p.reads("doubt") == 0 {
				t.Errorf("the replica has served %d reads, want %d:\n%s", p.reads(""), stars, answers)
				p = nil
				routed = true
			}
		}
	}
	return answers, routed
}

// twoSnapshots reads the table here, which differs between the servers as a row does that changes between the two snapshots.
func (s splitScene) twoSnapshots(t *testing.T) {
	for name, act := range map[string]func(*testProxy, *sql.Conn) string{
		"statement": func(*testProxy, *sql.Conn) string { return "SELECT name, NOW() FROM here" },
		"reason":    func(*testProxy, *sql.Conn) string { return "SELECT n FROM total LOCK IN SHARE MODE" }, // MariaDB reads the view's snapshot
		"lost":      func(*testProxy, *sql.Conn) string { s.cutReplica(t); return readHere },
		"too many": func(_ *testProxy, c *sql.Conn) string {
			for range 3 {
				one(t, c, readHere+strings.Repeat(" ", 400_000))
			}
			return "CALL sums()"
		},
	} {
		p := s.proxy(t)
		c := p.splitBy(t, readHere)
		got := rowsOf(t.Context(), c, act(p, c))
		wantIn(t, got, "1213 (40001)")
		wantIn(t, got, name)
		mustExec(t, c, "DELETE FROM flat") // the session lives, outside the transaction
		if p.reads("conflict") != 1 || p.snapshots() != 0 {
			t.Errorf("%s: %d conflicts and %d snapshots", name, p.reads("conflict"), p.snapshots())
		}
		if name != "lost" { // the retry cannot fail
			mustExec(t, c, beginReadOnly)
			wantIn(t, one(t, c, readHere), "primary")
			mustExec(t, c, "COMMIT")
		}
	}

	p := s.proxy(t)
	// A write comes while the first transaction of its kind begins, so that one keeps to the primary's snapshot.
	c, writer, unique := p.conn(t), p.conn(t), ""
	p.routes(t, "untried", func() {
		unique += "x"
		mustExec(t, writer, "LOCK TABLES here WRITE, regs WRITE")
		mustExec(t, c, beginReadOnly)
		answer := inBackground(t, c, readHere+" "+unique)
		s.a.awaitThread(t, waitsForTable)
		mustExec(t, writer, "UPDATE regs SET n=n+1")
		mustExec(t, writer, "UNLOCK TABLES")
		wantIn(t, <-answer+one(t, c, "SELECT name, NOW()>0 FROM here"), "primary <nil> <nil>primary|1")
		mustExec(t, c, "COMMIT")
	})

	// A move clears the warnings, so the client must not be told that there were none.
	c = s.proxy(t).splitBy(t, readRegs)
	mustExec(t, c, "DO 1+'1x'")
	wantIn(t, rowsOf(t.Context(), c, "SELECT @@warning_count FROM more"), "warnings of its previous statement are lost")

	c = p.splitBy(t, readHere)
	inUse := func() bool { report, _ := p.Reads("main"); return report.Servers[0].InUse }
	p.drainReplica()
	wantIn(t, one(t, c, readHere+", more"), "replica")
	if !inUse() {
		t.Error("a drained replica may stop during a transaction")
	}
	mustExec(t, c, "COMMIT")
	patiently(t, "the drained replica may stop", func() bool { return !inUse() })
}

// transfers sums two accounts while money moves between them. Every fourth transaction begins like the three before it,
// and then needs the primary.
func (s splitScene) transfers(t *testing.T) {
	s.a.exec(t, "UPDATE shop.regs SET n=0")
	p := s.proxy(t)
	writer, c, turns := p.conn(t), p.conn(t), make(chan struct{})
	var moving sync.WaitGroup
	defer moving.Wait()
	defer close(turns)
	moving.Go(func() {
		for range turns {
			for range 5 {
				wantIn(t, rowsOf(t.Context(), writer, "UPDATE regs SET n=n+IF(id=0,1,-1) WHERE id<2"), "<nil> <nil>")
			}
		}
	})
	for i := 0; i < 24 || p.reads("") < 20 && i < 5000; i++ {
		turns <- struct{}{}
		tx, err := c.BeginTx(t.Context(), &sql.TxOptions{ReadOnly: true, Isolation: sql.LevelRepeatableRead})
		if err != nil {
			t.Fatal(err)
		}
		var first, second int
		if err = tx.QueryRow("SELECT n FROM regs WHERE id=? -- "+strings.Repeat("x", i/4), 0).Scan(&first); err == nil {
			err = tx.QueryRow("SELECT n FROM regs WHERE id=1" + []string{"", "", "", " AND NOW()>0"}[i%4]).Scan(&second)
		}
		if e, is := err.(*driver.MySQLError); err == nil && first+second != 0 || err != nil && (!is || e.Number != codeDeadlock || i%4 != 3) {
			t.Errorf("transaction %d reads %d and %d: %v", i, first, second, err)
		}
		if err := tx.Commit(); err != nil {
			t.Fatal(err)
		}
	}
	t.Logf("%d reads on the replica, %d conflicts", p.reads(""), p.reads("conflict"))
	if p.reads("") < 20 {
		t.Error("the replica has served too few reads")
	}
}

// metadataLocks: DDL waits on the primary, so it never blocks the replica's applier.
func (s splitScene) metadataLocks(t *testing.T) {
	p := s.proxy(t)
	direct := p.conn(t, func(cfg *driver.Config) { cfg.Addr = s.a.addr })
	c := p.splitBy(t, readRegs)
	one(t, c, "SELECT id FROM more")
	altered := inBackground(t, direct, "ALTER TABLE more COMMENT 'y'")
	s.a.awaitThread(t, waitsForTable)
	p.gate.Sever() // as a failover does, while the client is idle
	wantIn(t, <-altered, "<nil> <nil>")
	patiently(t, "the replica's transaction ends", func() bool { return p.snapshots() == 0 })
	wantIn(t, rowsOf(t.Context(), c, readRegs), "1927")

	// A read waits for a lock that the proxy has not seen. A KILL ends that wait, and no more.
	p = s.proxy(t)
	c = p.splitBy(t, readRegs)
	id := p.Sessions(api.ProxySessionsRequest{}).Sessions[0].ID
	mustExec(t, direct, "LOCK TABLES more WRITE")
	answer := inBackground(t, c, "SELECT id FROM more")
	s.a.awaitThread(t, waitsForTable)
	mustExec(t, p.conn(t), fmt.Sprint("KILL QUERY ", id))
	wantIn(t, <-answer, "1317")
	answer = inBackground(t, c, "SELECT id FROM more")
	s.a.exec(t, "KILL "+s.a.awaitThread(t, waitsForTable))
	wantIn(t, <-answer, "1927")
	mustExec(t, direct, "UNLOCK TABLES")
}

func (s splitScene) interruptions(t *testing.T) {
	const first, slow = "SELECT COUNT(*) FROM regs, here", "SELECT REPEAT(id,%d), IF(id=3,SLEEP((SELECT pause FROM here)),0) FROM regs ORDER BY id"
	type stuck struct {
		*testProxy
		api.ClientSession
		c      *sql.Conn
		thread string // on the replica
		answer <-chan string
	}
	start := func(size int) (r stuck) {
		patiently(t, "the last read has ended", func() bool {
			s.cutReplica(t)
			return s.b.scalar(t, "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE STATE='User sleep'") == "0"
		})
		r.testProxy = s.proxy(t)
		r.c = r.splitBy(t, first)
		r.ClientSession = r.Sessions(api.ProxySessionsRequest{}).Sessions[0]
		r.answer = inBackground(t, r.c, fmt.Sprintf(slow, size))
		r.thread = s.b.awaitThread(t, "STATE='User sleep'")
		return r
	}
	for _, size := range []int{1, 400_000} { // the client has a part of the second answer
		r := start(size)
		if got := r.killAsAgent(t, s.b, r.thread, r.answer) + "\n"; got != r.playOn(t, s.a.addr, fmt.Sprintf(slow, size)) {
			t.Errorf("rows of %d bytes end with %q", size, got[max(len(got)-100, 0):])
		}
		mustExec(t, r.c, "COMMIT")
	}
	r := start(1)
	mustExec(t, r.conn(t), fmt.Sprint("KILL QUERY ", r.ID))
	wantIn(t, <-r.answer, "1317")
	wantIn(t, one(t, r.c, readHere), "replica")
	mustExec(t, r.conn(t), fmt.Sprint("KILL ", r.ID))
	patiently(t, "a killed session leaves the replica", func() bool { return r.snapshots() == 0 })

	r = start(1)
	s.a.exec(t, fmt.Sprint("KILL ", r.Thread)) // only the pings notice
	wantIn(t, <-r.answer, "1927")
	s.cutReplica(t)
}

// replays: after a failover the transaction goes on only if the new primary has the rows that the replica has shown.
func (s splitScene) replays(t *testing.T) {
	if _, err := s.a.root.Exec(strings.Join(markers.Statements(testUser, "%"), ";")); err != nil {
		t.Fatal(err)
	}
	for _, begin := range []string{beginReadOnly, "SET autocommit=0"} {
		for change, want := range map[string]string{"n": "<nil> <nil>", "n+1": "not replayed"} {
			p := s.proxy(t)
			p.dir.addUser(User{Name: testUser, Password: testPassword, HostGroup: "main", ReadSplit: true, SplitTransactions: true, Replay: true})
			g, _ := p.dir.LookupGroup("main")
			g.Confirmed = new(Confirmed)
			p.dir.setGroup(g)
			lossless, next := api.Confirmed{Era: "1", Lossless: "a"}, gate.Primary{Address: s.a.addr, Generation: 9}
			g.Confirmed.Follow(g.Reads.Primary, lossless)
			c := p.conn(t)
			p.routes(t, "", func() {
				for _, step := range []string{"COMMIT", "SET SESSION TRANSACTION READ ONLY", begin, "SELECT n FROM regs WHERE id=?", "DO 0"} {
					wantIn(t, rowsOf(t.Context(), c, step), "<nil> <nil>")
				}
			})
			s.a.exec(t, "UPDATE shop.regs SET n="+change)
			p.gate.Hold()
			p.gate.Sever()
			g.Confirmed.Follow(next, lossless)
			if err := p.gate.Open(next, forever); err != nil {
				t.Fatal(err)
			}
			wantIn(t, rowsOf(t.Context(), c, readRegs), want)
			rowsOf(t.Context(), c, "ROLLBACK")
		}
	}
}

// plannedSwitch waits for the transaction, which keeps its snapshot. The next one runs on the promoted replica.
func (s splitScene) plannedSwitch(t *testing.T) {
	p := s.proxy(t)
	c := p.splitBy(t, readHere)
	p.gate.Hold()
	wantIn(t, one(t, c, readHere+", more"), "replica")
	over, cancel := context.WithCancel(t.Context())
	cancel()
	if p.gate.Drain(over) == nil {
		t.Error("the switch does not wait for the transaction")
	}
	mustExec(t, c, "COMMIT")
	if err := p.gate.Drain(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := p.gate.Open(gate.Primary{Address: s.b.addr, Generation: 9}, forever); err != nil {
		t.Fatal(err)
	}
	mustExec(t, c, beginReadOnly)
	wantIn(t, one(t, c, readHere), "replica")
	if p.snapshots() != 0 {
		t.Error("the new primary serves as a replica")
	}
	mustExec(t, c, "COMMIT")
}
