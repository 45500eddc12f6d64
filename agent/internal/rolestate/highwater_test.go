package rolestate

import (
	"testing"

	"github.com/zerokeeper/zero/agent/mysql"
)

// On MySQL a claimed GTID would make the primary seem to lack a transaction, and would refuse every lossless failover.
func TestHighWaterCountsOnlyWhatMySQLRetrieved(t *testing.T) {
	const uuid = "3e11fa47-71ca-11e1-9e33-c80aa9429562:"
	s := &Store{memory: Memory{Primary: "db1:3306", Before: uuid + "1-2"}}
	for _, retrieved := range []string{uuid + "1-5", "", uuid + "7"} {
		if err := s.RaiseHighWater(&mysql.Replication{SourceHost: "db1", SourcePort: 3306, Retrieved: retrieved, GtidIOPos: uuid + "1-7:99"}); err != nil {
			t.Fatal(err)
		}
	}
	if _, mark := s.WithHighWater(); mark.String() != uuid+"3-5:7" {
		t.Errorf("the mark is %s", mark)
	}
}
