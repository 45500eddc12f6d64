package passwordrotation

import (
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

// keepsPackageLogin runs on a fenced server. The caller checks the fence and the binary log.
func keepsPackageLogin(t *testing.T, server *testkit.Server, db *mysql.Server) {
	const account = "'debian-sys-maint'@localhost"
	ctx, replacing := t.Context(), false
	p := &PackageLogin{
		Database: db, DBA: mysql.DBA{User: "root", Password: fixed("")}, Password: fixed("own"), Log: hclog.NewNullLogger(),
		Scene: func() (bool, bool) { return false, replacing },
	}
	for _, c := range []struct {
		name, statement string
		clone, works    bool
		reloads         string
	}{
		{"a restore", "CREATE USER " + account + " IDENTIFIED BY 'lost'", false, true, "N"},
		{"a clone", "ALTER USER " + account + " IDENTIFIED BY 'donor'", true, true, "N"},
		{"a donor without the account", "DROP USER " + account, true, true, "Y"},
		{"locked by a DBA", "ALTER USER " + account + " IDENTIFIED BY 'other' ACCOUNT LOCK", false, false, "Y"},
		{"unlocked", "ALTER USER " + account + " ACCOUNT UNLOCK", false, true, "Y"},
		{"dropped by a DBA", "DROP USER " + account, false, false, ""},
		{"a clone after that", "DO 0", true, false, ""},
	} {
		replacing = c.clone
		if p.present() == c.clone {
			t.Errorf("%s: the server must be left alone exactly during a clone", c.name)
		}
		if err := server.Exec(ctx, mysql.Unlogged(mysql.Flavor(server.Flavor()), c.statement)); err != nil {
			t.Fatal(err)
		}
		mended := p.look(ctx)
		login := mysql.DBA{User: packageUser, Password: fixed("own")}.Try(ctx, db)
		reloads, err := server.Value(ctx, "SELECT IFNULL(MAX(Reload_priv), '') FROM mysql.user WHERE User = 'debian-sys-maint'")
		if err != nil || (mended == nil) != c.works || (login == nil) != c.works || reloads != c.reloads {
			t.Errorf("%s: %v; the login: %v; RELOAD: %q, %v", c.name, mended, login, reloads, err)
		}
	}
}
