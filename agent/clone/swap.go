package clone

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/zerokeeper/zero/agent/internal/selinux"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/faultpoint"
)

// The directories in a work directory. The package's comment explains them.
const (
	dirNew      = "new"
	dirLeaving  = "leaving"
	dirOld      = "old"
	dirRejected = "rejected"
)

// gates are the files without which no storage engine starts. A swap takes them away first and brings them in last, so
// that no server can start on a mix of old and new files.
var gates = []string{"aria_log_control", "ibdata1", "ib_logfile0"}

// rename is os.Rename. Tests replace it to stop a swap at each step.
var rename = os.Rename

// create makes every directory in advance, so that a full disk does not prevent an undo.
func (ps places) create() error {
	for _, p := range ps {
		root, err := p.createRoot()
		if err != nil {
			return err
		}
		for _, dir := range []string{p.Work, p.work(dirNew), p.work(dirLeaving), p.work(dirRejected)} {
			if err := os.Mkdir(dir, 0o700); err != nil {
				return err
			}
		}
		if err := syncDirs(p.Work, root, filepath.Dir(root)); err != nil {
			return err
		}
	}
	return nil
}

// createRoot makes the parent of the work directories.
func (p place) createRoot() (string, error) {
	root := filepath.Dir(p.Work)
	if err := os.MkdirAll(root, 0o755); err != nil { // the server may list the root
		return "", err
	}
	return root, selinux.CopyLabel(p.Dir, root)
}

// discard deletes the staged copy and all empty work directories. It never deletes old data.
func (ps places) discard() error {
	var errs []error
	for _, p := range ps {
		errs = append(errs, os.RemoveAll(p.work(dirNew)))
		removeEmpty(p.work(dirLeaving), p.work(dirRejected), p.Work, filepath.Dir(p.Work))
	}
	return errors.Join(errs...)
}

// swap replaces the old entries with the copy.
func (ps places) swap() error {
	for _, p := range ps {
		if err := p.shutGates(dirLeaving); err != nil {
			return err
		}
	}
	for _, p := range ps {
		if err := p.vacate(dirLeaving); err != nil {
			return err
		}
		if err := p.mark(dirLeaving, dirOld); err != nil {
			return err
		}
	}
	faultpoint.Reach("clone/vacated")
	return ps.fill(dirNew)
}

// moved reports whether a swap has left anything to undo.
func (ps places) moved() bool {
	return slices.ContainsFunc(ps, func(p place) bool {
		left, err := os.ReadDir(p.work(dirLeaving))
		return exists(p.work(dirOld)) || len(left) > 0 || err != nil && !errors.Is(err, fs.ErrNotExist) || slices.ContainsFunc(gates, p.shut)
	})
}

// unswap undoes any part of a swap, or finishes an earlier unswap. The copy goes to the named work directory.
func (ps places) unswap(copyTo string) error {
	filled := slices.DeleteFunc(slices.Clone(ps), func(p place) bool { return !exists(p.work(dirOld)) })
	for _, p := range filled {
		if err := p.shutGates(copyTo); err != nil {
			return err
		}
	}
	for _, p := range filled {
		if err := p.vacate(copyTo); err != nil {
			return err
		}
		if err := p.mark(dirOld, dirLeaving); err != nil {
			return err
		}
	}
	return ps.fill(dirLeaving)
}

// fill moves the entries of a work directory to the server's directories. The gates open last.
func (ps places) fill(from string) error {
	for _, p := range ps {
		if err := p.move(p.work(from), p.Dir); err != nil {
			return err
		}
	}
	for _, p := range slices.Backward(ps) {
		if err := p.openGates(from); err != nil {
			return err
		}
	}
	return nil
}

func (p place) mark(from, to string) error {
	if err := rename(p.work(from), p.work(to)); err != nil {
		return err
	}
	return syncDirs(p.Work)
}

// shutGates keeps every server from starting, and saves the gates' files in a work directory.
func (p place) shutGates(to string) error {
	for _, gate := range gates {
		if p.moves(gate) && !p.shut(gate) {
			if err := p.shutGate(gate, p.work(to)); err != nil {
				return err
			}
		}
	}
	return nil
}

// vacate moves the server's entries to a work directory. The gates are shut.
func (p place) vacate(to string) error {
	if err := p.stopped(); err != nil {
		return err
	}
	return p.move(p.Dir, p.work(to))
}

// stopped fails if a server runs in the directory.
func (p place) stopped() error {
	if mysql.Runs(p.Dir) {
		return fmt.Errorf("something started the server in %s again: set a --clone-stop-command that stops its supervisor", p.Dir)
	}
	return nil
}

func (p place) shut(gate string) bool {
	target, err := os.Readlink(filepath.Join(p.Dir, gate))
	return err == nil && target == gate
}

// shutGate saves a gate's file in the directory to, and replaces it with a symbolic link to itself, which no server can
// open. The name is never absent, because a starting server would create the file.
func (p place) shutGate(gate, to string) error {
	live, saved, loop := filepath.Join(p.Dir, gate), filepath.Join(to, gate), filepath.Join(p.work(dirNew), "loop.flag")
	if exists(live) && !sameFile(live, saved) {
		if err := os.Link(live, saved); err != nil {
			return err
		}
	}
	if err := errors.Join(syncDirs(to), os.RemoveAll(loop), os.Symlink(gate, loop)); err != nil {
		return err
	}
	if err := rename(loop, live); err != nil {
		return err
	}
	return syncDirs(p.Dir)
}

// openGates moves the gates' files from a work directory to the server's directory.
func (p place) openGates(from string) (err error) {
	for _, gate := range gates {
		switch live, saved := filepath.Join(p.Dir, gate), filepath.Join(p.work(from), gate); {
		case err != nil, !p.moves(gate):
		case sameFile(live, saved): // shutGate was interrupted
			err = os.Remove(saved)
		case exists(saved):
			err = rename(saved, live)
		case p.shut(gate):
			err = os.Remove(live)
		}
	}
	if err != nil {
		return err
	}
	return syncDirs(p.Dir, p.work(from))
}

// move moves the server's entries except the gates.
func (p place) move(from, to string) error {
	entries, err := os.ReadDir(from)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if name := e.Name(); p.moves(name) && !slices.Contains(gates, name) {
			if err := rename(filepath.Join(from, name), filepath.Join(to, name)); err != nil {
				return err
			}
		}
	}
	return syncDirs(to, from)
}

func sameFile(a, b string) bool {
	one, err1 := os.Lstat(a)
	other, err2 := os.Lstat(b)
	return err1 == nil && err2 == nil && os.SameFile(one, other)
}
