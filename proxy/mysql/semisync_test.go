package mysql

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	driver "github.com/go-sql-driver/mysql"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// unacknowledged makes the server's commits wait for a replica that it lacks, until release is called.
func unacknowledged(t *testing.T, a *mariadb) (release func()) {
	a.exec(t, "CREATE OR REPLACE TABLE shop.waits (i INT)")
	t.Cleanup(func() { a.exec(t, "DROP TABLE shop.waits") })
	a.exec(t, "SET GLOBAL rpl_semi_sync_master_timeout=60000, rpl_semi_sync_master_wait_point=AFTER_SYNC, rpl_semi_sync_master_enabled=1")
	release = func() { a.exec(t, "SET GLOBAL rpl_semi_sync_master_enabled=0") }
	t.Cleanup(release)
	return release
}

// commitUntil starts a write, and returns the server's id of its session once that has the state.
func commitUntil(t *testing.T, a *mariadb, c *rawClient, state string) string {
	id := c.value("SELECT CONNECTION_ID()")
	c.send(packet.ComQuery, []byte("INSERT INTO shop.waits VALUES (1)")...)
	eventually(t, state, func() bool {
		return a.scalar(t, "SELECT STATE FROM information_schema.PROCESSLIST WHERE ID="+id) == state
	})
	return id
}

// TestKillSparesAWaitingCommit: MariaDB answers OK to a whole commit group when a KILL ends the wait of its leader.
func TestKillSparesAWaitingCommit(t *testing.T) {
	t.Parallel()
	a, _ := servers(t)
	p := newProxy(t, a.addr)
	a.exec(t, "CREATE USER blind IDENTIFIED BY 'x'; GRANT CONNECTION ADMIN ON *.* TO blind")
	t.Cleanup(func() { a.exec(t, "DROP USER blind") })
	p.dir.addUser(User{Name: "blind", Password: "x", HostGroup: "main"})
	release := unacknowledged(t, a)
	leader, queued, killer := raw(t, p.addr, rawCaps), raw(t, p.addr, rawCaps), raw(t, p.addr, rawCaps)
	thread := commitUntil(t, a, leader, "Waiting for semi-sync ACK from slave")
	commitUntil(t, a, queued, "Commit")
	refused := func(what string, r rawResult) {
		t.Helper()
		if r.err == nil || !strings.Contains(r.err.Message, "KILL was not sent") {
			t.Fatalf("%s: answered %+v", what, r)
		}
	}
	for _, text := range []string{
		fmt.Sprint("KILL QUERY ", leader.id), fmt.Sprint("KILL QUERY ", queued.id), "KILL HARD " + thread, "KILL QUERY 0+" + thread,
		"KILL QUERY ID " + a.scalar(t, "SELECT QUERY_ID FROM information_schema.PROCESSLIST WHERE ID="+thread),
		"KILL USER app", "DO 1; KILL " + thread, "EXECUTE k", "BEGIN NOT ATOMIC KILL " + thread + "; END",
	} {
		c := raw(t, p.addr, rawCaps|packet.CapMultiStmts) // a refused EXECUTE ends its session
		c.must("PREPARE k FROM 'KILL QUERY " + thread + "'")
		refused(text, c.query(text))
	}
	n, err := strconv.ParseUint(thread, 10, 32)
	if err != nil {
		t.Fatal(err)
	}
	killer.send(packet.ComProcessKill, u32(uint32(n))...)
	refused("COM_PROCESS_KILL", killer.result())
	stmt, _, _ := killer.prepare("KILL " + thread)
	refused("prepared", killer.execute(stmt, 0))
	blind := p.conn(t, func(cfg *driver.Config) { cfg.User, cfg.Passwd, cfg.DBName = "blind", "x", "" })
	_, err = blind.ExecContext(t.Context(), fmt.Sprint("KILL ", leader.id))
	wantError(t, err, packet.CodeUnknownError, "KILL was not sent")

	_, err = blind.ExecContext(t.Context(), "KILL 99999999")
	wantError(t, err, packet.CodeNoSuchThread, "Unknown thread id")
	if r := raw(t, p.addr, replayCaps).query("KILL CONNECTION_ID()"); r.err == nil || r.err.Code != packet.CodeConnectionKilled {
		t.Errorf("a session that kills itself gets %+v", r)
	}

	reader := raw(t, p.addr, rawCaps)
	reader.send(packet.ComQuery, []byte("SELECT SLEEP(61)")...)
	eventually(t, "the read runs", func() bool {
		return a.scalar(t, "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE INFO='SELECT SLEEP(61)' AND STATE='User sleep'") == "1"
	})
	killer.must(fmt.Sprint("KILL QUERY ", reader.id))
	if r := reader.result(); r.err != nil && r.err.Code != packet.CodeQueryInterrupted {
		t.Errorf("the reader was told %v", r.err)
	}

	killer.must(fmt.Sprint("KILL ", leader.id))
	if r := leader.result(); r.err == nil || r.err.Code != packet.CodeOutcomeUnknown {
		t.Errorf("the killed client was told %+v", r)
	}
	leader.dropped()
	if got := a.scalar(t, "SELECT CONCAT(COUNT(*), ' ', SUM(COMMAND='Killed')) FROM information_schema.PROCESSLIST WHERE INFO LIKE 'INSERT INTO shop.waits%'"); got != "2 0" {
		t.Errorf("waiting and killed commits: %s, want 2 0", got)
	}
	release()
	if r := queued.result(); r.err != nil {
		t.Errorf("the spared commit: %v", r.err)
	}
}

// TestWriteHitByKill: the KILL arrives after the look, and the server answers the write with OK.
func TestWriteHitByKill(t *testing.T) {
	for name, refusal := range map[string]uint16{"delivered": 0, "refused": packet.CodeNotOwner} {
		t.Run(name, func(t *testing.T) {
			killed := make(chan struct{})
			f := (&fakeServer{answer: func(_ int, cmd []byte) ([]byte, bool) {
				switch text := string(cmd[1:]); {
				case strings.HasPrefix(text, "KILL"):
					close(killed)
					if refusal != 0 {
						return errPacket(refusal), false
					}
				case strings.HasPrefix(text, "DELETE"):
					<-killed
				}
				return packet.AppendPacket(nil, 1, packet.AppendOK(nil, packet.StatusAutocommit)), false
			}}).start(t)
			p := newProxy(t, f.addr)
			victim := raw(t, p.addr, rawCaps)
			victim.send(packet.ComQuery, []byte("DELETE FROM t")...)
			eventually(t, "the write runs", func() bool { return f.seen() == "1:DELETE FROM t" })
			raw(t, p.addr, rawCaps).query(fmt.Sprint("KILL QUERY ", victim.id))
			r := victim.result()
			if unknown := r.err != nil && r.err.Code == packet.CodeOutcomeUnknown; unknown != (refusal == 0) {
				t.Errorf("the victim was told %+v", r)
			}
		})
	}
}
