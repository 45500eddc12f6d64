package testkit

import (
	"context"
	"fmt"
	"slices"
	"strconv"
)

const (
	mysqlGlobalsQuery = `SELECT VARIABLE_NAME name, IF(VARIABLE_VALUE RLIKE '^-?[0-9]+([.][0-9]+)?$', VARIABLE_VALUE, QUOTE(VARIABLE_VALUE)) value
		FROM performance_schema.global_variables WHERE VARIABLE_NAME NOT IN ('gtid_executed', 'gtid_owned', 'gtid_purged')`
	mysqlObjectsQuery = "SELECT CONCAT('DROP DATABASE `', REPLACE(SCHEMA_NAME, '`', '``'), '`') statement FROM information_schema.SCHEMATA" + `
		UNION ALL SELECT CONCAT('DROP USER ', QUOTE(User), '@', QUOTE(CONVERT(Host USING utf8mb3))) COLLATE utf8mb3_bin FROM mysql.user`
	coordinatorsQuery = `SELECT PROCESSLIST_ID id FROM performance_schema.threads WHERE NAME = 'thread/sql/replica_sql'`
)

// releaseCommits turns the semi-sync source off, under whichever name the server has it.
func (m *Instance) releaseCommits(ctx context.Context) error {
	variables, err := m.Rows(ctx, "SHOW GLOBAL VARIABLES WHERE Variable_name IN ('rpl_semi_sync_master_enabled', 'rpl_semi_sync_source_enabled')")
	if err != nil || len(variables) == 0 {
		return err
	}
	return m.Exec(ctx, "SET GLOBAL "+variables[0]["Variable_name"]+"=0")
}

// forgetSource ends replication. MySQL's STOP REPLICA waits a minute for the rest of half a transaction, unless the coordinator is killed.
func (m *Instance) forgetSource(ctx context.Context) error {
	if m.Flavor() == FlavorMariaDB {
		return m.Exec(ctx, "STOP SLAVE; RESET SLAVE ALL")
	}
	coordinators, err := m.Rows(ctx, coordinatorsQuery)
	if err != nil {
		return err
	}
	for _, c := range coordinators {
		_, _ = m.db.ExecContext(ctx, "KILL "+c["id"]) // it may be gone
	}
	return m.Exec(ctx, "STOP REPLICA; RESET REPLICA ALL", "CHANGE REPLICATION FILTER REPLICATE_DO_DB=(), REPLICATE_IGNORE_DB=(), "+
		"REPLICATE_DO_TABLE=(), REPLICATE_IGNORE_TABLE=(), REPLICATE_WILD_DO_TABLE=(), REPLICATE_WILD_IGNORE_TABLE=(), REPLICATE_REWRITE_DB=()")
}

// aroundRestore adds what MySQL needs before and after the statements that restore a baseline.
func (m *Instance) aroundRestore(ctx context.Context, statements []string, want baseline) ([]string, error) {
	reset, err := m.renamed(ctx, "RESET MASTER", "RESET BINARY LOGS AND GTIDS")
	return slices.Concat([]string{"SET GLOBAL super_read_only=0", "RESET PERSIST"}, statements, []string{
		reset, "SET GLOBAL read_only=" + want.globals["read_only"], "SET GLOBAL super_read_only=" + want.globals["super_read_only"],
	}), err
}

// mysqlXID writes a row of XA RECOVER as SQL.
func mysqlXID(row map[string]string) string {
	global, _ := strconv.Atoi(row["gtrid_length"]) // the server's own number
	global = min(global, len(row["data"]))
	return fmt.Sprintf("X'%x', X'%x', %s", row["data"][:global], row["data"][global:], row["formatID"])
}
