package mysql

import (
	"strings"
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

func replayKeepsTime(t *testing.T, r *replayRig) {
	r.server.exec(t, `CREATE TABLE shop.timed (id SERIAL, made DATETIME(6) DEFAULT NOW(6) ON UPDATE NOW(6), given DATETIME(6), touched DATETIME(6), n INT);
		CREATE TRIGGER shop.notes BEFORE UPDATE ON shop.timed FOR EACH ROW SET NEW.touched=NOW(6)`)
	const all = "SELECT GROUP_CONCAT(CONCAT_WS('|',id,made,given,touched,n) ORDER BY id) FROM shop.timed"
	for _, start := range []string{"BEGIN|SET @t=NOW(6)|SELECT @t", "SET timestamp=1000|SET timestamp=DEFAULT|SET autocommit=0",
		"SET session_track_system_variables='*'|BEGIN", "SET session_track_system_variables=''|BEGIN"} {
		c := r.client(t, start+"|INSERT INTO timed (given) VALUES (NOW(6))|UPDATE timed SET n=id|UPDATE accounts SET n=ROW_COUNT()|SAVEPOINT s|SELECT NOW(6)")
		id, _, _ := c.prepare("INSERT INTO timed (given) VALUES (UTC_TIMESTAMP(6))")
		c.execute(id, 0)
		want, count := c.value(all), c.value(firstBalance)
		for range 2 {
			r.failover(t)
			wantRunningClock(t, c, r.server)
		}
		c.must("COMMIT")
		wantRunningClock(t, c, r.server)
		if got := r.server.scalar(t, all); got != want || count == "0" {
			t.Errorf("the rows are %s, and the client saw %s and a ROW_COUNT() of %s", got, want, count)
		}
	}
}

// wantRunningClock wants a statement's time between two readings of the server's own.
func wantRunningClock(t *testing.T, c *rawClient, server *mariadb) {
	t.Helper()
	const now = "SELECT CAST(UTC_TIMESTAMP(6) AS CHAR)"
	before, got, after := server.scalar(t, now), c.value(now), server.scalar(t, now)
	if got < before || got > after {
		t.Errorf("the session's time is %s, and the server's from %s to %s", got, before, after)
	}
}

// stampedScripts each run in a transaction, behind a write. goesOn stands for a question whether the time has gone on since.
const stampedScripts = `SELECT ROW_COUNT()|SELECT goesOn
	SELECT ROW_COUNT(),@@warning_count,goesOn
	?SELECT ROW_COUNT(),goesOn
	SHOW WARNINGS|GET DIAGNOSTICS @n=NUMBER|SELECT @n,goesOn
	INSERT stamps (n) VALUES (ROW_COUNT())|SELECT MIN(n),COUNT(DISTINCT at) FROM stamps
	?INSERT stamps (n) VALUES (1)|?INSERT stamps (n) VALUES (1)|SELECT COUNT(DISTINCT at) FROM stamps
	INSERT stamps (n) VALUES (300)|SHOW WARNINGS|SELECT goesOn
	SELECT SQL_CALC_FOUND_ROWS n FROM stamps LIMIT 1|INSERT stamps (n) VALUES (1)|SELECT FOUND_ROWS(),ROW_COUNT()
	INSERT stamps (n) VALUES (1)|CALL ticks()
	SET timestamp=1000|INSERT stamps (n) VALUES (1)|COMMIT|SELECT @@timestamp
	SET timestamp=@@timestamp|INSERT stamps (n) VALUES (1)|COMMIT|SELECT goesOn
	INSERT stamps (n) VALUES (freezes())|DELETE FROM stamps|COMMIT|SELECT @@timestamp
	SELECT LOCATE('timestamp',@@session_track_system_variables)
	SET session_track_system_variables='timestamp'|DELETE FROM stamps|SET timestamp=1000
	SET session_track_system_variables=''|INSERT stamps (n) VALUES (1)|COMMIT|SELECT goesOn,@@session_track_system_variables
	COMMIT|SELECT goesOn`

func TestMySQLStampsAreUnnoticed(t *testing.T) { TestStampsAreUnnoticed(t) }

func TestStampsAreUnnoticed(t *testing.T) {
	t.Parallel()
	r := newReplayRig(t, `CREATE TABLE stamps (n TINYINT, at DATETIME(6) DEFAULT NOW(6));
		CREATE PROCEDURE ticks() BEGIN DECLARE n INT DEFAULT ROW_COUNT(); DECLARE t DATETIME(6) DEFAULT NOW(6); DO SLEEP(0.001); SELECT n,NOW(6)>t; END;
		CREATE FUNCTION freezes() RETURNS INT DETERMINISTIC BEGIN SET timestamp=1000; RETURN 1; END`)
	for script := range strings.Lines(strings.ReplaceAll(stampedScripts, "goesOn", "NOW(6)>(SELECT MAX(at) FROM stamps)")) {
		steps := strings.Split("BEGIN|DELETE FROM stamps|INSERT IGNORE stamps (n) VALUES (100),(300)|"+strings.TrimSpace(script)+"|DELETE FROM stamps|COMMIT", "|")
		for _, caps := range []uint32{replayCaps &^ packet.CapDeprecateEOF, replayCaps | packet.CapSessionTrack} {
			want, got := markedAnswers(t, r.server.addr, caps, steps), markedAnswers(t, r.addr, caps, steps)
			for i := range steps {
				if got[i] != want[i] {
					t.Errorf("%#x, %q:\n got %.200q\nwant %.200q", caps, steps[:i+1], got[i], want[i])
				}
			}
		}
	}

	c := r.client(t, "BEGIN|DELETE FROM stamps")
	c.send(packet.ComResetConnection)
	c.result()
	wantRunningClock(t, c, r.server)

	r.changeGroup(func(g *Group) { g.Pool = PoolLimits{Max: 1} })
	r.client(t, "BEGIN|DELETE FROM stamps").send(packet.ComQuit)
	wantRunningClock(t, r.client(t, "DO 1"), r.server)
	r.changeGroup(func(g *Group) { g.Pool = PoolLimits{} })

	r.server.exec(t, "SET GLOBAL init_connect='SET timestamp=1000'")
	defer r.server.exec(t, "SET GLOBAL init_connect=''")
	if got := r.client(t, "BEGIN|DELETE FROM stamps|ROLLBACK").value("SELECT UNIX_TIMESTAMP()"); got != "1000" {
		t.Errorf("the time of init_connect has become %s", got)
	}
}

// R39: MariaDB 11.8 cannot track last_gtid beside timestamp or insert_id.
func TestStampsHideNoCommit(t *testing.T) {
	t.Parallel()
	r := newReplayRig(t, "CREATE TABLE t (i INT)")
	const write, tracked = "BEGIN|INSERT t VALUES (1)|", "SET session_track_system_variables="
	exact := func() bool { return r.mark.Report().Position == r.server.scalar(t, "SELECT @@gtid_binlog_pos") }
	for _, list := range []string{"", "*", "last_gtid", "time_zone", "last_gtid,time_zone"} {
		for _, end := range []string{"COMMIT", "SHOW VARIABLES LIKE 'x'|COMMIT", "ROLLBACK|INSERT t VALUES (1)"} {
			c := r.client(t, tracked+"'"+list+"'|"+write+end)
			if !exact() || r.mark.Report().Partial {
				t.Errorf("tracking %q, after %s: %+v", list, end, r.mark.Report())
			}
			c.must("BEGIN")
			c.must("SELECT NOW()")
			if got := c.value("SELECT @@session_track_system_variables"); got != list {
				t.Errorf("the list %q has become %q", list, got)
			}
		}
	}
	for _, script := range []string{tracked + "'insert_id'|CREATE TABLE a (i INT)", tracked + "'*'|DO 1|SET last_insert_id=1|CREATE TABLE b (i INT)"} {
		r.client(t, write+"COMMIT|"+script)
		if !exact() && !r.mark.Report().Partial {
			t.Errorf("%s: %+v lacks the commit", script, r.mark.Report())
		}
	}
}

func TestSecureTimestampShowsNoError(t *testing.T) {
	if testing.Short() {
		t.Skip("starts a server of its own")
	}
	t.Parallel()
	server := testkit.StartServer(t, testkit.ServerConfig{Programs: testkit.MariaDB(), Args: []string{"--secure-timestamp=YES"}})
	err := server.Exec(t.Context(), "CREATE DATABASE shop", "CREATE USER teller IDENTIFIED BY 'teller'", "GRANT ALL ON shop.* TO teller")
	if err != nil {
		t.Fatal(err)
	}
	p := newProxy(t, server.Addr())
	p.dir.addUser(User{Name: testUser, Password: testPassword, HostGroup: "main", BackendUser: "teller", BackendPassword: "teller", Replay: true})
	c := raw(t, p.addr, replayCaps)
	for _, text := range []string{"BEGIN", "SELECT NOW()", "COMMIT"} {
		c.must(text)
		if rows := c.must("SHOW WARNINGS").rows; rows != nil {
			t.Errorf("%s has left %q", text, rows)
		}
	}
}
