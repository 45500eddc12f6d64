package mysql

import (
	"net"
	"os/exec"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/transport/markers"
)

func TestMySQLMarkersBreakNoDump(t *testing.T) { TestMarkersBreakNoDump(t) }

func TestMarkersBreakNoDump(t *testing.T) {
	t.Parallel()
	r := newReplayRig(t, "CREATE TABLE dumped (a INT); GRANT ALL ON shop.* TO teller")
	dump := func(address, user, password string, options ...string) string {
		t.Helper()
		host, port, _ := net.SplitHostPort(address)
		// MySQL's own mysqldump dumps no database at all for an account that does not see the database mysql.
		args := []string{"--no-defaults", "--all-databases", "--no-tablespaces", "--no-data", "--protocol=tcp", "-h" + host, "-P" + port, "-u" + user, "-p" + password}
		args = append(args, "--skip-ssl-verify-server-cert") // this proxy has no certificate, and clients demand one from 11.4 on
		out, err := exec.CommandContext(t.Context(), "mariadb-dump", append(args, options...)...).CombinedOutput()
		if err != nil || !strings.Contains(string(out), "CREATE TABLE `dumped`") {
			t.Fatalf("%s %v: %v\n%s", user, options, err, out)
		}
		return string(out)
	}
	dump(r.server.addr, "teller", "teller")

	r.server.exec(t, "REVOKE LOCK TABLES ON "+markers.Database+".* FROM teller") // as earlier releases have granted
	p := newProxy(t, "", func(c *Config) { c.Directory, c.ServerVersion = r.dir, r.server.scalar(t, "SELECT VERSION()") })
	for _, locking := range []string{"--lock-tables", "--single-transaction"} {
		if strings.Contains(dump(p.addr, testUser, testPassword, locking, "--routines", "--events"), markers.Database) {
			t.Error("the dump has the markers, which its account cannot load")
		}
	}
	r.server.exec(t, "GRANT SELECT ON *.* TO teller")
	if got := seenResult(r.client(t, "DO 1").must(showDatabases)); !strings.Contains(got, markers.Database) {
		t.Errorf("an account for dumps of the whole server sees %s", got)
	}
}
