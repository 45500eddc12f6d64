package replication

import (
	"testing"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

func TestOptionsWait(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		grant := api.Grant{Primary: api.Datasource{Address: "db1:3306"}}
		for name, change := range map[string]func(*mysql.Replication){
			"nothing differs":  func(r *mysql.Replication) { r.OtherOptions = "" },
			"another source":   func(r *mysql.Replication) { r.SourceHost = "db3" },
			"stopped receiver": func(r *mysql.Replication) { r.IORunning = "No" },
			"stopped applier":  func(r *mysql.Replication) { r.SQLRunning = "No" },
			"no GTIDs":         func(r *mysql.Replication) { r.UsingGTID = "No" },
			"delay":            func(r *mysql.Replication) { r.SQLDelay = 60 },
			"lag":              func(r *mysql.Replication) { r.SecondsBehind = 2 },
		} {
			s := mysql.State{Replication: &mysql.Replication{
				SourceHost: "db1", SourcePort: 3306, IORunning: "Connecting", SQLRunning: "Yes", SecondsBehind: -1, UsingGTID: "Slave_Pos", OtherOptions: "USER",
			}}
			if !needsOptions(s, grant, "db2:3306") {
				t.Fatal("a receiver that waits to reconnect keeps its options")
			}
			change(s.Replication)
			if needsOptions(s, grant, "db2:3306") {
				t.Errorf("%s: the options would be set", name)
			}
		}
	})
}
