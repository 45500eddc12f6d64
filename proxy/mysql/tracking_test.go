package mysql

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

// hiddenSchema has objects that change a session without a trace in the client's SQL.
const hiddenSchema = `SET sql_log_bin=0; CREATE OR REPLACE DATABASE hidden; CREATE TABLE hidden.t (does TEXT) ENGINE=MyISAM;
	CREATE TRIGGER hidden.t BEFORE INSERT ON hidden.t FOR EACH ROW CASE NEW.does
		WHEN 'set' THEN SET @a=5; WHEN 'into' THEN SELECT 5 INTO @a; WHEN 'add' THEN DO @a:=@a+1; WHEN 'zone' THEN SET time_zone='+03:00';
		WHEN 'temporary' THEN CREATE TEMPORARY TABLE scratch (n INT); ELSE DO 0; END CASE;
	CREATE FUNCTION hidden.f() RETURNS INT DETERMINISTIC BEGIN SET @a=6; RETURN 1; END; CREATE VIEW hidden.v AS SELECT hidden.f() n;
	CREATE PROCEDURE hidden.serial() SET TRANSACTION ISOLATION LEVEL SERIALIZABLE; CREATE PROCEDURE hidden.counts() SET @a=ROW_COUNT();
	CREATE PROCEDURE hidden.latin() SET NAMES latin1; CREATE SEQUENCE hidden.s; CREATE SEQUENCE hidden.other;
	CREATE TABLE hidden.numbered (n INT DEFAULT NEXTVAL(hidden.s)); CREATE TABLE hidden.ids (id SERIAL) ENGINE=MEMORY; SET sql_log_bin=1`

// clientKinds are the formats of OK and EOF packets that a client can ask for.
var clientKinds = []uint32{0, packet.CapSessionTrack | packet.CapDeprecateEOF, packet.CapSessionTrack, packet.CapDeprecateEOF}

func hiddenSession(t *testing.T, address string, kind uint32) *rawClient {
	c := raw(t, address, rawCaps&^(packet.CapNoSchema|packet.CapDeprecateEOF)|kind)
	c.must("USE hidden")
	return c
}

// resting reports whether all sessions are idle, and whether a switch would have to ask any.
func (p *testProxy) resting() (idle, asks bool) {
	idle = true
	for _, s := range p.all() {
		s.ctl.mu.Lock()
		idle, asks = idle && s.ctl.idle.waiting() && s.ctl.idle.done == nil, asks || s.ctl.idle.needsInspection()
		s.ctl.mu.Unlock()
	}
	return idle, asks
}

// event plays a step that only a proxied session meets. The old server closes its connections, as in production.
func (p *testProxy) event(t *testing.T, step string, from, to *mariadb) {
	if step == "rest" || step == "rollback" {
		onlyMariaDB(t, "a question that leaves no trace")
	}
	idle := func() bool { idle, asks := p.resting(); return idle && (step != "rest" || !asks) }
	eventually(t, "idle", idle)
	if step == "switch" || step == "rollback" {
		p.gate.Hold()
		p.AskAhead(t.Context(), "main")
		eventually(t, "asked", idle)
	}
	switch step {
	case "rollback":
		if err := p.gate.Open(p.all()[0].ctl.backend.Primary, forever); err != nil {
			t.Fatal(err)
		}
	case "switch", "crash":
		from.exec(t, "KILL USER app")
		p.moveTo(t, to.addr)
	}
}

