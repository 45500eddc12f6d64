package mysqld

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/zerokeeper/zero/agent/internal/atrest"
	"github.com/zerokeeper/zero/agent/internal/child"
	"github.com/zerokeeper/zero/transport/gtid"
)

const grant = "CREATE USER %[1]s IDENTIFIED WITH caching_sha2_password BY '%[2]s';\nGRANT ALL ON *.* TO %[1]s WITH GRANT OPTION;\n"

// Private describes a private server. It keeps its socket and its relay log in the parent of Data.
type Private struct {
	Program  Program
	Data     string   // an absolute path
	Defaults string   // the only option file that the server reads
	Zone     string   // a TZif file; empty: this host's zone
	Options  []string // cannot open a port, run events or start replication
	// Keys, if not nil, is the server's keyring. Afterwards it also has the master keys that the server has made.
	Keys *atrest.Keyring
}

// Visit runs the server for the time of work. The server logs nothing, so work takes no GTID. Afterwards the directory has no
// source, and nothing that names a server: the next one to start there gets a new server_uuid.
func (p Private) Visit(ctx context.Context, work func(context.Context, *sql.Conn) error) error {
	server := child.Server{Dir: filepath.Dir(p.Data), Grant: grant, Run: func(ctx context.Context) error {
		// A server loads the keyring that the file beside it names. Under another name it cannot write to the live server's keyring.
		alias := string(p.Program) + "-private"
		cmd := child.Command{Name: "mysqld", Path: string(p.Program), Alias: alias, Args: p.args(), Env: child.InZone(p.Zone), Log: &child.Log{}}
		return p.withKeys(cmd, func(cmd child.Command) error { return cmd.Run(ctx) })
	}}
	err := server.Visit(ctx, func(ctx context.Context, conn *sql.Conn, account string) error {
		if err := p.checkKeys(ctx, conn); err != nil {
			return err
		}
		if err := work(ctx, conn); err != nil {
			return err
		}
		// A source's record has the replication password. The session loses most privileges with its account.
		return child.Exec(ctx, conn, "RESET REPLICA ALL", "DROP USER "+account)
	})
	if err != nil {
		return err
	}
	return p.tidy()
}

func (p Private) args() []string {
	args := slices.Concat([]string{
		"--defaults-file=" + p.Defaults,
		"--innodb-flush-log-at-trx-commit=0", "--innodb-doublewrite=OFF", // a crash discards the directory anyway
		"--innodb-strict-mode=0", "--max-allowed-packet=1G", "--loose-mysql-native-password=ON", "--performance-schema=OFF",
		"--innodb-buffer-pool-instances=1", // with more, the server rounds the pool up by as many chunks
		"--replica-parallel-workers=0",     // MySQL 9 takes this for 1
	}, p.Options, []string{ // paths start at the data directory
		"--datadir=" + p.Data, "--innodb-data-home-dir=./", "--innodb-log-group-home-dir=./", "--innodb-undo-directory=./",
		"--pid-file=" + filepath.Join(filepath.Dir(p.Data), "pid"), "--init-file=" + filepath.Join(filepath.Dir(p.Data), "init.sql"),
		"--socket=../socket", "--relay-log=../relay", "--relay-log-index=../relay.index",
		"--tmpdir=/proc/self/cwd", // the data directory, whose own path may contain the separator ":"
		"--skip-networking", "--loose-mysqlx=OFF", "--event-scheduler=OFF", "--skip-replica-start", "--skip-log-bin",
		"--persisted-globals-load=OFF", "--secure-file-priv=NULL", "--loose-group-replication=OFF",
		"--gtid-mode=ON", "--enforce-gtid-consistency=ON", "--server-id=4294967295", "--replicate-same-server-id",
		"--replica-exec-mode=STRICT", "--replica-preserve-commit-order=ON", "--relay-log-recovery=OFF",
		"--innodb-buffer-pool-load-at-startup=0", "--innodb-buffer-pool-dump-at-shutdown=0",
		// Keys that the server made for itself would end up in the directory.
		"--auto-generate-certs=OFF", "--loose-sha256-password-auto-generate-rsa-keys=OFF", "--caching-sha2-password-auto-generate-rsa-keys=OFF",
	})
	if os.Geteuid() == 0 {
		args = append(args, "--user=root")
	}
	return args
}

// tidy removes the server's identity, the clone plugin's record, and the server's files beside the directory.
func (p Private) tidy() (err error) {
	for _, name := range []string{"auto.cnf", "mysqld-auto.cnf", "#clone", "#innodb_temp", "../relay.index"} {
		err = errors.Join(err, os.RemoveAll(filepath.Join(p.Data, name)))
	}
	beside, listErr := os.ReadDir(filepath.Dir(p.Data))
	for _, e := range beside {
		if relay, _ := filepath.Match("relay.[0-9]*", e.Name()); relay {
			err = errors.Join(err, os.Remove(filepath.Join(filepath.Dir(p.Data), e.Name())))
		}
	}
	return errors.Join(err, listErr)
}

// Executed reads the gtid_executed of a server.
func Executed(ctx context.Context, conn *sql.Conn) (gtid.Set, error) {
	var text string
	if err := conn.QueryRowContext(ctx, "SELECT @@global.gtid_executed").Scan(&text); err != nil {
		err = fmt.Errorf("read gtid_executed: %w", err)
		return gtid.Unknown(err), err
	}
	return gtid.Parse(text)
}

// AddPurged gives a server GTIDs that stand for no change.
func AddPurged(ctx context.Context, conn *sql.Conn, set gtid.Set) error {
	if set.Empty() {
		return nil
	}
	return child.Exec(ctx, conn, "SET GLOBAL gtid_purged='+"+set.String()+"'")
}

// Initialize makes the empty directory Data that of a new server, whose root has no password.
func (p Private) Initialize(ctx context.Context) error {
	args := []string{"--defaults-file=" + p.Defaults, "--initialize-insecure", "--datadir=" + p.Data, "--tmpdir=/proc/self/cwd",
		"--innodb-flush-log-at-trx-commit=0", "--innodb-doublewrite=OFF", "--innodb-redo-log-capacity=32M", "--secure-file-priv=NULL",
		"--innodb-redo-log-encrypt=OFF", "--innodb-undo-log-encrypt=OFF", "--default-table-encryption=OFF", // this run has no keyring
		"--auto-generate-certs=OFF", "--loose-sha256-password-auto-generate-rsa-keys=OFF", "--caching-sha2-password-auto-generate-rsa-keys=OFF"}
	if os.Geteuid() == 0 {
		args = append(args, "--user=root")
	}
	return child.Command{Name: "mysqld", Path: string(p.Program), Alias: string(p.Program) + "-private", Args: args, Log: &child.Log{}}.Run(ctx)
}
