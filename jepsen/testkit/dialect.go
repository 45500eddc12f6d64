package testkit

import (
	"cmp"
	"context"
	"database/sql/driver"
	"errors"
	"fmt"
	"strings"

	"github.com/go-sql-driver/mysql"
)

// Flavor is FlavorMariaDB or FlavorMySQL.
func (m *Instance) Flavor() string { return cmp.Or(m.cfg.Programs.Flavor, FlavorMariaDB) }

// Pick returns the text for the server's flavour.
func (m *Instance) Pick(mariadb, mysql string) string {
	if m.Flavor() == FlavorMySQL {
		return mysql
	}
	return mariadb
}

// mysqlWords turns MariaDB's words for replication into MySQL's. An earlier pair wins.
var mysqlWords = strings.NewReplacer(
	"MASTER_USE_GTID=slave_pos", "SOURCE_AUTO_POSITION=1", "MASTER_USE_GTID=no", "SOURCE_AUTO_POSITION=0",
	"CHANGE MASTER TO", "CHANGE REPLICATION SOURCE TO", "MASTER_", "SOURCE_",
	"START SLAVE", "START REPLICA", "STOP SLAVE", "STOP REPLICA", "RESET SLAVE", "RESET REPLICA", "SHOW SLAVE STATUS", "SHOW REPLICA STATUS",
	"_semi_sync_master_wait_no_slave", "_semi_sync_source_wait_no_replica", "_semi_sync_master_", "_semi_sync_source_", "_semi_sync_slave_", "_semi_sync_replica_",
	"@@gtid_binlog_pos", "@@global.gtid_executed", "@@gtid_binlog_state", "@@global.gtid_executed",
	"@@gtid_slave_pos", "@@global.gtid_executed", "@@gtid_current_pos", "@@global.gtid_executed",
	"GLOBAL read_only=1", "GLOBAL super_read_only=1",
)

// Translate writes MariaDB's statements about replication as a server of that flavour wants them.
// On MySQL it uses the new names of the semi-sync plugins.
func Translate(flavor, text string) string {
	if flavor == FlavorMySQL {
		return mysqlWords.Replace(text)
	}
	return text
}

// SQL is Translate for this server.
func (m *Instance) SQL(text string) string { return Translate(m.Flavor(), text) }

// mariadbColumns turns MySQL's names in a replica's status into MariaDB's.
var mariadbColumns = strings.NewReplacer("Source", "Master", "Replica_", "Slave_")

// ReplicaStatus is the row of SHOW SLAVE STATUS, with MariaDB's column names on both flavours. A server without a source gives sql.ErrNoRows.
func (m *Instance) ReplicaStatus(ctx context.Context) (map[string]string, error) {
	row, err := m.Row(ctx, m.SQL("SHOW SLAVE STATUS"))
	if err != nil || m.Flavor() == FlavorMariaDB {
		return row, err
	}
	named := map[string]string{"Using_Gtid": "No", "Gtid_IO_Pos": strings.Trim(row["Retrieved_Gtid_Set"]+","+row["Executed_Gtid_Set"], ",")}
	if row["Auto_Position"] == "1" {
		named["Using_Gtid"] = "Slave_Pos"
	}
	for name, value := range row {
		named[mariadbColumns.Replace(name)] = value
	}
	return named, nil
}

// Version is @@version.
func (m *Instance) Version(ctx context.Context) (string, error) {
	return m.Value(ctx, "SELECT @@version")
}

// renamed returns the statement that the server knows. MySQL renamed some after 8.0.
func (m *Instance) renamed(ctx context.Context, old, renamed string) (string, error) {
	if m.Flavor() == FlavorMariaDB {
		return old, nil
	}
	version, err := m.Version(ctx)
	if strings.HasPrefix(version, "8.0.") {
		return old, err
	}
	return renamed, err
}

// BinlogEnd is the row of SHOW MASTER STATUS on both flavours.
func (m *Instance) BinlogEnd(ctx context.Context) (map[string]string, error) {
	query, err := m.renamed(ctx, "SHOW MASTER STATUS", "SHOW BINARY LOG STATUS")
	if err != nil {
		return nil, err
	}
	return m.Row(ctx, query)
}

// Force is Exec for statements that write on a read-only server. MariaDB lets root do that. On MySQL, Force lifts super_read_only meanwhile.
func (m *Instance) Force(ctx context.Context, statements ...string) error {
	fenced, err := m.Value(ctx, m.Pick("SELECT 0", "SELECT @@global.super_read_only"))
	if err != nil {
		return err
	}
	if fenced == "0" {
		return m.Exec(ctx, statements...)
	}
	err = m.execLifted(ctx, statements)
	return errors.Join(err, m.Exec(ctx, "SET GLOBAL super_read_only=1"))
}

// execLifted lifts super_read_only again if the server's agent has set it before a statement, as an agent must.
func (m *Instance) execLifted(ctx context.Context, statements []string) error {
	const lift = "SET GLOBAL super_read_only=0"
	ctx, cancel := bounded(ctx)
	defer cancel()
	conn, err := m.db.Conn(ctx)
	if err != nil {
		return fmt.Errorf("%s: %w", m.cfg.Name, err)
	}
	defer func() { _ = conn.Raw(func(any) error { return driver.ErrBadConn }) }() // discards the connection with its session
	for _, s := range append([]string{lift}, statements...) {
		_, err := conn.ExecContext(ctx, s)
		if errors.Is(err, &mysql.MySQLError{Number: 1290}) {
			_, err = conn.ExecContext(ctx, lift+"; "+s)
		}
		if err != nil {
			return fmt.Errorf("%s: %s: %w", m.cfg.Name, s, err)
		}
	}
	return nil
}

// covers reports whether a position or set of the server's flavour has reached another one. For MariaDB, want is one GTID.
func (m *Instance) covers(ctx context.Context, have, want string) (bool, error) {
	if m.Flavor() == FlavorMariaDB {
		return reaches(have, want), nil
	}
	subset, err := m.Value(ctx, "SELECT GTID_SUBSET(?, ?)", want, have)
	return subset == "1", err
}
