package agent

import (
	"testing"

	"github.com/zerokeeper/zero/agent/mysql"
)

// An implementation with only the released methods gets none of the work that needs more.
func TestAdapt(t *testing.T) {
	bare, lacking := adapt(struct{ Database }{&fakeDatabase{}})
	if all := (lacks{true, true, true, true, true, true, true, true, true, true, true}); lacking != all {
		t.Errorf("a bare Database lacks %+v", lacking)
	}
	bare.ExpectFlavor(mysql.MySQL)
	bare.Unblock(t.Context())()
	if filters, err := bare.Filters(t.Context()); len(filters) > 0 || err != nil || bare.OwnTLS() != nil || bare.Address() != own {
		t.Errorf("a bare Database has the filters %v, %v", filters, err)
	}
	if _, lacking := adapt(at{}); lacking.restarts || lacking.repairs || lacking.logins || lacking.replicas || !lacking.catchUp {
		t.Errorf("a Database with some further methods lacks %+v", lacking)
	}
}
