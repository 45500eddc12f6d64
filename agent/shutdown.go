package agent

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/internal/health"
	"github.com/zerokeeper/zero/agent/internal/lease"
	"github.com/zerokeeper/zero/agent/internal/shutdown"
	"github.com/zerokeeper/zero/agent/mysql"
)

// PrepareStop readies a MySQL server for its shutdown, which would confirm the commits that wait for a replica (R32).
// It fences the server, and kills it if that takes longer than bound. The agent with the data directory dir, which may run
// in another process or not at all, then leaves the server read-only. PrepareStop does nothing to MariaDB.
func PrepareStop(ctx context.Context, db *mysql.Server, dir string, bound time.Duration, log hclog.Logger) error {
	if bound <= 0 || bound > shutdown.MaxBound {
		return fmt.Errorf("a wait of %v for the fence: want more than 0, and at most %v", bound, shutdown.MaxBound)
	}
	return shutdown.Prepare(ctx, db, dir, bound, log)
}

// HandOver asks the running agent with the data directory dir to have its server's role moved before a clean stop. It
// returns what the keepers did, or why they did nothing. It fails if no agent answers, and after bound.
func HandOver(ctx context.Context, dir string, bound time.Duration) (outcome string, err error) {
	return shutdown.HandOver(ctx, dir, bound)
}

// HandOverPatiently is HandOver for a site whose keepers restart at the same time, under new addresses. It waits 35 s for
// keepers that do not answer, instead of 5 s, because DNS may give their old addresses for 30 s.
func HandOverPatiently(ctx context.Context, dir string, bound time.Duration) (outcome string, err error) {
	return shutdown.HandOverPatiently(ctx, dir, bound)
}

// ForgetStop ends what PrepareStop and an interrupted HandOver have announced in the agent's data directory dir. Call it
// before agent and server start in a new container, where the server may get the PID of the one that was stopped.
func ForgetStop(dir string) error { return shutdown.Forget(dir) }

// writePermit is the permit to make the server writable: the lease, unless the server is empty or about to stop.
type writePermit struct {
	lease  *lease.Lease
	server *health.Server
	dir    string // the agent's data directory, where PrepareStop leaves its file
}

func (p writePermit) Holds() error { return cmp.Or(p.lease.Holds(), p.barred()) }

func (p writePermit) Await(ctx context.Context) error {
	if err := p.barred(); err != nil {
		return err
	}
	return p.lease.Await(ctx)
}

func (p writePermit) barred() error {
	now := p.server.Status()
	if now.Empty { // R42
		return fmt.Errorf("%w: %s", lease.ErrNoLease, health.IsEmpty)
	}
	if now.OnMySQL() {
		if err := shutdown.Announced(p.dir, now.PID); err != nil {
			return fmt.Errorf("%w: %w", lease.ErrNoLease, err)
		}
	}
	return nil
}

// death returns what the keepers hear about the server's death. They hear nothing before its binary log is read.
func (a *Agent) death(now health.Status) (dead bool, closedLog string) {
	closedLog, ready := a.closedLog.Report(now)
	return now.Dead && ready, closedLog
}

// crashLook is enough to see that a server has crashed. After a shutdown the whole log is read, and heartbeats go on meanwhile.
const crashLook = 25 * time.Millisecond

// awaitClosedLog briefly waits until a dead server's last binary log is read, so that the first heartbeat after the death
// reports it. A heartbeat without that news would wait at the keeper for a lease, and delay the next one.
func (a *Agent) awaitClosedLog(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, crashLook)
	defer cancel()
	a.closedLog.Await(ctx)
}
