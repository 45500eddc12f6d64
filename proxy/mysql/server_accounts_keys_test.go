package mysql

import (
	"crypto/rand"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/accounts"
)

func TestCheckKey(t *testing.T)      { checkKey(t) }
func TestMySQLCheckKey(t *testing.T) { checkKey(t) }

// checkKey expects a server to confirm a password only to a proxy that has the key for that user.
func checkKey(t *testing.T) {
	t.Parallel()
	server := testkit.StartServer(t, testkit.ServerConfig{Programs: poolOf(t).Config.Programs, Args: []string{"--skip-name-resolve", "--skip-log-bin"}})
	a, key := &mariadb{addr: server.Addr(), proc: server, root: server.DB()}, accounts.CheckKey(rand.Text())
	owned := ownedBy(t, a)
	a.exec(t, "CREATE DATABASE shop; CREATE USER web IDENTIFIED BY 'one', payroll IDENTIFIED BY 'two'; GRANT ALL ON shop.* TO web, payroll")
	before := map[string]string{"zero_login_accounts": "current", "zero_login_native": "", "zero_login_sha2": ""}
	a.exec(t, strings.Join(key.Upkeep(!onMySQL(t), "CURRENT_USER", "zero_probe", before), ";"))
	if left := a.scalar(t, "SELECT GROUP_CONCAT(ROUTINE_NAME) FROM information_schema.ROUTINES WHERE ROUTINE_NAME LIKE 'zero_login%'"); left != "zero_login_accounts" {
		t.Fatalf("these procedures ask for no key: %s", left)
	}
	for what, c := range map[string]struct {
		key          accounts.CheckKey
		web, payroll bool
	}{"whole": {key, true, true}, "of a local proxy": {key.For([]string{"web"}), true, false}} {
		p := newProxy(t, a.addr, owned)
		g, _ := p.dir.LookupGroup("main")
		g.CheckKey = c.key
		p.dir.setGroup(g)
		web, payroll := tryLogin(t, p.addr, "web", "one"), tryLogin(t, p.addr, "payroll", "two")
		if (web == nil) != c.web || (payroll == nil) != c.payroll || !accessDenied(tryLogin(t, p.addr, "web", "two")) {
			t.Errorf("with the key %s, web gets %v, and payroll %v", what, web, payroll)
		}
	}
}
