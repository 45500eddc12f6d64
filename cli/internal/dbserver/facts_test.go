package dbserver

import (
	"errors"
	"testing"
)

func TestFactsOfMariaDB12(t *testing.T) {
	f := Facts{Variables: Variables{"version": "12.3.2-MariaDB", "read_only": "NO_LOCK", "binlog_storage_engine": ""}}
	if err := f.Supported(); err != nil || !f.ReadOnly() {
		t.Errorf("read-only %t: %v", f.ReadOnly(), err)
	}
	f.Variables["binlog_storage_engine"] = "InnoDB"
	if err := f.Supported(); !errors.Is(err, ErrUnsupported) {
		t.Errorf("with the binary log in InnoDB: %v", err)
	}
}
