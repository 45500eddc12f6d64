package mysql_test

import (
	"context"
	"database/sql"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/accounts"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/site"
)

func TestSitePolicies(t *testing.T) {
	underPolicies(t, testkit.ServerConfig{Args: []string{"--log-bin=binlog"}},
		"INSTALL SONAME 'simple_password_check'", "/*M!100700 INSTALL SONAME 'password_reuse_check' */",
		"SET GLOBAL simple_password_check_minimal_length=32, simple_password_check_digits=4, simple_password_check_letters_same_case=4, "+
			"simple_password_check_other_characters=4")
}

func TestMySQLSitePolicies(t *testing.T) {
	testkit.NeedMySQL(t)
	underPolicies(t, testkit.ServerConfig{Programs: testkit.MySQL(), Args: []string{"--gtid-mode=ON", "--enforce-gtid-consistency"}},
		"INSTALL COMPONENT 'file://component_validate_password'",
		"SET GLOBAL validate_password.policy=STRONG, validate_password.length=32, validate_password.number_count=4, "+
			"validate_password.mixed_case_count=4, validate_password.special_char_count=4, password_history=5")
}

const globalLimit = 6

// policed is a server with a password policy and a global max_user_connections.
type policed struct {
	*testing.T
	server *testkit.Server
	db     *mysql.Server
	dba    mysql.DBA
}

func (p policed) ok(err error) {
	p.Helper()
	if err != nil {
		p.Fatal(err)
	}
}

func fixedPassword(text string) func() (string, error) {
	return func() (string, error) { return text, nil }
}

func underPolicies(t *testing.T, cfg testkit.ServerConfig, policy ...string) {
	t.Parallel()
	ctx, general, slow := t.Context(), "general.log", "slow.log"
	cfg.Args = append(cfg.Args, "--max-user-connections=6", "--general-log-file="+general, "--slow-query-log-file="+slow, "--long-query-time=0")
	p := policed{T: t, server: testkit.StartServer(t, cfg), dba: mysql.DBA{User: "root", Password: fixedPassword("")}}
	fence := p.server.Pick("read_only", "super_read_only")
	p.ok(p.server.Exec(ctx, slices.Concat([]string{"SET GLOBAL read_only=0"}, policy, []string{"SET GLOBAL general_log=1, slow_query_log=1, " + fence + "=1"})...))
	state := func() string {
		text, err := p.server.Value(ctx, "SELECT CONCAT_WS(' ', @@"+fence+", "+p.server.Pick("@@gtid_binlog_pos, @@strict_password_validation", "@@global.gtid_executed")+")")
		p.ok(err)
		return text
	}
	before := state()
	var err error
	p.db, err = mysql.New(mysql.Config{Address: p.server.Addr(), Socket: p.server.Socket(), User: "zero_agent", Password: fixedPassword("Hidden-a"),
		ReplicationUser: "zero_repl", ReplicationPassword: fixedPassword("Hidden-r"), StrictAccounts: true, ManageEvents: true, StatementTimeout: time.Minute})
	p.ok(err)
	defer p.db.Close()
	p.createOwn()
	p.upgradeLimits()
	p.rotate()
	if after := state(); after != before {
		t.Errorf("the fence, the GTIDs and the policy were %s, and are %s", before, after)
	}
	password := p.addUsers()
	for _, name := range []string{general, slow} {
		text, err := os.ReadFile(filepath.Join(p.server.DataDir(), name))
		p.ok(err)
		if strings.Contains(string(text), "Hidden") || strings.Contains(string(text), password) {
			t.Errorf("%s has a password", name)
		}
	}
}

// hold opens n connections, which last until the test ends.
func (p policed) hold(n int, login string) error {
	client, err := sql.Open("mysql", login+"@unix("+p.server.Socket()+")/")
	p.ok(err)
	p.Cleanup(func() { client.Close() })
	for range n {
		conn, err := client.Conn(p.Context())
		if err != nil {
			return err
		}
		p.Cleanup(func() { conn.Close() })
	}
	return nil
}

func (p policed) noneLacksALimit() {
	p.Helper()
	rows, err := p.server.Rows(p.Context(), "SELECT User FROM mysql.user WHERE User LIKE 'zero%' AND max_user_connections = 0")
	if err != nil || len(rows) > 0 {
		p.Errorf("accounts under the global limit: %v, %v", rows, err)
	}
}

