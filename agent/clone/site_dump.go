package clone

import (
	"context"
	"database/sql"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/zerokeeper/zero/agent/backup/restore"
	"github.com/zerokeeper/zero/agent/internal/atrest"
	"github.com/zerokeeper/zero/agent/internal/capacity"
	"github.com/zerokeeper/zero/agent/internal/child"
	"github.com/zerokeeper/zero/agent/internal/mysqld"
	"github.com/zerokeeper/zero/agent/internal/sqlcopy"
	"github.com/zerokeeper/zero/agent/mariabackup"
	"github.com/zerokeeper/zero/agent/mysql"
)

// newServer is the room for the system's tables and the logs of a new server, in bytes.
const newServer = 256 << 20

// fillByDump loads a snapshot of the source into a new private server.
func (r *Recipient) fillByDump(ctx context.Context, s staging) (done filled, _ error) {
	has, err := r.cfg.Server.Contents(ctx)
	if err != nil {
		return done, err
	}
	settings, options, err := r.ownOptions(ctx, has.Layout)
	if err != nil {
		return done, err
	}
	s.progress(restore.Progress{Phase: "examining the source"})
	isMySQL := has.Version.Flavor == mysql.MySQL
	plan, err := sqlcopy.Examine(ctx, s.order.Source, isMySQL, settings.Options)
	if err != nil {
		return done, err
	}
	if err := s.hasRoom(plan.DiskBytes + plan.DiskBytes/10 + newServer); err != nil {
		return done, err
	}
	load := func(ctx context.Context, conn *sql.Conn) (err error) {
		s.progress(restore.Progress{Phase: "reading the source's definitions"})
		copied, err := plan.Load(ctx, conn, s.meter("loading the source's tables", plan.RowBytes))
		done = filled{position: copied.Position.String(), state: copied.State, warnings: copied.Warnings}
		if err != nil || !isMySQL {
			return err
		}
		return mysqld.AddPurged(ctx, conn, copied.Position)
	}
	s.progress(restore.Progress{Phase: "making a new data directory"})
	pool := fmt.Sprint("--innodb-buffer-pool-size=", max(32<<20, min(plan.DiskBytes, int64(capacity.Memory())/2)))
	if isMySQL {
		err = s.visitNewMySQL(ctx, has.Version, options, pool, load)
	} else {
		err = s.visitNewMariaDB(ctx, options, pool, load)
	}
	return done, err
}

// ownOptions returns the settings of this server that shape data, also as options for a private server.
func (r *Recipient) ownOptions(ctx context.Context, l mysql.Layout) (settings mysql.DataSettings, options []string, err error) {
	if settings, err = r.cfg.Server.DataSettings(ctx); err != nil {
		return settings, nil, err
	}
	all := settings.Options
	all["lower_case_table_names"] = l.Format["lower_case_table_names"]
	delete(all, "default_time_zone") // a new server knows no zone by name
	for _, library := range settings.Plugins {
		options = append(options, "plugin_load_add="+library)
	}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		options = append(options, name+"="+all[name])
	}
	return settings, options, nil
}

func (s staging) visitNewMariaDB(ctx context.Context, options []string, pool string, work func(context.Context, *sql.Conn) error) error {
	host, err := mariabackup.HostOptions(ctx)
	if err != nil {
		return err
	}
	for _, name := range []string{"innodb_data_file_path", "innodb_undo_tablespaces"} { // the first start fixes them
		if value, ok := host[name]; ok {
			options = append(options, name+"="+value)
		}
	}
	if err := mariabackup.Initialize(ctx, s.dir, options); err != nil {
		return err
	}
	beside := filepath.Dir(s.dir)
	server := child.Server{Dir: beside, Grant: "GRANT ALL ON *.* TO %s IDENTIFIED BY '%s';\n", Run: func(ctx context.Context) error {
		return mariabackup.Serve(ctx, s.dir, pool, "--innodb-flush-log-at-trx-commit=0", "--innodb-doublewrite=0", // a crash discards the directory
			"--innodb-strict-mode=0", "--max-allowed-packet=1G", "--pid-file="+filepath.Join(beside, "pid"),
			"--tmpdir=/proc/self/cwd", "--socket=../socket", "--init-file=../init.sql")
	}}
	return server.Visit(ctx, func(ctx context.Context, conn *sql.Conn, account string) error {
		if err := work(ctx, conn); err != nil {
			return err
		}
		return child.Exec(ctx, conn, "DROP USER "+account)
	})
}

func (s staging) visitNewMySQL(ctx context.Context, v mysql.Version, options []string, pool string, work func(context.Context, *sql.Conn) error) error {
	program, err := mysqld.Find(ctx, fmt.Sprintf("%d.%d", v.Major, v.Minor), "")
	if err != nil {
		return err
	}
	// MySQL initializes only an empty directory, so the option file moves in last.
	private := mysqld.Private{Program: program, Data: s.dir, Defaults: filepath.Join(filepath.Dir(s.dir), restore.OptionFile), Options: []string{pool}}
	if s.keyring != "" {
		private.Keys = &atrest.Keyring{}
	}
	if err := os.WriteFile(private.Defaults, []byte(mariabackup.OptionGroup(options)), 0o640); err != nil {
		return err
	}
	defer os.Remove(private.Defaults)
	if err := private.Initialize(ctx); err != nil {
		return err
	}
	err = private.Visit(ctx, func(ctx context.Context, conn *sql.Conn) error {
		if err := child.Exec(ctx, conn, "ALTER USER root@localhost ACCOUNT LOCK"); err != nil { // it has no password
			return err
		}
		return work(ctx, conn)
	})
	if err == nil && private.Keys != nil && !private.Keys.Empty() {
		err = private.Keys.AddTo(s.keyring, -1, -1)
	}
	if err != nil {
		return err
	}
	return os.Rename(private.Defaults, filepath.Join(s.dir, restore.OptionFile))
}
