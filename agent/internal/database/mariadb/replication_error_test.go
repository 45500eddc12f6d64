package mariadb

import (
	"errors"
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

func TestSourceThatDiesInTheHandshakeIsUnreachable(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]error{
		"error:00000000:lib(0)::reason(0)":                          core.ErrSourceUnreachable,
		"error:0A000126:SSL routines::unexpected eof while reading": core.ErrSourceUnreachable,
		"error:0A000086:SSL routines::certificate verify failed":    core.ErrTLS,
	} {
		if err := (&core.ReplicationError{Thread: "io", Errno: core.NumTLS, Text: "SSL connection error: " + text}); !errors.Is(err, want) {
			t.Errorf("%v, want %v", err, want)
		}
	}
}
