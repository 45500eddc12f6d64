package optionfiles

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/agent/mysql"
)

func TestJudge(t *testing.T) {
	const safe = "--read-only --loose_skip_slave_start=1 "
	for _, c := range []struct {
		flavor        mysql.Flavor
		options, want string
	}{
		{mysql.MariaDB, safe, ""},
		{mysql.MariaDB, safe + "--innodb-read-only=0 --init_connect=SET read_only=0", ""},
		{mysql.MariaDB, safe + "--read_only=OFF", "set read_only=ON"},
		{mysql.MariaDB, safe + "--skip-read-only", "set read_only=ON"},
		{mysql.MariaDB, "--read_only=ON", "set skip_slave_start"},
		{mysql.MariaDB, safe + "--rpl-semi-sync-slave-enabled", "acknowledge"},
		{mysql.MySQL, safe, "set super_read_only=ON"},
		{mysql.MySQL, "--super_read_only=TRUE --skip-replica-start", ""},
	} {
		got := judge(strings.Fields(c.options), mysql.Version{Flavor: c.flavor})
		if len(got) != min(len(c.want), 1) || !strings.Contains(strings.Join(got, ""), c.want) {
			t.Errorf("%s with %s: %q, want %q", c.flavor, c.options, got, c.want)
		}
	}
}

func TestOnlyMariaDB12KnowsNoLock(t *testing.T) {
	for major, want := range map[int]int{11: 1, 12: 0} {
		if got := judge([]string{"--read-only=NO_LOCK", "--skip-slave-start"}, mysql.Version{Flavor: mysql.MariaDB, Major: major}); len(got) != want {
			t.Errorf("MariaDB %d: %q", major, got)
		}
	}
}

func TestUnreachable(t *testing.T) {
	for options, want := range map[string]int{
		"": 0, "--bind-address=127.0.0.1 --bind_address=0.0.0.0": 0, "--bind-address=127.0.0.1,10.0.0.21": 0, "--skip-networking=0": 0,
		"--bind_address=0.0.0.0 --bind-address=127.0.0.1": 1, "--skip-networking": 1,
	} {
		if got := unreachable(strings.Fields(options), "10.0.0.21:3306"); len(got) != want {
			t.Errorf("%s: %q", options, got)
		}
	}
	if got := unreachable([]string{"--bind-address=127.0.0.1"}, "127.0.0.1:3306"); got != nil {
		t.Errorf("a group on loopback: %q", got)
	}
}

func TestRefusesFiles(t *testing.T) {
	for script, want := range map[string]bool{`test "$1" = --no-defaults`: true, "exit 1": false, "exit 0": false} {
		program := filepath.Join(t.TempDir(), "mariadbd")
		if err := os.WriteFile(program, []byte("#!/bin/sh\n"+script), 0o700); err != nil {
			t.Fatal(err)
		}
		if _, err := printDefaults(t.Context(), program, nil); refusesFiles(t.Context(), program, err) != want {
			t.Errorf("a program that runs %q: %v, want %v", script, err, want)
		}
	}
}
