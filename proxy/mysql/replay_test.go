package mysql

import (
	"fmt"
	"strings"
	"testing"
	"time"

	driver "github.com/go-sql-driver/mysql"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/transport/markers"
)

const (
	replaySchema = `CREATE TABLE accounts (id INT PRIMARY KEY, n INT, note TEXT); CREATE TABLE orders (id SERIAL, who INT);
		CREATE FUNCTION credit() RETURNS INT DETERMINISTIC BEGIN UPDATE accounts SET n=n+100 WHERE id=1; RETURN 1; END;
		CREATE TABLE flat (a INT) ENGINE=MyISAM; CREATE DATABASE hidden; CREATE TABLE hidden.log (a INT) ENGINE=MyISAM;
		CREATE FUNCTION noted() RETURNS INT DETERMINISTIC BEGIN INSERT INTO hidden.log VALUES (1); RETURN 1; END;
		CREATE TABLE audited (a INT); CREATE TRIGGER audit AFTER INSERT ON audited FOR EACH ROW DO noted();
		CREATE TABLE summed (a INT); CREATE TRIGGER sums AFTER INSERT ON summed FOR EACH ROW UPDATE accounts SET n=n+NEW.a WHERE id=1;
		CREATE FUNCTION sells() RETURNS INT DETERMINISTIC BEGIN UPDATE accounts SET n=n+1 WHERE id=3; RETURN 1; END; CREATE VIEW selling AS SELECT sells() a;
		CREATE VIEW logging AS SELECT noted() a; CREATE PROCEDURE commits() COMMIT AND CHAIN`
	freshAccounts = "REPLACE INTO shop.accounts VALUES (1,10,''),(2,20,''),(3,30,'')"
	addOne        = "UPDATE accounts SET n=n+1 WHERE id=1"
	firstBalance  = "SELECT n FROM shop.accounts WHERE id=1"
)

func TestMySQLReplay(t *testing.T) { TestReplay(t) }

func TestReplay(t *testing.T) {
	t.Parallel()
	r := newReplayRig(t, replaySchema)
	for _, part := range []struct {
		name string
		run  func(*testing.T, *replayRig)
	}{
		{"goes on", replayGoesOn}, {"refusals", replayRefusals}, {"changed", replayOfChangedData}, {"ids", replayKeepsIDs},
		{"no twin", replayMakesNoTwin}, {"hidden ids", replayKeepsHiddenIDs}, {"late twin", replayMeetsLateTwin},
		{"time", replayKeepsTime}, {"as deadlock", replayRefusedAsDeadlock},
		{"hold", replayBeforeOtherAccounts}, {"no hold", replayWithoutHold}, {"held writes", replayBesideHeldWrites},
		{"second failover", replayThroughSecondFailover}, {"deadlock", replayAfterDeadlock}, {"new work", replayBesideNewWork},
		{"ended", replayOfEndedSessions}, {"long answers", replayOfLongAnswers}, {"bounds", replayBounds},
		{"ids under load", replayBesideInserts}, {"timeout", replayRunsOutOfTime}, {"procedures", replayRepeatsNoProcedure},
		{"every step", replayAtEveryStep}, {"old locks", replayEndsTheOldThread}, {"no catalog", replayWithoutCatalog},
	} {
		r.server.exec(t, freshAccounts)
		t.Run(part.name, func(t *testing.T) { part.run(t, r) })
		eventually(t, "all sessions have ended and freed their journals", func() bool {
			return r.Stats().Connections == 0 && r.replays.Bytes() == 0 && !r.replays.Busy()
		})
	}
}

func wantNotReplayed(t *testing.T, got rawResult, why string) {
	t.Helper()
	if got.err == nil {
		t.Fatalf("no error, want %q", why)
	}
	if _, reason, _ := strings.Cut(got.err.Message, "not replayed: "); !strings.Contains(reason, why) {
		t.Fatalf("got %v, want %q", got.err, why)
	}
}

func (r *replayRig) wantBalance(t *testing.T, want string) {
	t.Helper()
	if got := r.server.scalar(t, firstBalance); got != want {
		t.Errorf("the balance is %s, want %s", got, want)
	}
}

