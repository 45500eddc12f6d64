package mariadb

import (
	"errors"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

func TestApplierErrorHoldsNoPassword(t *testing.T) {
	t.Parallel()
	r := parseReplication(core.Record{"Last_SQL_Errno": "1396", "Last_SQL_Error": "Error 'Operation CREATE USER failed' on query. Query: 'CREATE USER a IDENTIFIED BY 'hunter2''"})
	if strings.Contains(r.SQLError, "hunter2") || !strings.Contains(r.SQLError, "account") {
		t.Errorf("the error is %q, want its meaning without the statement", r.SQLError)
	}
}

func TestSourceThatDiesInTheHandshakeIsUnreachable(t *testing.T) {
	t.Parallel()
	a, b, _ := servers(t)
	s := b.server(t)
	failure := &core.ReplicationError{Thread: "io", Errno: core.NumTLS, Text: "SSL connection error: error:00000000:lib(0)::reason(0)"}
	if err := s.Explained(t.Context(), a.source(), failure); !errors.Is(err, core.ErrTLS) {
		t.Errorf("of a source that runs: %v", err)
	}
	a.kill()
	if err := s.Explained(t.Context(), a.source(), failure); !errors.Is(err, core.ErrSourceUnreachable) || errors.Is(err, core.ErrTLS) {
		t.Errorf("of a dead source: %v", err)
	}
}
