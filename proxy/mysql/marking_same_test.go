package mysql

import (
	"bytes"
	"fmt"
	"net"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
	"github.com/zerokeeper/zero/transport/markers"
)

// recordedConn keeps what it reads.
type recordedConn struct {
	net.Conn
	got bytes.Buffer
}

func (c *recordedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.got.Write(p[:n])
	return n, err
}

// Each of markedWrites is followed by each of markedQuestions. "?" runs a step as a prepared statement.
const (
	markedWrites = `INSERT t (n) VALUES (1),(2),(3)
		?INSERT t (n) VALUES (4)
		INSERT IGNORE t (n) VALUES (300),(400)
		UPDATE t SET n=n+1 WHERE id<3
		UPDATE t SET n=n WHERE n=99
		INSERT t VALUES (1,1)
		INSERT absent VALUES (1)
		INSERT plain VALUES (NULL),(NULL)
		?INSERT plain VALUES (NULL),(1)
		INSERT watched VALUES (1)
		BEGIN|INSERT IGNORE t (n) VALUES (300)|COMMIT
		maria:INSERT t (n) VALUES (5),(6) RETURNING id,n
		maria:?INSERT t (n) VALUES (5),(300) RETURNING id
		maria:INSERT t (n) VALUES (5),(6),(7) RETURNING id,REPEAT('x',100000)`
	markedQuestions = `SHOW WARNINGS|SHOW ERRORS|SHOW WARNINGS LIMIT 1,1|SHOW COUNT(*) WARNINGS
		SELECT ROW_COUNT(),row_count( )+1,LAST_INSERT_ID(),@@warning_count,@@error_count|SELECT ROW_COUNT()
		?SELECT ROW_COUNT()|?SELECT ROW_COUNT()
		GET DIAGNOSTICS @n=NUMBER,@r=ROW_COUNT|SELECT @n,@r
		SET @r=ROW_COUNT()|SHOW WARNINGS|SELECT @r FROM t LIMIT 1|SHOW WARNINGS
		maria:?SHOW WARNINGS
		maria:CALL counted()`
	markedScripts = `INSERT t VALUES (1,1)|GET DIAGNOSTICS CONDITION 1 @e=MYSQL_ERRNO,@m=MESSAGE_TEXT,@s=RETURNED_SQLSTATE|SELECT @e,@m,@s
		INSERT t (n) VALUES (1),(2)|GET DIAGNOSTICS @a=ROW_COUNT|GET DIAGNOSTICS @n=NUMBER|GET DIAGNOSTICS @b=ROW_COUNT|SELECT @a,@b,ROW_COUNT()
		INSERT t (n) VALUES (1)|CALL counted()
		UPDATE t SET n=n+1 WHERE id<3|INSERT t (n) VALUES (ROW_COUNT())
		SET SESSION TRANSACTION READ ONLY|INSERT t (n) VALUES (1)|SET SESSION TRANSACTION READ WRITE
		XA START 'x'|INSERT t (n) VALUES (1)|COMMIT|XA END 'x'|XA COMMIT 'x' ONE PHASE
		BEGIN|INSERT t (n) VALUES (1)|COMMIT NOW|INSERT plain VALUES (NULL)|COMMIT
		SET insert_id=900|INSERT t (n) VALUES (1)
		maria:SET sql_mode=ORACLE|INSERT INTO t (n) VALUES (1)|SET sql_mode=DEFAULT
		SET session_track_state_change=1|INSERT watched VALUES (1)|BEGIN|DELETE FROM watched|COMMIT
		SET TRANSACTION READ ONLY|INSERT t (n) VALUES (1)|COMMIT
		SET session_track_transaction_info=STATE|INSERT t (n) VALUES (1)|BEGIN|DELETE FROM t WHERE id=2|COMMIT
		SELECT COUNT(*),SUM(id),SUM(n),(SELECT COUNT(*) FROM plain) FROM t`
)

func markedSteps(t *testing.T) []string {
	lines := func(text string) (list []string) {
		for line := range strings.Lines(text) {
			if line, only := strings.CutPrefix(strings.TrimSpace(line), "maria:"); !only || !onMySQL(t) {
				list = append(list, line)
			}
		}
		return list
	}
	var scripts []string
	for _, write := range lines(markedWrites) {
		for i, question := range lines(markedQuestions) {
			if i == 3 && testing.Short() {
				break
			}
			scripts = append(scripts, write, question)
		}
	}
	return strings.Split(strings.Join(append(scripts, lines(markedScripts)...), "|"), "|")
}

// asksByColumn matches the questions whose columns have other widths with a saved value.
var asksByColumn = regexp.MustCompile(`^\??(SELECT|SHOW COUNT|CALL|GET)`)

