package memorytables

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/finding"
)

func TestMemoryTables(t *testing.T) {
	simnet.RealTime(t, "MariaDB servers")
	keys := filepath.Join(t.TempDir(), "keys")
	if err := os.WriteFile(keys, []byte("1;"+strings.Repeat("ab", 32)+"\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	story(pair(t, testkit.Programs{}, "--log-bin-compress", "--log-bin-compress-min-len=100", "--max-relay-log-size=16384",
		"--plugin-load-add=file_key_management", "--file-key-management-filename="+keys, "--encrypt-binlog"))
}

func TestMySQLMemoryTables(t *testing.T) {
	simnet.RealTime(t, "MySQL servers")
	testkit.NeedMySQL(t)
	story(pair(t, testkit.MySQL(), "--binlog-transaction-compression"))
}

// story runs the chapters on one pair, because a server's start costs more than any of them.
func story(primary, replica *node) {
	for _, chapter := range []func(primary, replica *node){restartUnderLoad, innoDBStaysStrict, conversions, failoverBeforeTheCopy, standby} {
		chapter(primary, replica)
	}
}

// types has a column of each type, with its extremes.
var types = [][]string{
	{"TINYINT", "-128", "127"}, {"SMALLINT UNSIGNED ZEROFILL", "0", "65535"}, {"MEDIUMINT", "-8388608", "5"}, {"BIGINT", "-9223372036854775808", "-1"},
	{"BIGINT UNSIGNED", "18446744073709551615", "0"}, {"YEAR", "0", "2155"}, {"BIT(1)", "1", "0"}, {"BIT(13)", "8191", "257"}, {"BIT(64)", "~0", "1"},
	{"FLOAT", "1.2345678e-30", "-16777215"}, {"FLOAT(7,3)", "0.1", "-1234.567"}, {"DOUBLE", "-2.2250738585072014e-308", "0.1e0+0.2e0"},
	{"DECIMAL(65,30)", "-12345678901234567890123456789012345.000000000000000000000000000001", "0"}, {"DECIMAL(4,4)", "-0.0001", "0.9999"},
	{"DECIMAL(18,9) ZEROFILL", "1.5", "999999999.999999999"}, {"DECIMAL(10)", "-1", "9999999999"},
	{"DATE", "'0000-00-00'", "'9999-12-31'"}, {"TIME", "'-838:59:59'", "'00:00:01'"}, {"TIME(1)", "'-00:00:00.1'", "'12:00:00.9'"},
	{"TIME(4)", "'-01:02:03.0004'", "'-01:00:00'"}, {"TIME(6)", "'-00:00:01.000001'", "'837:59:59.999999'"},
	{"DATETIME", "'0000-00-00 00:00:00'", "'2001-00-03 04:05:06'"}, {"DATETIME(3)", "'9999-12-31 23:59:59.999'", "'1000-01-01 00:00:00.001'"},
	{"TIMESTAMP NULL", "'0000-00-00 00:00:00'", "'2038-01-18 00:00:00'"}, {"TIMESTAMP(6) NULL", "'1970-01-02 00:00:00.000001'", "'2020-03-29 02:30:00.5'"},
	{"ENUM('', 'a,b', 'it''s')", "'it''s'", "''"}, {"SET('a','b','c','d','e','f','g','h','i')", "'a,i'", "''"},
	{"CHAR(5) CHARSET latin1", "'é '", "''"}, {"CHAR(255) CHARSET utf8mb4", "REPEAT('ü', 255)", "' a'"}, {"CHAR(3) CHARSET utf16", "'a'", "'ü b'"},
	{"BINARY(4)", "X'00200000'", "X'01020320'"}, {"VARCHAR(20) CHARSET utf8mb4", "'a  '", "''"}, {"VARBINARY(300)", "REPEAT(X'00', 300)", "X'FF'"},
}

var typesOfMariaDB = [][]string{
	{"INET6", "'::'", "'2001:db8::'"}, {"UUID", "'6ccd780c-baba-1026-9564-5b8c656024db'", "'01234567-89ab-7def-0123-456789ab0000'"},
}

func createTypes(primary *node) (columns string) {
	var definitions, names, low, high []string
	all := types
	if primary.Flavor() == testkit.FlavorMariaDB && !strings.HasPrefix(primary.value("SELECT VERSION()"), "10.6.") {
		all = append(all[:len(all):len(all)], typesOfMariaDB...)
	}
	for i, c := range all {
		definitions, low, high = append(definitions, fmt.Sprintf("c%d %s", i, c[0])), append(low, c[1]), append(high, c[2])
		if strings.HasPrefix(c[0], "TIMESTAMP") { // the servers have different zones
			names = append(names, fmt.Sprintf("IF(c%d = 0, 0, UNIX_TIMESTAMP(c%[1]d)) AS c%[1]d", i))
		} else {
			names = append(names, fmt.Sprintf("c%d", i))
		}
	}
	primary.sql("SET SESSION sql_mode = ''", "CREATE TABLE app.`ty.pés` (n INT, "+strings.Join(definitions, ", ")+") ENGINE=MEMORY",
		"INSERT INTO app.`ty.pés` VALUES (0, "+strings.Join(low, ", ")+"), (0, "+strings.Join(high, ", ")+")",
		"INSERT INTO app.`ty.pés` (n) VALUES (0), (0)")
	return strings.Join(names, ", ")
}

