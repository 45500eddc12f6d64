package optionfiles

import (
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/internal/health"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
)

type fixedStatus health.Status

func (s fixedStatus) Status() health.Status { return health.Status(s) }

// An action after a failed probe leaves a state that is reachable and has no version.
func TestMySQLIsJudgedAsMySQLAfterAFailedProbe(t *testing.T) {
	simnet.RealTime(t, "a MySQL server")
	testkit.NeedMySQL(t)
	server := testkit.StartServer(t, testkit.ServerConfig{Programs: testkit.MySQL(), Settings: func(uint32, string, uint16) (string, error) {
		return "[mysqld]\nsuper_read_only = ON\nskip_replica_start = ON\n", nil
	}})
	version, err := server.Value(t.Context(), "SELECT @@version")
	if err != nil {
		t.Fatal(err)
	}
	for _, seen := range []string{version, ""} {
		log := hclog.NewNullLogger()
		status := fixedStatus{PID: server.PID(), State: mysql.State{Reachable: true}, Seen: health.Description{Version: seen}}
		check := &Check{Server: status, Alarms: health.NewAlarms(server.Addr(), log), Log: log, Program: new(Program)}
		if err := check.Now(t.Context()); err != nil {
			t.Errorf("seen as %q: %v", seen, err)
		}
		if check.failing.Load() {
			t.Errorf("seen as %q: the check had no result", seen)
		}
	}
}