// TestHiddenStateIsSameOrClosed compares the last answer of each script with that of a direct connection.
func TestHiddenStateIsSameOrClosed(t *testing.T) {
	t.Parallel()
	a, b := servers(t)
	a.exec(t, hiddenSchema)
	b.exec(t, hiddenSchema)
	const ids = "TRUNCATE ids|SET insert_id=18000000000000012345|INSERT ids VALUES (NULL)|INSERT ids VALUES (7)|"
	const quotes = "EXECUTE IMMEDIATE 'SET sql_mode=ANSI_QUOTES'|"
	for name, tt := range map[string]struct{ script, closed string }{
		"trigger sets a variable":       {script: "INSERT t VALUES ('set')|switch|SELECT @a"},
		"trigger sets the zone":         {script: "?INSERT t VALUES ('zone')|!|switch|SELECT @@time_zone"},
		"trigger after a reset":         {script: "DO 1|reset|INSERT t VALUES ('zone')|switch|SELECT @@time_zone"},
		"client turns tracking off":     {script: "DO 1|SET session_track_state_change=0|INSERT t VALUES ('zone')|switch|SELECT @@time_zone, @@session_track_state_change"},
		"trigger, then a crash":         {"INSERT t VALUES ('zone')|crash|SELECT @@time_zone", "a trigger"},
		"trigger makes a table":         {"INSERT t VALUES ('temporary')|switch|SELECT * FROM scratch", "temporary tables"},
		"trigger adds up":               {script: "SET @a=1|INSERT t VALUES ('add')|switch|SELECT @a"},
		"trigger fills a new variable":  {"INSERT t VALUES ('into')|switch|SELECT @a", "@`a`"},
		"trigger fills a read variable": {script: "SELECT @a|INSERT t VALUES ('into')|switch|SELECT @a"},
		"trigger after the move":        {script: "DO 1|switch|INSERT t VALUES ('into')|SELECT @a"},
		"nothing hidden":                {script: "SET @a='x'|INSERT t VALUES ('')|SET STATEMENT sql_mode='' FOR SELECT 1|USE shop|INSERT hidden.t VALUES ('')|rest|crash|SELECT @a"},
		"write after SET STATEMENT":     {script: "SET @a='x'|SET STATEMENT sql_mode='' FOR SELECT 1|INSERT t VALUES ('')|switch|SELECT @a"},
		"view":                          {script: "SELECT * FROM v|switch|SELECT @a"},
		"warnings":                      {"SELECT 1/0|switch|SHOW WARNINGS", "warnings"},
		"count of warnings":             {"SELECT 1/0|switch|SELECT @@warning_count", "warnings"},
		"no warnings":                   {script: "SELECT 1/0|SELECT * FROM ids|switch|SHOW WARNINGS"},
		"new warnings":                  {script: "SELECT 1/0|switch|SELECT 1+'x'|SHOW WARNINGS"},
		"SET TRANSACTION pending":       {"CALL serial()|switch|BEGIN", "SET TRANSACTION"},
		"SET TRANSACTION used":          {script: "CALL serial()|BEGIN|COMMIT|switch|SELECT @@session_track_transaction_info"},
		"sequence of a default":         {"INSERT numbered VALUES ()|switch|SELECT PREVIOUS VALUE FOR hidden.s", "LASTVAL"},
		"another sequence":              {"DO NEXTVAL(s)|switch|DO NEXTVAL(other)|SELECT LASTVAL(s)", "LASTVAL"},
		"default after the move":        {script: "INSERT numbered VALUES ()|switch|INSERT numbered VALUES ()|SELECT LASTVAL(s)>0"},
		"supplied id":                   {script: ids + "switch|SELECT LAST_INSERT_ID()"},
		"supplied id, later a crash":    {script: ids + "rest|crash|SELECT LAST_INSERT_ID()"},
		"supplied id, at once a crash":  {ids + "crash|SELECT @@identity", "LAST_INSERT_ID()"},
		"rest leaves no trace":          {script: "SELECT * FROM seq_1_to_9|" + ids + "INSERT IGNORE ids VALUES (7),(8),(9)|rest|SELECT ROW_COUNT(), FOUND_ROWS(), @@warning_count"},
		"rollback leaves no trace":      {script: ids + "rollback|SELECT ROW_COUNT()"},
		"routine reads ROW_COUNT":       {script: ids + "CALL counts()|SELECT @a"},
		"dynamic sql_mode, prepared":    {script: quotes + `?SELECT "seq" FROM seq_1_to_1|SET sql_mode=''|switch|!`},
		"dynamic sql_mode, PREPARE":     {script: quotes + `PREPARE p FROM 'SELECT "seq" FROM seq_1_to_1'|switch|EXECUTE p`},
		"dynamic sql_mode after a move": {script: `?SELECT "seq" FROM seq_1_to_1|switch|` + quotes + "!"},
		"routine sets NAMES":            {script: "CALL latin()|?SELECT CHAR_LENGTH('ü')|switch|!"},
		"back to the default":           {script: "SET time_zone='+01:00'|EXECUTE IMMEDIATE 'SET time_zone=DEFAULT'|switch|SELECT @@time_zone"},
		"skip_replication":              {"SET skip_replication=1|switch|SELECT @@skip_replication", "skip_replication"},
	} {
		for _, kind := range clientKinds[:2] {
			t.Run(fmt.Sprintf("%s/%x", name, kind), func(t *testing.T) {
				steps, closed := strings.Split(tt.script, "|"), tt.closed
				if name == "view" && kind == 0 && onMySQL(t) { // MySQL's EOF packet reports no change
					closed = "@`a`"
				}
				p := newProxy(t, a.addr, func(c *Config) {
					if !slices.Contains(steps, "rest") {
						c.SweepInterval = time.Hour
					}
				})
				want := hiddenSession(t, a.addr, kind).play(steps, func(string) {})
				got := hiddenSession(t, p.addr, kind).play(steps, func(step string) { p.event(t, step, a, b) })
				sameOrClosed(t, got, want, closed)
			})
		}
	}
}

