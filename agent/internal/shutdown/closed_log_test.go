package shutdown

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/internal/health"
	"github.com/zerokeeper/zero/agent/internal/rolestate"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/gtid"
)

type knowledge struct{ now health.Status }

func (k *knowledge) Status() health.Status                      { return k.now }
func (k *knowledge) Probe(context.Context) (mysql.State, error) { return mysql.State{}, k.now.Trouble }

// inUseAt is the offset of the flag that the server clears when it closes a binary log.
const inUseAt = 4 + 17

func TestClosedLog(t *testing.T) {
	log, err := os.ReadFile("../../backup/binlog/testdata/mysql.bin")
	if err != nil {
		t.Fatal(err)
	}
	open := append([]byte(nil), log...)
	log[inUseAt], open[inUseAt] = log[inUseAt]&^1, open[inUseAt]|1
	const nothing, all, unknown = "nothing", "a set", "unknown"
	for _, c := range []struct {
		name     string
		file     []byte
		stopping bool          // the agent saw the living process without its socket
		fenced   bool          // the process still runs, and was fenced in its shutdown
		socket   syscall.Errno // of a connect after the death
		want     string
	}{
		{"a shutdown", log, false, false, syscall.ENOENT, all},
		{"a crash", open, false, false, syscall.ECONNREFUSED, nothing},
		{"a crash whose socket the service has removed", open, false, false, syscall.ENOENT, nothing},
		{"a kill during a shutdown", open[:len(open)-30], true, false, syscall.ENOENT, all},
		{"a fence during a shutdown", open, false, true, syscall.ENOENT, all},
		{"a shutdown with an unreadable log", []byte("encrypted"), false, false, syscall.ENOENT, unknown},
		{"a crash with an unreadable log", []byte("encrypted"), false, false, syscall.ECONNREFUSED, nothing},
	} {
		simnet.Run(t, c.name, func(t *testing.T) {
			dir := t.TempDir()
			for name, data := range map[string][]byte{"binlog.index": []byte("./binlog.000001\n./binlog.000002\n"), "binlog.000002": c.file} {
				if err := os.WriteFile(filepath.Join(dir, name), data, 0o600); err != nil {
					t.Fatal(err)
				}
			}
			server := &knowledge{health.Status{PID: 7, State: mysql.State{Reachable: true}, Memory: rolestate.Memory{
				Address: "db1:3306", Primary: "db1:3306", Flavor: "mysql", DataDir: dir, BinlogIndex: filepath.Join(dir, "binlog.index"),
			}}}
			closed := NewClosedLog(server, func() {}, hclog.NewNullLogger())
			closed.Look()
			server.now.State.Reachable, server.now.Trouble = false, error(&net.OpError{Op: "dial", Err: c.socket})
			if c.stopping {
				closed.Look()
			}
			server.now.Dead, server.now.DiedAt, server.now.ShutDown = true, time.Now(), c.fenced
			if _, ready := closed.Report(server.now); ready {
				t.Error("the death is reported before the log is read")
			}
			ctx, stop := context.WithTimeout(t.Context(), time.Minute)
			var running sync.WaitGroup
			defer running.Wait()
			defer stop()
			running.Go(func() { closed.Run(ctx) })

			text, got := closed.Await(ctx), all
			if set, err := gtid.Parse(text); err != nil {
				got = unknown
			} else if set.Empty() {
				got = nothing
			}
			if got != c.want {
				t.Errorf("the agent reports %q, want %s", text, c.want)
			}
		})
	}
}