// write changes app.sessions, and the other tables now and then, until stop is called.
func write(primary *node) (stop func()) {
	ctx, cancel := context.WithCancel(primary.t.Context())
	var writing sync.WaitGroup
	writing.Go(func() {
		for tick := time.Tick(5 * time.Millisecond); ctx.Err() == nil; <-tick {
			id := rand.N(2000)
			statements := []string{
				fmt.Sprintf("UPDATE app.sessions SET n = n + 1 WHERE id IN (%d, %d, %d)", id, id+1, id+500),
				fmt.Sprintf("DELETE FROM app.sessions WHERE id IN (%d, %d)", id, id+1),
				fmt.Sprintf("INSERT IGNORE INTO app.sessions VALUES (%d, 'u%[1]d', 0), (%d, 'u%[2]d', 0)", id, id+2),
				"UPDATE app.`ty.pés` SET n = n + 1",
				"UPDATE app.orders SET n = n + 1",
				primary.Pick(fmt.Sprintf("UPDATE app.sessions s, app.orders o SET s.n = s.n + 1, o.n = o.n + 1 WHERE s.id = %d", id), "DO 0"), // MySQL refuses it
			}
			if err := primary.Exec(primary.t.Context(), statements[rand.N(len(statements))]); err != nil {
				primary.t.Error(err)
				return
			}
		}
	})
	stop = func() {
		cancel()
		writing.Wait()
	}
	primary.t.Cleanup(stop)
	return stop
}

func restartUnderLoad(primary, replica *node) {
	columns := createTypes(primary)
	values := make([]string, 2000)
	for i := range values {
		values[i] = fmt.Sprintf("(%d, 'u%[1]d', 0)", i)
	}
	primary.sql("CREATE TABLE app.sessions (id INT PRIMARY KEY, name VARCHAR(9) UNIQUE, n INT) ENGINE=MEMORY", "INSERT INTO app.sessions VALUES "+strings.Join(values, ", "),
		"CREATE TABLE app.orders (id INT PRIMARY KEY, n INT)", "INSERT INTO app.orders VALUES (1, 0)",
		"CREATE TABLE app.audited (n INT) ENGINE=MEMORY", "INSERT INTO app.audited VALUES (1)",
		"CREATE TRIGGER app.audit AFTER INSERT ON app.audited FOR EACH ROW UPDATE app.orders SET n = n + 1000")
	replica.catchUp(primary)
	stopWriting := write(primary)
	replica.restart(func() {})

	// The applier goes on before the copy, which only the loop makes.
	replica.catchUp(primary)
	replica.catchUp(primary)
	if text := replica.finding(finding.MemoryRowsMissing); !strings.Contains(text, "app.audited, app.sessions, app.ty.pés") {
		replica.t.Fatalf("the finding is %q", text)
	}
	replica.startAgent()
	defer replica.run()()
	replica.whole(primary)
	stopWriting()
	replica.must(replica.WaitCaughtUp(replica.t.Context(), primary.Instance)) // without any help
	replica.equals(primary, "app.sessions", "app.orders", "app.audited", "(SELECT n, "+columns+" FROM app.`ty.pés`) t")
	primary.sql("DROP TABLE app.`ty.pés`, app.audited")
}

func innoDBStaysStrict(primary, replica *node) {
	ctx := replica.t.Context()
	primary.sql("INSERT INTO app.orders VALUES (2, 0)")
	replica.catchUp(primary)
	replica.must(replica.Force(ctx, "SET sql_log_bin = 0", "DELETE FROM app.orders WHERE id = 2", "SET sql_log_bin = 1"))
	primary.sql("UPDATE app.orders SET n = 1 WHERE id = 2")
	position, err := primary.Position(ctx)
	primary.must(err)
	err = replica.tables.Apply(ctx, func() error { return replica.db.WaitPosition(ctx, position, time.Minute) })
	if failure, ok := errors.AsType[*core.ReplicationError](err); !ok || failure.Errno != numNoRow || replica.finding(finding.MemoryRowsMissing) != "" {
		replica.t.Fatalf("a missing InnoDB row gives %v, and the finding %q", err, replica.finding(finding.MemoryRowsMissing))
	}
	replica.must(replica.Force(ctx, "SET sql_log_bin = 0", "INSERT INTO app.orders VALUES (2, 0)", "SET sql_log_bin = 1"))
	replica.equals(primary, "app.orders")
}

