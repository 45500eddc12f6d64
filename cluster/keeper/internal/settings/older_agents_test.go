package settings

import (
	"strings"
	"testing"

	"github.com/zerokeeper/zero/transport/api"
)

func TestAnOlderAgentsRefusalAsksForAnUpgrade(t *testing.T) {
	const name = "binlog_expire_logs_seconds"
	for _, knows := range []bool{false, true} {
		report := &api.SettingsReport{KnowsAdvised: knows, Refused: map[string]string{name: "no", "sql_mode": "no"}}
		refused := serverOf("a:1", api.AgentHeartbeatRequest{Settings: report}, true).Refused
		if strings.Contains(refused[name], "upgrade") == knows || refused["sql_mode"] != "no" || report.Refused[name] != "no" {
			t.Errorf("the agent knows the name: %v; got %q", knows, refused)
		}
	}
}
