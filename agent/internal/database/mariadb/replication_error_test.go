package mariadb

import (
	"strings"
	"testing"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

func TestApplierErrorHoldsNoPassword(t *testing.T) {
	t.Parallel()
	r := parseReplication(core.Record{"Last_SQL_Error": "Error 'Operation CREATE USER failed' on query. Query: 'CREATE USER a IDENTIFIED BY 'hunter2''"})
	if strings.Contains(r.SQLError, "hunter2") || !strings.Contains(r.SQLError, "CREATE USER a") {
		t.Errorf("the error is %q, want the statement without its password", r.SQLError)
	}
}
