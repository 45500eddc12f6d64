package clone

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/durable"
)

// inventory summarizes a data directory. The agent's account sees no user's table, so the files must tell.
type inventory struct {
	size      int64  // bytes that a backup copies, about
	userTable string // a file of a table outside the system's databases
	linked    string // the link of a table with DATA DIRECTORY
}

func survey(l mysql.Layout) (inv inventory, err error) {
	err = fs.WalkDir(os.DirFS(l.DataDir), ".", func(name string, entry fs.DirEntry, err error) error {
		var info fs.FileInfo
		if err == nil {
			info, err = entry.Info()
		}
		database, file := path.Split(name)
		switch ext := path.Ext(file); {
		case name == ".":
			return err
		case errors.Is(err, fs.ErrNotExist): // dropped meanwhile
		case err != nil:
			return err
		case entry.IsDir():
			if database != "" || file == "lost+found" || file[0] == '.' || file[0] == '#' {
				return fs.SkipDir
			}
		case database == "":
			if strings.HasPrefix(file, "ibdata") || strings.HasPrefix(file, "undo") || strings.HasPrefix(file, "aria_log") {
				inv.size += info.Size()
			}
		case ext == ".isl":
			inv.linked = name
			inv.size += linkedSize(filepath.Join(l.DataDir, name))
		case !numbered.MatchString(file):
			inv.size += info.Size()
			if slices.Contains([]string{".frm", ".ibd", ".sdi"}, ext) && !slices.Contains([]string{"mysql/", "sys/", "performance_schema/"}, database) {
				inv.userTable = name
			}
		}
		return nil
	})
	if err != nil {
		err = fmt.Errorf("read the data directory %s: %w", l.DataDir, err)
	}
	return inv, err
}

// linkedSize returns the size of the file that a link of InnoDB names, or 0 if that is unknown.
func linkedSize(link string) int64 {
	target, err := os.ReadFile(link)
	if err != nil {
		return 0
	}
	info, err := os.Stat(strings.TrimSpace(string(target)))
	if err != nil {
		return 0
	}
	return info.Size()
}

// roomFor checks that a copy of that size fits into dir, with a tenth to spare.
func roomFor(dir string, size int64) error {
	disk, err := durable.VolumeOf(dir)
	if err != nil {
		return err
	}
	return room{dir: dir, free: disk.Free, need: size + size/10}.short()
}

// exists is false only for a path that is certainly absent.
func exists(path string) bool {
	_, err := os.Lstat(path)
	return !errors.Is(err, fs.ErrNotExist)
}

// removeEmpty removes those directories that are empty.
func removeEmpty(dirs ...string) {
	for _, dir := range dirs {
		_ = unix.Rmdir(dir)
	}
}

func syncDirs(dirs ...string) error {
	for _, dir := range dirs {
		if err := durable.SyncDir(dir); err != nil {
			return err
		}
	}
	return nil
}
