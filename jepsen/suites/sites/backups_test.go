package sites

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/transport/api"
)

func TestBackupsAtBothSites(t *testing.T)      { backupsAtBothSites(t, "") }
func TestMySQLBackupsAtBothSites(t *testing.T) { backupsAtBothSites(t, api.FlavorMySQL) }

// backupsAtBothSites: a single server with backups of its own is copied from the main site's encrypted repository. Both
// archives then stay restorable through a move.
func backupsAtBothSites(t *testing.T, flavor string) {
	fleet.Variant(t, "TestPlannedMove")
	s := newScene(t, flavor, fleet.Core)
	for _, x := range []*site{s.a, s.b} { // without automatic failover, which a single server cannot have
		var err error
		x.Stage, err = stage.Set(t.Context(), x.fleet, stage.Config{
			Proxies: 1, Servers: 1, Switch: []string{"auto_failover: false"}, HostNames: true,
		})
		succeeds(t, err)
		t.Cleanup(x.explain)
		x.db = open(t, x.Proxies[0].MySQL())
	}
	createApplication(t, s.a.Servers[0])
	enable := func(x *site) []string {
		dir := filepath.Join(x.fleet.Dir(), "repository")
		succeeds(t, os.MkdirAll(dir, 0o700))
		return []string{"backup", "enable", stage.Group, "--storage", dir, "--key-file", dir + ".key", "--drill-every", "0"}
	}
	s.a.ctl(enable(s.a)...)
	s.b.ctl(enable(s.b)...)
	c := write(t, 5, s.a.db)
	c.awaitWrites(5)
	s.b.follow(s.a, "--copy", "backup")
	s.b.ctl("backup", "rewind", stage.Group, "--status") // waits for the full backup
	s.b.refuses("belongs to cluster", enable(s.a)...)
	position, err := s.b.Servers[0].Value(t.Context(), s.b.Servers[0].SQL("SELECT @@gtid_binlog_pos"))
	succeeds(t, err)
	rewind := []string{"backup", "rewind", stage.Group, "--to-gtid", position}
	s.b.refuses("role standby", rewind...)
	says(t, s.a.comesToPass(rewind...), "until it has a new copy")
	s.b.comesToPass("backup", "verify", stage.Group)

	t.Log("a new copy leaves a break in the standby's archive, and no fault")
	s.b.ctl(command("follow", "--replace")...) // the clients write while the standby waits for its copy
	s.b.ctl("backup", "rewind", stage.Group, "--status")
	patience.Eventually(t, "verify names the copy", func() bool {
		return strings.Contains(s.b.comesToPass("backup", "verify", stage.Group), "the earlier backups reach up to")
	})
	c.Stop()

	s.b.ctl(command("promote")...)
	succeeds(t, s.b.Servers[0].Exec(t.Context(), "CREATE TABLE "+stage.Database+".moved (n INT PRIMARY KEY)"))
	s.a.awaitFollowing()
	position, err = s.b.Servers[0].Value(t.Context(), s.b.Servers[0].SQL("SELECT @@gtid_binlog_pos"))
	succeeds(t, err)
	for _, x := range []*site{s.a, s.b} {
		x.comesToPass("backup", "drill", stage.Group, "--scratch", x.fleet.Dir(), "--to-gtid", position)
		x.comesToPass("backup", "verify", stage.Group)
		succeeds(t, x.Healthy(t.Context()))
	}
}

// comesToPass runs a command that needs the archive's next upload.
func (x *site) comesToPass(args ...string) (printed string) {
	x.t.Helper()
	patience.Await(x.t, x.name+" has archived enough", func(context.Context) error {
		text, code, err := x.try(args...)
		if err != nil || code != 0 {
			return fmt.Errorf("exit %d, %v", code, err)
		}
		printed = text
		return nil
	})
	return printed
}