// withoutBareFlag clears StatusStateChanged in a packet that names no change. Such a flag does not tell which tracker set it.
func withoutBareFlag(p []byte) []byte {
	if p[0] == packet.HeadEOF && len(p) == 5 || p[0] == packet.HeadOK && len(p) == 9 {
		p[4] &^= byte(packet.StatusStateChanged >> 8)
		return p[:min(len(p), 7)]
	}
	return p
}

// TestTrackingIsInvisible compares answers byte for byte, while the client turns its own trackers on and off.
func TestTrackingIsInvisible(t *testing.T) {
	t.Parallel()
	a, _ := servers(t)
	a.exec(t, hiddenSchema)
	p := newProxy(t, a.addr)
	const work = "|INSERT t VALUES ('set'),('zone')|INSERT t VALUES ('set')|SET @b=1; USE hidden; SELECT 1; SET NAMES utf8mb4|DO 0|CALL serial()|BEGIN|" +
		"SELECT * FROM numbered|COMMIT|SELECT * FROM v|SET @b=2|SHOW VARIABLES LIKE 'session_track%'|DO 1|SELECT @@session_track_state_change|DO 1|"
	const script = "DO 1" + work + "SET session_track_state_change=1" + work + "SET session_track_state_change=0,session_track_transaction_info=STATE" + work + "DO 1"
	for _, kind := range clientKinds {
		direct, proxied := hiddenSession(t, a.addr, kind), hiddenSession(t, p.addr, kind)
		for i, query := range strings.Split(script, "|") {
			answer := func(c *rawClient) (all []byte) {
				c.send(packet.ComQuery, []byte(query)...)
				c.send(packet.ComStatistics) // its answer marks the end
				for p := c.packet(); !bytes.HasPrefix(p, []byte("Uptime")); p = c.packet() {
					if i > strings.Count(work, "|") { // the client has trackers of its own
						p = withoutBareFlag(p)
					}
					all = packet.AppendPacket(all, 0, p)
				}
				return all
			}
			unasked := onMySQL(t) && (query == "BEGIN" || query == "COMMIT") // MySQL reports these even with its tracker off
			if want, got := answer(direct), answer(proxied); !bytes.Equal(got, want) && !unasked {
				t.Errorf("capabilities %#x, step %d, %s:\n got %q\nwant %q", kind, i, query, got, want)
			}
		}
	}
}

// TestSwitchWaitsWhileSessionsAnswer has a pool whose answers take 600 ms, and one session that never answers.
func TestSwitchWaitsWhileSessionsAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		asked := []chan struct{}{make(chan struct{})}
		for i := range 300 {
			done := make(chan struct{})
			time.AfterFunc(time.Duration(2*i+1)*time.Millisecond, func() { close(done) })
			asked = append(asked, done)
		}
		began := time.Now()
		awaitAnswers(t.Context(), asked, askSilence)
		if got, want := time.Since(began), 600*time.Millisecond+askSilence; got != want {
			t.Errorf("waited %v, want %v", got, want)
		}
	})
}
