package e2e

import (
	"context"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/wait"
)

func TestMemoryTables(t *testing.T) { playMemoryTables(t, "") }

func TestMySQLMemoryTables(t *testing.T) {
	fleet.Variant(t, "TestMemoryTables")
	testkit.NeedMySQL(t)
	playMemoryTables(t, testkit.FlavorMySQL)
}

// playMemoryTables is a patch night, during which a table is converted to InnoDB, and then a failover.
func playMemoryTables(t *testing.T, flavor string) {
	t.Parallel()
	ctx := limit(t, 8*time.Minute)
	port, err := net.Listen("tcp", "127.0.0.1:0")
	succeeds(t, err)
	defer port.Close()
	set, err := stage.Set(ctx, newFleetOf(t, flavor), stage.Config{Proxies: 1, Servers: 3, ProxyArgs: []string{"--mysql-reader", port.Addr().String()}})
	succeeds(t, err)
	succeeds(t, port.Close())
	s := readerScene{&scene{set}, port}
	const sum = "SELECT CONCAT(COUNT(*), ' ', SUM(n)) FROM " + stage.Database + "."
	change := func(server int, statements ...string) {
		t.Helper()
		succeeds(t, s.Servers[server].Exec(ctx, append([]string{"USE " + stage.Database}, statements...)...))
	}
	change(0, "CREATE TABLE online (id INT PRIMARY KEY, n INT) ENGINE=MEMORY", "INSERT INTO online VALUES (1, 0), (2, 0)",
		"CREATE TABLE carts LIKE online", "INSERT INTO carts VALUES (1, 5)")
	succeeds(t, s.CaughtUp(ctx, 0))
	s.reader(t, ctx, 1)
	stopReading := s.readsAllRows(t, ctx)

	s.stopCleanly(t, ctx, 2)
	change(0, "UPDATE online SET n = n + 1")
	s.startServer(t, ctx, 2)
	s.follows(t, ctx, 2)
	s.reader(t, ctx, 2)
	s.healthy(t, ctx)

	s.stopCleanly(t, ctx, 1)
	change(0, "ALTER TABLE carts ENGINE=InnoDB")
	s.startServer(t, ctx, 1)
	s.complains(t, ctx, "lacks rows of "+stage.Database+".carts")
	change(0, "UPDATE online SET n = n + 1")
	s.says(t, ctx, 1, sum+"online", "2 4")
	s.says(t, ctx, 2, sum+"online", "2 4")
	s.recorded(t, ctx, 1, 2)
	stopReading()

	succeeds(t, s.Servers[0].Kill())
	successor, err := s.AwaitSuccessor(ctx, 0)
	if err != nil || successor != 2 {
		t.Fatalf("the successor is server %d (%v), and only server 2 has the converted table's row", successor, err)
	}
	s.says(t, ctx, 2, sum+"carts", "1 5")
	change(2, "UPDATE online SET n = n + 1")
	s.says(t, ctx, 1, sum+"online", "2 6")
}

// readsAllRows reads both tables at the reader port until stop is called. A read may fail when its replica stops.
func (s readerScene) readsAllRows(t *testing.T, ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	db, answers := s.readers(t), 0
	var reading sync.WaitGroup
	reading.Go(func() {
		for wait.Sleep(ctx, 20*time.Millisecond) {
			var rows, server int
			err := db.QueryRowContext(ctx, "SELECT (SELECT COUNT(*) FROM online) + (SELECT COUNT(*) FROM carts), @@server_id").Scan(&rows, &server)
			if err != nil {
				continue
			}
			answers++
			if rows != 3 {
				t.Errorf("the reader port gave %d of 3 rows, from server_id %d", rows, server)
				return
			}
		}
	})
	stop = sync.OnceFunc(func() {
		cancel()
		reading.Wait()
		if answers == 0 {
			t.Error("the reader port never answered")
		}
	})
	t.Cleanup(stop)
	return stop
}
