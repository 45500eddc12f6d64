package mysql

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/transport/lease"
)

// tableLocks takes and loses a lock in each way. A reader waits for it, and uses the replica again afterwards.
func (s splitScene) tableLocks(t *testing.T) {
	const lock = "LOCK TABLES regs WRITE"
	p := s.proxy(t)
	reader := p.conn(t)
	ways := [][2]string{
		{lock, "UNLOCK TABLES"}, {"lock table more read, regs AS r write", "BEGIN"}, {"/*!40000 " + lock + " */", "reset"},
		{"LOCK TABLES ids WRITE", "quit"}, {"DO 1; " + lock + "; SELECT missing", "kill"}, {lock + "; CALL missing()", "UNLOCK TABLES"},
		{"SET autocommit=0|" + lock + "|COMMIT", "change user"}, {"BEGIN|" + lock + "|ROLLBACK", "UNLOCK TABLE"},
	}
	if !onMySQL(t) { // MySQL prepares no LOCK TABLES
		ways = append(ways, [][2]string{
			{"EXECUTE IMMEDIATE '" + lock + "'", "UNLOCK TABLES"}, {"SET @a='" + lock + "'|PREPARE l FROM @a|EXECUTE l", "quit"},
			{"SET STATEMENT lock_wait_timeout=60 FOR " + lock, "BEGIN"}, {"prepared", "UNLOCK TABLES"},
		}...)
	}
	for _, way := range ways {
		t.Log(way)
		onReplica(t, reader)
		c := newSequenceClient(t, p.addr, poolCaps)
		for step := range strings.SplitSeq(way[0], "|") {
			if step == "prepared" {
				id, _, _ := c.prepare(lock)
				c.execute(id, 0)
			} else {
				c.do(step)
			}
		}
		answer := inBackground(t, reader, readHere+", regs LIMIT 1")
		s.a.awaitThread(t, waitsForTable)
		switch way[1] {
		case "quit":
			c.l.Net.Close()
		case "kill":
			s.a.exec(t, fmt.Sprint("KILL ", p.session(c.id).view().Thread))
		case "change user":
			c.send(packet.ComChangeUser, fmt.Appendf(nil, "nobody\x00\x00shop\x00\x2d\x00%s\x00", packet.PluginNative)...)
		default:
			c.do(way[1])
		}
		wantIn(t, <-answer, "primary")
		onReplica(t, reader)
		c.l.Net.Close()
	}
	c := newSequenceClient(t, p.addr, poolCaps)
	for _, harmless := range []string{"LOCK TABLES missing WRITE", "LOCK TABLES regs READ", "UNLOCK TABLES"} {
		c.do(harmless)
		onReplica(t, reader)
	}

	// A user who accepts old rows still gets none from the middle of a lock.
	p.dir.addUser(User{Name: testUser, Password: testPassword, HostGroup: "main", ReadSplit: true, MaxStaleness: time.Hour})
	onReplica(t, reader)
	c.do(lock + "; UPDATE regs SET n=-7")
	patiently(t, "the replica has the first write", func() bool { return s.b.scalar(t, "SELECT MAX(n) FROM shop.regs") == "-7" })
	s.b.exec(t, "STOP SLAVE SQL_THREAD")
	defer s.b.exec(t, "START SLAVE SQL_THREAD")
	c.do("UPDATE regs SET n=8; UNLOCK TABLES")
	c.do("ping")
	wantIn(t, one(t, reader, "SELECT MAX(n) FROM regs"), "8")
}

// lockDuringRead delays a read on the replica until a lock has come and gone. That answer must not count.
func (s splitScene) lockDuringRead(t *testing.T) {
	p := s.proxy(t)
	reader, writer := p.conn(t), p.conn(t)
	patiently(t, "a lock overtakes a read", func() bool {
		answer, before := inBackground(t, reader, "SELECT name, SLEEP(pause/2000) FROM here"), p.reads("locked")
		sleeps := func() bool {
			return s.b.scalar(t, "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE STATE='User sleep' AND INFO LIKE 'SELECT name%'") == "1"
		}
		patiently(t, "the read runs", func() bool { return len(answer) > 0 || sleeps() })
		mustExec(t, writer, "LOCK TABLES regs WRITE")
		mustExec(t, writer, "UNLOCK TABLES")
		overtaken, got := sleeps(), <-answer
		if overtaken && (!strings.Contains(got, "primary") || p.reads("locked") == before) {
			t.Errorf("the read returns %s", got)
		}
		return overtaken
	})
}

func (s splitScene) uncommitted(t *testing.T) {
	p := s.proxy(t)
	writer := p.conn(t)
	mustExec(t, writer, "BEGIN")
	mustExec(t, writer, "INSERT more VALUES (77)")
	defer mustExec(t, writer, "ROLLBACK")
	// MariaDB has both names since 11.1, and warns of the old one. A session with warnings reads on the primary anyway.
	variable := "tx_isolation"
	if _, err := s.a.root.Exec("DO @@transaction_isolation"); err == nil {
		variable = "transaction_isolation"
	}
	seesRow := func(set string) {
		p.routes(t, "isolation", func() { wantIn(t, p.playOn(t, p.addr, set, "SELECT MAX(id) FROM more"), "77") })
	}
	seesRow("SET SESSION TRANSACTION ISOLATION LEVEL READ UNCOMMITTED")
	seesRow("SET " + variable + "=0")
	s.a.setGlobal(t, variable, "'READ-UNCOMMITTED'")
	seesRow("DO 0")
	seesRow(beginReadOnly)
	c := p.conn(t)
	mustExec(t, c, "SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED")
	onReplica(t, c)
}

// noLease gives the proxy a gate that was never open, and keepers that last answered a moment ago.
func (s splitScene) noLease(t *testing.T) {
	p := s.proxy(t, func(cfg *Config) { cfg.BackendWait = time.Millisecond })
	g, _ := p.dir.LookupGroup("main")
	held, err := gate.New("main", gate.Config{})
	if err != nil || held.SetPrimary(g.Reads.Primary) != nil {
		t.Fatal(err)
	}
	g.Gate, g.Fresh = held, new(Freshness)
	p.dir.setGroup(g)
	c := p.conn(t)
	g.Fresh.Hear(lease.Now())
	for _, limit := range []time.Duration{0, time.Hour} {
		g.Fresh.Limit(limit)
		wantIn(t, one(t, c, readHere), "primary")
	}
	served := g.Fresh.Served()
	g.Fresh.Limit(time.Nanosecond)
	for _, read := range []string{readHere, "SELECT n FROM regs WHERE id=?"} {
		wantIn(t, rowsOf(t.Context(), c, read), "1290 (HY000): host group [main] is not readable")
	}
	g.Fresh.Hear(forever) // the keepers answer, and hold the group
	wantIn(t, one(t, c, readHere), "primary")
	if served < 2 || g.Fresh.Served() != served {
		t.Errorf("%d reads are counted as stale, and later %d", served, g.Fresh.Served())
	}
}
