package binlogcut

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/zerokeeper/zero/transport/durable"
)

var (
	errStarted     = errors.New("the server has been started since its crash, so its recovery may have committed the transactions")
	errNoMark      = errors.New("the data directory has no temporary tablespace with a birth time, so an interrupted recovery would go unnoticed")
	errOtherEngine = errors.New("a table of another engine than InnoDB was written shortly before the crash")
)

// startMark identifies a file that InnoDB creates anew at each start, before crash recovery commits anything.
type startMark struct {
	Name  string `json:"name"` // in the data directory
	Inode uint64 `json:"inode"`
	Born  int64  `json:"born"` // unix nanoseconds
}

// markOf returns the mark of the process that started in that second, or the zero mark.
func markOf(dataDir string, started int64) startMark {
	for _, name := range []string{"ibtmp1", "#innodb_temp/temp_1.ibt"} {
		// An older file is left from before a setting moved the tablespace. File times lag the clock by a tick.
		if mark, err := readMark(dataDir, name); err == nil && time.Unix(0, mark.Born).Unix() >= started-1 {
			return mark
		}
	}
	return startMark{}
}

// check fails unless the marked process was the last to open the data directory.
func (m startMark) check(dataDir string) error {
	if m == (startMark{}) {
		return errNoMark
	}
	now, err := readMark(dataDir, m.Name)
	if errors.Is(err, fs.ErrNotExist) || err == nil && now != m {
		return errStarted
	}
	return err
}

// whileLocked calls do under the file locks that InnoDB needs for a start. A starting server waits 100 s for the first.
func whileLocked(dataDir string, do func() error) error {
	for _, name := range []string{"ibdata1", "mysql.ibd"} {
		file, err := os.OpenFile(filepath.Join(dataDir, name), os.O_WRONLY, 0)
		if name == "ibdata1" && errors.Is(err, fs.ErrNotExist) {
			continue // innodb_data_home_dir has moved it
		}
		if err != nil {
			return err
		}
		defer file.Close()
		if err := lock(file); err != nil {
			return err
		}
	}
	return do()
}

// checkOtherEngines fails if a user's table without transactions was written after a time.
func checkOtherEngines(dataDir string, since time.Time) error {
	root := os.DirFS(dataDir)
	names, err := fs.Glob(root, "*/*.???")
	if err != nil {
		return err
	}
	for _, name := range names {
		if filepath.Dir(name) == "mysql" || !slices.Contains([]string{".MYD", ".CSV", ".ARZ"}, filepath.Ext(name)) {
			continue
		}
		info, err := fs.Stat(root, name)
		if err != nil {
			return err
		}
		if info.ModTime().After(since) {
			return fmt.Errorf("%w: %s", errOtherEngine, name)
		}
	}
	return nil
}

// dropUUID makes the server generate a new server_uuid at its next start.
func dropUUID(dataDir string) error {
	if err := os.Remove(filepath.Join(dataDir, "auto.cnf")); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return durable.SyncDir(dataDir)
}

// truncate shortens a file in place, which keeps its owner, mode and security label.
func truncate(path string, size int64) error {
	file, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	return errors.Join(file.Truncate(size), file.Sync(), file.Close())
}
