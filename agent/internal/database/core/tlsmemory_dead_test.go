package core

import (
	"path/filepath"
	"testing"

	"github.com/zerokeeper/zero/transport/api"
)

// An agent that starts beside a dead primary logs in to the next one with the TLS files that its previous process has read.
func TestSourceTLSOfADeadPrimary(t *testing.T) {
	dir := t.TempDir()
	before := tlsMemory{path: filepath.Join(dir, "replication-tls.json")}
	before.known.Group = &api.ReplicationTLS{Enabled: true, CA: filepath.Join(dir, "another-hosts-ca.pem")}
	before.sawVariables(tlsVariables{CA: "ca.pem", DataDir: "/data"})
	before.saw(nil)

	password := func() (string, error) { return "password", nil }
	s, err := New(Config{Address: "127.0.0.1:1", Socket: filepath.Join(dir, "socket"), User: "agent", Password: password, TLSMemory: before.path}, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	s.AssumeNoSource()
	settings, err := s.SourceTLS(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if files, err := s.absolute(t.Context(), *settings); err != nil || !files.Enabled || files.CA != "/data/ca.pem" {
		t.Errorf("the settings are %+v, %v", files, err)
	}
}