func replayGoesOn(t *testing.T, r *replayRig) {
	for _, script := range []string{
		"BEGIN|INSERT INTO summed VALUES (1)", "BEGIN|SELECT * FROM flat|" + addOne,
		"BEGIN|" + addOne + "|COMMIT AND CHAIN|" + firstBalance, "BEGIN|" + addOne + "|BEGIN|" + firstBalance,
		"SET completion_type=CHAIN|BEGIN|" + addOne + "|COMMIT", "SET autocommit=0|SAVEPOINT s|" + addOne,
	} {
		t.Run(script, func(t *testing.T) {
			r.server.exec(t, freshAccounts)
			c, before := r.client(t, script), r.counted(t, "")
			r.failover(t)
			c.send(packet.ComPing)
			if got := c.result(); got.err != nil {
				t.Fatal(got.err)
			}
			c.must("COMMIT AND NO CHAIN")
			r.wantBalance(t, "11")
			if r.counted(t, "") != before+1 {
				t.Error("the replay was not counted")
			}
		})
	}
	c := r.client(t, "SET TRANSACTION ISOLATION LEVEL READ COMMITTED|START TRANSACTION READ ONLY|COMMIT AND CHAIN|"+firstBalance)
	r.failover(t)
	if e := c.query(addOne).err; e == nil || e.Code != codeReadOnlyTransaction {
		t.Errorf("a write in a read-only transaction: %v", e)
	}
	r.server.exec(t, freshAccounts)
	if c.value(firstBalance) != "10" {
		t.Error("the isolation level is lost")
	}
}

func replayRefusals(t *testing.T, r *replayRig) {
	loader := r.client(t, "BEGIN")
	loader.send(packet.ComQuery, []byte("LOAD DATA LOCAL INFILE 'f' INTO TABLE orders (who)")...)
	loader.packet()
	if err := loader.l.Write(packet.AppendPacket(packet.AppendPacket(nil, 2, []byte("1\n")), 3, nil)); err != nil || loader.result().err != nil {
		t.Fatalf("the file was not loaded: %v", err)
	}
	r.failover(t)
	wantNotReplayed(t, loader.query("COMMIT"), "LOAD DATA LOCAL")
	for _, tt := range []struct{ script, unanswered, why, logged string }{
		{"BEGIN|INSERT INTO flat VALUES (1)", addOne, "write to flat", "0"},
		{"BEGIN|INSERT INTO audited VALUES (1)", addOne, "write to audited", "1"},
		{"BEGIN|" + addOne, "INSERT INTO `audited` VALUES (1)", "write to audited", "1"},
		{"SET autocommit=0|DO 1|USE information_schema", "INSERT INTO shop.audited VALUES (1)", "write to audited", "1"},
		{"BEGIN", "SELECT noted()", "uses noted", "1"},
		{"BEGIN|SELECT a FROM logging", addOne, "uses logging", "1"},
		{"BEGIN|CALL commits()", addOne, "has CALL", "0"},
		{"BEGIN", "CALL commits()", "has CALL", "0"},
		{"BEGIN", "CREATE TABLE made (a INT)", "may have committed", "0"},
		{"PREPARE s FROM 'DO 1'|BEGIN|EXECUTE s", addOne, "dynamic SQL", "0"},
		{"BEGIN|SELECT a FROM selling", "COMMIT", "may have committed", "0"},
		{"START TRANSACTION /*!40100 WITH CONSISTENT SNAPSHOT */", addOne, "that snapshot is lost", "0"},
		{"XA START 'x'", addOne, "XA", "0"},
		{"DO GET_LOCK('l',10)|BEGIN", addOne, "GET_LOCK", "0"},
		{"BEGIN|DO GET_LOCK('l',10)|DO RELEASE_LOCK('l')", addOne, "GET_LOCK", "0"},
		{"SET autocommit=0|LOCK TABLES accounts WRITE", addOne, "LOCK TABLES", "0"},
		{"CREATE TEMPORARY TABLE accounts (id INT, n INT)|BEGIN", addOne, "temporary tables", "0"},
		{"BEGIN|SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED|COMMIT AND CHAIN", addOne, "isolation", "0"},
		{"BEGIN|SELECT UUID()", addOne, "has changed", "0"},
	} {
		t.Run(tt.script, func(t *testing.T) {
			r.server.exec(t, "DELETE FROM hidden.log")
			if onMySQL(t) && strings.Contains(tt.why, "audited") { // enforce_gtid_consistency refuses a statement that writes to both engines
				tt.script, tt.logged = strings.Replace(tt.script, "INSERT INTO audited VALUES (1)", "DELETE FROM audited", 1), "0"
			}
			c := r.client(t, tt.script)
			r.fault.Store(&linkCut{at: tt.unanswered})
			wantNotReplayed(t, c.query(tt.unanswered), tt.why)
			c.dropped()
			r.wantBalance(t, "10")
			if got := r.server.scalar(t, "SELECT COUNT(*) FROM hidden.log"); got != tt.logged {
				t.Errorf("the MyISAM table has %s rows, want %s", got, tt.logged)
			}
		})
	}
}

