package link

import (
	"encoding/pem"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/trust"
)

// A reload keeps role and name, so a daemon that ran with wrong ones would refuse the corrected file.
func TestAMisnamedCertificateOfAnOwnPKIFailsTheStart(t *testing.T) {
	ca, err := trust.NewAuthority("shop")
	if err != nil {
		t.Fatal(err)
	}
	p1, k1 := api.Identity{Role: api.RoleProxy, Name: "p1", Cluster: "c"}, api.Identity{Role: api.RoleKeeper, Name: "k1"}
	for _, test := range []struct {
		has, needs api.Identity
		starts     bool
	}{
		{p1, p1, true},
		{api.Identity{Role: api.RoleProxy, Name: "p1.example", Cluster: "c"}, p1, false},
		{api.Identity{Role: api.RoleViewer, Name: "p1"}, p1, false},
		{api.Identity{Role: api.RoleKeeper, Name: "k1.example"}, k1, true},
	} {
		issued, err := ca.Issue(test.has)
		if err != nil {
			t.Fatal(err)
		}
		var n Network
		dir, rest := t.TempDir(), issued.File()
		n.sources.pki = trust.PKI{Key: filepath.Join(dir, "key"), Certificate: filepath.Join(dir, "cert"), CA: filepath.Join(dir, "ca")}
		for _, path := range []string{n.sources.pki.Key, n.sources.pki.Certificate, n.sources.pki.CA} {
			var block *pem.Block
			block, rest = pem.Decode(rest)
			if err := os.WriteFile(path, pem.EncodeToMemory(block), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		err = n.OpenTrust(t.TempDir(), test.needs, hclog.NewNullLogger())
		if (err == nil) != test.starts || err != nil && !strings.Contains(err.Error(), "correct --name") {
			t.Errorf("%s with a certificate for %s: %v", describe(test.needs), describe(test.has), err)
		}
	}
}
