package recenttables

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
)

var (
	// timedFiles make their table recent if they have changed: its definition, its partitions and its tablespace.
	timedFiles = []string{".frm", ".par", ".ibd"}
	// untimedFiles always do. They belong to engines without transactions, or point to a tablespace elsewhere.
	untimedFiles = []string{".MYD", ".MAD", ".ARZ", ".CSV", ".isl"}
)

// changedFiles returns the recent tables' files as DIRECTORY/FILE, without extensions.
func changedFiles(ctx context.Context, dataDir string, since time.Time) (stored []string, _ error) {
	databases, err := os.ReadDir(dataDir)
	if err != nil {
		return nil, err
	}
	for _, database := range databases {
		if strings.ContainsAny(database.Name(), ".+-#") { // the server encodes these in a database's name
			continue
		}
		dir := filepath.Join(dataDir, database.Name())
		files, err := os.ReadDir(dir)
		if errors.Is(err, syscall.ENOTDIR) || errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err = errors.Join(err, ctx.Err()); err != nil {
			return nil, err
		}
		for _, file := range files {
			recent, err := changed(filepath.Join(dir, file.Name()), since)
			if err != nil {
				return nil, err
			}
			if recent {
				stored = append(stored, database.Name()+"/"+strings.TrimSuffix(file.Name(), filepath.Ext(file.Name())))
			}
		}
	}
	return stored, nil
}

// changed reads the inode's time, because RENAME TABLE and EXCHANGE PARTITION keep that of the content.
func changed(path string, since time.Time) (bool, error) {
	if extension := filepath.Ext(path); !slices.Contains(timedFiles, extension) {
		return slices.Contains(untimedFiles, extension), nil
	}
	var stat syscall.Stat_t
	switch err := syscall.Stat(path, &stat); {
	case errors.Is(err, fs.ErrNotExist): // DDL is changing it
		return true, nil
	case err != nil:
		return false, fmt.Errorf("read the time of %s: %w", path, err)
	}
	return !time.Unix(stat.Ctim.Unix()).Before(since), nil
}
