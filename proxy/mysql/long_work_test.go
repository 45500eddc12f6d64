package mysql

import (
	"fmt"
	"testing"
	"time"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/lease"
)

// dumpScript is how a dump with --single-transaction reads its first table.
const dumpScript = "START TRANSACTION /*!40100 WITH CONSISTENT SNAPSHOT */|UNLOCK TABLES|SAVEPOINT sp|SHOW CREATE TABLE dumped|" +
	"SET SESSION character_set_results = 'binary'|SELECT /*!40001 SQL_NO_CACHE */ * FROM dumped|ROLLBACK TO SAVEPOINT sp"

func TestMySQLLongWork(t *testing.T) { TestLongWork(t) }

// TestLongWork (R12d) plays each trouble on a plain proxy, and on one with replay and a pool.
func TestLongWork(t *testing.T) {
	t.Parallel()
	if !leases {
		t.Skip("this build does not check")
	}
	first := newReplayRig(t, "CREATE TABLE dumped (n INT); INSERT dumped VALUES (0); CREATE TABLE batch (id INT PRIMARY KEY, n INT); INSERT batch VALUES (1,0),(2,0)")
	for _, replays := range []bool{false, true} {
		for name, trouble := range map[string]func(longWork, *testing.T){
			"gap": longWork.gap, "rollback": longWork.rollback, "failover": longWork.failover, "no end": longWork.noEnd,
		} {
			t.Run(fmt.Sprintf("%s, replay %v", name, replays), func(t *testing.T) { trouble(newLongWork(t, first, replays), t) })
		}
	}
}

// longWork is a proxy whose short lease is renewed until silence is called.
type longWork struct {
	*replayRig
	primary gate.Primary
	replays bool
	silence func()
}

func newLongWork(t *testing.T, first *replayRig, replays bool) longWork {
	r := &replayRig{testProxy: newProxy(t, ""), server: first.server, relay: first.server.addr, mark: &Confirmed{}}
	r.server.exec(t, "UPDATE shop.batch SET n = 0; UPDATE shop.dumped SET n = 0")
	r.dir.addUser(User{Name: testUser, Password: testPassword, HostGroup: "main", BackendUser: "teller", BackendPassword: "teller", Replay: replays})
	r.peers.AskWith(r.answerHeartbeat)
	r.changeGroup(func(g *Group) {
		g.Confirmed, g.Replays = r.mark, &r.peers
		if replays {
			g.Pool.Max = 10
		}
	})
	w := longWork{replayRig: r, primary: gate.Primary{Address: r.relay, Generation: r.reign.Add(1)}, replays: replays}
	r.mark.Follow(w.primary, api.Confirmed{Era: "1", Lossless: "whole"})
	r.gate.Tolerate(gate.UseWrites, time.Minute)
	stop, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		for {
			_ = r.gate.Open(w.primary, lease.Now().Add(short)) // fails only after a stall, and then the next one opens
			select {
			case <-time.After(short / 10):
			case <-stop:
				return
			case <-t.Context().Done():
				return
			}
		}
	}()
	w.silence = func() {
		close(stop)
		<-stopped
	}
	return w
}

func (p *testProxy) awaitHeld(t *testing.T, want int64) {
	t.Helper()
	eventually(t, "the statements wait", func() bool { return p.Stats().Held+int64(p.Stats().Kept) == want })
}

func (p *testProxy) severWrites(t *testing.T) {
	p.gate.Hold()
	p.gate.SeverWrites()
	if err := p.gate.Drain(t.Context()); err != nil {
		t.Fatal(err)
	}
}

// answers checks the answer to a command that was sent before. Code 0 is success.
func (c *rawClient) answers(code uint16) {
	c.t.Helper()
	if e := c.result().err; (e == nil) != (code == 0) || e != nil && e.Code != code {
		c.t.Fatalf("the answer is %v, want code %d", e, code)
	}
}

func (c *rawClient) start(text string) { c.send(packet.ComQuery, []byte(text)...) }

