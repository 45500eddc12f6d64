package scratch

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"syscall"
)

const work = "work"

// removal waits for the end of its input. It tries again, because the dead process's server may write for a moment longer.
const removal = `trap '' HUP INT TERM; read -r _; for try in 1 2 3 4 5; do rm -rf -- "$1" && exit; sleep 1; done; exit 1`

// Dir is a scratch directory.
type Dir struct {
	lock    *os.File
	remover *exec.Cmd
	alive   io.Closer // the remover's input
}

// New makes a directory below parent. kind is "table" or "drill". It first removes the abandoned ones, and tells say of each.
func New(parent, kind string, say func(string)) (*Dir, error) {
	name, err := os.Hostname()
	if err != nil {
		return nil, err
	}
	host := fmt.Sprintf("%08x", crc32.ChecksumIEEE([]byte(name)))
	path, err := os.MkdirTemp(parent, "zero-"+kind+"-"+host+"-")
	if err != nil {
		return nil, err
	}
	sweep(parent, host, say)
	d := &Dir{remover: exec.Command("/bin/sh", "-c", removal, "zero-scratch", path)}
	if d.lock, err = lock(path); err != nil {
		return nil, errors.Join(err, os.Remove(path))
	}
	d.remover.Env = []string{"PATH=/usr/bin:/bin"}
	d.remover.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // out of reach of the terminal, and of a signal to the process group
	if d.alive, err = d.remover.StdinPipe(); err == nil {
		err = d.remover.Start()
	}
	if err != nil {
		say(fmt.Sprintf("warning: if this process is killed, %s stays until the next restore: %v", path, err))
	}
	if err := os.Mkdir(d.Path(), 0o700); err != nil {
		return nil, errors.Join(err, d.Close())
	}
	return d, nil
}

// Path returns the directory for the caller's files.
func (d *Dir) Path() string { return filepath.Join(d.lock.Name(), work) }

// Close removes the directory.
func (d *Dir) Close() error {
	err := os.RemoveAll(d.lock.Name())
	if d.remover.Process != nil {
		err = errors.Join(err, d.alive.Close())
		_ = d.remover.Wait() // RemoveAll has told whether the directory is gone
	}
	return errors.Join(err, d.lock.Close())
}

func lock(path string) (*os.File, error) {
	dir, err := os.OpenFile(path, os.O_RDONLY|syscall.O_DIRECTORY|syscall.O_NOFOLLOW, 0)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(dir.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		return nil, errors.Join(fmt.Errorf("lock %s: %w", path, err), dir.Close())
	}
	return dir, nil
}

// sweep removes this user's directories that nobody has locked. Earlier releases named no host, and worked in .zero-restore.
func sweep(parent, host string, say func(string)) {
	ours := regexp.MustCompile(`^zero-(table|drill)-(` + host + `-)?\d+$`)
	entries, err := os.ReadDir(parent)
	if err != nil {
		say(fmt.Sprintf("warning: cannot look for the data of killed restores: %v", err))
	}
	for _, e := range entries {
		if !ours.MatchString(e.Name()) {
			continue
		}
		path := filepath.Join(parent, e.Name())
		info, err := e.Info()
		if err != nil || int(info.Sys().(*syscall.Stat_t).Uid) != os.Geteuid() {
			continue
		}
		// An empty directory may be about to be locked.
		if inside, _ := os.ReadDir(path); len(inside) != 1 || inside[0].Name() != work && inside[0].Name() != ".zero-restore" {
			continue
		}
		held, err := lock(path)
		if err != nil { // it is in use, or gone
			continue
		}
		say("removing " + path + ", which a killed restore has left")
		if err := errors.Join(os.RemoveAll(path), held.Close()); err != nil {
			say(fmt.Sprintf("warning: unencrypted data stays in %s: %v", path, err))
		}
	}
}
