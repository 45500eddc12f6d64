package mysql

import (
	"encoding/binary"
	"flag"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/proxy/mysql/internal/state"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

var (
	firstSeed     = flag.Uint64("seed", 0, "the first seed of the session sequences; 0 takes ZERO_SEED")
	sequenceCount = flag.Uint64("sequences", 12, "how many session sequences to play")
)

// sequenceClient plays steps, and keeps its prepared statements by their text.
type sequenceClient struct {
	*rawClient
	statements map[string]uint32
}

func newSequenceClient(t *testing.T, address string, caps uint32) sequenceClient {
	c := sequenceClient{raw(t, address, caps), map[string]uint32{}}
	c.do(firstStep)
	return c
}

func (c sequenceClient) address() string { return c.l.Net.LocalAddr().String() }

// do sends a statement or a command, and describes the answer.
func (c sequenceClient) do(statement string) (answer string) {
	if err := c.l.Net.SetDeadline(time.Now().Add(time.Minute)); err != nil {
		c.t.Fatal(err)
	}
	switch word, rest, _ := strings.Cut(statement, " "); word {
	case "close":
		for _, id := range c.statements {
			c.send(packet.ComStmtClose, u32(id)...)
		}
		clear(c.statements)
		fallthrough
	case "ping":
		c.send(packet.ComPing)
	case "reset":
		clear(c.statements)
		c.send(packet.ComResetConnection)
	case "init_db":
		c.send(packet.ComInitDB, []byte(rest)...)
	case "execute":
		text, argument, _ := strings.Cut(rest, " <- ")
		if refusal := c.prepareOnce(text); refusal != "" {
			return refusal
		}
		value := append([]byte{253, 0, byte(len(argument))}, argument...)
		if n, err := strconv.ParseUint(argument, 10, 64); err == nil {
			value = binary.LittleEndian.AppendUint64([]byte{packet.TypeLongLong, 0}, n)
		}
		c.send(packet.ComStmtExecute, slices.Concat(u32(c.statements[text]), []byte{0, 1, 0, 0, 0, 0, 1}, value)...)
	default:
		c.send(packet.ComQuery, []byte(statement)...)
	}
	const actedOn = packet.StatusInTrans | packet.StatusAutocommit | packet.StatusNoBackslashEscapes
	for {
		r := c.result()
		if r.err != nil {
			return answer + fmt.Sprintf("error %d: %s", r.err.Code, r.err.Message)
		}
		// The proxy answers these itself. MySQL would repeat the last count of warnings, or warn that FOUND_ROWS() is deprecated.
		if onMySQL(c.t) && slices.Contains([]string{"ping", "close", "SELECT FOUND_ROWS()"}, statement) {
			r.ok.Warnings = 0
		}
		answer += fmt.Sprintf("%q, %d affected, id %d, %d warnings, status %#x; ", r.rows, r.ok.Affected, r.ok.InsertID, r.ok.Warnings, r.ok.Status&actedOn)
		if r.ok.Status&packet.StatusMoreResults == 0 {
			return answer
		}
	}
}

func (c sequenceClient) prepareOnce(text string) (refusal string) {
	if _, prepared := c.statements[text]; prepared {
		return ""
	}
	c.send(packet.ComStmtPrepare, []byte(text)...)
	p := c.packet()
	if p[0] == packet.HeadERR {
		return fmt.Sprintf("not prepared: %q", p)
	}
	c.statements[text] = binary.LittleEndian.Uint32(p[1:])
	for _, n := range []byte{p[5], p[7]} { // columns and parameters, few of them
		if n > 0 && c.caps&packet.CapDeprecateEOF == 0 {
			n++
		}
		for range n {
			c.packet()
		}
	}
	return ""
}

// sequencer compares sequences on a primary with the same through a proxy.
type sequencer struct {
	*rivalry
	damage                          func(*session) // of the negative control; may be nil
	statements, taken, replicaReads int            // of the client, without its rival
	inSnapshots                     int            // statements after which the replica had a transaction
}

func newSequencer(t *testing.T) *sequencer {
	a, b := splitServers(t)
	const items = ".items (id INT AUTO_INCREMENT PRIMARY KEY, name VARCHAR(20), n INT DEFAULT 1, at TIMESTAMP DEFAULT '2021-01-31 20:00:00');"
	a.exec(t, "SET GLOBAL binlog_format=ROW; CREATE DATABASE annex CHARACTER SET latin1; CREATE TABLE shop"+items+"CREATE TABLE annex"+items+`
		CREATE TABLE shop.dirty (a INT);
		CREATE PROCEDURE shop.follows() SET time_zone=@@global.time_zone;
		CREATE PROCEDURE shop.locks(OUT n INT) SET n=GET_LOCK('own',0);
		CREATE PROCEDURE shop.shadows(n TEXT) CREATE TEMPORARY TABLE shop.items (id SERIAL, name CHAR(20), n INT, at DATE);
		CREATE PROCEDURE shop.prepares(n TEXT) PREPARE q FROM 'SELECT 77';
		CREATE PROCEDURE shop.answers(OUT n INT) SET n=42;
		CREATE FUNCTION shop.plus(n INT) RETURNS INT DETERMINISTIC RETURN n+1;
		CREATE FUNCTION shop.assigns(n INT) RETURNS INT DETERMINISTIC BEGIN SELECT n INTO @a; RETURN n; END;
		CREATE PROCEDURE shop.sets() SET @a='routine', time_zone='+07:00';
		CREATE PROCEDURE shop.fetches() BEGIN DECLARE v INT; DECLARE c CURSOR FOR SELECT COUNT(*) FROM regs; OPEN c; FETCH c INTO v; CLOSE c; SELECT v; END`)
	a.exec(t, "CREATE DATABASE zero_checks; "+initsProcedure(t))
	a.listLocks(t)
	writer := raw(t, a.addr, rawCaps) // its row shows the isolation level of a read
	writer.must("BEGIN")
	writer.must("INSERT dirty VALUES (1)")
	p := splitProxy(t, a, b, func(cfg *Config) { cfg.SweepInterval = time.Hour }) // so that only the seed decides
	p.dir.addUser(User{Name: testUser, Password: testPassword, HostGroup: "main", ReadSplit: true, SplitTransactions: true})
	user, _ := p.dir.LookupUser(testUser)
	user.UnpinAfterRoutines = true
	p.dir.addUser(user)
	return &sequencer{rivalry: newRivalry(p, a, b, 2)}
}

// play returns each statement with its answer. A proxied run has the direct run's answers in want, and ends at the first other.
func (q *sequencer) play(t *testing.T, rounds []round, caps uint32, want []string) (answers []string) {
	q.primary.exec(t, `TRUNCATE shop.items; TRUNCATE annex.items; INSERT shop.items (name) VALUES ('ann'),('bob'),('cy');
		INSERT annex.items (name) VALUES ('bob'),('di'); DO GET_LOCK('own',60), RELEASE_LOCK('own')`)
	setGlobal := func(assignments string) {
		q.primary.exec(t, "SET GLOBAL "+assignments)
		q.replica.exec(t, "SET GLOBAL "+assignments)
	}
	defer setGlobal(firstGlobals)
	address, proxied := q.primary.addr, want != nil
	if proxied {
		address = q.addr
		q.pools.of("main").readsCounts.Clear()
		group, _ := q.dir.LookupGroup("main")
		q.routerOf(group).Openings.Clear() // so that only the seed decides
	}
	client, rival := newSequenceClient(t, address, caps), newSequenceClient(t, address, caps)
	defer client.l.Net.Close()
	defer rival.l.Net.Close()
	// Its parameter has another type than the client's, and the replica's connections are shared.
	rival.do("execute SELECT id FROM items WHERE name=? ORDER BY id <- 12345")
	step := func(who string, c sequenceClient, statements []string) (same bool) {
		for i, statement := range statements {
			if i > 0 && strings.Contains(answers[len(answers)-1], "=> error") && state.AsksCount.MatchString(statement) {
				statement = "SHOW ERRORS" // a failed statement has no counts
			}
			do := c.do
			if assignment, global := strings.CutPrefix(statement, "global "); global {
				do = func(string) string { setGlobal(assignment); return "set" }
			} else if proxied {
				do = func(text string) string { return q.doAndLose(c, text, who == "client", i == len(statements)-1) }
			}
			answers = append(answers, fmt.Sprintf("%s: %s => %s", who, statement, do(statement)))
			if last := len(answers) - 1; proxied && answers[last] != want[last] {
				if !q.limitOfPool(t, answers, want[last]) {
					return false
				}
				answers[last] = want[last]
			}
		}
		return true
	}
	for _, r := range rounds {
		if !step("client", client, r.client) || !step("rival", rival, r.rival) {
			return answers
		}
	}
	step("client", client, []string{"reset", "SELECT * FROM shop.items ORDER BY id", "SELECT * FROM annex.items ORDER BY id"})
	return answers
}

var severalAffected = regexp.MustCompile(`\b([2-9]|\d\d+) affected`)

// lacksFalseWarning reports whether the last answer is that of a ROLLBACK, and lacks only MariaDB's warning 1196. With
// autocommit off, a DROP TEMPORARY TABLE outside a transaction makes the server claim that the next one has changed a
// non-transactional table.
func lacksFalseWarning(answers []string, want string) bool {
	got := answers[len(answers)-1]
	if !strings.HasPrefix(got, "client: ROLLBACK") || got != strings.Replace(want, " 1 warnings", " 0 warnings", 1) {
		return false
	}
	for _, answer := range slices.Backward(answers[:len(answers)-1]) {
		if strings.HasPrefix(answer, "client: COMMIT") || strings.HasPrefix(answer, "client: ROLLBACK =>") || strings.HasPrefix(answer, "client: reset") {
			break
		}
		if strings.HasPrefix(answer, "client: DROP TEMPORARY TABLE") && strings.Contains(answer, "status 0x0;") {
			return true
		}
	}
	return false
}

// limitOfPool reports whether the last answer lacks only a value that was gone before its routine ran, or a false warning.
// TESTING.md lists these cases.
func (q *sequencer) limitOfPool(t *testing.T, answers []string, want string) bool {
	const call = "client: CALL "
	got, earlier := answers[len(answers)-1], answers[:len(answers)-1]
	if !onMySQL(t) {
		return lacksFalseWarning(answers, want) || strings.HasPrefix(got, "client: SHOW WARNINGS => [],") &&
			strings.HasPrefix(earlier[len(earlier)-1], call) && strings.Contains(earlier[len(earlier)-1], " 0 warnings")
	}
	called := false
	for _, answer := range earlier {
		called = strings.HasPrefix(answer, call) || called && !strings.HasPrefix(answer, "client: reset")
	}
	user, _ := q.dir.LookupUser(testUser)
	return (!called || user.Replay) && strings.HasPrefix(got, call) && got == severalAffected.ReplaceAllString(want, "0 affected")
}

// doAndLose runs a statement through the proxy, and then takes the server connection away.
func (q *sequencer) doAndLose(c sequenceClient, statement string, counts, graceOver bool) string {
	must := func(err error) {
		if err != nil {
			c.t.Fatalf("%s: %v", statement, err)
		}
	}
	if strings.Contains(statement, "FROM") {
		must(q.catchUp(c.t.Context()))
		q.sweepRouters(false)
	}
	before := q.reads("")
	answer := c.do(statement)
	taken, _, err := q.take(c.address(), graceOver)
	must(err)
	if !counts {
		return answer
	}
	q.statements, q.replicaReads = q.statements+1, q.replicaReads+int(q.reads("")-before)
	q.inSnapshots += min(q.snapshots(), 1)
	if taken {
		q.taken++
		if q.damage != nil {
			must(q.whenIdle(c.address(), q.damage))
		}
	}
	return answer
}

// differs describes a sequence up to its first difference, or returns "".
func (q *sequencer) differs(t *testing.T, rounds []round, caps uint32) string {
	want := q.play(t, rounds, caps, nil)
	got := q.play(t, rounds, caps, want)
	if slices.Equal(got, want) {
		return ""
	}
	return strings.Join(got, "\n") + "\nbut directly:\n" + want[len(got)-1]
}

// shortest drops the rounds that a difference does not need.
func (q *sequencer) shortest(t *testing.T, rounds []round, caps uint32, difference string) string {
	for size := len(rounds) / 2; size > 0; size /= 2 {
		for end := len(rounds); end >= size; end -= size {
			fewer := slices.Concat(rounds[:end-size], rounds[end:])
			if d := q.differs(t, fewer, caps); d != "" {
				rounds, difference = fewer, d
			}
		}
	}
	return difference
}

func TestMySQLSessionSequences(t *testing.T) { TestSessionSequences(t) }

// TestSessionSequences plays drawn statements beside a rival client, directly and through a proxy with the pool and the
// read split. After each statement the session loses its server connection, unless it is pinned.
func TestSessionSequences(t *testing.T) {
	q, first := newSequencer(t), *firstSeed
	if first == 0 {
		first = testkit.Seed()
	}
	tooLittle := func() bool {
		return *sequenceCount >= 10 && (q.taken*4 <= q.statements || q.replicaReads*100 <= q.statements)
	}
	const further = 40 // a few seeds in a row may draw mostly pinned sessions
	for seed, end := first, first+*sequenceCount; seed < end || tooLittle() && seed < end+further; seed++ {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			rounds, caps := drawSequence(seed, onMySQL(t)), []uint32{poolCaps, poolCaps &^ packet.CapDeprecateEOF}[seed%2]
			if d := q.differs(t, rounds, caps); d != "" {
				t.Errorf("-seed %d -sequences 1 repeats this:\n%s", seed, q.shortest(t, rounds, caps, d))
			}
		})
	}
	t.Logf("%d statements, %d connections taken, %d reads on the replica, %d statements in its transactions", q.statements, q.taken, q.replicaReads, q.inSnapshots)
	if *sequenceCount >= 10 && q.inSnapshots == 0 {
		t.Error("no read-only transaction has reached the replica")
	}
	if tooLittle() {
		t.Error("the run shows too little: it needs a connection taken in 4 statements, and a read on the replica in 100")
	}
	noticed := func(t *testing.T) {
		for seed := range uint64(20) {
			if q.differs(t, drawSequence(seed+1, onMySQL(t)), poolCaps) != "" {
				return
			}
		}
		t.Error("no difference was found")
	}
	q.damage = forgetVariables
	t.Run("control: sessions forget their variables", noticed)
	q.damage = nil
	q.primary.exec(t, "SET sql_log_bin=0; INSERT shop.dirty VALUES (7),(8); SET sql_log_bin=1")
	t.Run("control: the replica has other rows", noticed)
}