// markedAnswers returns the bytes of each answer.
func markedAnswers(t *testing.T, address string, caps uint32, steps []string) (answers []string) {
	c, statements := raw(t, address, caps), map[string]uint32{}
	conn := &recordedConn{Conn: c.l.Net}
	c.l.Net = conn
	for _, step := range steps {
		if step[0] == '?' && statements[step] == 0 {
			statements[step], _, _ = c.prepare(step[1:])
		}
	}
	for _, step := range steps {
		if err := conn.SetDeadline(time.Now().Add(time.Minute)); err != nil {
			t.Fatal(err)
		}
		conn.got.Reset()
		if step[0] == '?' {
			c.send(packet.ComStmtExecute, append(u32(statements[step]), 0, 1, 0, 0, 0)...)
		} else {
			c.send(packet.ComQuery, []byte(step)...)
		}
		r := c.result()
		if r.ok.Status&packet.StatusMoreResults != 0 {
			c.result()
		}
		answer := conn.got.String()
		if asksByColumn.MatchString(step) {
			answer = fmt.Sprintf("%q, error %v, renamed: %t", r.rows, r.err, strings.Contains(answer, "(0+"))
		}
		answers = append(answers, answer)
	}
	return answers
}

// sameAsDirectly compares marked writes, and the questions about them, with the same on the server itself.
func sameAsDirectly(t *testing.T, a *mariadb) {
	a.exec(t, `CREATE TABLE shop.t (id INT AUTO_INCREMENT PRIMARY KEY, n TINYINT); CREATE TABLE shop.watched (i INT);
		CREATE TABLE shop.plain (id INT AUTO_INCREMENT PRIMARY KEY) ENGINE=MyISAM; CREATE PROCEDURE shop.counted() SELECT ROW_COUNT();
		CREATE TRIGGER shop.sets BEFORE INSERT ON shop.watched FOR EACH ROW SET @seen=1`)
	p, steps := newProxy(t, a.addr), markedSteps(t)
	p.useMarkers(testUser)
	for _, caps := range []uint32{markingCaps &^ packet.CapDeprecateEOF, markingCaps | packet.CapDeprecateEOF | packet.CapSessionTrack} {
		var answers [2][]string
		for i, address := range []string{a.addr, p.addr} {
			a.exec(t, "TRUNCATE shop.t; TRUNCATE shop.plain")
			answers[i] = markedAnswers(t, address, caps, steps)
		}
		for i, want := range answers[0] {
			if got := answers[1][i]; got != want {
				t.Errorf("%#x, %q:\n got %.200q\nwant %.200q", caps, steps[max(0, i-2):i+1], got, want)
			}
		}
	}
	if n := p.stats.outcomes.marked.Load(); n < 30 {
		t.Errorf("only %d commits had a marker", n)
	}
}

func TestMySQLSessionSequencesWithReplay(t *testing.T) { TestSessionSequencesWithReplay(t) }

// TestSessionSequencesWithReplay is TestSessionSequences for a user with Replay.
func TestSessionSequencesWithReplay(t *testing.T) {
	if testing.Short() {
		t.Skip("make soak runs this variant")
	}
	q, first := newSequencer(t), *firstSeed
	if first == 0 {
		first = testkit.Seed()
	}
	q.primary.createMarkers(t, testUser)
	q.useMarkers(testUser)
	for seed := first; seed < first+*sequenceCount; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			rounds, caps := drawSequence(seed, onMySQL(t)), []uint32{poolCaps, poolCaps &^ packet.CapDeprecateEOF}[seed%2]
			if d := q.differs(t, rounds, caps); d != "" {
				t.Errorf("-seed %d -sequences 1 repeats this:\n%s", seed, q.shortest(t, rounds, caps, d))
			}
		})
	}
	if n := q.stats.outcomes.marked.Load(); *sequenceCount >= 10 && n < *sequenceCount {
		t.Errorf("only %d commits had a marker", n)
	}
}

func TestMySQLSwitchWithMarkers(t *testing.T) { TestSwitchWithMarkers(t) }

// TestSwitchWithMarkers: planned switches give single writes no error, and the markers go on counting on the next primary.
func TestSwitchWithMarkers(t *testing.T) {
	if testing.Short() {
		t.Skip("make soak runs this variant")
	}
	a, b := servers(t)
	replicate(t, a, b)
	a.exec(t, "CREATE TABLE shop.paid (id INT AUTO_INCREMENT PRIMARY KEY, n INT)")
	a.createMarkers(t, testUser)
	p := newProxy(t, a.addr)
	p.useMarkers(testUser)
	var wg sync.WaitGroup
	var written atomic.Int64
	var stopped atomic.Bool
	stop := func() {
		stopped.Store(true)
		wg.Wait()
	}
	defer stop()
	for range 4 {
		c := p.conn(t)
		wg.Go(func() {
			for ; !stopped.Load(); written.Add(1) {
				if _, err := c.ExecContext(t.Context(), "INSERT paid (n) VALUES (?)", 1); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	marked := &p.stats.outcomes.marked
	for range 3 {
		before := marked.Load()
		patiently(t, "writes have markers", func() bool { return marked.Load() > before+100 })
		p.switchTo(t, a, b)
		p.historyIs("whole")
		a, b = b, a
	}
	stop()
	got := a.scalar(t, "SELECT CONCAT_WS(' ',(SELECT COUNT(*) FROM shop.paid),SUM(commits),SUM(bars)) FROM "+markers.Table(testUser))
	if want := fmt.Sprint(written.Load(), marked.Load(), 0); got != want {
		t.Errorf("rows, counted commits and bars: %s, want %s", got, want)
	}
}
