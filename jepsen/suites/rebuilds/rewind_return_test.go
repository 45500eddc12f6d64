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
		shown, err := a.fleet.Zeroctl(a.Context(), "group", "show", "orders", "-o", "json")
		return expect(err == nil && shown.Stdout != "" && !strings.Contains(shown.Stdout, away.db.Addr()), "%s, %v", shown.Stdout, err)
	})
	a.must(away.agent.Kill())
	away.killServer()
	a.start()
	a.reaches("done")
	a.primary.sql("INSERT INTO app.kept VALUES (4)")

	a.must(a.zeroctl("server", "add", away.db.Addr()))
	a.must(away.agent.Start(a.Context()))
	away.startServer()
	away.ends("done")
	a.serves(5, "1,2,4,5")
}

func TestRewindWithoutARemovedServer(t *testing.T) {
	onlyLong(t)
	a := newAccidentIn(newScene(t), 3, "auto_clone: true")
	a.returnsAfterRewind(a.hosts[2])
}

func TestMySQLRewindWithoutARemovedServer(t *testing.T) {
	a := newMySQLAccident(t)
	a.returnsAfterRewind(a.hosts[2])
}
