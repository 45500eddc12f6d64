package mysql_test

import (
	"context"
	"database/sql"
	"errors"
	"strings"
	"sync"
	"testing"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/markers"
)

type dbaPermit struct {
	err       error
	meanwhile func() // runs before each statement that writes; may be nil
}

func (p dbaPermit) Await(context.Context) error { return p.err }

func (p dbaPermit) Holds() error {
	if p.meanwhile != nil {
		p.meanwhile()
	}
	return p.err
}

func TestDBA(t *testing.T) { managesAccounts(t, testkit.MariaDB()) }

func TestMySQLDBA(t *testing.T) {
	testkit.NeedMySQL(t)
	managesAccounts(t, testkit.MySQL())
}

func managesAccounts(t *testing.T, programs testkit.Programs) {
	ctx, server := t.Context(), testkit.StartServer(t, testkit.ServerConfig{Programs: programs, Args: []string{"--log-bin=binlog"}})
	ok := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	fails := func(err error, text string) {
		t.Helper()
		if err == nil || !strings.Contains(err.Error(), text) {
			t.Errorf("%v, want %q", err, text)
		}
	}
	dba := mysql.DBA{User: "root", Password: func() (string, error) { return "", nil }}
	db, err := mysql.New(mysql.Config{Address: server.Addr(), Socket: server.Socket(), User: "agent", Password: dba.Password})
	ok(err)
	defer db.Close()
	var permit dbaPermit
	apply := func(action, user, database, password string) error {
		_, err := dba.Apply(ctx, db, permit, api.AccountRequest{Action: action, User: user, Host: "%", Database: database, Password: password})
		return err
	}
	as := func(user, password, statement string) error {
		client, err := sql.Open("mysql", user+":"+password+"@tcp("+server.Addr()+")/")
		ok(err)
		defer client.Close()
		_, err = client.ExecContext(ctx, statement)
		return err
	}
	const first, second = `Hidden-1 it's \`, `Hidden-2 \' ü`

	ok(server.Exec(ctx, "SET GLOBAL read_only = 0", "CREATE USER boss", "GRANT CREATE USER ON *.* TO boss", "SET GLOBAL read_only = 1"))
	before, err := server.Position(ctx)
	ok(err)
	fails(apply(api.AccountCreate, "app", "my_shop", first), "read-only")
	ok(server.Exec(ctx, "SET GLOBAL read_only = 0"))
	permit.err = errors.New("no lease")
	fails(apply(api.AccountCreate, "app", "my_shop", first), "no lease")
	permit.err = nil
	fails(apply(api.AccountCreate, "app", "MySQL", first), "belongs to the server")
	fails(apply(api.AccountCreate, "o'brien", "shop", first), "quote")
	fails(apply(api.AccountDrop, "agent", "", ""), "belongs to the server")
	fails(apply(api.AccountPassword, "boss", "", first), "administrator")
	fails(apply(api.AccountPassword, "app", "", first), "no account")
	if after, err := server.Position(ctx); after != before {
		t.Errorf("refused requests have written from %s to %s (%v)", before, after, err)
	}

	ok(apply(api.AccountCreate, "app", "my_shop", first))
	ok(apply(api.AccountCreate, "app", "my_shop", second))
	ok(as("app", first, "CREATE TABLE my_shop.t (id INT PRIMARY KEY)"))
	fails(as("app", first, "CREATE DATABASE myxshop"), "denied")
	ok(apply(api.AccountPassword, "app", "", second))
	ok(as("app", second, "DO 1"))
	mark := "INSERT INTO " + markers.Table("app") + " VALUES (1, 1, 1, 1, 1)"
	ok(apply(api.AccountReplay, "app", "", ""))
	ok(as("app", second, mark))
	ok(apply(api.AccountReplay, "app", "", ""))
	fails(as("app", second, mark), "Duplicate") // a sound table keeps its rows
	ok(server.Exec(ctx, "ALTER TABLE "+markers.Table("app")+" ENGINE = MyISAM"))
	ok(apply(api.AccountReplay, "app", "", ""))
	ok(as("app", second, mark))
	ok(apply(api.AccountDrop, "app", "", ""))
	fails(server.Exec(ctx, mark), "doesn't exist")
	ok(apply(api.AccountDrop, "app", "", ""))
	fails(apply(api.AccountGrant, "app", "", ""), "no account")

	// Someone creates the account by SQL after the agent has found it missing.
	permit.meanwhile = sync.OnceFunc(func() { ok(server.Exec(ctx, "CREATE USER raced IDENTIFIED BY 'theirs'")) })
	ok(apply(api.AccountCreate, "raced", "", first))
	ok(as("raced", "theirs", "DO 1"))

	if programs.Flavor == testkit.FlavorMySQL { // the server checks the password before it looks for the account
		ok(server.Exec(ctx, "INSTALL COMPONENT 'file://component_validate_password'"))
		fails(apply(api.AccountCreate, "weak", "", "short"), "policy")
		permit.meanwhile = sync.OnceFunc(func() { ok(server.Exec(ctx, "CREATE USER weak IDENTIFIED BY 'Theirs-123'")) })
		ok(apply(api.AccountCreate, "weak", "", "short"))
		ok(as("weak", "Theirs-123", "DO 1"))
	}

	if server.Flavor() == testkit.FlavorMariaDB { // which then takes no hash
		ok(server.Exec(ctx, "INSTALL SONAME 'simple_password_check'"))
		ok(apply(api.AccountCreate, "checked", "", first))
		ok(as("checked", first, "DO 1"))
		ok(apply(api.AccountReplay, "checked", "", ""))
	}

	end, err := server.BinlogEnd(ctx)
	ok(err)
	events, err := server.Rows(ctx, "SHOW BINLOG EVENTS IN '"+end["File"]+"'")
	ok(err)
	logged := ""
	for _, e := range events {
		logged += e["Info"] + "\n"
	}
	if strings.Contains(logged, "Hidden") || strings.Contains(logged, "AS 'Zr0_") || !strings.Contains(logged, mysql.ChecksDatabase) {
		t.Errorf("the binary log has a password, or lacks a grant:\n%s", logged)
	}
}
