package rolestate

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

func TestOnlyGrowthOfTheRelayLogIsSynced(t *testing.T) {
	dir := t.TempDir()
	base := filepath.Join(dir, "relay")
	var (
		synced  []string
		failure error
	)
	log := growingLog{sync: func(path string) error {
		synced = append(synced, filepath.Base(path))
		return failure
	}}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	write := func(name string) {
		f, err := os.OpenFile(filepath.Join(dir, name), os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
		must(err)
		_, err = f.WriteString("event")
		must(errors.Join(err, f.Close()))
	}
	syncs := func(when string, want ...string) {
		t.Helper()
		synced = nil
		if err := log.syncGrowth(base); !errors.Is(err, failure) || !slices.Equal(synced, want) {
			t.Errorf("%s it has synced %v, want %v: %v", when, synced, want, err)
		}
	}
	write("relay.999999")
	write("ibdata1")
	syncs("at first", "relay.999999")
	syncs("without growth")

	write("relay.999999")
	write("relay.1000000")
	long := time.Now().Add(-time.Hour)
	must(os.Chtimes(dir, long, long))
	syncs("after a rotation", "relay.999999", "relay.1000000")
	write("ibdata1")
	syncs("after a write to another file")

	write("relay.1000000")
	failure = errors.New("the disk fails")
	syncs("with a failing disk", "relay.1000000")
	failure = nil
	syncs("after that failure", "relay.1000000")
	syncs("afterwards")

	must(errors.Join(os.Remove(base+".999999"), os.Remove(base+".1000000")))
	write("relay.000001")
	syncs("after CHANGE MASTER", "relay.000001")
}

// BenchmarkRelayLogSync measures the commits of a semi-sync pair with and without KeepRelayLogSynced. Each iteration has two
// seconds of each. TMPDIR must be on a disk.
func BenchmarkRelayLogSync(b *testing.B) {
	for _, flavor := range []mysql.Flavor{mysql.MariaDB, mysql.MySQL} {
		for _, clients := range []int{1, 16} {
			b.Run(fmt.Sprintf("%s/clients=%d", flavor, clients), func(b *testing.B) {
				primary, relayLog := semiSyncPair(b, flavor)
				store := &Store{log: hclog.NewNullLogger(), memory: Memory{Host: Host{RelayLog: relayLog}}}
				tasks := [2]func(context.Context){func(context.Context) {}, store.KeepRelayLogSynced}
				commitsInASecond(b, primary, clients, tasks[0]) // warms the servers up
				var commits [2]float64
				for b.Loop() {
					for _, i := range []int{0, 1, 1, 0} { // this order cancels a trend
						commits[i] += commitsInASecond(b, primary, clients, tasks[i])
					}
				}
				b.ReportMetric(commits[0]/float64(2*b.N), "commits/s-without")
				b.ReportMetric(commits[1]/float64(2*b.N), "commits/s-with")
				b.ReportMetric(commits[1]/commits[0], "ratio")
			})
		}
	}
}

// semiSyncPair starts two servers with zero's settings. relayLog is the replica's, as in Host.
func semiSyncPair(b *testing.B, flavor mysql.Flavor) (primary *testkit.Server, relayLog string) {
	must := func(err error) {
		b.Helper()
		if err != nil {
			b.Fatal(err)
		}
	}
	programs, err := testkit.ProgramsOf(string(flavor))
	must(err)
	settings := func(id uint32, host string, port uint16) (string, error) {
		return mysql.Settings(mysql.InitParams{Flavor: flavor, SemiSync: true, ServerID: id, LogBin: "binlog", ReportHost: host, ReportPort: port})
	}
	ctx := b.Context()
	accounts, err := mysql.InitSQL(mysql.InitParams{Flavor: flavor, SemiSync: true, AgentUser: "agent", AgentPassword: "agent", ReplicationUser: "repl", ReplicationPassword: "repl"})
	must(err)
	start := func(id uint32) *testkit.Server {
		s := testkit.StartServer(b, testkit.ServerConfig{ID: id, Programs: programs, Settings: settings, Args: []string{"--sync-binlog=1", "--innodb-flush-log-at-trx-commit=1"}})
		must(s.Exec(ctx, accounts))
		return s
	}
	primary, replica := start(1), start(2)
	must(primary.Exec(ctx, "SET GLOBAL read_only=0", "CREATE DATABASE app", "CREATE TABLE app.t (id BIGINT AUTO_INCREMENT PRIMARY KEY, v CHAR(200))"))
	must(replica.Follow(ctx, primary.Instance, testkit.Account{User: "repl", Password: "repl"}))
	must(primary.Exec(ctx, primary.SQL("SET GLOBAL rpl_semi_sync_master_enabled=1")))
	must(primary.WaitAcknowledgers(ctx, 1))
	status, err := replica.ReplicaStatus(ctx)
	must(err)
	name := filepath.Base(status["Relay_Log_File"])
	relayLog = filepath.Join(replica.DataDir(), name[:len(name)-len(filepath.Ext(name))])
	_, err = syncRelayLog(relayLog)
	must(err)
	return primary, relayLog
}

func commitsInASecond(b *testing.B, primary *testkit.Server, clients int, meanwhile func(context.Context)) float64 {
	second, cancel := context.WithTimeout(b.Context(), time.Second)
	defer cancel()
	var (
		all     sync.WaitGroup
		commits atomic.Int64
	)
	all.Go(func() { meanwhile(second) })
	for range clients {
		all.Go(func() {
			conn, err := primary.DB().Conn(b.Context())
			for err == nil && second.Err() == nil {
				_, err = conn.ExecContext(b.Context(), "INSERT INTO app.t (v) VALUES (REPEAT('x', 200))")
				if second.Err() == nil {
					commits.Add(1)
				}
			}
			if conn != nil {
				err = errors.Join(err, conn.Close())
			}
			if err != nil {
				b.Error(err)
			}
		})
	}
	all.Wait()
	return float64(commits.Load())
}
