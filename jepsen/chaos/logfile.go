package chaos

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
)

// withWAL is a scenario whose keepers have their logs in a WAL.
func withWAL(s Scenario) *Scenario {
	s.Name, s.Title, s.Variant = s.Name+"-wal", s.Title+", with the log in a WAL", true
	s.Args = append(slices.Clone(s.Args), "--log-store", "wal")
	return &s
}

// logFile returns the file with a stopped keeper's newest entries, and the byte range worth damaging. The range omits the first of
// raft.db's redundant meta pages, and a WAL segment's unused tail.
func logFile(n *Node) (path string, from, to int64, err error) {
	segments, err := filepath.Glob(filepath.Join(n.Data(), "wal", "*.wal"))
	if err != nil {
		return "", 0, 0, err
	}
	if len(segments) == 0 {
		path = filepath.Join(n.Data(), "raft.db")
		info, err := os.Stat(path)
		if err != nil {
			return "", 0, 0, err
		}
		return path, 4096, info.Size(), nil
	}
	path = slices.Max(segments)
	data, err := os.ReadFile(path)
	return path, 0, int64(len(bytes.TrimRight(data, "\x00"))), err
}
