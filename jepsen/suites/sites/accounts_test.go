package sites

import (
	"context"
	"fmt"
	"testing"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/transport/api"
)

func TestOwnAccounts(t *testing.T)      { ownAccounts(t, "") }
func TestMySQLOwnAccounts(t *testing.T) { ownAccounts(t, api.FlavorMySQL) }

// ownAccounts (R51): the main site logs all its accounts with their passwords, and the standby keeps its own without a failover.
func ownAccounts(t *testing.T, flavor string) {
	fleet.Variant(t, "TestPlannedMove")
	s, ctx := paired(t, flavor, 2), t.Context()
	c := write(t, 20, s.a.db)
	succeeds(t, s.b.Healthy(ctx))
	primary, source := s.b.primary(), s.a.Servers[s.a.primary()]
	const digest = "SELECT SUM(CRC32(CONCAT(User, Host, authentication_string))) FROM mysql.user WHERE User LIKE 'zero%' OR User = 'root'"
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
