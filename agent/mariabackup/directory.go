package mariabackup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/zerokeeper/zero/agent/internal/capacity"
)

// Extract unpacks a stream into an empty directory. mbstream accepts some truncated streams, so r must detect
// truncation. An error of r is returned as it is. Extract waits for a Read in progress.
func Extract(ctx context.Context, r io.Reader, dir string) error {
	p := program{name: "mbstream", args: []string{"--extract", "--directory=" + dir}, stdin: r}
	if err := p.run(ctx); err != nil {
		return err
	}
	// mariadb-backup takes every directory for a database.
	return errors.Join(os.RemoveAll(filepath.Join(dir, WorkDir)), os.RemoveAll(filepath.Join(dir, "lost+found")))
}

// Prepare applies the redo log of an extracted backup. A server can then start on the directory, and uses no file outside it.
func Prepare(ctx context.Context, dir string) error {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return err
	}
	if err := errors.Join(unlink(dir), confine(dir)); err != nil {
		return err
	}
	p := program{name: "mariadb-backup", args: []string{ownOptions(dir), "--prepare", "--target-dir=" + dir, fmt.Sprint("--use-memory=", capacity.BufferPool(dir))}}
	if err := p.complete(ctx); err != nil {
		return err
	}
	return unlink(dir)
}

// rollBackPrepared makes a starting server roll back the transactions that the copy caught between prepare and commit.
// A replica's parallel worker waits there for its turn. Such a transaction is not in the binary log yet, so the copy's
// position leaves it out. The option does not touch what an application has prepared with XA PREPARE.
const rollBackPrepared = "--tc-heuristic-recover=ROLLBACK"

// Bootstrap runs SQL on a prepared directory, with all privileges, no network and no binary log. Each statement ends its
// line with a semicolon. Statements on accounts need FLUSH PRIVILEGES first. Afterwards the directory holds no
// prepared transactions except applications' XA transactions. Bootstrap runs [AdoptRemoteTables] first.
func Bootstrap(ctx context.Context, dir, sql string) error {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return err
	}
	args := append([]string{
		ownOptions(dir), "--bootstrap", "--datadir=" + dir,
		"--tmpdir=" + dir, // a starting server deletes the temporary tables in its tmpdir
		"--innodb-undo-directory=" + dir, "--innodb-log-file-size=16M", "--innodb-strict-mode=0",
		fmt.Sprint("--innodb-buffer-pool-size=", capacity.BufferPool(dir)),
		"--default-time-zone=SYSTEM", // this mode reads no table of zones
	}, apart...)
	return runServer(ctx, nil, args, AdoptRemoteTables+";\n"+sql)
}

// Position is the place in the server's binary log at which a backup is consistent.
type Position struct {
	File   string
	Offset uint64
	GTID   string // the server's gtid_current_pos; empty before the first transaction
}

// ReadPosition returns the position of an extracted backup.
func ReadPosition(dir string) (Position, error) {
	text, err := os.ReadFile(filepath.Join(dir, "mariadb_backup_binlog_info"))
	if errors.Is(err, fs.ErrNotExist) { // before MariaDB 11.1
		text, err = os.ReadFile(filepath.Join(dir, "xtrabackup_binlog_info"))
	}
	if err != nil {
		return Position{}, fmt.Errorf("the backup has no position, which needs log_bin on its server: %w", err)
	}
	file, rest, _ := strings.Cut(strings.TrimSpace(string(text)), "\t")
	offset, gtid, _ := strings.Cut(rest, "\t")
	n, err := strconv.ParseUint(offset, 10, 64)
	if err != nil {
		return Position{}, fmt.Errorf("the backup's position %.100q: %w", text, err)
	}
	return Position{File: file, Offset: n, GTID: gtid}, nil
}

// Own gives a directory and its contents to a user, and writes them to disk. It follows no symbolic link.
func Own(dir string, uid, gid int) error {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	return fs.WalkDir(root.FS(), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if !entry.IsDir() && !entry.Type().IsRegular() {
			return root.Lchown(name, uid, gid)
		}
		f, err := root.Open(name)
		if err != nil {
			return err
		}
		return errors.Join(f.Chown(uid, gid), f.Sync(), f.Close())
	})
}

// Initialize makes an empty directory that of a new server, for Bootstrap and Serve. dir is an absolute path, and options
// have the form name=value.
func Initialize(ctx context.Context, dir string, options []string) error {
	if err := os.WriteFile(filepath.Join(dir, optionsFile), []byte(OptionGroup(options)), 0o640); err != nil {
		return err
	}
	if err := confine(dir); err != nil {
		return err
	}
	p := program{name: "mariadb-install-db", args: []string{ownOptions(dir), "--datadir=" + dir, "--tmpdir=/proc/self/cwd", "--skip-test-db",
		"--skip-name-resolve", "--auth-root-socket-user=mysql", "--innodb-log-file-size=16M", "--innodb-flush-log-at-trx-commit=0"}}
	return p.run(ctx)
}
