package dbserver

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
)

func (s loadSite) survey(t *testing.T) {
	must(t, s.root.Exec(t.Context(), "CREATE TABLE shop.legacy (id INT PRIMARY KEY) ENGINE=MyISAM", "SET GLOBAL sync_binlog = 0, GLOBAL init_connect = 'DO 1'",
		s.Pick("SET GLOBAL slave_exec_mode = IDEMPOTENT", "SET GLOBAL replica_exec_mode = IDEMPOTENT, PERSIST read_only = 0, PERSIST innodb_flush_log_at_trx_commit = 2")))
	f, err := s.root.Inspect(t.Context())
	must(t, err)
	var found Survey
	found.Examine(t.Context(), s.root, f, Prospect{Proxies: []netip.Addr{netip.MustParseAddr("192.0.2.1")}})
	obstacles, advice := fmt.Sprint(found.Obstacles), fmt.Sprint(found.Advice)
	t.Log(obstacles, advice)
	for _, c := range [][2]string{
		{obstacles, "exec_mode=STRICT"}, {obstacles, "binlog_ignore_db"}, {obstacles, s.Pick("", "RESET PERSIST innodb_flush")},
		{s.Pick(advice, obstacles), "shop.legacy"}, {advice, "no primary key in shop.plain,"}, {advice, "192.0.2.9"}, {advice, "not inherit init_connect"},
	} {
		if !strings.Contains(c[0], c[1]) {
			t.Errorf("%q is not in its list", c[1])
		}
	}
	for _, needless := range []string{"sync_binlog", "persisted read_only", "shop.t", "incomplete"} {
		if strings.Contains(obstacles+advice, needless) {
			t.Errorf("it names %s", needless)
		}
	}
	if now, err := s.root.Inspect(t.Context()); err != nil || now.Executed != f.Executed {
		t.Errorf("the survey has written %s (%v)", now.Executed, err)
	}
}

func TestAReplicaMayAwaitItsRestartedSource(t *testing.T) {
	for id, want := range map[string]bool{"1": true, "0": false} {
		if sourceOf(row{"Slave_IO_Running": "Connecting", "Slave_SQL_Running": "Yes", "Master_Server_Id": id}).Running != want {
			t.Errorf("with the source's id %s, want %t", id, want)
		}
	}
}

func TestOptionsOfAClient(t *testing.T) {
	got := optionsOf("[client]\nuser=dba # who\npassword = \"a#\\\"=\\\\\"\n[mysqld]\nuser=mysql\n", "[client]")
	if got["user"] != "dba" || got["password"] != `a#"=\` {
		t.Error(got)
	}
}
