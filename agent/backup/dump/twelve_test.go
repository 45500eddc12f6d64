package dump

import (
	"database/sql"
	"errors"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

func TestMariaDB12ReplicaTakesNoLoad(t *testing.T) {
	b := bench{t, testkit.StartServer(t, testkit.ServerConfig{Args: []string{"--skip-ssl"}})} // the imitation reads the packets
	b.must(b.db.Exec(t.Context(), "CREATE DATABASE shop; CREATE TABLE shop.t (v INT); CREATE USER loader@localhost, loader@'127.0.0.1'; "+
		"GRANT ALL ON *.* TO loader@localhost, loader@'127.0.0.1'; SET GLOBAL read_only=1"))
	twelve := testkit.MariaDB12("ON").Before(t, b.db.Socket())
	load := func(from *sql.Conn) error {
		return mysql.Login{User: "loader", Password: noPassword}.Visit(t.Context(), twelve, func(to *sql.Conn) error {
			_, err := Selection{Name{"shop", "t"}, Name{"shop", "copy"}}.Load(t.Context(), from, to)
			return err
		})
	}
	if err := b.visit(load); !errors.Is(err, ErrRefused) || !strings.Contains(err.Error(), "read-only") {
		t.Fatalf("on a replica: %v", err)
	}
	b.must(b.db.Exec(t.Context(), "SET GLOBAL read_only=0"))
	b.must(b.visit(load))
}
