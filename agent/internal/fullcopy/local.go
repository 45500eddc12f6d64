package fullcopy

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/zerokeeper/zero/agent/internal/atrest"
	"github.com/zerokeeper/zero/agent/internal/capacity"
	"github.com/zerokeeper/zero/agent/internal/child"
	"github.com/zerokeeper/zero/agent/internal/mysqld"
	"github.com/zerokeeper/zero/agent/internal/omittedtables"
	"github.com/zerokeeper/zero/agent/internal/selinux"
	"github.com/zerokeeper/zero/agent/mariabackup"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/durable"
	"github.com/zerokeeper/zero/transport/gtid"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	watchInterval = 250 * time.Millisecond
	// standstill is how long CLONE may write nothing. It waits without a limit behind a commit that no replica acknowledges.
	standstill = time.Minute
	// maxReserve is the most that a copy leaves free for the serving server, in bytes. Small volumes keep a twentieth.
	maxReserve = 1 << 30
)

var errStandstill = errors.New("CLONE LOCAL wrote nothing for a minute, as behind a commit that waits for a replica: see zeroctl status")

// Local is a copy of a MySQL server in a directory of this host.
//
//	DIR/in/data    the server writes the copy here
//	DIR/own/data   the copy, once only this process can reach it
type Local struct {
	Dir   string // absolute, and outside the data directory
	Login mariabackup.Login
	Keys  atrest.Source // the server's
	Seals bool          // the caller encrypts MasterKeys before it stores them

	// Recover sets these.
	MasterKeys *atrest.Keyring // nil unless the copy needs some
	Memory     []string        // the MEMORY tables, which are empty
	Names      [][2]string     // database and table, or database and ""

	dataDir string // the server's
	donor   donor
	program mysqld.Program
}

func (l *Local) data() string { return filepath.Join(l.Dir, "own", "data") }

// Prepare refuses a server that cannot be copied, and a disk without room. Call Remove afterwards, also after an error.
func (l *Local) Prepare(ctx context.Context, server mysql.Layout, version string) (err error) {
	if l.donor, err = openDonor(l.Login); err != nil {
		return err
	}
	basedir, size, err := l.donor.examine(ctx, server.DataDir)
	if err != nil {
		return err
	}
	if l.program, err = mysqld.Find(ctx, version, basedir); err != nil {
		return err
	}
	l.dataDir = server.DataDir
	if err := l.donor.ask(ctx, askTimeout, l.examineEncryption); err != nil {
		return err
	}
	if err := checkFreeSpace(filepath.Dir(l.Dir), size); err != nil {
		return err
	}
	if err := l.makeDirs(); err != nil {
		return fmt.Errorf("make a directory for the copy: %w: set --backup-scratch-dir", err)
	}
	return nil
}

// makeDirs lets the server write only in DIR/in.
func (l *Local) makeDirs() error {
	info, err := os.Stat(l.dataDir)
	if err != nil {
		return err
	}
	if err := os.Mkdir(l.Dir, 0o711); err != nil {
		return err
	}
	if err := selinux.CopyLabel(l.dataDir, l.Dir); err != nil {
		return err
	}
	in, owner := filepath.Join(l.Dir, "in"), info.Sys().(*syscall.Stat_t)
	err = errors.Join(os.Chmod(l.Dir, 0o711), os.Mkdir(filepath.Dir(l.data()), 0o700), os.Mkdir(in, 0o700))
	if err != nil || int(owner.Uid) == os.Geteuid() {
		return err
	}
	return os.Lchown(in, int(owner.Uid), int(owner.Gid))
}

