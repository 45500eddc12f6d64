package settings

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/zerokeeper/zero/transport/durable"
)

// DataFlag names the row of a daemon's data directory.
const DataFlag = "data"

// NewDefaultsFile is an empty file that marks a data directory which began with today's defaults. It is no state: a directory
// with nothing else counts as empty, and a reset leaves it.
const NewDefaultsFile = "new-defaults"

// KeepFormer gives the rows that nobody has set their Former values, if the data directory began before those changed. Call it after Load.
// It returns those settings as lines of a file.
func (s *Set) KeepFormer() (kept []string, _ error) {
	dir := s.dataDir()
	if dir == "" {
		return nil, nil
	}
	switch isNew, err := beganNew(dir); {
	case err != nil:
		s.warn(DataFlag, fmt.Sprintf("the directory is unreadable, so the defaults are those of an earlier installation: %v", err))
	case isNew:
		return nil, nil
	}
	for _, f := range s.flags {
		if f.Former == "" || s.Source(f.Name) != FromDefault {
			continue
		}
		if err := s.fs.Lookup(f.Name).Value.Set(f.Former); err != nil {
			return nil, fmt.Errorf("%w: the former default of --%s: %w", ErrTable, f.Name, err)
		}
		kept = append(kept, f.Name+": "+f.Former)
	}
	return kept, nil
}

// dataDir returns the data directory of a table with a former default, and otherwise "".
func (s *Set) dataDir() string {
	data := s.fs.Lookup(DataFlag)
	if data == nil || !slices.ContainsFunc(s.flags, func(f Flag) bool { return f.Former != "" }) {
		return ""
	}
	return data.Value.String()
}

// MarkNew is [MarkNew] for the table's data directory.
func (s *Set) MarkNew() error {
	if dir := s.dataDir(); dir != "" {
		return MarkNew(dir)
	}
	return nil
}

// MarkNew gives an empty or missing data directory today's defaults for good. Call it before anything else writes there.
func MarkNew(dir string) error {
	names, err := namesIn(dir)
	if err != nil || len(names) > 0 {
		return nil // the daemon reports a directory that it cannot read
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("open data directory: %w", err)
	}
	// An empty file needs no temporary one, which a crash would leave as the sign of an earlier installation.
	if err := os.WriteFile(filepath.Join(dir, NewDefaultsFile), nil, 0o600); err != nil {
		return fmt.Errorf("open data directory: %w", err)
	}
	return durable.SyncDir(dir)
}

func beganNew(dir string) (bool, error) {
	names, err := namesIn(dir)
	return len(names) == 0 || slices.Contains(names, NewDefaultsFile), err
}

// namesIn lists a directory that may be missing, or the root of a volume.
func namesIn(dir string) (names []string, _ error) {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, e := range entries {
		if e.Name() != "lost+found" {
			names = append(names, e.Name())
		}
	}
	return names, err
}
