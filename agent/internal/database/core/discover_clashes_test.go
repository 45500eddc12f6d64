package core

import (
	"strings"
	"testing"
)

func TestEqualUUIDsClash(t *testing.T) {
	member := func(address string, id uint32, uuid string) Member {
		return Member{Address: address, ServerID: id, State: State{ServerUUID: uuid}}
	}
	found := Topology{Primary: member("a:1", 1, "x"), Replicas: []Member{member("b:1", 2, "y"), member("c:1", 3, "y"), member("d:1", 4, ""), member("e:1", 5, "")}}
	markClashes(&found)
	for _, m := range found.Replicas {
		if twin := m.Address == "c:1"; m.OK() == twin || twin && !strings.Contains(m.Findings[0].Detail, "server_uuid is also that of b:1") {
			t.Errorf("%s: %+v", m.Address, m.Findings)
		}
	}
}
