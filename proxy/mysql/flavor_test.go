package mysql

import (
	"fmt"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit"
)

// mysqlPool lends MySQL servers.
var mysqlPool = &testkit.Pool{
	Size: 2,
	Config: testkit.ServerConfig{Programs: testkit.MySQL(), Args: []string{
		"--gtid-mode=ON", "--enforce-gtid-consistency", "--sync-binlog=0", "--innodb-flush-log-at-trx-commit=2", "--innodb-use-native-aio=0",
		"--max-allowed-packet=32M", "--local-infile=1", "--max-connections=300", "--skip-name-resolve", "--log-bin-trust-function-creators",
		"--character-set-server=utf8mb4",
		"--plugin-load-add=semisync_source.so;semisync_replica.so",
	}},
	Prepare: `SET sql_log_bin=0; CREATE USER app IDENTIFIED BY 'app-password', repl IDENTIFIED BY 'repl', probe IDENTIFIED BY 'probe';
		GRANT ALL ON *.* TO app; REVOKE SUPER, CONNECTION_ADMIN ON *.* FROM app;
		GRANT REPLICATION SLAVE ON *.* TO repl; GRANT SELECT ON performance_schema.user_variables_by_thread TO probe`,
}

// mysqlTests holds the names of the tests that have taken MySQL servers.
var mysqlTests sync.Map

// onMySQL reports whether the test, or one above it, has MySQL servers.
func onMySQL(t testing.TB) (found bool) {
	mysqlTests.Range(func(name, _ any) bool {
		found = strings.HasPrefix(t.Name()+"/", name.(string)+"/")
		return !found
	})
	return found
}

// poolOf gives MySQL servers to the tests whose names begin with TestMySQL, and with ZERO_FLAVOR=mysql to all.
func poolOf(t *testing.T) *testkit.Pool {
	if !strings.HasPrefix(t.Name(), "TestMySQL") && testkit.DefaultFlavor() != testkit.FlavorMySQL {
		return serverPool
	}
	mysqlTests.Store(t.Name(), true)
	if what := mariaDBOnly[t.Name()]; what != "" {
		onlyMariaDB(t, what)
	}
	return mysqlPool
}

// onlyMariaDB skips a test on MySQL, which lacks what.
func onlyMariaDB(t testing.TB, what string) {
	if onMySQL(t) {
		t.Skip("MySQL lacks " + what)
	}
}

// mariaDBOnly names the tests of things that only MariaDB has.
var mariaDBOnly = map[string]string{
	"TestBulk": "bulk execution", "TestMetadata": "extended metadata", "TestLatestStatement": "the statement id -1", "TestLoginToServers": "ed25519",
	"TestKillSparesAWaitingCommit": "an OK after KILL", "TestDeadClientsStatementIsAbandoned": "a look at the client during a wait for a lock",
	"TestLoginWithoutAServer": outdatedAutocommit,
	"TestCommandLineClient":   "MariaDB's SQL in the script; jepsen/suites/mirror has MySQL's client",

	"TestServersSeeTheClientsAddress": "the PROXY protocol", "TestInitConnLogsInLikeAClient": "the PROXY protocol", "TestHeaderIsRefusedBeforeTLSBegins": "the PROXY protocol",
	"TestConfirmedUnderServerDefaults": "last_gtid", "TestGTIDTrackingIsInvisible": "last_gtid", "TestUntoldCommit": "RETURNING",
	"TestRenewalInOneRoundTrip": "ed25519, and mysql_native_password by default", "TestSplitListsADesertedRead": "sequence tables of any length",
	"TestTwoPasswords": "PASSWORD(), and mysql_native_password by default",
}

const outdatedAutocommit = "a login's flag that tells a changed default of autocommit from init_connect"

var (
	mysqlWords = strings.NewReplacer("tx_isolation", "transaction_isolation", "tx_read_only", "transaction_read_only", "AS INT)", "AS SIGNED)",
		"shop.seq_", "shop.seq_", "seq_1_to_", "shop.seq_1_to_", "SET STATEMENT max_statement_time=2 FOR ", "", ", MASTER_DEMOTE_TO_SLAVE=1", "",
		"MASTER_CONNECT_RETRY=1", "GET_SOURCE_PUBLIC_KEY=1, MASTER_CONNECT_RETRY=1", "MASTER_GTID_WAIT", "WAIT_FOR_EXECUTED_GTID_SET",
		"information_schema.GLOBAL_STATUS", "performance_schema.global_status", "ACCESS_DENIED_ERRORS", "Aborted_connects")
	replacing = regexp.MustCompile(`CREATE OR REPLACE (TABLE|PROCEDURE|FUNCTION|DATABASE|USER) ([\w.@'%]+)`)
	immediate = regexp.MustCompile(`^EXECUTE IMMEDIATE (.*)`)
	sequences = regexp.MustCompile(`CREATE SEQUENCE [\w.]+;| DEFAULT NEXTVAL\([\w.]+\)`)
	unknown   = regexp.MustCompile(`NEXTVAL|LASTVAL|PREVIOUS VALUE|RETURNING|BEGIN NOT ATOMIC|SET STATEMENT|skip_replication`)
)

// dialect writes a text of MariaDB's SQL for the test's servers, which may take two texts. It skips a test that needs what MySQL lacks.
func dialect(t testing.TB, text string) []string {
	if !onMySQL(t) {
		return []string{text}
	}
	text = testkit.Translate(testkit.FlavorMySQL, mysqlWords.Replace(sequences.ReplaceAllString(text, "")))
	if what := unknown.FindString(text); what != "" {
		onlyMariaDB(t, what)
	}
	if m := immediate.FindStringSubmatch(text); m != nil {
		return []string{"PREPARE immediately FROM " + m[1], "EXECUTE immediately"}
	}
	if at := replacing.FindStringSubmatch(text); at != nil && strings.HasPrefix(text, at[0]) {
		return []string{"DROP " + at[1] + " IF EXISTS " + at[2], replacing.ReplaceAllString(strings.Replace(text, " OR REPLACE", "", 1), dropAndCreate)}
	}
	return []string{replacing.ReplaceAllString(text, dropAndCreate)}
}

const dropAndCreate = "DROP $1 IF EXISTS $2; CREATE $1 $2"

// mysqlShop makes the database shop, with views in place of MariaDB's sequence tables.
func mysqlShop() string {
	text := "SET sql_log_bin=0; CREATE DATABASE shop; "
	for _, n := range []int{1, 3, 5, 7, 9, 10, 5000, 30000} {
		text += fmt.Sprintf("CREATE VIEW shop.seq_1_to_%d AS SELECT seq FROM JSON_TABLE(CONCAT('[0',REPEAT(',0',%d),']'), '$[*]' COLUMNS(seq FOR ORDINALITY)) j; ", n, n-1)
	}
	return text + "SET sql_log_bin=1"
}

// killUser closes the application's connections, as MariaDB's KILL USER does.
func (s *mariadb) killUser(t *testing.T) {
	t.Helper()
	eventually(t, "the application's connections are closed", func() bool {
		ids := s.scalar(t, "SELECT GROUP_CONCAT(ID SEPARATOR ' ') FROM information_schema.PROCESSLIST WHERE USER IN ('app','plain')")
		for id := range strings.FieldsSeq(ids) {
			_, _ = s.root.Exec("KILL " + id) // it may be gone
		}
		return ids == ""
	})
}