// examineEncryption reads the master keys of a server with encrypted data.
func (l *Local) examineEncryption(ctx context.Context, conn *sql.Conn) error {
	spaces, err := encrypted(ctx, conn)
	if err != nil || len(spaces) == 0 && l.MasterKeys == nil {
		return err
	}
	if !l.Seals {
		return fmt.Errorf("%w: the server encrypts %s, and only an encrypted backup may hold the master keys: set --backup-recipients", ErrUncopyable, omittedtables.List(spaces))
	}
	ring, err := l.Keys.Keyring()
	if err != nil {
		return fmt.Errorf("%w: the server encrypts %s, and %w", ErrUncopyable, omittedtables.List(spaces), err)
	}
	l.MasterKeys = new(ring.InnoDB())
	return l.program.TakesKeys(nil)
}

// checkFreeSpace fails if so many more bytes would cut into the reserve.
func checkFreeSpace(dir string, bytes int64) error {
	disk, err := durable.VolumeOf(dir)
	if err != nil {
		return fmt.Errorf("%w: set --backup-scratch-dir", err)
	}
	free, reserve := disk.Free, min(disk.Total/20, maxReserve)
	if free < bytes+reserve {
		return fmt.Errorf("%s has %d MiB free, and the copy needs %d MiB more and must leave %d MiB: free some space, or set --backup-scratch-dir",
			dir, free>>20, bytes>>20, reserve>>20)
	}
	return nil
}

// Clone has the server write the copy. It tells progress the bytes so far.
func (l *Local) Clone(ctx context.Context, progress func(bytes int64)) error {
	to := filepath.Join(l.Dir, "in", "data")
	copying, abort := context.WithCancelCause(ctx)
	var watcher sync.WaitGroup
	watcher.Go(func() { abort(l.watch(copying, to, progress)) })
	err := l.donor.clone(copying, to)
	abort(nil)
	watcher.Wait()
	if err != nil {
		return err
	}
	// Since Prepare, the server may have rotated its master key, or encrypted its first table.
	if err := l.donor.ask(ctx, askTimeout, l.examineEncryption); err != nil {
		return err
	}
	return os.Rename(to, l.data())
}

// watch returns an error when the disk is nearly full, or when the copy stands still.
func (l *Local) watch(ctx context.Context, dir string, progress func(bytes int64)) error {
	written := time.Now()
	for pause := watchInterval; wait.Sleep(ctx, pause); {
		began, bytes := time.Now(), int64(0)
		_ = filepath.WalkDir(dir, func(_ string, entry fs.DirEntry, err error) error { // files come and go
			if err != nil {
				return nil
			}
			if info, err := entry.Info(); err == nil {
				bytes += info.Size()
				if info.ModTime().After(written) {
					written = info.ModTime()
				}
			}
			return nil
		})
		progress(bytes)
		if err := checkFreeSpace(l.Dir, 0); err != nil {
			return err
		}
		if began.Sub(written) > standstill {
			return errStandstill
		}
		pause = max(watchInterval, 10*time.Since(began)) // a server may have a million tables
	}
	return nil
}

