package mysql

import (
	"database/sql"
	"slices"
	"strings"
	"testing"
	"time"

	driver "github.com/go-sql-driver/mysql"

	"github.com/zerokeeper/zero/proxy/mysql/internal/route"
)

func TestMySQLARevokeIsSeen(t *testing.T) { TestARevokeIsSeen(t) }

// TestARevokeIsSeen: a replica's counters show a replicated REVOKE, and it holds for new pooled sessions that read there.
func TestARevokeIsSeen(t *testing.T) {
	t.Parallel()
	a, b := splitServers(t)
	a.exec(t, "CREATE USER plain@'%' IDENTIFIED BY 'app-password'; GRANT SELECT, INSERT ON shop.* TO plain@'%'")
	p := splitProxy(t, a, b).pooled(PoolLimits{Max: 4})
	p.dir.addUser(User{Name: plainUser, Password: testPassword, HostGroup: "main", ReadSplit: true})
	session := func() *sql.Conn { return p.conn(t, func(cfg *driver.Config) { cfg.User = plainUser }) }
	counters := func() string {
		text, err := Dialer{Timeout: time.Minute}.AccountChanges(t.Context(), b.addr, plainUser, testPassword)
		if err != nil {
			t.Fatal(err)
		}
		return text
	}
	old := session()
	onReplica(t, old)
	if unread := p.UnreadFilters("main"); slices.Contains(unread, b.addr) != (a.proc.Pick("readable", "") == "") {
		t.Errorf("an account without grants cannot read the filters of %q", unread)
	}
	before := counters()
	if again := counters(); again != before {
		t.Errorf("the counters went from %s to %s without a change", before, again)
	}
	a.exec(t, "REVOKE SELECT ON shop.* FROM plain@'%'")
	patiently(t, "the counters change", func() bool { return counters() != before })
	patiently(t, "the replica has the REVOKE", func() bool { return b.scalar(t, "SELECT Select_priv FROM mysql.db WHERE User='plain'") == "N" })
	revoked := time.Now()
	patiently(t, "the shared connection is too old for a new session", func() bool { return time.Since(revoked) > route.SharedLogin })
	if got := rowsOf(t.Context(), session(), "SELECT name FROM here"); !strings.Contains(got, "denied") {
		t.Errorf("an account without the privilege reads %s", got)
	}
}
