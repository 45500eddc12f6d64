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

func TestStopsOutliveTheAgent(t *testing.T) {
	dir := t.TempDir()
	stoppedByHand := func(started int64, applying string) bool {
		var m Stops
		m.Open(dir, hclog.NewNullLogger())
		st, at := State{Started: started, Replication: &Replication{SQLRunning: applying}}, m.reading()
		m.sawApplier(at, st.Replication)
		if m.sawState(at, &st, true) {
			m.update(func() { m.left.Applier = true })
		}
		m.mu.Lock()
		written := m.writing
		m.mu.Unlock()
		if written != nil {
			<-written
		}
		return st.Replication.StoppedByHand
	}
	if stoppedByHand(1, "No") || stoppedByHand(1, "Yes") || !stoppedByHand(1, "No") || stoppedByHand(2, "No") || stoppedByHand(2, "Yes") {
		t.Error("only a stop of an applier that ran in the same process of the server is a person's")
	}
	if err := os.WriteFile(statefile.Running.In(dir).Path(), []byte("{"), 0o600); err != nil {
		t.Fatal(err)
	}
	if stoppedByHand(2, "No") {
		t.Error("a damaged file keeps the applier stopped")
	}
}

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