func (p policed) createOwn() {
	statements, err := mysql.InitStatements(mysql.InitParams{Flavor: mysql.Flavor(p.server.Flavor()), Strict: true, ManageEvents: true,
		AgentUser: "zero_agent", AgentPassword: "Hidden-a", ReplicationUser: "zero_repl", ReplicationPassword: "Hidden-r",
		ProbeUser: "zero_probe", ProbePassword: "Hidden-p", BackupUser: "zero_backup", BackupPassword: "Hidden-b"})
	p.ok(err)
	script := strings.Join(statements, ";")
	for _, mode := range []string{"ANSI_QUOTES", ""} {
		p.ok(p.server.Exec(p.Context(), "SET sql_mode='"+mode+"';"+script))
	}
	p.noneLacksALimit()
	if p.server.Flavor() == testkit.FlavorMariaDB { // only the second try sees that the hash is too long
		if p.server.Exec(p.Context(), strings.ReplaceAll(script, "BY PASSWORD '*", "BY PASSWORD '*00")) == nil {
			p.Error("the script hides an error")
		}
	}
}

// upgradeLimits begins with the accounts of an earlier release, which have used the global limit up.
func (p policed) upgradeLimits() {
	ctx, flavor := p.Context(), mysql.Flavor(p.server.Flavor())
	p.ok(p.server.Exec(ctx, mysql.Unlogged(flavor, "ALTER USER zero_probe, zero_agent@localhost WITH MAX_USER_CONNECTIONS 0"),
		mysql.Unlogged(flavor, "ALTER USER zero_repl WITH MAX_USER_CONNECTIONS 1")))
	p.ok(p.hold(globalLimit, "zero_agent:Hidden-a"))
	if err := p.hold(globalLimit+1, "zero_probe:Hidden-p"); mysql.RefusalOf(err) != mysql.RefusedLimit {
		p.Fatalf("the global limit does not apply: %v", err)
	}
	changes := 0
	for range 2 {
		p.ok(p.dba.SetOwnLimits(ctx, p.db, []string{"zero_agent", "zero_repl", "zero_probe"}, func(_ context.Context, change func() error) error {
			changes++
			return change()
		}))
	}
	p.ok(p.hold(2, "zero_probe:Hidden-p"))
	p.noneLacksALimit()
	if err := p.hold(2, "zero_repl:Hidden-r"); err == nil || changes != 1 {
		p.Errorf("want one change, which leaves an operator's limit: %d, %v", changes, err)
	}
}

func (p policed) rotate() {
	for _, step := range []api.PasswordStep{api.PasswordsAccept, api.PasswordsDiscard} {
		p.ok(p.dba.SetPasswords(p.Context(), p.db, api.PasswordOrder{Step: step, Agent: "Hidden-a2", Replication: "Hidden-r2", Probe: "Hidden-p2"}))
		p.ok(p.hold(1, "zero_probe:Hidden-p2"))
		if err := p.hold(1, "zero_probe:Hidden-p"); (err == nil) != (step == api.PasswordsAccept) {
			p.Errorf("the former password after the step %v: %v", step, err)
		}
	}
}

func (p policed) addUsers() (password string) {
	apply := func(action, user, password string) error {
		_, err := p.dba.Apply(p.Context(), p.db, dbaPermit{}, api.AccountRequest{Action: action, User: user, Host: "%", Password: password})
		return err
	}
	p.ok(p.server.Exec(p.Context(), "SET GLOBAL read_only=0"))
	if err := apply(api.AccountCreate, "app", "Hidden"); err == nil || !strings.Contains(err.Error(), "policy") {
		p.Errorf("a weak password: %v", err)
	}
	password = accounts.NewPassword()
	p.ok(apply(api.AccountCreate, "app", password))
	p.ok(apply(api.AccountCreate, "app", "Hidden")) // leaves the account as it is
	p.ok(p.hold(1, "app:"+password))
	p.ok(apply(api.AccountCreate, site.UserPrefix+"0123abcd", password))
	p.noneLacksALimit()
	p.ok(apply(api.AccountReplay, "app", ""))
	return password
}
