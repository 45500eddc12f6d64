package rebuilds

import (
	"strings"
	"testing"
)

// returnsAfterRewind removes a replica from the group and stops it, as a scale-down does. It returns after a rewind, with the
// transactions that were given up. They must not pass for writes that the primary has lost, which would forbid every clone.
func (a accident) returnsAfterRewind(away *host) {
	a.must(away.db.WaitCaughtUp(a.Context(), a.primary.db))
	a.must(a.zeroctl("server", "remove", away.db.Addr(), "--yes"))
	a.await(func() error { // a rewind would abandon a server that is still recorded
		shown, err := a.fleet.Zeroctl(a.Context(), "status", "-o", "json")
		return expect(err == nil && shown.Stdout != "" && !strings.Contains(shown.Stdout, "replica-removed"), "%s, %v", shown.Stdout, err)
	})
	a.must(away.agent.Kill())
	away.killServer()
	a.start()
	a.reaches("done")
	a.primary.sql("INSERT INTO app.kept VALUES (4)")

	a.must(a.zeroctl("server", "add", away.db.Addr()))
	a.must(away.agent.Start(a.Context()))
	away.startServer()
}

func TestRewindWithoutARemovedServer(t *testing.T) {
	onlyLong(t)
	a := newAccidentIn(newScene(t), 3)
	away := a.hosts[2]
	a.returnsAfterRewind(away)
	// MariaDB's GTIDs do not show which transactions to save, so auto_clone would wait for an operator too.
	a.await(func() error {
		shown, err := a.fleet.Zeroctl(a.Context(), "status")
		return expect(err == nil && strings.Contains(shown.Stdout, "rebuild-needed"), "%s, %v", shown.Stdout, err)
	})
	a.await(func() error { return a.zeroctl("clone", "start", away.db.Addr(), "--force") })
	a.serves(5, "1,2,4,5")
}

func TestMySQLRewindWithoutARemovedServer(t *testing.T) {
	a := newMySQLAccident(t)
	a.returnsAfterRewind(a.hosts[2])
	a.hosts[2].ends("done")
	a.serves(5, "1,2,4,5")
}
