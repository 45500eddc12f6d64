package supervise

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/cli/internal/dbserver"
	"github.com/zerokeeper/zero/transport/durable"
	"github.com/zerokeeper/zero/transport/wait"
)

// initialiseLimit bounds the creation of a data directory. The first SQL scripts may be a dump of any size, and have scriptsLimit.
const initialiseLimit, scriptsLimit = 15 * time.Minute, 30 * 24 * time.Hour

var (
	series    = regexp.MustCompile(`^\d+\.\d+\.`)
	errorLine = regexp.MustCompile(`(?m)^.*\bERROR\b.*$`)
)

// restoreFile is what `zeroctl backup restore` leaves in a data directory.
func (v Volume) restoreFile() string { return filepath.Join(v.dataDir(), "zero-restore.cnf") }

// prepareData initialises an empty data directory, and takes over a restored one. Both get a server_id that the group's history lacks.
func (s *supervisor) prepareData(ctx context.Context) error {
	v := s.Volume
	empty, err := isEmpty(v.dataDir())
	if err != nil || !empty && !exists(v.restoreFile()) {
		return err
	}
	s.record.ServerID = dbserver.NewServerID()
	if err := errors.Join(durable.WriteJSON(v.recordFile(), s.record), os.RemoveAll(v.restoredOptions()), s.writeOptions()); err != nil {
		return err
	}
	if !empty {
		s.Log.Info("the data directory is a restored backup", "server_id", s.record.ServerID)
		return move(v.restoreFile(), v.restoredOptions())
	}
	s.Log.Info("initialising the empty data directory", "path", v.dataDir())
	output, err := os.Create(v.path("run/initialise.log"))
	if err != nil {
		return err
	}
	defer output.Close()
	if err := s.initialise(ctx, output); err != nil {
		text, unread := os.ReadFile(output.Name())
		said := strings.Join(errorLine.FindAllString(string(text), 3), "; ")
		return errors.Join(fmt.Errorf("initialise %s: %w: %s (the whole output is in %s)", v.dataDir(), err, said, output.Name()), unread)
	}
	return nil
}

