package restore

import (
	"context"
	"database/sql"
	"errors"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/agent/internal/child"
	"github.com/zerokeeper/zero/agent/internal/omittedtables"
	"github.com/zerokeeper/zero/agent/mariabackup"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/accounts"
)

// mariaDB restores a backup that mariadb-backup has taken.
type mariaDB struct{}

// fixedByFiles are the options that mariadb-backup records, with their defaults. No server opens the files with other values.
var fixedByFiles = map[string]string{"innodb_page_size": "16384", "innodb_data_file_path": "ibdata1:12M:autoextend", "innodb_undo_tablespaces": "0"}

func (mariaDB) extract(ctx context.Context, stream io.Reader, dir string) error {
	return mariabackup.Extract(ctx, stream, dir)
}

func (mariaDB) prepare(ctx context.Context, s *stage, t *settings) error {
	data := s.path(dataDir)
	var keys []string
	for name, value := range t.Options {
		if strings.HasPrefix(name, "file_key_management_") {
			keys = append(keys, name+"="+value)
		}
	}
	if err := mariabackup.Configure(data, keys); err != nil {
		return err
	}
	if err := mariabackup.Prepare(ctx, data); err != nil {
		return err
	}
	own, err := mariabackup.Options(data)
	if err != nil {
		return err
	}
	for name, fallback := range fixedByFiles {
		if value, ok := own[name]; ok {
			t.set(name, value, value != fallback)
		}
	}
	tables, err := omittedtables.Find(data)
	if err != nil {
		return err
	}
	t.warnOfMemory(tables.Memory)
	if len(tables.Archive) > 0 {
		t.warn("the backup's ARCHIVE tables (%s) can lack rows if they were written while the backup ran", omittedtables.List(tables.Archive))
	}
	all := t.options(slices.Collect(maps.Keys(t.Options)))
	return errors.Join(mariabackup.Configure(data, all), t.writeZone(s), t.writeOptionFile(data, all, engineDirectories))
}

// serve starts a private server on the restored data, and runs work in its only session. The session's account is dropped
// right after the login, so that it does not stay in the result. The administrators of a replica's backup get READ_ONLY ADMIN back.
func (mariaDB) serve(ctx context.Context, s *stage, zone string, options []string, work func(context.Context, session) error) error {
	if err := s.indexRelayLog(); err != nil {
		return err
	}
	server := child.Server{Dir: s.path(""), Grant: "GRANT ALL ON *.* TO %s IDENTIFIED BY '%s' WITH GRANT OPTION;\n", Run: func(ctx context.Context) error {
		return mariabackup.ServeInZone(ctx, s.path(dataDir), zone, serverOptions(s, options)...)
	}}
	return server.Visit(ctx, func(ctx context.Context, conn *sql.Conn, account string) error {
		if err := child.Exec(ctx, conn, accounts.DropRepairRole, "DROP USER "+account); err != nil {
			return err
		}
		return work(ctx, session{conn: conn})
	})
}

// serverOptions puts the operator's options between the defaults and the options that a restore depends on.
func serverOptions(s *stage, own []string) []string {
	return slices.Concat([]string{
		"--innodb-flush-log-at-trx-commit=0", "--innodb-doublewrite=0", // a crash discards the directory anyway
		"--innodb-strict-mode=0", "--strict-password-validation=0", "--max-allowed-packet=1G",
	}, own, []string{ // paths start at the data directory
		"--pid-file=" + s.path("pid"), // a relative path would start at the caller's directory
		"--tmpdir=/proc/self/cwd",     // the data directory, whose own path may contain the separator ":"
		"--socket=../socket", "--init-file=../init.sql",
		"--relay-log=../relay", "--relay-log-index=../relay.index", "--relay-log-info-file=../relay.info", "--master-info-file=../master.info",
		"--replicate-same-server-id", "--slave-exec-mode=STRICT", "--slave-parallel-threads=0",
	})
}

func (mariaDB) replay(ctx context.Context, db session, c replayRange) error {
	from, badFrom := mysql.PosOf(c.from)
	to, badTo := mysql.PosOf(c.to)
	if err := errors.Join(badFrom, badTo); err != nil {
		return err
	}
	return db.replay(ctx, from, to, c)
}

func (mariaDB) hostOptions(ctx context.Context) (map[string]string, error) {
	return mariabackup.HostOptions(ctx)
}