func (w longWork) gap(t *testing.T) {
	dump, open, batch := w.client(t, dumpScript), w.client(t, "BEGIN|UPDATE batch SET n = n + 1 WHERE id = 1"), w.client(t, "DO 1")
	w.server.exec(t, "UPDATE shop.dumped SET n = 1")
	blocker, err := w.server.root.BeginTx(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
	mustExec(t, blocker, "SELECT n FROM shop.batch WHERE id = 2 FOR UPDATE")
	batch.start("UPDATE batch SET n = n + 1 WHERE id = 2")
	w.server.awaitThread(t, "INFO LIKE '%UPDATE batch%' AND USER = 'teller' AND STATE = 'updating'")
	fenced := make(chan error, 1)
	go func() {
		_, err := w.server.root.Exec("SET GLOBAL read_only = 1")
		fenced <- err
	}()
	w.server.awaitThread(t, "INFO LIKE 'SET GLOBAL read_only%'")
	w.silence()
	w.over(t)

	dump.start("SELECT * FROM dumped")
	open.start("COMMIT")
	if err := blocker.Rollback(); err != nil {
		t.Fatal(err)
	}
	if err := <-fenced; err != nil {
		t.Fatal(err)
	}
	w.awaitHeld(t, 3)
	w.server.exec(t, "SET GLOBAL read_only = 0")
	if n := w.server.scalar(t, "SELECT n FROM shop.batch WHERE id = 1"); n != "0" {
		t.Error("COMMIT was sent without a lease")
	}
	w.grantAgain(t, w.primary)
	for _, c := range []*rawClient{dump, open, batch} {
		c.answers(0)
	}
	if seen, rows := dump.value("SELECT n FROM dumped"), w.server.scalar(t, "SELECT GROUP_CONCAT(n) FROM shop.batch"); seen != "0" || rows != "1,1" {
		t.Errorf("the dump sees %s, and the rows are %s", seen, rows)
	}
}

func (w longWork) rollback(t *testing.T) {
	readers := []*rawClient{w.client(t, dumpScript), w.client(t, beginReadOnly+"|SELECT n FROM dumped"), w.client(t, "SET autocommit = 0|SELECT n FROM dumped")}
	w.server.exec(t, "UPDATE shop.dumped SET n = 1")
	locking, writer := w.client(t, "LOCK TABLES dumped READ /*!32311 LOCAL */"), w.client(t, "BEGIN|UPDATE batch SET n = 1")
	w.silence()
	w.severWrites(t)
	for _, c := range append(readers, locking) {
		c.start("SELECT n FROM dumped")
	}
	if n := w.gate.InFlight(); n != 4 {
		t.Errorf("%d in flight, want the readers", n)
	}
	w.grantAgain(t, w.primary)
	locking.answers(0)
	for _, c := range readers {
		c.answers(0)
		if c.value("SELECT n FROM dumped") != "0" {
			t.Error("a reader has lost its snapshot")
		}
	}
	writer.start("COMMIT")
	writer.answers(w.afterLoss())
}

// afterLoss is the answer in a transaction that has lost its connection.
func (w longWork) afterLoss() uint16 {
	if w.replays {
		return 0
	}
	return packet.CodeConnectionKilled
}

func (w longWork) failover(t *testing.T) {
	c := w.client(t, "BEGIN|SELECT n FROM batch")
	w.silence()
	w.severWrites(t)
	c.start("UPDATE batch SET n = 1")
	w.awaitHeld(t, 1)
	w.promote(t, "whole")
	c.answers(w.afterLoss())
}

// noEnd: KILL QUERY and the hold timeout end a statement's wait.
func (w longWork) noEnd(t *testing.T) {
	c, killer := w.client(t, dumpScript), w.client(t, "DO 1")
	w.silence()
	w.severWrites(t)
	c.start("SELECT n FROM dumped")
	eventually(t, "the statement waits", func() bool {
		ctl := &w.session(c.id).ctl
		ctl.mu.Lock()
		defer ctl.mu.Unlock()
		return ctl.wait != nil
	})
	killer.must(fmt.Sprint("KILL QUERY ", c.id))
	c.answers(packet.CodeQueryInterrupted)
	if err := w.gate.Configure(gateConfig(50)); err != nil {
		t.Fatal(err)
	}
	c.send(packet.ComPing)
	c.answers(packet.CodeConnectionKilled)
}

func (s splitScene) rolledBackFailover(t *testing.T) {
	p := s.proxy(t)
	p.gate.Tolerate(gate.UseWrites, time.Minute)
	primary, _, _ := p.gate.Current()
	c := p.patientRaw(t, replayCaps)
	patiently(t, "the replica serves a transaction", func() bool {
		c.must("COMMIT")
		c.must(beginReadOnly)
		return c.value(readHere) == "replica"
	})
	p.severWrites(t)
	c.start(readRegs)
	p.awaitHeld(t, 1)
	p.grantAgain(t, primary)
	c.answers(0)
	if server := c.value(readHere); server != "replica" {
		t.Errorf("the transaction has moved to the %s", server)
	}
	c.must("COMMIT")
}
