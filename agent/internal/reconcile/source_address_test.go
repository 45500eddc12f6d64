package reconcile

import (
	"testing"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

func TestOnlyAManagedReplicaOfThePrimaryIsReaddressed(t *testing.T) {
	due := &mysql.Replication{SourceHost: "db1", SourcePort: 3306, Readdress: true}
	for name, c := range map[string]struct {
		v    verdict
		r    *mysql.Replication
		want action
	}{
		"due":             {verdict{}, due, renew},
		"not due":         {verdict{}, &mysql.Replication{SourceHost: "db1", SourcePort: 3306}, nothing},
		"another source":  {verdict{}, &mysql.Replication{SourceHost: "db2", SourcePort: 3306, Readdress: true}, nothing},
		"during a switch": {verdict{quiet: true}, due, nothing},
		"hands off":       {verdict{alone: true}, due, nothing},
		"it must stop":    {verdict{do: stopReceiving}, due, stopReceiving},
	} {
		if got := withAddress(c.v, api.Datasource{Address: "db1:3306"}, c.r).do; got != c.want {
			t.Errorf("%s: action %d, want %d", name, got, c.want)
		}
	}
}
