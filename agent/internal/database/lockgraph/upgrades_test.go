package lockgraph

import (
	"testing"

	"github.com/zerokeeper/zero/transport/api"
)

func TestAStrengthenedLockIsFoundAmongReaders(t *testing.T) {
	table := Object{mariaDBTable, "shop", "items"}
	for name, holder := range map[string]struct{ mode, statement string }{"LOCK TABLES": {read, ""}, "ALTER TABLE": {upgradable, "ALTER TABLE items FORCE"}} {
		queues := Queues(Snapshot{
			Sessions: []Session{
				{ID: 1, Statement: holder.statement}, {ID: 2, InTransaction: true}, {ID: 3, Statement: "SELECT * FROM items"},
				{ID: 4, Waits: api.LockMetadata, Statement: "DELETE FROM items"},
			},
			Metadata: []Lock{{1, table, holder.mode, false}, {2, table, read, false}, {3, table, read, false}, {4, table, write, true}},
		})
		if len(queues) != 1 || queues[0].Holder != 1 || queues[0].Unknown {
			t.Errorf("%s: %+v", name, queues)
		}
	}
}