// replayRepeatsNoProcedure calls procedures whose COMMIT the catalog does not show.
func replayRepeatsNoProcedure(t *testing.T, r *replayRig) {
	const commits = "() BEGIN " + addOne + "; COMMIT; " + addOne + "; END"
	for _, tt := range []struct{ created, called, meanwhile string }{
		{"café", "cafe", "DO 1"},
		{"deployed", "deployed", "DROP PROCEDURE shop.deployed; CREATE PROCEDURE shop.deployed() " + addOne},
	} {
		r.server.exec(t, freshAccounts+"; CREATE PROCEDURE shop."+tt.created+commits)
		c := r.client(t, "SET autocommit=0|CALL "+tt.called+"()")
		r.server.exec(t, tt.meanwhile)
		r.failover(t)
		wantNotReplayed(t, c.query("COMMIT"), "has CALL")
		r.wantBalance(t, "11")
	}
}

func replayOfChangedData(t *testing.T, r *replayRig) {
	before := r.counted(t, "changed")
	reader, quitter := r.client(t, "BEGIN|"+addOne+"|"+firstBalance), r.client(t, "BEGIN|"+firstBalance+"|SET @kept=1")
	counter := r.client(t, "BEGIN|DELETE FROM accounts WHERE id=2")
	r.awaitIdle(t)
	r.sever(t)
	r.server.exec(t, "UPDATE shop.accounts SET n=50; DELETE FROM shop.accounts WHERE id=2")
	r.promote(t, "whole")
	wantNotReplayed(t, reader.query("COMMIT"), "has changed, at statement 3")
	wantNotReplayed(t, counter.query("COMMIT"), "has changed, at statement 2")
	quitter.must("ROLLBACK")
	if quitter.value("SELECT @kept") != "1" || r.counted(t, "changed") != before+3 {
		t.Error("a session has lost its variable, or a refusal was not counted")
	}
	quitter.must("BEGIN")
	quitter.must("INSERT INTO flat VALUES (1)")
	r.fault.Store(&linkCut{at: "ROLLBACK"})
	quitter.must("ROLLBACK")

	quitter.must("BEGIN")
	quitter.must("SELECT UUID()")
	r.fault.Store(&linkCut{at: "COMMIT"})
	quitter.must("COMMIT")

	writer, beginner := r.client(t, "BEGIN|"+addOne), r.client(t, "BEGIN")
	r.sever(t)
	r.promote(t, "with a loss")
	wantNotReplayed(t, writer.query("COMMIT"), "every earlier write")
	beginner.must(addOne)
	beginner.must("ROLLBACK")
	r.wantBalance(t, "50")
	r.failover(t)
}

func replayKeepsIDs(t *testing.T, r *replayRig) {
	c := r.client(t, "BEGIN|INSERT INTO orders VALUES (100,1)|INSERT INTO orders (who) VALUES (2),(3)|INSERT INTO orders VALUES (5,4)")
	r.failover(t)
	if id := c.value("SELECT LAST_INSERT_ID()"); id != "101" {
		t.Errorf("LAST_INSERT_ID() is %s", id)
	}
	c.must("INSERT INTO orders (who) VALUES (5)")
	if !onMySQL(t) {
		c.must("INSERT INTO orders (who) VALUES (6) RETURNING who, id")
		id, _, _ := c.prepare("INSERT INTO orders (who) VALUES (7) RETURNING id")
		c.execute(id, 0)
	}
	const all = "SELECT GROUP_CONCAT(id,':',who ORDER BY who) FROM shop.orders"
	want := c.value(all)
	r.failover(t)
	c.must("COMMIT")
	if got := r.server.scalar(t, all); got != want || !strings.HasPrefix(got, "100:1,101:2,102:3,5:4,10") {
		t.Errorf("the rows are %s, and the client saw %s", got, want)
	}
	for _, text := range []string{"INSERT INTO orders (who) VALUES (8)", "REPLACE INTO orders (who) VALUES (8)"} {
		c = r.client(t, "BEGIN")
		id := c.must(text).ok.InsertID
		r.sever(t)
		r.server.exec(t, fmt.Sprintf("INSERT INTO shop.orders VALUES (%d,9)", id))
		r.promote(t, "whole")
		wantNotReplayed(t, c.query("COMMIT"), "has changed")
	}
	if !onMySQL(t) {
		r.server.exec(t, "CREATE SEQUENCE shop.numbers")
		c = r.client(t, "BEGIN|SELECT NEXTVAL(numbers)")
		r.failover(t)
		wantNotReplayed(t, c.query("COMMIT"), "has changed")
	}
}

