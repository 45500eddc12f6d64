package health

import (
	"fmt"
	"testing"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

func TestMergedGrants(t *testing.T) {
	const document = `basic: {config_name: shop, user: probe, password: "${file:/p}"}
host_groups: [{name: orders, write: "a:1, b:1", client_address: %t}]
users:
  - {name: report, password: "${file:/p}", host_group: orders}
  - {name: web, password: "${file:/p}", host_group: orders, backend_user: shared, backend_password: "${file:/p}"}
`
	var p proxiedUsers
	for _, test := range []struct {
		uneven          string
		strict, address bool
		want            string
	}{
		{"report", true, false, "host-grants-merged"}, {"report", false, false, "host-grants-differ"},
		{"report", true, true, ""}, {"root", true, false, ""}, {"web", true, false, ""},
	} {
		live := &fsm.Config{Cluster: "shop", Content: fmt.Appendf(nil, document, test.address), Digest: fmt.Sprint(test.address)}
		found, got := p.mergedGrants(live, &fsm.HostGroup{Name: "orders"}, &api.Rehearsal{UnevenUsers: []string{test.uneven}, StrictAccounts: test.strict}), ""
		for _, f := range found {
			got += f.Kind
		}
		if got != test.want {
			t.Errorf("%+v: %+v", test, found)
		}
	}
}