// Recover starts a private server on the copy, and returns the copy's GTID set. The donor does not tell that set.
// options are the donor's settings that shape data.
func (l *Local) Recover(ctx context.Context, options map[string]string) (set gtid.Set, err error) {
	err = filepath.WalkDir(l.data(), func(path string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() && !entry.Type().IsRegular() { // the private server may be root's
			return fmt.Errorf("%s is no file of a copy", path)
		}
		return err
	})
	if err != nil {
		return set, err
	}
	var fixed []string
	for _, name := range []string{"innodb_page_size", "innodb_data_file_path", "lower_case_table_names", "partial_revokes", "innodb_redo_log_encrypt", "innodb_undo_log_encrypt"} {
		if value, ok := options[name]; ok {
			fixed = append(fixed, name+"="+value)
		}
	}
	private := mysqld.Private{Program: l.program, Data: l.data(), Defaults: filepath.Join(l.Dir, "own", "my.cnf"), Options: []string{
		"--innodb-redo-log-capacity=16M", fmt.Sprint("--innodb-buffer-pool-size=", capacity.BufferPool(l.data())),
	}}
	private.Keys = l.MasterKeys
	if err := os.WriteFile(private.Defaults, []byte(mariabackup.OptionGroup(fixed)), 0o600); err != nil {
		return set, err
	}
	err = private.Visit(ctx, func(ctx context.Context, conn *sql.Conn) error {
		// The donor may have got such tables since it was examined.
		tables, err := names(ctx, conn, "SELECT CONCAT(table_schema, '.', table_name, ' (', engine, ')') AS name FROM information_schema.tables "+
			"WHERE table_type = 'BASE TABLE' AND engine NOT IN ('InnoDB', 'PERFORMANCE_SCHEMA') ORDER BY 1")
		tables = slices.DeleteFunc(tables, func(t string) bool {
			if name, ok := strings.CutSuffix(t, " (MEMORY)"); ok {
				l.Memory = append(l.Memory, name)
				return true
			}
			name, _, _ := strings.Cut(t, " (")
			return slices.Contains(omittedtables.LogTables, name)
		})
		if err = errors.Join(err, refuseEngines(tables), refuseTablespaces(ctx, conn)); err != nil {
			return err
		}
		if err := l.proveKeys(ctx, conn); err != nil {
			return err
		}
		rows, err := child.Query(ctx, conn, "SELECT table_schema AS db, table_name AS name FROM information_schema.tables "+
			"UNION ALL SELECT schema_name, '' FROM information_schema.schemata")
		if err != nil {
			return err
		}
		for _, row := range rows {
			l.Names = append(l.Names, [2]string{row["db"], row["name"]})
		}
		set, err = mysqld.Executed(ctx, conn)
		return err
	})
	if err != nil && l.MasterKeys != nil {
		return set, fmt.Errorf("start the copy with the master keys of %s: %w", l.Keys.File, err)
	}
	if err != nil {
		return set, fmt.Errorf("start the copy: %w", err)
	}
	_, memory, err := omittedtables.OtherEngines(l.dataDir)
	if err != nil {
		return set, err
	}
	return set, omittedtables.Mark(l.data(), memory)
}

// proveKeys opens each encrypted table of the copy. A server keeps its keys in memory, so it runs on with a keyring's file that
// has lost them, and a server without them still starts.
func (l *Local) proveKeys(ctx context.Context, conn *sql.Conn) error {
	spaces, err := encrypted(ctx, conn)
	if err != nil || len(spaces) == 0 {
		return err
	}
	if l.MasterKeys == nil {
		return fmt.Errorf("%w: the encryption of %s changed during the backup: repeat it", ErrUncopyable, omittedtables.List(spaces))
	}
	tables, err := names(ctx, conn, "SELECT CONCAT('`', REPLACE(table_schema, '`', '``'), '`.`', REPLACE(table_name, '`', '``'), '`') AS name "+
		"FROM information_schema.tables WHERE UPPER(create_options) LIKE '%ENCRYPTION=_Y%'")
	for _, table := range tables {
		if _, err := conn.ExecContext(ctx, "SELECT 1 FROM "+table+" LIMIT 1"); err != nil {
			return fmt.Errorf("%w: open %s: %w", ErrUncopyable, table, err)
		}
	}
	return err
}

// Pack writes the recovered copy to w.
func (l *Local) Pack(ctx context.Context, w io.Writer) error { return mysqld.Pack(ctx, l.data(), w) }

// Remove deletes the directory.
func (l *Local) Remove() error {
	if l.donor.db != nil {
		_ = l.donor.db.Close() // no statement is open
		l.donor.db = nil
	}
	return os.RemoveAll(l.Dir)
}

// Abandon is Remove for the copy of a process that was killed. The server may still write that copy.
func (l *Local) Abandon(ctx context.Context) (err error) {
	if l.donor, err = openDonor(l.Login); err == nil {
		err = l.donor.killClones(ctx)
	}
	return errors.Join(err, l.Remove())
}
