package check

import (
	"encoding/binary"
	"encoding/json"
	"hash/crc32"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"
	"github.com/hashicorp/raft-wal/types"
)

// listed is raft-wal's list of segments, kept here.
type listed struct {
	types.MetaStore
	state types.PersistentState
}

func (l *listed) Load(string) (types.PersistentState, error)    { return l.state, nil }
func (l *listed) CommitState(state types.PersistentState) error { l.state = state; return nil }
func (l *listed) Close() error                                  { return nil }

// manifestOfWAL is a manifest with a list of segments.
func manifestOfWAL(t *testing.T, first, last uint64, state types.PersistentState) []byte {
	list, err := json.Marshal(state)
	if err != nil {
		t.Fatal(err)
	}
	data := manifestOf(first, last, 9)
	data = append([]byte(walMagic), data[len(manifestMagic):len(data)-4]...)
	data = append(binary.BigEndian.AppendUint32(data, uint32(len(list))), list...)
	return binary.BigEndian.AppendUint32(data, crc32.Checksum(data, castagnoli))
}

// TestReadSegments: the log is what raft-wal wrote, whatever the manifest's range was when it was written.
func TestReadSegments(t *testing.T) {
	s := puts(t, 40)
	logs := sealedLogs(s.logs, nil)[:len(s.logs)]
	dir := t.TempDir()
	meta := new(listed)
	w, err := wal.Open(dir, wal.WithMetaStore(meta), wal.WithSegmentSize(2<<10))
	if err != nil {
		t.Fatal(err)
	}
	store := func(logs []raft.Log) {
		t.Helper()
		for i := range logs {
			if err := w.StoreLog(&logs[i]); err != nil {
				t.Fatal(err)
			}
		}
	}
	store(logs[:35])
	if err := w.DeleteRange(31, 35); err != nil { // a conflict
		t.Fatal(err)
	}
	store(logs[30:])
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	if len(meta.state.Segments) < 3 {
		t.Fatalf("only %d segments", len(meta.state.Segments))
	}
	d := newKeeperDir(t, "a", sealedLogs(nil, manifestOfWAL(t, 1, 3, meta.state)))
	if err := os.CopyFS(filepath.Join(d.path, walDir), os.DirFS(dir)); err != nil {
		t.Fatal(err)
	}
	got := d.read()
	if got.First() != 1 || len(got.Entries) != len(logs) || got.Term != 9 || string(got.Entries[33].Data) != string(logs[33].Data) {
		t.Errorf("read %d entries from %d, term %d", len(got.Entries), got.First(), got.Term)
	}
	first, err := filepath.Glob(filepath.Join(d.path, walDir, "*.wal"))
	if err != nil {
		t.Fatal(err)
	}
	data, err := os.ReadFile(first[0])
	if err == nil {
		err = os.WriteFile(first[0], flip(t, data, []byte("vvvvv")), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	if _, err := ReadRaftLog(d.path); err == nil || !strings.Contains(err.Error(), "checksum") {
		t.Errorf("a flipped bit: %v", err)
	}
	if d = newKeeperDir(t, "a", sealedLogs(nil, manifestOfWAL(t, 1, 0, types.PersistentState{}))); len(d.read().Entries) != 0 {
		t.Error("a new log has entries")
	}
}
