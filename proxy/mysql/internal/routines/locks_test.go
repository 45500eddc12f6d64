package routines

import (
	"errors"
	"testing"

	driver "github.com/go-sql-driver/mysql"

	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/proxy/mysql/internal/backend"
	"github.com/zerokeeper/zero/proxy/mysql/packet"
)

func TestMariaDBShowsLocksInPerformanceSchemaOrThePlugin(t *testing.T) {
	simnet.RealTime(t, "a MariaDB server")
	ctx := t.Context()
	server := testkit.StartServer(t, testkit.ServerConfig{Args: []string{"--performance-schema=ON", "--performance-schema-instrument=wait/lock/metadata/sql/mdl=ON"}})
	ok := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	ok(server.Exec(ctx, "CREATE DATABASE shop; CREATE TABLE shop.t (id INT)"))
	session, err := server.DB().Conn(ctx)
	ok(err)
	defer session.Close()
	b := &backend.Conn{MariaDB: true}
	ok(session.QueryRowContext(ctx, "SELECT CONNECTION_ID()").Scan(&b.ThreadID))
	query := func(text string) ([][][]byte, error) {
		var value []byte
		err := server.DB().QueryRowContext(ctx, text).Scan(&value)
		if refusal, refused := errors.AsType[*driver.MySQLError](err); refused {
			return nil, &packet.Error{Code: refusal.Number}
		}
		return [][][]byte{{value}}, err
	}
	shows := func(source string) {
		for _, pair := range [][2]string{
			{"DO GET_LOCK('a', 0)", "DO RELEASE_LOCK('a')"}, {"LOCK TABLES shop.t READ", "UNLOCK TABLES"},
			{"HANDLER shop.t OPEN AS h", "HANDLER h CLOSE"}, {"BACKUP STAGE START", "BACKUP STAGE END"},
		} {
			for i, statement := range pair {
				_, err := session.ExecContext(ctx, statement)
				ok(err)
				if locked, err := HoldsLocks(b, query); locked != (i == 0) || err != nil {
					t.Errorf("%s after %s: %v, %v", source, statement, locked, err)
				}
			}
		}
	}
	shows("performance_schema")
	if _, err := HoldsLocks(&backend.Conn{MariaDB: true, ThreadID: 1 << 30}, query); err == nil {
		t.Error("a session that performance_schema does not know counts as free")
	}
	ok(server.Exec(ctx, "UPDATE performance_schema.setup_instruments SET ENABLED = 'NO'"))
	if _, err := HoldsLocks(b, query); err == nil {
		t.Error("a server that lists no locks counts as one without any")
	}
	ok(server.Exec(ctx, "INSTALL SONAME 'metadata_lock_info'"))
	shows("the plugin")
}
