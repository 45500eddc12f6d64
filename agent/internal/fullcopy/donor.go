package fullcopy

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"time"

	driver "github.com/go-sql-driver/mysql"

	"github.com/zerokeeper/zero/agent/internal/child"
	"github.com/zerokeeper/zero/agent/internal/omittedtables"
	"github.com/zerokeeper/zero/agent/mariabackup"
	"github.com/zerokeeper/zero/transport/sqlconn"
	"github.com/zerokeeper/zero/transport/wait"
)

// ErrUncopyable means that a MySQL server has data that a full backup would lack, or that no restore could read.
var ErrUncopyable = errors.New("a full backup of MySQL cannot hold all data")

const (
	askTimeout  = 30 * time.Second      // for a question
	perTable    = 20 * time.Millisecond // more for a question that reads every tablespace's header
	killTimeout = 10 * time.Second
	cloneLocal  = "CLONE LOCAL DATA DIRECTORY"
)

// donor is the running MySQL server, under the account for backups.
type donor struct{ db *sql.DB }

func openDonor(login mariabackup.Login) (donor, error) {
	password, err := login.Password()
	if err != nil {
		return donor{}, fmt.Errorf("read password of %s: %w", login.User, err)
	}
	cfg := sqlconn.Config(login.User, password, login.Socket, login.Address)
	cfg.Timeout, cfg.InterpolateParams = askTimeout, true
	if login.Socket == "" {
		cfg.TLSConfig = "preferred"
	}
	db, err := sqlconn.Open(cfg)
	return donor{db}, err
}

func (d donor) ask(ctx context.Context, limit time.Duration, f func(context.Context, *sql.Conn) error) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	conn, err := d.db.Conn(ctx)
	if err != nil {
		return fmt.Errorf("log in for the backup: %w", err)
	}
	defer conn.Close()
	return f(ctx, conn)
}

// examine refuses a server that cannot be copied. It returns the server's basedir, and the size of a copy in bytes.
func (d donor) examine(ctx context.Context, dataDir string) (basedir string, size int64, err error) {
	tables, _, err := omittedtables.OtherEngines(dataDir)
	if err = errors.Join(err, refuseEngines(tables)); err != nil {
		return "", 0, err
	}
	files, _ := fs.Glob(os.DirFS(dataDir), "*/*.ibd") // the pattern is valid
	err = d.ask(ctx, askTimeout+time.Duration(len(files))*perTable, func(ctx context.Context, conn *sql.Conn) error {
		var plugin bool
		err := conn.QueryRowContext(ctx, `SELECT @@basedir,
EXISTS (SELECT 1 FROM information_schema.plugins WHERE plugin_name = 'clone' AND plugin_status = 'ACTIVE'),
(SELECT IFNULL(SUM(file_size), 0) FROM information_schema.innodb_tablespaces WHERE space_type <> 'System') +
(SELECT IFNULL(SUM(total_extents * extent_size), 0) FROM information_schema.files WHERE tablespace_name = 'innodb_system')`).
			Scan(&basedir, &plugin, &size)
		switch {
		case err != nil:
			return fmt.Errorf("measure the tablespaces: %w", err)
		case !plugin:
			return errors.New("the clone plugin is not active: add plugin_load_add=mysql_clone.so to the server's settings, and restart it")
		}
		return refuseTablespaces(ctx, conn)
	})
	return basedir, size, err
}

// refuseEngines refuses tables that CLONE would copy empty, without an error.
func refuseEngines(tables []string) error {
	if len(tables) == 0 {
		return nil
	}
	return fmt.Errorf("%w: CLONE copies only InnoDB's rows, and not those of %s: run ALTER TABLE ... ENGINE=InnoDB ROW_FORMAT=DYNAMIC", ErrUncopyable, omittedtables.List(tables))
}

// encrypted names the tablespaces and logs that need a master key.
func encrypted(ctx context.Context, conn *sql.Conn) ([]string, error) {
	return names(ctx, conn, "SELECT name AS name FROM information_schema.innodb_tablespaces WHERE encryption = 'Y' "+
		"UNION SELECT 'the redo log' FROM DUAL WHERE @@innodb_redo_log_encrypt ORDER BY 1")
}

func refuseTablespaces(ctx context.Context, conn *sql.Conn) error {
	outside, err := names(ctx, conn, "SELECT file_name AS name FROM information_schema.files WHERE file_type = 'TABLESPACE' AND engine = 'InnoDB' "+
		"AND tablespace_name <> 'innodb_system' AND file_name LIKE '/%' ORDER BY 1")
	if err == nil && len(outside) > 0 {
		return fmt.Errorf("%w: CLONE LOCAL cannot copy the tablespaces outside the data directory, %s: move their tables into it", ErrUncopyable, omittedtables.List(outside))
	}
	return err
}

func names(ctx context.Context, conn *sql.Conn, query string) (list []string, _ error) {
	rows, err := child.Query(ctx, conn, query)
	for _, row := range rows {
		list = append(list, row["name"])
	}
	return list, err
}

// clone copies the server into a directory that does not exist yet. The server goes on without its client, so the end of ctx kills the statement.
func (d donor) clone(ctx context.Context, dir string) error {
	_, err := d.db.ExecContext(ctx, cloneLocal+" = ?", dir)
	if err == nil {
		return nil
	}
	if refusal, ok := errors.AsType[*driver.MySQLError](err); ok {
		if strings.Contains(refusal.Message, "BACKUP_ADMIN") {
			return fmt.Errorf("CLONE LOCAL: %w: apply the SQL of zeroagent init again", err)
		}
		return fmt.Errorf("CLONE LOCAL into %s: %w; if the server may not write there, set --backup-scratch-dir, or under AppArmor run `zeroagent apparmor`", dir, err)
	}
	if ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	return errors.Join(err, d.killClones(context.WithoutCancel(ctx)))
}

// killClones ends the CLONE LOCAL statements of this account, and waits until they write nothing more.
func (d donor) killClones(ctx context.Context) error {
	return d.ask(ctx, killTimeout, func(ctx context.Context, conn *sql.Conn) error {
		for {
			sessions, err := names(ctx, conn, "SELECT id AS name FROM information_schema.processlist "+
				"WHERE user = SUBSTRING_INDEX(USER(), '@', 1) AND info LIKE '"+cloneLocal+"%'")
			if err != nil || len(sessions) == 0 {
				return err
			}
			for _, id := range sessions {
				_, _ = conn.ExecContext(ctx, "KILL "+id) // the session may have ended, and the next list tells
			}
			if !wait.Sleep(ctx, look) {
				return fmt.Errorf("the server still runs CLONE LOCAL in session %s", sessions[0])
			}
		}
	})
}
