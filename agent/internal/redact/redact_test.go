package redact

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/go-sql-driver/mysql"
)

const (
	duplicate = "Could not execute Write_rows_v1 event on table shop.people; Duplicate entry 'secret' for key 'email', Error_code: 1062; " +
		"handler error HA_ERR_FOUND_DUPP_KEY; the event's master log binlog.000001, end_log_pos 900"
	byWorker = "Worker 1 failed executing transaction '3e11fa47-71ca-11e1-9e33-c80aa9429562:7' at source log binlog.000001, end_log_pos 900"
)

func TestApplierError(t *testing.T) {
	const transaction = ", in transaction 3e11fa47-71ca-11e1-9e33-c80aa9429562:7"
	for _, c := range []struct {
		errno         uint
		message, want string
	}{
		{0, "", ""},
		{1062, duplicate, "duplicate key (table shop.people)"},
		{1062, byWorker + "; " + duplicate, "duplicate key (table shop.people)" + transaction},
		{1062, "Coordinator stopped because there were error(s) in the worker(s). The most recent failure being: " + byWorker + ". See error log", "duplicate key" + transaction},
		{1146, "Error executing row event: 'Table 'shop.stock' doesn't exist'", "missing table (table shop.stock)"},
		{1050, "Error 'Table 't' already exists' on query. Default database: 'shop'. Query: 'CREATE TABLE t SELECT 'secret''", "the table exists (table t)"},
		{1677, "Column 1 of table 'shop.t' cannot be converted from type 'int' to type 'date'", "a column of another type (table shop.t)"},
		{1396, "Error 'Operation CREATE USER failed for 'a'@'%'' on query. Query: 'CREATE USER a IDENTIFIED BY 'secret''", "an account exists, or is missing"},
		{1062, "Error 'Duplicate entry 'Could not execute Write_rows event on table secret; Table 'secret'' for key 'k'' on query.", "duplicate key"},
		{1950, "An attempt was made to binlog GTID 0-1-5 which would create an out-of-order sequence number with existing GTID 0-2-5, and gtid strict mode is enabled",
			"GTID out of order: cannot binlog GTID 0-1-5 after 0-2-5"},
		{1644, "secret", "a failure"},
	} {
		if got := ApplierError(c.errno, c.message); got != c.want {
			t.Errorf("%q became %q, want %q", c.message, got, c.want)
		}
	}
}

func TestStatement(t *testing.T) {
	err := Statement(fmt.Errorf("INSERT 'secret': %w", &mysql.MySQLError{Number: 1062, Message: "Duplicate entry 'secret' for key 'k'"}))
	if !errors.Is(err, &mysql.MySQLError{Number: 1062}) || strings.Contains(err.Error(), "secret") || !strings.Contains(err.Error(), "duplicate key") {
		t.Errorf("the error is %v", err)
	}
	if Statement(nil) != nil || !errors.Is(Statement(io.EOF), io.EOF) {
		t.Error("an error that is not the server's has changed")
	}
}

func TestText(t *testing.T) {
	const at, end = "2027-01-09 22:00:00 5 ", "\n2027-01-09 22:00:01 0 [ERROR] Aborting\n"
	for text, want := range map[string]string{
		at + "[ERROR] Slave SQL: " + duplicate + ", Gtid 0-1-5, Internal MariaDB error code: 1062":                              "[ERROR] error 1062, duplicate key (table shop.people)",
		at + "[ERROR] [MY-010584] [Repl] Replica SQL for channel '': " + byWorker + "; " + duplicate + " Error_code: MY-001062": "error 1062, duplicate key (table shop.people)",
		at + "[Warning] Slave: Duplicate entry 'secret' for key 'k' Error_code: 1062":                                           "error 1062",
		at + "[ERROR] Slave SQL: Error 'x' on query. Query: 'INSERT INTO t\nVALUES ('secret error')'":                           "[ERROR]",
		at + "[ERROR] InnoDB: Record in index `k` was not found on update: TUPLE (info_bits=0): {secret}":                       "index `k` was not found",
		"Table t: Found a misplaced row: (1, secret)":                                                                           "Table t",
		"PHYSICAL RECORD: n_fields 2;\n 0: len 6; hex 736563726574; asc secret;;":                                               "can quote rows",
		"mariadbd got signal 11\nQuery (0x7f00): INSERT INTO t\nVALUES ('secret')":                                              "got signal 11",
		"ERROR 1366 (22007) at line 3: Incorrect integer value: 'secret' for column `a`":                                        "error 1366, invalid value",
	} {
		if got := Text(text + end); strings.Contains(got, "secret") || strings.Contains(got, "736563") || !strings.Contains(got, want) || !strings.HasSuffix(got, "Aborting") {
			t.Errorf("%q became %q, want %q and the next entry", text, got, want)
		}
	}
}
