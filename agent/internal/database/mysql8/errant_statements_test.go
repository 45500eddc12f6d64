package mysql8

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/zerokeeper/zero/agent/internal/database/core"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

// At each upgrade, Debian's package starts the server with an init file that sets the login of its maintenance account.
func TestMySQLPackageUpgradeNeedsNoRebuild(t *testing.T) {
	a, b, c := servers(t)
	ctx := t.Context()
	const account = "'debian-sys-maint'@localhost"
	const bySocket = "ALTER USER " + account + " IDENTIFIED WITH auth_socket AS 'root'"
	a.exec("CREATE USER " + account + ", clerk@localhost, 'debian-sys-maint'@'%'")
	a.reaches(b, c)
	script := filepath.Join(t.TempDir(), "upgrade.sql")
	b.do(os.WriteFile(script, []byte("USE mysql;\nINSTALL PLUGIN auth_socket SONAME 'auth_socket.so';\n"+bySocket+";\nALTER USER "+account+
		" IDENTIFIED WITH caching_sha2_password BY 'secret';\n"), 0o644))
	b.proc.Kill()
	b.do(b.proc.Start(ctx, "--init-file="+script))
	testkit.Eventually(t, "the agent has new connections", func() bool { _, err := b.State(ctx); return err == nil })

	_, named, err := b.errantFlushes(ctx, b.stateOf(a))
	if err != nil || !slices.Equal(named, []string{alterPackageAccount, alterPackageAccount}) {
		t.Fatalf("the log gets %q: %v", named, err)
	}
	b.do(b.takeBack(a))
	b.follow(a.source())
	a.insert(1)
	a.reaches(b, c)
	refused(t, b.takeBack(a), core.ErrNoErrants)

	for _, write := range []string{
		bySocket + ", clerk@localhost IDENTIFIED WITH auth_socket AS 'root'",
		bySocket + " ACCOUNT LOCK",
		"ALTER USER clerk@localhost IDENTIFIED WITH auth_socket AS 'root'",
		"ALTER USER 'debian-sys-maint'@'%' IDENTIFIED BY 'secret'",
		"GRANT SELECT ON app.* TO " + account,
		"INSERT INTO app.t VALUES (2, 'errant')",
	} {
		before := b.state().Sets().Executed.String()
		b.do(b.proc.Force(ctx, "USE mysql", bySocket, write, bySocket))
		_, _, err := b.errantFlushes(ctx, before)
		refused(t, err, core.ErrErrantData)
	}
	b.do(b.proc.Force(ctx, "UNINSTALL PLUGIN auth_socket"))
	a.exec("DROP USER " + account + ", clerk@localhost, 'debian-sys-maint'@'%'")
	a.reaches(b, c)
}
