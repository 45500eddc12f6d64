package upstream

import (
	"maps"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/transport/gtid"
)

func TestRefusedSettings(t *testing.T) {
	mariaDB := row{"version": "10.11.9-MariaDB", "aria_block_size": "8192", "gtid_strict_mode": "ON", "log_bin": "ON", "server_id": "1"}
	mySQL := row{"version": "8.4.2", "gtid_mode": "ON", "log_bin": "ON", "server_id": "1", "server_uuid": "a"}
	for _, c := range []struct {
		ours, differs row
		want          string
	}{
		{mariaDB, row{"version": "10.11.19-MariaDB-log"}, ""},
		{mariaDB, row{"version": "11.4.2-MariaDB"}, "newer"},
		{mariaDB, row{"aria_block_size": ""}, "GTIDs differ"},
		{mariaDB, row{"log_bin": "OFF"}, "no binary log"},
		{mariaDB, row{"server_id": "2"}, "server_id 2"},
		{mariaDB, row{"lower_case_table_names": "1"}, "lower_case_table_names=1"},
		{mariaDB, row{"wsrep_on": "ON", "wsrep_gtid_mode": "OFF", "log_slave_updates": "ON"}, "Galera"},
		{mariaDB, row{"wsrep_on": "ON", "wsrep_gtid_mode": "ON", "log_slave_updates": "ON"}, ""},
		{mySQL, row{"version": "8.0.36.hosted"}, ""},
		{mySQL, row{"gtid_mode": "ON_PERMISSIVE"}, "gtid_mode"},
		{mySQL, row{"server_uuid": "a"}, "repair uuid"},
	} {
		i := inspection{ours: c.ours, theirs: maps.Clone(c.ours), source: &Conn{}, scene: Scene{Members: []string{"1", "2"}}}
		maps.Copy(i.theirs, row{"server_id": "9", "server_uuid": "b"})
		maps.Copy(i.theirs, c.differs)
		i.judgeSettings()
		if got := strings.Join(i.Refusals, "; "); !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%v: %q, want %q", c.differs, got, c.want)
		}
	}
}

func TestBeyondOnMariaDB(t *testing.T) {
	for _, c := range [][3]string{
		{"0-1-3", "0-2-500", "0-1-3"},
		{"0-1-3,0-2-9", "0-2-9,0-3-20", ""}, // a copy has forgotten writer 1
		{"0-1-12,0-2-9", "0-2-9,0-3-20", "0-1-12"},
		{"0-1-12,0-2-15,1-1-4", "0-1-10,1-1-4", "0-1-12,0-2-15"},
		{"0-1-3", "", "0-1-3"},
		{"", "0-1-3", ""},
	} {
		ours, _ := gtid.ParseState(c[0])
		theirs, _ := gtid.ParseState(c[1])
		if got := beyond(ours, theirs).String(); got != c[2] {
			t.Errorf("%s beyond %s is %q, want %q", c[0], c[1], got, c[2])
		}
	}
}

func TestOnlyCopiedAccountsRefuseSwitchovers(t *testing.T) {
	got := notAdmins([]string{"'admin'@'%'", "'boss'@'%'", "'rdsadmin'@'localhost'", "'root'@'localhost'"}, []string{"boss"})
	if len(got) != 1 || got[0] != "'admin'@'%'" {
		t.Errorf("the plan names %q", got)
	}
}
