package clone

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"syscall"

	"github.com/zerokeeper/zero/agent/mariabackup"
	"github.com/zerokeeper/zero/agent/mysql"
)

// paths returns a layout's directories as one text, for comparing two layouts.
func paths(l mysql.Layout) string { return fmt.Sprint(l.DataDir, l.Logs, l.Scattered, l.EngineDirs) }

// owner returns the owner of the server's system tables, or else of the data directory.
func (ps places) owner() (uid, gid int, err error) {
	info, err := os.Stat(filepath.Join(ps[0].Dir, "mysql"))
	if err != nil {
		if info, err = os.Stat(ps[0].Dir); err != nil {
			return 0, 0, err
		}
	}
	stat := info.Sys().(*syscall.Stat_t)
	return int(stat.Uid), int(stat.Gid), nil
}

// own gives the copy to the server's user, and writes it to disk.
func (ps places) own() error {
	uid, gid, err := ps.owner()
	if err != nil {
		return err
	}
	for _, p := range ps {
		if err := mariabackup.Own(p.work(dirNew), uid, gid); err != nil {
			return fmt.Errorf("give the copy to the server's user: %w", err)
		}
	}
	return nil
}

// clash refuses a copy with a database that the swap would leave behind.
func (ps places) clash() error {
	for _, name := range ps[0].Stay {
		if tables, _ := filepath.Glob(filepath.Join(ps[0].work(dirNew), name, "*.[fi][rb][md]")); len(tables) > 0 { // frm or ibd
			return fmt.Errorf("the copy has the database %s, and this server keeps other files under that name: move them", name)
		}
	}
	return nil
}

// spread makes a finished copy ready for the swap. Each engine's files go to the file system on which the server expects them.
func (ps places) spread() error {
	from := ps[0].work(dirNew)
	entries, err := os.ReadDir(from)
	if err != nil {
		return err
	}
	for _, p := range ps[1:] {
		for _, e := range entries {
			if !p.houses(e.Name()) {
				continue
			}
			if err := carry(filepath.Join(from, e.Name()), filepath.Join(p.work(dirNew), e.Name())); err != nil {
				return fmt.Errorf("move %s of the copy to %s: %w", e.Name(), p.Dir, err)
			}
		}
	}
	return ps.own()
}

// carry moves a file or a directory, also to another file system.
func carry(from, to string) error {
	if err := os.Rename(from, to); !errors.Is(err, syscall.EXDEV) {
		return err
	}
	if info, err := os.Stat(from); err == nil && info.IsDir() { // MySQL's redo log
		if err := os.CopyFS(to, os.DirFS(from)); err != nil {
			return err
		}
		return errors.Join(os.Chmod(to, info.Mode()), os.RemoveAll(from))
	}
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o660)
	if err != nil {
		return err
	}
	_, err = io.Copy(out, in)
	if err = errors.Join(err, out.Close()); err != nil {
		return err
	}
	return os.Remove(from)
}
