package testkit

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"time"
)

// installTimeout bounds an installation, which takes about a second on an idle machine.
const installTimeout = 2 * time.Minute

// Programs say how to install and run one kind of database server. The zero value stands for MariaDB().
type Programs struct {
	// Flavor is FlavorMySQL, or else the server is a MariaDB.
	Flavor string
	// Install is the command that fills an empty data directory. The kit appends --datadir and --tmpdir.
	// Root must then be able to log in over the socket without a password.
	Install []string
	// Server is the command that runs the server. The kit appends --defaults-file, the paths and the address.
	Server []string
	// Options follow on the server's command line.
	Options []string
}

// MariaDB returns the programs of the installed MariaDB, with small buffers.
func MariaDB() Programs {
	const redoLog = "--innodb-log-file-size=16M" // small, because every server gets a copy
	p := Programs{
		Install: []string{"mariadb-install-db", "--no-defaults", "--skip-test-db", redoLog, "--innodb-flush-log-at-trx-commit=0", "--skip-log-bin"},
		Server:  []string{"mariadbd"},
		Options: []string{redoLog, "--innodb-buffer-pool-size=32M", "--performance-schema=0"},
	}
	if os.Geteuid() != 0 {
		p.Install = append(p.Install, "--auth-root-authentication-method=normal")
		return p
	}
	// As in Debian's package, root and mysql use socket authentication. MariaDB runs as root only when told to.
	p.Install = append(p.Install, "--auth-root-socket-user=mysql", "--user=root")
	p.Options = append(p.Options, "--user=root")
	return p
}

func (p Programs) orMariaDB() Programs {
	if p.Server == nil {
		return MariaDB()
	}
	return p
}

func (p Programs) need(t TB) {
	t.Helper()
	Need(t, p.Server[0], p.Install[0])
}

// image is a freshly installed data directory, parents first. It lives in memory, so no cache stays behind after a crash.
type image []imageFile

type imageFile struct {
	path string // relative to the data directory
	mode fs.FileMode
	data []byte
}

// images holds this program's installations, by their command.
var images = struct {
	sync.Mutex
	made map[string]image
}{made: map[string]image{}}

// image installs at its first successful call, in a temporary directory below parent.
func (p Programs) image(ctx context.Context, parent string) (image, error) {
	images.Lock()
	defer images.Unlock()
	key := fmt.Sprintf("%q", p.Install)
	if made, ok := images.made[key]; ok {
		return made, nil
	}
	scratch, err := os.MkdirTemp(parent, "install")
	if err != nil {
		return nil, err
	}
	made, err := p.install(ctx, scratch)
	if err = errors.Join(err, os.RemoveAll(scratch)); err != nil {
		return nil, fmt.Errorf("install a data directory: %w", err)
	}
	images.made[key] = made
	return made, nil
}

func (p Programs) install(ctx context.Context, scratch string) (image, error) {
	path, err := LookProgram(p.Install[0])
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, installTimeout)
	defer cancel()
	data := filepath.Join(scratch, "data")
	cmd := exec.CommandContext(ctx, path, slices.Concat(p.Install[1:], []string{"--datadir=" + data, "--tmpdir=" + scratch})...)
	cmd.WaitDelay = AttemptTimeout
	if out, err := cmd.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("%s: %w: %s", p.Install[0], err, out)
	}
	return readImage(os.DirFS(data))
}

func readImage(dir fs.FS) (made image, err error) {
	err = fs.WalkDir(dir, ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || path == "auto.cnf" { // MySQL keeps its server_uuid there, which no two servers may share
			return err
		}
		info, err := entry.Info()
		if err != nil {
			return err
		}
		file := imageFile{path: path, mode: info.Mode()}
		if !entry.IsDir() {
			file.data, err = fs.ReadFile(dir, path)
		}
		made = append(made, file)
		return err
	})
	return made, err
}

// write creates dir, which must not exist.
func (im image) write(dir string) (err error) {
	for _, file := range im {
		if path := filepath.Join(dir, file.path); file.mode.IsDir() {
			err = os.Mkdir(path, file.mode.Perm())
		} else {
			err = os.WriteFile(path, file.data, file.mode.Perm())
		}
		if err != nil {
			return err
		}
	}
	return nil
}
