package mysql

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync/atomic"

	"github.com/zerokeeper/zero/transport/durable"
)

// EmptyMark names a file in the data directory. It says that the directory was newly initialised, and has none of its host
// group's data (R42). It must exist before the server starts. Its content does not matter.
const EmptyMark = "zero-empty"

// hasEmptyMark looks for the mark. It remembers a process that has none, so that a hung disk does not hang State.
func hasEmptyMark(s State, unmarked *atomic.Int64) (bool, error) {
	if s.DataDir == "" || s.Started != 0 && unmarked.Load() == s.Started {
		return false, nil
	}
	switch _, err := os.Lstat(filepath.Join(s.DataDir, EmptyMark)); {
	case err == nil:
		return true, nil
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, fs.ErrPermission): // whoever writes the mark runs as the agent's user
	case s.GTIDBinlogState == "" && s.GTIDSlavePos == "":
		return false, fmt.Errorf("whether %s is empty is not known: %w", s.Address, err)
	}
	if s.Uptime > 0 { // until then the next process could have the same start time
		unmarked.Store(s.Started)
	}
	return false, nil
}

// RemoveEmptyMark durably removes the EmptyMark of a data directory, if there is one.
func RemoveEmptyMark(dataDir string) error {
	switch err := os.Remove(filepath.Join(dataDir, EmptyMark)); {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	}
	return durable.SyncDir(dataDir)
}

// WriteFirstFenced is WriteFirst for an empty server, which stays read-only.
func WriteFirstFenced(ctx context.Context, s *Server) error {
	f, err := s.flavor(ctx)
	if err != nil {
		return err
	}
	return f.WriteFirstFenced(ctx)
}