// replayBesideInserts has a new primary that would give the ids of the lost transactions to others.
func replayBesideInserts(t *testing.T, r *replayRig) {
	const insert = "INSERT INTO orders (who) VALUES (%d)"
	var open, late []*rawClient
	var ids []uint64
	for i := range 6 {
		open, late = append(open, r.client(t, "BEGIN")), append(late, r.client(t, "DO 1"))
		ids = append(ids, open[i].must(fmt.Sprintf(insert, i)).ok.InsertID)
	}
	r.sever(t)
	r.server.exec(t, "ALTER TABLE shop.orders AUTO_INCREMENT=1")
	for _, c := range late {
		c.send(packet.ComQuery, fmt.Appendf(nil, insert, -1)...)
	}
	r.promote(t, "whole")
	for i, c := range open {
		c.must("COMMIT")
		if who := r.server.scalar(t, fmt.Sprint("SELECT who FROM shop.orders WHERE id=", ids[i])); who != fmt.Sprint(i) {
			t.Errorf("the id of client %d belongs to %s", i, who)
		}
	}
	for _, c := range late {
		if e := c.result().err; e != nil {
			t.Errorf("a new insert: %v", e)
		}
	}
}

func replayRunsOutOfTime(t *testing.T, r *replayRig) {
	hasty := newProxy(t, "", func(c *Config) { c.Directory, c.BackendWait = r.dir, 200*time.Millisecond })
	c := raw(t, hasty.addr, replayCaps)
	c.must("BEGIN")
	c.must(addOne)
	r.sever(t)
	other := raw(t, r.server.addr, replayCaps)
	other.must("BEGIN")
	other.must(addOne)
	r.promote(t, "whole")
	wantNotReplayed(t, c.query("COMMIT"), "within hold_timeout")
	other.must("COMMIT")
	r.wantBalance(t, "11")
}

func replayThroughSecondFailover(t *testing.T, r *replayRig) {
	c := r.client(t, "SET @a=1|BEGIN|SET @a=@a+1|UPDATE accounts SET n=n+@a|"+addOne)
	r.fault.Store(&linkCut{at: addOne, then: func() { r.failover(t) }})
	r.failover(t)
	c.must("COMMIT")
	r.wantBalance(t, "13")
	if r.fault.Load() != nil {
		t.Error("there was no second failover")
	}
}

// blockReplay fails over, and returns a direct client for whose lock on the first account a replay waits.
func (r *replayRig) blockReplay(t *testing.T) *rawClient {
	r.awaitIdle(t)
	r.sever(t)
	other := raw(t, r.server.addr, replayCaps)
	other.must("BEGIN")
	other.must("INSERT INTO orders (who) VALUES (1),(1),(1),(1),(1),(1),(1),(1)") // InnoDB rolls the smaller transaction back
	other.must(addOne)
	r.promote(t, "whole")
	eventually(t, "the replay waits", func() bool {
		return r.server.scalar(t, "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE USER='teller' AND INFO='"+addOne+"'") == "1"
	})
	return other
}

func replayAfterDeadlock(t *testing.T, r *replayRig) {
	const second = "UPDATE accounts SET n=n+1 WHERE id=2"
	c := r.client(t, "BEGIN|"+second+"|"+addOne)
	other := r.blockReplay(t)
	other.must(second)
	other.must("COMMIT")
	c.must("COMMIT")
	r.wantBalance(t, "12")
}

// replayBesideNewWork logs in, reads and writes during the failover.
func replayBesideNewWork(t *testing.T, r *replayRig) {
	c := r.client(t, "BEGIN|"+addOne)
	r.sever(t)
	r.changeGroup(func(g *Group) {
		g.Outage = &Outage{Address: r.relay, Since: time.Now().Add(-outageGrace), Err: errServerGone}
	})
	late := r.client(t, firstBalance)
	r.changeGroup(func(g *Group) { g.Outage = nil })
	late.send(packet.ComQuery, []byte(addOne)...)
	r.promote(t, "whole")
	c.must("COMMIT")
	if got := late.result(); got.err != nil {
		t.Error(got.err)
	}
	r.wantBalance(t, "12")
}

