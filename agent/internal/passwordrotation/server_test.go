package passwordrotation

import (
	"database/sql"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

func TestOnAServer(t *testing.T) { onAServer(t, testkit.MariaDB(), mysql.MariaDB, "read_only") }

func TestMySQLOnAServer(t *testing.T) {
	testkit.NeedMySQL(t)
	onAServer(t, testkit.MySQL(), mysql.MySQL, "super_read_only")
}

func fixed(password string) func() (string, error) {
	return func() (string, error) { return password, nil }
}

// onAServer changes the passwords of a read-only clone, whose administrator the agent does not know at first.
func onAServer(t *testing.T, programs testkit.Programs, flavor mysql.Flavor, fence string) {
	simnet.RealTime(t, "a database server")
	ctx, dir := t.Context(), t.TempDir()
	args := []string{"--log-bin=binlog", "--loose-gtid-mode=ON", "--loose-enforce-gtid-consistency"}
	server := testkit.StartServer(t, testkit.ServerConfig{Programs: programs, Args: args})
	ok := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	root, err := sql.Open("mysql", "root@unix("+server.Socket()+")/?multiStatements=true")
	ok(err)
	defer root.Close()
	script, err := mysql.InitStatements(mysql.InitParams{
		Flavor: flavor, Strict: true, ManageEvents: true,
		AgentUser: "zero_agent", AgentPassword: "agent1", ReplicationUser: "zero_repl", ReplicationPassword: "repl1", ProbeUser: "zero_probe", ProbePassword: "probe1",
	})
	ok(err)
	for _, statement := range append(script, "SET GLOBAL read_only = 0", "CREATE USER dba@localhost IDENTIFIED BY 'donor'", "GRANT ALL ON *.* TO dba@localhost", "SET GLOBAL "+fence+" = 1") {
		_, err = root.ExecContext(ctx, statement)
		ok(err)
	}
	before, err := server.Position(ctx)
	ok(err)
	agentWith := func(n string) *mysql.Server {
		db, err := mysql.New(mysql.Config{
			Address: server.Addr(), Socket: server.Socket(), StrictAccounts: true, ManageEvents: true,
			User: "zero_agent", Password: fixed("agent" + n), ReplicationUser: "zero_repl", ReplicationPassword: fixed("repl" + n),
		})
		ok(err)
		t.Cleanup(func() { _ = db.Close() })
		return db
	}
	db := agentWith("1")

	dba := mysql.DBA{User: "dba", Password: fixed(""), Inherited: func() (api.AdminLogin, error) { return mysql.InheritedAdmin(dir) }}
	offered := []api.AdminLogin{{User: "dba", Password: "former"}, {User: "dba", Password: "donor"}}
	if _, err := FindAdmin(ctx, dir, db, dba, offered[:1]); err == nil || dba.Try(ctx, db) == nil {
		t.Fatal("a wrong password passes")
	}
	_, err = FindAdmin(ctx, dir, db, dba, offered)
	ok(err)

	keepsPackageLogin(t, server, db)

	logins := func(n string) map[string]error {
		errs := map[string]error{}
		for _, name := range []string{"agent", "repl", "probe"} {
			errs[name] = mysql.DBA{User: "zero_" + name, Password: fixed(name + n)}.Try(ctx, db)
		}
		accounts := mysql.AccountsOf(agentWith(n))
		if user, password := accounts.CloneLogin(); flavor == mysql.MySQL {
			errs["clone"] = mysql.DBA{User: user, Password: password}.Try(ctx, db)
		}
		_, end, err := accounts.DialVerify(ctx, server.Addr())
		if err == nil {
			end()
		}
		errs["verify"] = err
		return errs
	}
	for _, c := range []struct {
		step        api.PasswordStep
		next, valid string
	}{
		{api.PasswordsCheck, "2", "1"},
		{api.PasswordsAccept, "2", "12"},
		{api.PasswordsAccept, "2", "12"},
		{api.PasswordsDiscard, "2", "2"},
		{api.PasswordsDiscard, "1", "1"},
		{api.PasswordsAccept, "2", "12"},
		{api.PasswordsAccept, "3", "13"}, // restored keepers begin anew
		{api.PasswordsDiscard, "1", "1"},
	} {
		ok(dba.SetPasswords(ctx, db, api.PasswordOrder{Step: c.step, Agent: "agent" + c.next, Replication: "repl" + c.next, Probe: "probe" + c.next}))
		for _, n := range []string{"1", "2", "3"} {
			for name, err := range logins(n) {
				unknown := name == "probe" && c.next == "3" && n != "3" // which of two the proxies use
				if !unknown && (err == nil) != strings.Contains(c.valid, n) {
					t.Errorf("%+v: password %s of %s: %v", c, n, name, err)
				}
			}
		}
	}
	after, err := server.Position(ctx)
	ok(err)
	var fenced bool
	ok(root.QueryRowContext(ctx, "SELECT CONCAT(@@global."+fence+") IN ('1', 'ON')").Scan(&fenced))
	if after != before || !fenced {
		t.Errorf("the position went from %v to %v; %s: %v", before, after, fence, fenced)
	}
	if flavor == mysql.MariaDB { // the account keeps a trace of its second password
		ok(server.Exec(ctx, "UPDATE mysql.global_priv SET Priv = JSON_SET(Priv, '$.authentication_string', PASSWORD('dump')) WHERE User = 'zero_agent'"))
		if replaced, err := mysql.AccountsOf(db).Replaced(ctx); !replaced {
			t.Errorf("replaced grant tables go unnoticed after a rotation: %v", err)
		}
	}
}
