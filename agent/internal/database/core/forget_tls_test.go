package core

import (
	"path/filepath"
	"testing"

	"github.com/hashicorp/go-hclog"
)

func TestForgetTLS(t *testing.T) {
	file := filepath.Join(t.TempDir(), "tls.json")
	process := func() *Server { return &Server{tls: tlsMemory{path: file, log: hclog.NewNullLogger()}} }
	s := process()
	s.tls.saw(&Replication{TLSSettings: ReplicationTLS{Enabled: true}})
	if ForgetTLS(s) == nil {
		t.Error("the settings of a running replica were forgotten")
	}
	s.tls.saw(nil)
	if err := ForgetTLS(s); err != nil {
		t.Fatal(err)
	}
	for _, s := range []*Server{s, process()} {
		if known, _, err := s.tls.recall(); known != nil || err != nil {
			t.Errorf("the primary remembers %+v, %v", known, err)
		}
	}
}