func replayOfEndedSessions(t *testing.T, r *replayRig) {
	c := r.client(t, "DO 1")
	thread := c.value("SELECT CONNECTION_ID()")
	c.must("BEGIN")
	c.must(addOne)
	r.server.exec(t, "KILL "+thread)
	eventually(t, "the KILL is noticed", func() bool { return r.counted(t, "ended") == 1 })
	wantNotReplayed(t, c.query("COMMIT"), "as after KILL")

	c = r.client(t, "BEGIN|"+addOne)
	other := r.blockReplay(t)
	r.client(t, fmt.Sprint("KILL ", c.id))
	eventually(t, "the replay is killed", func() bool { return r.counted(t, "ended") == 2 })
	other.must("ROLLBACK")

	c = r.client(t, "BEGIN|"+addOne)
	r.awaitIdle(t)
	r.sever(t)
	c.l.Close()
	r.promote(t, "whole")
	eventually(t, "the client has left", func() bool { return r.counted(t, "ended") == 3 })
	r.wantBalance(t, "10")
}

func replayOfLongAnswers(t *testing.T, r *replayRig) {
	const read = "SELECT n, REPEAT('x',3000) FROM accounts ORDER BY id"
	c := r.client(t, firstBalance)
	want := seenResult(c.must(read))
	r.fault.Store(&linkCut{at: read, share: 0.5})
	if got := seenResult(c.must(read)); got != want {
		t.Errorf("a resumed read gave %s", got)
	}
	// The driver checks sequence ids.
	compressed := r.conn(t, func(c *driver.Config) { _ = c.Apply(driver.EnableCompression(true)) })
	mustExec(t, compressed, "BEGIN")
	mustExec(t, compressed, "SELECT REPEAT('x',1100000)")
	r.fault.Store(&linkCut{at: read, share: 0.5})
	mustExec(t, compressed, read)
	mustExec(t, compressed, "COMMIT")

	plain := r.conn(t)
	mustExec(t, plain, "BEGIN")
	mustExec(t, plain, "SELECT 1")
	r.fault.Store(&linkCut{at: read, share: 0.5, then: func() { r.server.exec(t, "UPDATE shop.accounts SET n=0") }})
	_, err := plain.ExecContext(t.Context(), read)
	wantError(t, err, packet.CodeConnectionKilled, "an answer has changed")
}

func replayBounds(t *testing.T, r *replayRig) {
	c := r.client(t, "BEGIN")
	for range 5 { // not through dialect, whose regular expressions need seconds for such a text under the race detector
		c.send(packet.ComQuery, []byte("DO '"+strings.Repeat("x", 900<<10)+"'")...)
		if err := c.result().err; err != nil {
			t.Fatal(err)
		}
	}
	c.must(addOne)
	if n := r.replays.Bytes(); n != 0 {
		t.Errorf("a transaction past the bound holds %d bytes", n)
	}
	r.failover(t)
	wantNotReplayed(t, c.query("COMMIT"), "bound of one transaction")
}

func replayEndsTheOldThread(t *testing.T, r *replayRig) {
	eventually(t, "the server's uptime rules a restart out", func() bool {
		var name string
		var seconds int
		return r.server.root.QueryRow("SHOW GLOBAL STATUS LIKE 'Uptime'").Scan(&name, &seconds) == nil && seconds > 2
	})
	c := r.client(t, "BEGIN|"+addOne)
	r.fault.Store(&linkCut{at: addOne, lingers: true})
	c.must(addOne)
	c.must("COMMIT")
	r.wantBalance(t, "12")
}

func replayWithoutCatalog(t *testing.T, r *replayRig) {
	for _, tt := range []struct{ change, why string }{
		{"REVOKE TRIGGER ON *.* FROM zero_markers@localhost", "lacks SELECT, TRIGGER"},
		{"DROP PROCEDURE " + markers.Lasting, "has failed"},
	} {
		if _, err := r.server.root.Exec(tt.change); err != nil {
			t.Fatal(err)
		}
		c := r.client(t, "BEGIN|"+addOne)
		r.failover(t)
		wantNotReplayed(t, c.query("COMMIT"), tt.why)
	}
}
