package mysqld

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/zerokeeper/zero/agent/internal/atrest"
	"github.com/zerokeeper/zero/agent/internal/child"
)

const component = "component_keyring_file"

// directories returns the installation's basedir, and its directory of plugins. A --plugin-dir among the options comes first.
func (p Program) directories(options []string) (base, plugins string, err error) {
	path, err := filepath.EvalSymlinks(string(p))
	if err != nil {
		return "", "", err
	}
	base = filepath.Dir(filepath.Dir(path))
	dirs := []string{base + "/lib/plugin", base + "/lib/mysql/plugin", base + "/lib64/mysql/plugin"}
	for _, option := range options {
		if name, dir, _ := strings.Cut(option, "="); name == "--plugin-dir" || name == "--plugin_dir" {
			dirs = []string{dir}
		}
	}
	for _, dir := range dirs {
		if trusted(filepath.Join(dir, component+".so")) {
			plugins, err = filepath.Abs(dir)
			return base, plugins, err
		}
	}
	return "", "", fmt.Errorf("%w: encrypted data needs %s.so in %s", ErrMissing, component, strings.Join(dirs, " or "))
}

// TakesKeys returns an error that wraps ErrMissing unless a private server with these options can have Keys.
func (p Program) TakesKeys(options []string) error {
	_, _, err := p.directories(options)
	return err
}

// smallPerformanceSchema is for checkKeys, because MySQL 8.0 leaves keyring_component_status empty while the performance schema
// is off. With the default sizes it would take 230 MiB.
var smallPerformanceSchema = []string{"--performance-schema=ON", "--performance-schema-instrument=%=OFF",
	"--performance-schema-digests-size=0", "--performance-schema-error-size=0", "--performance-schema-max-thread-instances=0",
	"--performance-schema-accounts-size=0", "--performance-schema-hosts-size=0", "--performance-schema-users-size=0",
	"--performance-schema-events-statements-history-long-size=0"}

// withKeys gives a command a keyring of its own for the time of run, and then reads the keys back.
//
// MySQL takes the keyring's name only from a file beside its program, and the keyring's path from a file beside the library.
// So the server gets a directory with those two files and with links to its plugins. The keys lie in a file without a name,
// which ends with the processes.
func (p Private) withKeys(cmd child.Command, run func(child.Command) error) (err error) {
	if p.Keys == nil {
		return run(cmd)
	}
	base, plugins, err := p.Program.directories(p.Options)
	if err != nil {
		return err
	}
	fd, err := unix.MemfdCreate("keyring", unix.MFD_CLOEXEC)
	if err != nil {
		return fmt.Errorf("make the private server's keyring: %w", err)
	}
	keys := os.NewFile(uintptr(fd), "keyring")
	defer keys.Close()
	dir, err := os.MkdirTemp("/dev/shm", "zero-keyring-") // in memory, because the server briefly copies a keyring that it changes
	if err != nil {
		return fmt.Errorf("make the private server's keyring: %w", err)
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	_, err = keys.Write(p.Keys.Text())
	if err = errors.Join(err, furnish(dir, plugins, 3+len(cmd.Files))); err != nil {
		return fmt.Errorf("make the private server's keyring: %w", err)
	}
	cmd.Alias, cmd.Files = filepath.Join(dir, "mysqld-private"), append(cmd.Files, keys)
	cmd.Args = slices.Concat(cmd.Args, []string{"--basedir=" + base, "--plugin-dir=" + dir}, smallPerformanceSchema)
	if err := run(cmd); err != nil {
		return err
	}
	after, err := atrest.Source{File: fmt.Sprint("/proc/self/fd/", fd)}.Keyring()
	*p.Keys = after.InnoDB()
	return err
}

// checkKeys fails unless the server has loaded Keys. Without them it starts, and only the encrypted tables are unreadable.
func (p Private) checkKeys(ctx context.Context, conn *sql.Conn) error {
	if p.Keys == nil || p.Keys.Empty() {
		return nil
	}
	rows, err := child.Query(ctx, conn, "SELECT 1 FROM performance_schema.keyring_component_status WHERE status_value LIKE '/dev/shm/zero-keyring-%'")
	if err == nil && len(rows) == 0 {
		return fmt.Errorf("%s has not loaded its keyring: if it is a script, put the server's own directory first in the PATH", p.Program)
	}
	return err
}

// furnish fills the directory of withKeys. fd is the keyring's descriptor in the server.
func furnish(dir, plugins string, fd int) error {
	libraries, err := os.ReadDir(plugins)
	for _, l := range libraries {
		if filepath.Ext(l.Name()) == ".so" {
			err = errors.Join(err, os.Symlink(filepath.Join(plugins, l.Name()), filepath.Join(dir, l.Name())))
		}
	}
	return errors.Join(err,
		os.Symlink(fmt.Sprint("/proc/self/fd/", fd), dir+"/keys"),
		os.WriteFile(dir+"/mysqld-private", nil, 0o400),
		os.WriteFile(dir+"/mysqld-private.my", []byte(`{"components":"file://`+component+`"}`), 0o400),
		os.WriteFile(dir+"/"+component+".cnf", []byte(`{"path":"`+dir+`/keys","read_only":false}`), 0o400))
}
