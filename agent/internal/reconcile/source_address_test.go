package reconcile

import (
	"testing"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

func TestOnlyAManagedReplicaOfThePrimaryIsReaddressed(t *testing.T) {
	due := &mysql.Replication{SourceHost: "db1", SourcePort: 3306, Readdress: true}
	for name, c := range map[string]struct {
		p    plan
		r    *mysql.Replication
		want action
	}{
		"due":             {plan{}, due, followIfLoginWorks},
		"not due":         {plan{}, &mysql.Replication{SourceHost: "db1", SourcePort: 3306}, nothing},
		"another source":  {plan{}, &mysql.Replication{SourceHost: "db2", SourcePort: 3306, Readdress: true}, nothing},
		"during a switch": {plan{paused: true}, due, nothing},
		"hands off":       {plan{unmanaged: true}, due, nothing},
		"it must stop":    {plan{do: stopReceiving}, due, stopReceiving},
	} {
		if got := withAddress(c.p, api.Datasource{Address: "db1:3306"}, c.r).do; got != c.want {
			t.Errorf("%s: action %d, want %d", name, got, c.want)
		}
	}
}