// initialise works beside the data directory, so that an interrupted run leaves that empty.
func (s *supervisor) initialise(ctx context.Context, output *os.File) error {
	limit := initialiseLimit
	if exists(s.Volume.firstMark()) && exists(s.Scripts) {
		limit = scriptsLimit
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	v, p := s.Volume, s.Server
	staging, root := v.stagingDir(), dbserver.Admin{Socket: v.path("run/initialise.sock"), User: "root"}
	if err := errors.Join(v.markIfEmpty(), os.RemoveAll(staging), os.Mkdir(staging, 0o700), removeSocket(root.Socket)); err != nil {
		return err
	}
	private := []string{"--datadir=" + staging, "--socket=" + root.Socket, "--skip-networking", "--skip-log-bin", "--innodb-flush-log-at-trx-commit=0"}
	install := p.command(p.tool("mariadb-install-db"), v.baseOptions(), "--skip-test-db", "--skip-name-resolve", "--auth-root-authentication-method=normal")
	if p.flavor() == mysql.MySQL {
		private = append(private, "--auto-generate-certs=0", "--super-read-only=0")
		install = p.command(p.path, v.baseOptions(), "--initialize-insecure")
	}
	if err := s.children.run(ctx, output, append(install, private...)...); err != nil {
		return err
	}
	server, err := s.children.startWith(output, p.command(p.path, v.baseOptions(), private...))
	if err != nil {
		return err
	}
	defer context.AfterFunc(ctx, server.kill)()
	err = s.populate(ctx, server, root, output)
	server.terminate(initialiseLimit)
	if err != nil {
		return err
	} else if server.status != 0 {
		return fmt.Errorf("the server ended with %s", server.outcome())
	}
	if err := errors.Join(markEmpty(staging), syncTree(staging), os.Remove(filepath.Join(v.dataDir(), mysql.EmptyMark))); err != nil {
		return err
	}
	return move(staging, v.dataDir())
}

// populate gives a new server its accounts and time zones, and runs the first SQL scripts.
func (s *supervisor) populate(ctx context.Context, server *child, root dbserver.Admin, output *os.File) error {
	if err := awaitLogin(ctx, server, root); err != nil {
		return err
	}
	if err := s.managed(s.record.ServerID).CreateAccounts(ctx, root, s.passwords()); err != nil {
		return err
	}
	if err := s.loadTimeZones(ctx, root.Socket, output); err != nil {
		s.Log.Warn("the time zone tables are not loaded, so CONVERT_TZ with a zone's name may give NULL", "error", err, "output", output.Name())
	}
	if err := s.runScripts(ctx, root, output); err != nil {
		return err
	}
	return root.SecureRoot(ctx, s.Secrets.root)
}

// loadTimeZones does what the entrypoints of the vendors' images do. It leaves out posix and right, which repeat every zone.
func (s *supervisor) loadTimeZones(ctx context.Context, socket string, output *os.File) error {
	const script = `trap 'rm -rf "$1" "$1.sql"' EXIT; rm -rf "$1"; mkdir "$1"
for zone in /usr/share/zoneinfo/[A-Z]*; do cp -RL "$zone" "$1"; done
"$2" "$1" >"$1.sql"; "$3" --no-defaults --socket="$4" --user=root mysql <"$1.sql"`
	convert := "mariadb-tzinfo-to-sql"
	if s.Server.flavor() == mysql.MySQL {
		convert = "mysql_tzinfo_to_sql"
	}
	return s.children.run(ctx, output, "/bin/sh", "-ec", script, "sh", s.Volume.path("run/zoneinfo"), s.Server.tool(convert), s.Server.client(), socket)
}

func (c Config) root() dbserver.Admin {
	return dbserver.Admin{Socket: c.Volume.socket(), User: "root", Password: c.Secrets.root}
}

// awaitLogin waits for as long as the server starts, because a crash recovery can take hours.
func awaitLogin(ctx context.Context, server *child, root dbserver.Admin) error {
	for {
		err := root.Exec(ctx)
		if !server.runs() {
			return fmt.Errorf("the server ended with %s", server.outcome())
		}
		if err == nil || mysql.Answered(err) || !wait.Sleep(ctx, startLook) {
			return err
		}
	}
}

// syncTree flushes the files that the server itself does not, such as db.opt.
func syncTree(dir string) error {
	return filepath.WalkDir(dir, func(path string, _ os.DirEntry, err error) error {
		if err != nil {
			return err
		}
		file, err := os.Open(path)
		if err != nil {
			return err
		}
		return errors.Join(file.Sync(), file.Close())
	})
}

// move renames durably. Unlike os.Rename it replaces a directory, if that is empty.
func move(from, to string) error {
	if err := syscall.Rename(from, to); err != nil {
		return fmt.Errorf("rename %s to %s, which must be no mount point: %w", from, to, err)
	}
	return errors.Join(durable.SyncDir(filepath.Dir(to)), durable.SyncDir(filepath.Dir(from)))
}

// upgradeTables runs mariadb-upgrade after the image has changed to another series. MySQL upgrades its tables itself.
func (s *supervisor) upgradeTables(ctx context.Context, server *child) {
	if s.Server.flavor() != mysql.MariaDB {
		return
	}
	for _, name := range []string{"mariadb_upgrade_info", "mysql_upgrade_info"} {
		if last, err := os.ReadFile(filepath.Join(s.Volume.dataDir(), name)); err == nil && string(series.Find(last)) == series.FindString(s.Server.version) {
			return
		}
	}
	err := awaitLogin(ctx, server, s.root())
	if err == nil { // the agent, which does this too, may not run yet
		err = s.root().Unfence(ctx, mysql.MariaDB)
	}
	if err == nil {
		s.Log.Info("running mariadb-upgrade", "version", s.Server.version)
		err = s.children.run(ctx, os.Stderr, s.Server.tool("mariadb-upgrade"), "--defaults-file="+s.Volume.clientOptions(), "--skip-write-binlog", "--silent")
	}
	if err != nil {
		s.Log.Error("mariadb-upgrade did not finish, and runs again at the server's next start", "error", err)
	}
}
