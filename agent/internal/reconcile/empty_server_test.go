package reconcile

import (
	"testing"

	"github.com/zerokeeper/zero/agent/internal/rolestate"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

// A MySQL group may have no transaction at all. Its old primary follows, and a wiped or reset server does not.
func TestEmptySetIsValid(t *testing.T) {
	const uuid, another = "3e11fa47-71ca-11e1-9e33-c80aa9429562", "4e11fa47-71ca-11e1-9e33-c80aa9429562"
	s := mysql.State{Reachable: true, Flavor: mysql.MySQL, ServerUUID: uuid, ReadOnly: true}
	leads := api.Grant{Flavor: api.FlavorMySQL, Primary: me(), Open: true}
	replaced := api.Grant{Flavor: api.FlavorMySQL, Primary: api.Datasource{Address: primary}, Committed: 1, Stamp: stamp(1, api.StepIdle)}
	m := noteServer(rolestate.Memory{Address: own}, leads, s)
	if p := compareWith(noteServer(m, replaced, s), replaced, s); p.do != follow {
		t.Errorf("the old primary: %+v", p)
	}
	wiped, written := s, s
	wiped.ServerUUID, written.GTIDBinlogState = another, uuid+":1"
	if p := compareWith(noteServer(m, replaced, wiped), replaced, wiped); !p.unfit {
		t.Errorf("a wiped server: %+v", p)
	}
	if p := compareWith(noteServer(m, leads, written), replaced, s); !p.unfit {
		t.Errorf("a server whose GTIDs were reset: %+v", p)
	}
}
