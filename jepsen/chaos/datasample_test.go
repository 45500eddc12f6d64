package chaos

import (
	"testing"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

func TestPendingFenceCounts(t *testing.T) {
	testkit.NeedMaria(t)
	pendingFenceCounts(t, testkit.FlavorMariaDB)
}

func TestMySQLPendingFenceCounts(t *testing.T) {
	testkit.NeedMySQL(t)
	pendingFenceCounts(t, testkit.FlavorMySQL)
}

// pendingFenceCounts takes away each condition of R43 while read_only=1 waits for a locked table.
func pendingFenceCounts(t *testing.T, flavor string) {
	ctx := t.Context()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	cfg := fleet.MariaConfig{Name: "db1"}
	if flavor == testkit.FlavorMySQL {
		cfg.Args = []string{"--plugin-load-add=semisync_source.so"}
	}
	server, err := fleet.ForTest(t, fleet.Options{Flavor: flavor}).StartMaria(ctx, cfg)
	must(err)
	set := func(assignments ...string) {
		for _, each := range assignments {
			must(server.Exec(ctx, server.SQL("SET GLOBAL rpl_semi_sync_master_"+each)))
		}
	}
	fenced := func(lossless bool) bool {
		is, err := isFenced(ctx, server.Instance, lossless)
		must(err)
		return is
	}
	must(server.Exec(ctx, "SET GLOBAL read_only=0", "CREATE DATABASE d", "CREATE TABLE d.t (n INT PRIMARY KEY)"))
	sound := []string{"wait_no_slave=1", "wait_point=AFTER_SYNC", "timeout=4000000000", "enabled=0", "enabled=1"}
	set(sound...)
	if fenced(true) {
		t.Error("a writable server counts as fenced")
	}

	holder, err := server.DB().Conn(ctx)
	must(err)
	defer holder.Close()
	_, err = holder.ExecContext(ctx, "LOCK TABLES d.t WRITE")
	must(err)
	ended := make(chan error, 1)
	go func() { ended <- server.Exec(ctx, server.SQL("SET GLOBAL read_only=1 /* as an agent marks it */")) }()
	testkit.Eventually(t, "the pending fence counts", func() bool { return fenced(true) })
	if fenced(false) {
		t.Error("it counts under the policy available")
	}
	for _, flaw := range []string{"wait_no_slave=0", "wait_point=AFTER_COMMIT", "timeout=10000", "enabled=0"} {
		set(sound...)
		before := fenced(true)
		set(flaw)
		if !before || fenced(true) {
			t.Errorf("%s makes no difference", flaw)
		}
	}

	_, err = holder.ExecContext(ctx, "UNLOCK TABLES")
	must(err)
	must(<-ended)
	if !fenced(false) {
		t.Error("a read-only server does not count as fenced")
	}
}