func conversions(primary, replica *node) {
	for _, name := range []string{"early", "renamed", "recreated", "emptied", "late"} {
		primary.sql("CREATE TABLE app."+name+" (id INT PRIMARY KEY, n INT) ENGINE=MEMORY", "INSERT INTO app."+name+" VALUES (1, 0), (2, 0)")
	}
	primary.sql("CREATE TABLE app.before LIKE app.early", "INSERT INTO app.before VALUES (1, 0)", "ALTER TABLE app.before ENGINE=InnoDB")
	replica.catchUp(primary)
	replica.restart(func() {
		primary.sql("RENAME TABLE app.early TO app.moved", "ALTER TABLE app.moved ENGINE=InnoDB", "CREATE TABLE app.early LIKE app.late",
			"UPDATE app.renamed SET n = 1 WHERE id = 1", "ALTER TABLE app.renamed ADD m INT, RENAME app.other", "UPDATE app.other SET m = 1 WHERE id = 2",
			"DROP TABLE app.recreated", "CREATE TABLE app.recreated (id INT PRIMARY KEY)", "INSERT INTO app.recreated VALUES (7)", "ALTER TABLE app.recreated ENGINE=InnoDB",
			"TRUNCATE app.emptied", "INSERT INTO app.emptied VALUES (3, 0)", "ALTER TABLE app.emptied ENGINE=InnoDB")
	})
	replica.catchUp(primary)
	if err := replica.tables.Vouch(replica.t.Context()); err == nil {
		replica.t.Fatal("a candidate lacks the rows of a converted table, and goes on")
	}
	replica.startAgent()
	defer replica.run()()
	replica.whole(primary)
	primary.sql("ALTER TABLE app.late ENGINE=InnoDB", "ALTER TABLE app.other ENGINE=InnoDB")
	replica.equals(primary, "app.before", "app.other", "app.recreated", "app.emptied", "app.late", "app.sessions")
	if text := replica.finding(finding.ConvertedRowsMissing); !strings.Contains(text, "rows of app.moved:") {
		replica.t.Fatalf("the finding is %q", text)
	}
	primary.sql("DROP TABLE app.moved")
	testkit.Eventually(replica.t, "the finding ends with its table", func() bool { return replica.finding(finding.ConvertedRowsMissing) == "" })
}

// failoverBeforeTheCopy promotes a restarted replica whose relay log changes rows that it has lost, and whose primary is gone.
func failoverBeforeTheCopy(old, replica *node) {
	ctx := replica.t.Context()
	stop := old.run()
	testkit.Eventually(old.t, "the primary's agent has a record", func() bool { return old.tables.noted().Started != 0 })
	stop()
	old.sql("INSERT INTO app.early VALUES (1, 0), (2, 0), (3, 0)")
	replica.catchUp(old)
	replica.sql("STOP REPLICA SQL_THREAD")
	old.sql("INSERT INTO app.early VALUES (4, 0)", "UPDATE app.early SET n = 1 WHERE id IN (4, 2)", "INSERT INTO app.orders VALUES (3, 0)", "DELETE FROM app.sessions WHERE id < 100",
		old.Pick("UPDATE app.early e, app.orders o SET e.n = 5, o.n = 5 WHERE e.id = 1", "UPDATE app.orders SET n = 5"))
	replica.must(replica.WaitReceived(ctx, old.Instance))
	replica.restart(func() {})
	old.must(old.db.SetReadOnly(ctx))
	old.must(old.Pause(ctx))
	replica.must(replica.tables.Apply(ctx, func() error {
		_, err := replica.db.Drain(ctx, time.Minute)
		return err
	}))
	replica.must(replica.tables.Vouch(ctx))
	replica.promote()
	replica.shows("SELECT CONCAT_WS(' ', (SELECT COUNT(*) FROM app.early), (SELECT COUNT(*) FROM app.sessions), (SELECT SUM(n) FROM app.orders), (SELECT COUNT(*) FROM app.late))", "0 0 15 2")

	// The other server still has all rows. One table shows that by a duplicate, and the other by nothing.
	replica.sql("INSERT INTO app.early VALUES (1, 9)")
	old.Resume()
	old.catchUp(replica)
	defer old.run()()
	old.whole(replica)
	old.equals(replica, "app.early", "app.sessions", "app.orders")
}

// standby makes the replica the primary of a site that follows source, and that has no rows of a MEMORY table.
func standby(leader, source *node) {
	ctx, db := leader.t.Context(), mysql.StandbyOf(leader.db)
	leader.must(leader.Force(ctx, "SET sql_log_bin = 0", "DELETE FROM app.early", "SET sql_log_bin = 1"))
	_, err := leader.db.Drain(ctx, time.Minute)
	leader.must(err)
	_, err = db.Lead(ctx, always{})
	leader.must(err)
	source.sql("UPDATE app.early SET n = 10", "DELETE FROM app.orders WHERE id = 3")
	testkit.Await(leader.t, "the channel goes on", func(context.Context) error {
		if r := leader.tables.State().Channel; !r.Applying() {
			leader.tables.Prepare(ctx)
			if err := db.StartChannel(ctx, always{}, mysql.ChannelLogin{User: "repl", Password: "r"}, source.Addr()); err != nil {
				return err
			}
		}
		if got := leader.value("SELECT COUNT(*) FROM app.orders"); got != "2" {
			return fmt.Errorf("%s orders: %+v", got, leader.tables.State().Channel)
		}
		return nil
	})
	leader.shows("SELECT n FROM app.early", "10")
}
