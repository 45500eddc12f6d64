package supervise

import (
	"os"
	"testing"

	"github.com/zerokeeper/zero/cli/internal/dbserver"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
)

func TestTheFirstDatabaseKeepsItsName(t *testing.T) {
	simnet.RealTime(t, "a MariaDB server")
	const name = "shop`; DO 1"
	server := testkit.StartServer(t, testkit.ServerConfig{Programs: testkit.MariaDB()})
	s := restored(t)
	s.Scripts = t.TempDir()
	must(t, os.WriteFile(s.Volume.firstMark(), []byte(name), 0o600))
	must(t, s.runScripts(t.Context(), dbserver.Admin{Socket: server.Socket(), User: "root"}, nil))
	got, err := server.Value(t.Context(), "SHOW DATABASES LIKE 'shop%'")
	if got != name || err != nil {
		t.Errorf("got %q and %v, want %q", got, err, name)
	}
}
