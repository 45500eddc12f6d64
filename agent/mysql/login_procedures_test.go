package mysql_test

import (
	"database/sql"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/accounts"
)

func TestAddLoginProcedures(t *testing.T) {
	onEarlierReleases(t, testkit.ServerConfig{Args: []string{"--log-bin=binlog"}})
}

func TestMySQLAddLoginProcedures(t *testing.T) {
	onEarlierReleases(t, testkit.ServerConfig{Programs: testkit.MySQL(), Args: []string{"--gtid-mode=ON", "--enforce-gtid-consistency"}})
}

func onEarlierReleases(t *testing.T, cfg testkit.ServerConfig) {
	t.Parallel()
	t.Run("missing", func(t *testing.T) { addLoginProcedures(t, cfg, false) })
	t.Run("outdated", func(t *testing.T) { addLoginProcedures(t, cfg, true) })
}

// addLoginProcedures begins with a fenced server that has the accounts of an earlier release.
func addLoginProcedures(t *testing.T, cfg testkit.ServerConfig, outdated bool) {
	t.Parallel()
	ok := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	ctx, server := t.Context(), testkit.StartServer(t, cfg)
	flavor, fence := mysql.Flavor(server.Flavor()), server.Pick("read_only", "super_read_only")
	statements, err := mysql.InitStatements(mysql.InitParams{Flavor: flavor, Strict: true, ManageEvents: true, AgentUser: "zero_agent", AgentPassword: "a",
		ReplicationUser: "zero_repl", ReplicationPassword: "r", ProbeUser: "zero_probe", ProbePassword: "p"})
	ok(err)
	statements = slices.DeleteFunc(statements, func(s string) bool {
		return strings.Contains(s, "zero_login_accounts") || !outdated && (strings.Contains(s, "zero_login_") || s == mysql.GrantChecks("'zero_probe'@'%'"))
	})
	tenants := make([]string, 500)
	for i := range tenants {
		tenants[i] = fmt.Sprint("tenant", i)
	}
	statements = append(statements, "CREATE USER "+strings.Join(tenants, ","), "GRANT SELECT ON shop.* TO "+strings.Join(tenants, ","))
	if outdated {
		statements = append(statements, "SET sql_log_bin=0", "CREATE DEFINER=zero_agent@localhost PROCEDURE zero_checks.zero_login_accounts(of_user VARBINARY(512)) DO 0", "SET sql_log_bin=1")
	}
	ok(server.Exec(ctx, strings.Join(statements, ";")+"; SET GLOBAL "+fence+"=1"))
	state := func() (text string) {
		ok(server.DB().QueryRowContext(ctx, "SELECT CONCAT(@@"+fence+", @@global."+server.Pick("gtid_binlog_pos", "gtid_executed")+")").Scan(&text))
		return text
	}
	before := state()
	db, err := mysql.New(mysql.Config{Address: server.Addr(), Socket: server.Socket(), User: "zero_agent", Password: func() (string, error) { return "a", nil },
		StrictAccounts: true, ManageEvents: true, StatementTimeout: time.Minute})
	ok(err)
	defer db.Close()
	for _, admin := range []string{"root", "nobody"} { // the second run must find nothing to do
		ok(mysql.DBA{User: admin, Password: func() (string, error) { return "", nil }}.AddLoginProcedures(ctx, db, flavor))
	}
	if after := state(); after != before {
		t.Errorf("the fence and the GTIDs were %s, and are %s", before, after)
	}
	probe, err := sql.Open("mysql", "zero_probe:p@unix("+server.Socket()+")/")
	ok(err)
	defer probe.Close()
	probe.SetMaxOpenConns(1)
	reads := func() (n int) {
		table := server.Pick("information_schema", "performance_schema") + ".session_status"
		ok(probe.QueryRowContext(ctx, "SELECT CAST(SUM(VARIABLE_VALUE) AS UNSIGNED) FROM "+table+" WHERE VARIABLE_NAME IN ('Handler_read_next', 'Handler_read_rnd_next')").Scan(&n))
		return n
	}
	list := func() {
		var column string
		ok(probe.QueryRowContext(ctx, accounts.CallList("tenant7")).Scan(&column, &column, &column, &column, &column))
	}
	list() // loads the procedure
	most := len(tenants)
	if flavor == mysql.MariaDB {
		most *= 2 // it reads the accounts' index once
	}
	first, earlier := reads(), reads()
	idle := earlier - first // the rows of the counters themselves
	list()
	if n := reads() - earlier - idle; n >= most {
		t.Errorf("the list of one name read %d rows, among %d accounts", n, len(tenants))
	}
	var column string
	ok(probe.QueryRowContext(ctx, accounts.CallList("root")).Scan(&column, &column, &column, &column, &column))
	if _, err := probe.ExecContext(ctx, "SELECT authentication_string FROM mysql.user"); err == nil {
		t.Error("the probe reads hashes")
	}
}
