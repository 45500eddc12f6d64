package restore

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/zerokeeper/zero/agent/mariabackup"
)

// ErrDirectory means that the directory cannot take a restore.
var ErrDirectory = errors.New("cannot restore into the directory")

const (
	workDir  = ".zero-restore"
	dataDir  = "data"
	relayLog = "relay.000001"
)

// stage holds the restored data until it is verified. It lies inside the destination, which may be a mount point, because
// a rename cannot cross file systems.
type stage struct {
	dir  string
	held *os.File // dir, locked

	// What dir gets back at the end, if root has taken it.
	taken    bool
	uid, gid int
	mode     fs.FileMode
}

func (s *stage) path(name string) string { return filepath.Join(s.dir, workDir, name) }

// indexRelayLog makes the file of transactions the private server's first relay log.
func (s *stage) indexRelayLog() error {
	return os.WriteFile(s.path("relay.index"), []byte("../"+relayLog+"\n"), 0o600)
}

func newStage(dir string) (_ *stage, err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("%w: %w", ErrDirectory, err)
		}
	}()
	s := &stage{}
	if s.dir, err = filepath.Abs(dir); err != nil {
		return nil, err
	}
	if err := os.Mkdir(s.dir, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return nil, err
	}
	if err := s.empty(); err != nil {
		return nil, err
	}
	if s.held, err = os.Open(s.dir); err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(s.held.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		return nil, errors.Join(fmt.Errorf("lock %s against another restore: %w", s.dir, err), s.held.Close())
	}
	if err := s.take(); err != nil {
		return nil, errors.Join(err, s.held.Close())
	}
	// A killed restore leaves its work behind.
	if err := errors.Join(os.RemoveAll(s.path("")), os.MkdirAll(s.path(dataDir), 0o700)); err != nil {
		return nil, errors.Join(err, s.close())
	}
	return s, nil
}

func (s *stage) empty() error {
	entries, err := os.ReadDir(s.dir)
	for _, e := range entries {
		if e.Name() != workDir && e.Name() != "lost+found" {
			return fmt.Errorf("%s is not empty: it holds %s", s.dir, e.Name())
		}
	}
	return err
}

// take closes the directory to other users while root works in it. Its owner could otherwise substitute links.
func (s *stage) take() error {
	info, err := s.held.Stat()
	if err != nil || os.Geteuid() != 0 {
		return err
	}
	owner := info.Sys().(*syscall.Stat_t)
	s.taken, s.uid, s.gid, s.mode = true, int(owner.Uid), int(owner.Gid), info.Mode()
	return errors.Join(s.held.Chown(0, 0), s.held.Chmod(0o700))
}

func (s *stage) close() error {
	err := os.RemoveAll(s.path(""))
	if s.taken {
		err = errors.Join(err, s.held.Chmod(s.mode), s.held.Chown(s.uid, s.gid), s.held.Sync())
	}
	return errors.Join(err, s.held.Close())
}

// publish moves the data into the destination.
func (s *stage) publish(uid, gid int) error {
	data := s.path(dataDir)
	// These files name the backup's position, which is no longer the data's position.
	for _, name := range []string{"xtrabackup_binlog_info", "xtrabackup_binlog_pos_innodb", "xtrabackup_info", "mariadb_backup_binlog_info", "mariadb_backup_info"} {
		if err := os.RemoveAll(filepath.Join(data, name)); err != nil {
			return err
		}
	}
	if err := mariabackup.Own(data, uid, gid); err != nil {
		return err
	}
	entries, err := os.ReadDir(data)
	if err = errors.Join(err, s.empty()); err != nil {
		return err
	}
	move := func(name string) error { return os.Rename(filepath.Join(data, name), filepath.Join(s.dir, name)) }
	accounts := "mysql"
	if slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() == "mysql.ibd" }) {
		accounts = "mysql.ibd"
	}
	for _, e := range entries {
		if name := e.Name(); name != accounts && name != "lost+found" && name != workDir && name != mariabackup.WorkDir {
			err = errors.Join(err, move(name))
		}
	}
	if err = errors.Join(err, s.held.Sync()); err != nil {
		return fmt.Errorf("%s is incomplete, and must be emptied: %w", s.dir, err)
	}
	s.uid, s.gid = uid, gid
	return errors.Join(move(accounts), s.held.Sync()) // last, because no server starts without the accounts
}
