package link

import (
	"os"
	"testing"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/trust"
)

func TestARenamedHostKeepsItsDaemonsName(t *testing.T) {
	t.Parallel()
	enrolled := t.TempDir()
	id := api.Identity{Role: api.RoleAgent, Name: "the former name", Datasource: "db1:3306"}
	if err := must(trust.Open(TrustDir(enrolled))).Certify(must(trust.NewAuthority("")), id, api.TrustClosed); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct{ flag, dir, want string }{{"", enrolled, id.Name}, {"db2", enrolled, "db2"}, {"", t.TempDir(), must(os.Hostname())}} {
		if got, err := (Network{}).Name(test.flag, test.dir); got != test.want {
			t.Errorf("%+v: %q, %v", test, got, err)
		}
	}
}
