package mariadb

import (
	"testing"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// A replica counts the temporary tables that it replicates. A primary can only say that it may have some.
func TestTemporaryTables(t *testing.T) {
	t.Parallel()
	a, b, _ := servers(t)
	format := a.value(t, "SELECT @@global.binlog_format")
	t.Cleanup(func() { a.exec(t, "SET GLOBAL binlog_format="+format) })
	a.exec(t, "SET GLOBAL binlog_format=MIXED")
	session, err := a.proc.DB().Conn(t.Context())
	succeed(t, err)
	defer session.Close()
	run := func(statement string) {
		_, err := session.ExecContext(t.Context(), statement)
		succeed(t, err)
		caughtUp(t, a, b)
	}
	primary, replica := a.server(t), b.server(t)
	read := func(s *Server) core.TemporaryTables {
		return must[core.TemporaryTables](t)(s.TemporaryTables(t.Context()))
	}

	run("SET binlog_format=MIXED")
	run("CREATE TEMPORARY TABLE app.scratch (v INT)")
	end, err := b.proc.Row(t.Context(), "SHOW MASTER STATUS")
	succeed(t, err)
	if got := read(replica); got.Open != 1 || got.Format != "" || !got.At("./"+end["File"], core.Record(end).Uint("Position")) {
		t.Errorf("the replica, whose log ends at %v: %+v", end, got)
	}
	if got := read(primary); got.Format != "MIXED" {
		t.Errorf("the primary: %+v", got)
	}
	run("DROP TEMPORARY TABLE app.scratch")
	run("SET binlog_format=DEFAULT")
	a.exec(t, "SET GLOBAL binlog_format=ROW")
	if on, from := read(replica), read(primary); on.Open != 0 || from.Format != "" {
		t.Errorf("afterwards, and with ROW: %+v, %+v", on, from)
	}
}
