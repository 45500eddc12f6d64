package core

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/internal/statefile"
	"github.com/zerokeeper/zero/transport/durable"
)

func TestStateFiles(t *testing.T) {
	dir, log := filepath.Join(t.TempDir(), "agent"), hclog.NewNullLogger()
	process := func() *Server {
		return &Server{
			tls:         tlsMemory{path: statefile.ReplicationTLS.In(dir).Path(), log: log},
			Lifts:       Lifts{path: statefile.Lifted.In(dir).Path(), log: log},
			sourceNames: sourceNames{path: statefile.SourceNames.In(dir).Path(), log: log},
		}
	}
	const address = "127.0.0.2:3306"
	replica := &Replication{SQLDelay: 60, TLSSettings: ReplicationTLS{Enabled: true}}

	files, s := statefile.Open(dir, log), process() // each write fails, because dir does not exist yet
	s.tls.saw(replica)
	s.Lifts.LiftingDelay(replica)
	s.sourceNames.set(address, "db1")
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	s.tls.saw(nil)
	files.Close()
	s = process()
	known, _, err := s.tls.recall()
	if delay, name := s.Lifts.Lifted().DelayS, s.sourceNames.inUse(address); known == nil || delay != 60 || name != "db1" {
		t.Errorf("after failed writes: TLS %+v (%v), delay %d, name %q", known, err, delay, name)
	}

	for _, path := range []string{s.tls.path, s.Lifts.path, s.sourceNames.path} {
		if err := os.WriteFile(path, []byte("{"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	s = process()
	_, _, err = s.tls.recall()
	if delay, name := s.Lifts.Lifted().DelayS, s.sourceNames.inUse(address); !errors.Is(err, durable.ErrDamaged) || delay != 0 || name != "" {
		t.Errorf("after damage: TLS %v, delay %d, name %q", err, delay, name)
	}
}
