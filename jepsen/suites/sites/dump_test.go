package sites

import (
	"testing"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/transport/api"
)

func TestCopyByDump(t *testing.T)      { copyByDump(t, "") }
func TestMySQLCopyByDump(t *testing.T) { copyByDump(t, api.FlavorMySQL) }

// copyByDump makes the first copy through the main site's proxy, while clients write.
func copyByDump(t *testing.T, flavor string) {
	fleet.Variant(t, "TestPlannedMove")
	s := newScene(t, flavor, fleet.Core)
	s.start(2, s.a, s.b)
	createApplication(t, s.a.Servers[0])
	c := write(t, 20, s.a.db)
	s.b.follow(s.a, "--copy", "dump")
	c.agreeWith(s.a, s.b)
}
