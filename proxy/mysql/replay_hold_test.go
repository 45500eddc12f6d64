package mysql

import (
	"fmt"
	"testing"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/transport/api"
)

// otherAccount returns a second proxy under the same hold, whose user has no Replay.
func (r *replayRig) otherAccount(t *testing.T) *testProxy {
	p := newProxy(t, "")
	g, _ := r.dir.LookupGroup("main")
	p.dir.setGroup(g)
	return p
}

// held sends a write, and returns when the proxy holds it.
func (p *testProxy) held(t *testing.T, text string) *rawClient {
	t.Helper()
	c := raw(t, p.addr, replayCaps)
	c.send(packet.ComQuery, []byte(text)...)
	eventually(t, "the write is held", func() bool { return p.stats.held.Load() == 1 })
	return c
}

func wantOK(t *testing.T, c *rawClient) packet.OK {
	t.Helper()
	got := c.result()
	if got.err != nil {
		t.Fatal(got.err)
	}
	return got.ok
}

// replayBeforeOtherAccounts has another account write while a replay waits at an earlier statement. The replay ends within the
// hold, or outlasts it.
func replayBeforeOtherAccounts(t *testing.T, r *replayRig) {
	for _, outlasts := range []bool{false, true} {
		t.Run(fmt.Sprint("time, outlasts ", outlasts), func(t *testing.T) { replayTurnsNoTimeBack(t, r, outlasts) })
		t.Run(fmt.Sprint("id, outlasts ", outlasts), func(t *testing.T) { replayConfirmsNoIDTwice(t, r, outlasts) })
	}
}

func replayTurnsNoTimeBack(t *testing.T, r *replayRig, outlasts bool) {
	r.server.exec(t, "DROP TABLE IF EXISTS shop.stock; CREATE TABLE shop.stock (id INT PRIMARY KEY, n INT, back INT, at DATETIME(6))"+
		r.server.proc.Pick(" WITH SYSTEM VERSIONING", "")+"; INSERT INTO shop.stock VALUES (1,100,0,NOW(6))")
	const take = "UPDATE stock SET n=n-%d, back=back+(NOW(6)<at), at=NOW(6)"
	c := r.client(t, "BEGIN|"+addOne+"|"+fmt.Sprintf(take, 1))
	blocker := r.blockReplay(t)
	other := r.otherAccount(t).held(t, fmt.Sprintf(take, 10))
	versions := "100,99,89"
	if outlasts {
		versions = "100,90,89"
		r.tell(api.ReplayHold{})
		wantOK(t, other)
	}
	blocker.must("ROLLBACK")
	if outlasts { // the next replay must keep the new time, and not the first
		c.must("DO 1")
		r.failover(t)
	}
	c.must("COMMIT")
	if !outlasts {
		wantOK(t, other)
	}
	if got := r.server.scalar(t, "SELECT CONCAT(n,' ',back) FROM shop.stock"); got != "89 0" {
		t.Errorf("the stock, and how often its time went back: %s", got)
	}
	if onMySQL(t) {
		return
	}
	if got := r.server.scalar(t, "SELECT GROUP_CONCAT(n ORDER BY row_start) FROM shop.stock FOR SYSTEM_TIME ALL"); got != versions {
		t.Errorf("the versions are %s, want %s", got, versions)
	}
}

func replayConfirmsNoIDTwice(t *testing.T, r *replayRig, outlasts bool) {
	const create = "DROP TABLE IF EXISTS shop.outbox; CREATE TABLE shop.outbox (id INT AUTO_INCREMENT PRIMARY KEY)"
	const insert = "INSERT INTO outbox VALUES ()"
	r.server.exec(t, create)
	c := r.client(t, "BEGIN|"+addOne)
	first := c.must(insert).ok.InsertID
	blocker := r.blockReplay(t)
	r.server.exec(t, create) // a replica has never heard of that id
	other := r.otherAccount(t).held(t, insert)
	if !outlasts {
		blocker.must("ROLLBACK")
		c.must("COMMIT")
		if second := wantOK(t, other).InsertID; second == first {
			t.Errorf("two messages have the id %d", first)
		}
		return
	}
	r.tell(api.ReplayHold{})
	if second := wantOK(t, other).InsertID; second != first {
		t.Fatalf("the second message has not taken the id %d, but %d", first, second)
	}
	other.must("DELETE FROM outbox")
	blocker.must("ROLLBACK")
	wantNotReplayed(t, c.query("COMMIT"), "has changed")
}

// replayWithoutHold forces nothing, and rolls back what it has forced.
func replayWithoutHold(t *testing.T, r *replayRig) {
	const insert = "INSERT INTO orders (who) VALUES (1)"
	for _, text := range []string{insert, "SELECT NOW(6)"} {
		for _, hold := range []api.ReplayHold{{}, {ID: "not at all proxies", LeftMS: 60_000}} {
			c, plain := r.client(t, "BEGIN|"+text), r.client(t, "BEGIN|"+addOne)
			r.awaitIdle(t)
			r.sever(t)
			r.promoteWith(t, "whole", hold)
			wantNotReplayed(t, c.query(addOne), "has changed")
			plain.must("COMMIT")
		}

		c := r.client(t, "BEGIN|"+text)
		r.fault.Store(&linkCut{at: addOne})
		wantNotReplayed(t, c.query(addOne), "has changed")

		c = r.client(t, "BEGIN|"+text+"|"+addOne)
		blocker := r.blockReplay(t)
		r.tell(api.ReplayHold{})
		blocker.must("ROLLBACK")
		wantNotReplayed(t, c.query("COMMIT"), "has changed, at statement 2")
	}
	r.wantBalance(t, "14")
}

// replayBesideHeldWrites ends the waits of held writes in each way.
func replayBesideHeldWrites(t *testing.T, r *replayRig) {
	const write = "UPDATE accounts SET n=n+1 WHERE id=2"
	defer r.changeGroup(func(g *Group) { g.Pool = PoolLimits{} })
	for _, pool := range []int{0, 4} {
		r.changeGroup(func(g *Group) { g.Pool.Max = pool })
		r.server.exec(t, freshAccounts)
		c := r.client(t, "BEGIN|"+addOne)
		blocker, p := r.blockReplay(t), r.otherAccount(t)
		killed, reader := p.held(t, write), raw(t, p.addr, replayCaps)
		reader.must(firstBalance)
		reader.must(fmt.Sprint("KILL QUERY ", killed.id))
		if e := killed.result().err; e == nil || e.Code != packet.CodeQueryInterrupted {
			t.Errorf("a killed write: %v", e)
		}
		waiting := p.held(t, write)
		r.failover(t)
		blocker.must("ROLLBACK")
		c.must("COMMIT")
		wantOK(t, waiting)
		if got := reader.value("SELECT n FROM accounts WHERE id=2"); got != "21" {
			t.Errorf("with a pool of %d, the held writes have left %s", pool, got)
		}
	}
}
