package e2e

import (
	"context"
	"database/sql"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/fleet/stage"
	"github.com/zerokeeper/zero/transport/wait"
)

// TestSplitTransactions sums hot rows on replicas through a rolling restart, and then cuts the proxy off.
func TestSplitTransactions(t *testing.T) {
	if !*long {
		t.Skip("runs with -long")
	}
	t.Parallel()
	ctx := limit(t, 6*time.Minute)
	// With failsafe, the primary's agent would renew the proxy's lease while the keepers are paused.
	s := newScene(t, ctx, stage.Config{Proxies: 1, Switch: []string{"failsafe: false"}})
	succeeds(t, s.Servers[0].Exec(ctx, "CREATE TABLE "+stage.Database+".regs (id INT PRIMARY KEY, n BIGINT NOT NULL)",
		"INSERT INTO "+stage.Database+".regs VALUES (0,0),(1,0)"))
	s.Config = strings.Replace(s.Config, "basic:\n", "basic:\n  reads_without_lease: 8s\n", 1)
	s.pushSplit(t, ctx, "", "    split_transactions: true\n")
	s.play(t, ctx, []act{{"rolling restart", s.restartUnderSnapshots}, {"cut off", s.readsWhileCutOff}})
}

// sumOfTwo reads both rows in one transaction, with a pause between them.
func sumOfTwo(ctx context.Context, conn *sql.Conn, pause time.Duration) error {
	tx, err := conn.BeginTx(ctx, &sql.TxOptions{ReadOnly: true})
	if err != nil {
		return err
	}
	defer tx.Rollback()
	var first, second int
	if err := tx.QueryRow("SELECT n FROM regs WHERE id=0").Scan(&first); err != nil {
		return err
	}
	wait.Sleep(ctx, pause)
	if err := tx.QueryRow("SELECT n FROM regs WHERE id=?", 1).Scan(&second); err != nil || first+second != 0 {
		return fmt.Errorf("the rows are %d and %d: %v", first, second, err)
	}
	return tx.Commit()
}

func (s *scene) restartUnderSnapshots(t *testing.T, ctx context.Context) {
	loading, stop := context.WithCancel(ctx)
	var clients sync.WaitGroup
	defer clients.Wait()
	defer stop()
	repeat := func(f func(*sql.Conn) error) {
		conn := s.client(t, ctx, s.Proxies[0])
		clients.Go(func() {
			for wait.Sleep(loading, 2*time.Millisecond) {
				if err := f(conn); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	repeat(func(conn *sql.Conn) error {
		_, err := conn.ExecContext(ctx, "UPDATE regs SET n=n+IF(id=0,1,-1)")
		return err
	})
	for i := range 8 {
		repeat(func(conn *sql.Conn) error { return sumOfTwo(ctx, conn, time.Duration(i)*100*time.Millisecond) })
	}
	s.routed(t, ctx, onReplicas, "", func() { wait.Sleep(ctx, time.Second) })

	// This table differs on each server, so its transaction cannot move, and the restart of its replica must wait.
	long := s.client(t, ctx, s.Proxies[0])
	for i, server := range s.Servers {
		succeeds(t, server.Exec(ctx, "SET sql_log_bin=0", fmt.Sprintf("CREATE TABLE %s.place (id INT PRIMARY KEY) SELECT %d id", stage.Database, i), "SET sql_log_bin=1"))
	}
	eventually(t, ctx, caughtUp, "a transaction on the first replica", func(ctx context.Context) error {
		do(t, ctx, long, "COMMIT", "START TRANSACTION READ ONLY")
		if at := value(t, ctx, long, "SELECT id FROM place"); at != "1" {
			return fmt.Errorf("it reads on server %s", at)
		}
		return nil
	})
	restarted := make(chan error, 1)
	clients.Go(func() { restarted <- s.Zeroctl(ctx, new(string), "group", "restart", stage.Group) })
	s.readsSay(t, ctx, "restart")
	for range 30 {
		has(t, "the transaction's server", value(t, ctx, long, "SELECT id+SLEEP(0.1) FROM place"), "1")
	}
	do(t, ctx, long, "COMMIT")
	succeeds(t, <-restarted)
	s.routed(t, ctx, onReplicas, "", func() { wait.Sleep(ctx, time.Second) })
	t.Logf("%v reads on replicas, %v on the primary", counted(t, ctx, s.Proxies[0], onReplicas, ""), counted(t, ctx, s.Proxies[0], onPrimary, ""))
}

func (s *scene) readsWhileCutOff(t *testing.T, ctx context.Context) {
	p := s.Proxies[0]
	conn := s.client(t, ctx, p)
	for _, k := range s.Keepers {
		succeeds(t, k.Pause(ctx))
	}
	var refusal error
	for refusal == nil && wait.Sleep(ctx, 100*time.Millisecond) {
		refusal = conn.QueryRowContext(ctx, "SELECT SUM(n) FROM regs").Scan(new(int))
	}
	has(t, "a read", fmt.Sprint(refusal), "1290", "reads_without_lease")
	if status, body, err := fleet.Get(ctx, p.URL("/readyz")); status != http.StatusServiceUnavailable || !strings.Contains(string(body), "[!] reads") {
		t.Errorf("/readyz: %d %s, %v", status, body, err)
	}
	said := grep(t, s.Fleet, regexp.MustCompile(`reads may be stale|reads are refused`))
	if stale := counted(t, ctx, p, "zero_proxy_cut_off_reads_total", ""); stale == 0 || len(said) < 2 || counted(t, ctx, p, "zero_proxy_cut_off", "") != 1 {
		t.Errorf("%v reads are counted, and the log says %q", stale, said)
	}
	for _, k := range s.Keepers {
		succeeds(t, k.Resume())
	}
	succeeds(t, p.WaitHTTP(ctx, p.URL("/readyz"), fleet.StatusOK))
	has(t, "the sum", value(t, ctx, conn, "SELECT SUM(n) FROM regs"), "0")
}
