package sites

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/transport/api"
)

// A user's keys and a setting reach the standby with the first copy, by themselves, and with a planned move.
func TestUsersKeys(t *testing.T) {
	fleet.Variant(t, "TestPlannedMove")
	s := newScene(t, "", fleet.Core)
	s.start(2, s.a, s.b)
	createApplication(t, s.a.Servers[0])
	s.a.ctl("user", "add", appUser, "--existing", "--replay")
	s.b.follow(s.a)
	says(t, s.b.ctl("config", "show"), "replay: true")
	s.b.onlyReads()
	succeeds(t, s.b.Healthy(t.Context()))

	s.a.ctl("user", "replay", appUser, "--off")
	for _, server := range s.a.Servers {
		succeeds(t, server.Exec(t.Context(), "SET GLOBAL sql_mode = 'STRICT_ALL_TABLES'"))
	}
	before := s.pids()
	s.b.awaitSetting("sql_mode", "STRICT_ALL_TABLES")
	patience.Await(t, "the standby drops the key", func(ctx context.Context) error {
		if res, err := s.b.fleet.Zeroctl(ctx, "config", "show"); err != nil || strings.Contains(res.Stdout, "replay: true") {
			return fmt.Errorf("%s (%v)", res.Stdout, err)
		}
		return nil
	})
	s.b.ctl("group", "set", stage.Group, "sql_mode=ANSI_QUOTES")
	s.b.refuses("sql_mode", command("promote")...)
	s.b.ctl("group", "set", stage.Group, "sql_mode=default")
	s.b.awaitSetting("sql_mode", "STRICT_ALL_TABLES")
	succeeds(t, s.b.Healthy(t.Context()))
	if !slices.Equal(before, s.pids()) {
		t.Error("a server has restarted")
	}

	s.a.ctl("user", "replay", appUser)
	s.b.ctl(command("promote")...)
	says(t, s.b.ctl("config", "show"), "replay: true")
	write(t, 20, s.b.db).agreeWith(s.a, s.b)
}

// The former main site gives up a configured password that has changed since, although zeroctl's host is outside the user's networks.
func TestPasswordChangedAtTheOtherSite(t *testing.T) {
	fleet.Variant(t, "TestPlannedMove")
	s := paired(t, "", 2)
	for _, name := range []string{"changed", "kept"} {
		s.a.ctl("user", "add", name)
	}
	shown, err := s.a.fleet.Zeroctl(t.Context(), "config", "show")
	succeeds(t, err)
	limited := regexp.MustCompile(`(?m)^( *)- name: (changed|kept)$`).ReplaceAllString(shown.Stdout, "$0\n$1  networks: 192.0.2.0/24")
	file := filepath.Join(t.TempDir(), "limited.yaml")
	succeeds(t, os.WriteFile(file, []byte(limited), 0o600))
	s.a.ctl("config", "push", file)
	says(t, s.b.ctl(command("promote")...), "networks: 192.0.2.0/24")

	succeeds(t, s.b.Servers[s.b.primary()].Exec(t.Context(), "ALTER USER changed IDENTIFIED BY 'Other-password-1'"))
	write(t, 20, s.b.db).awaitRows(s.a)
	s.a.ctl(command("promote")...)
	says(t, s.a.ctl("user", "list"), `changed +orders +on the servers`, `kept +orders +secret`)
}

func TestOwnAccounts(t *testing.T)      { ownAccounts(t, "") }
func TestMySQLOwnAccounts(t *testing.T) { ownAccounts(t, api.FlavorMySQL) }

// ownAccounts (R51): the main site logs all its accounts with their passwords, and the standby keeps its own without a failover.
func ownAccounts(t *testing.T, flavor string) {
	fleet.Variant(t, "TestPlannedMove")
	s, ctx := paired(t, flavor, 2), t.Context()
	c := write(t, 20, s.a.db)
	succeeds(t, s.b.Healthy(ctx))
	primary, source := s.b.primary(), s.a.Servers[s.a.primary()]
	const digest = "SELECT SUM(CRC32(CONCAT(User, Host, authentication_string))) FROM mysql.user WHERE User LIKE 'zero%' AND Host <> '' OR User = 'root'"
	want, err := s.b.Servers[primary].Value(ctx, digest)
	succeeds(t, err)

	s.a.ctl("repair", "accounts", stage.Group)
	succeeds(t, source.Exec(ctx, "CREATE USER passing, zero_repl@elsewhere"))
	c.awaitWrites(60) // the standby removes the second account meanwhile
	succeeds(t, source.Exec(ctx, "DROP USER passing, zero_repl@elsewhere"))
	c.awaitWrites(20)
	c.agreeWith(s.b)
	for _, server := range s.b.Servers {
		patience.Await(t, "the accounts of "+server.Name(), func(ctx context.Context) error {
			if got, err := server.Value(ctx, digest); got != want {
				return fmt.Errorf("their digest is %s, want %s (%v)", got, want, err)
			}
			return nil
		})
	}
	if s.b.primary() != primary {
		t.Error("the standby has failed over")
	}
	s.b.ctl(command("promote")...) // needs exactly the main site's GTIDs
}
