package mysql

import (
	"net"
	"os/exec"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/markers"
)

func TestMySQLMarkersBreakNoDump(t *testing.T) { TestMarkersBreakNoDump(t) }

func TestMarkersBreakNoDump(t *testing.T) {
	t.Parallel()
	r := newReplayRig(t, "CREATE TABLE dumped (a INT); GRANT ALL ON shop.* TO teller")
	dump := func(address, user, password string, options ...string) string {
		t.Helper()
		host, port, _ := net.SplitHostPort(address)
		program, args := "mariadb-dump", []string{"--no-defaults", "--all-databases", "--protocol=tcp", "-h" + host, "-P" + port, "-u" + user, "-p" + password}
		if onMySQL(t) {
			program, args = testkit.MySQLProgram("mysqldump"), append(args, "--no-tablespaces", "--set-gtid-purged=OFF", "--get-server-public-key")
		}
		out, err := exec.CommandContext(t.Context(), program, append(args, options...)...).CombinedOutput()
		if err != nil || !strings.Contains(string(out), "CREATE TABLE `dumped`") {
			t.Fatalf("%s %v: %v\n%s", user, options, err, out)
		}
		return string(out)
	}
	dump(r.server.addr, "teller", "teller")

	r.server.exec(t, "REVOKE LOCK TABLES ON "+markers.Database+".* FROM teller") // as earlier releases have granted
	for _, locking := range []string{"--lock-tables", "--single-transaction"} {
		if strings.Contains(dump(r.addr, testUser, testPassword, locking, "--routines", "--events"), markers.Database) {
			t.Error("the dump has the markers, which its account cannot load")
		}
	}
	r.server.exec(t, "GRANT SELECT ON *.* TO teller")
	if got := seenResult(r.client(t, "DO 1").must(showDatabases)); !strings.Contains(got, markers.Database) {
		t.Errorf("an account for dumps of the whole server sees %s", got)
	}
}
