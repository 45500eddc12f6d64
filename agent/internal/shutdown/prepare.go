package shutdown

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/internal/crashes"
	"github.com/zerokeeper/zero/agent/internal/statefile"
	"github.com/zerokeeper/zero/agent/mysql"
	clock "github.com/zerokeeper/zero/transport/lease"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// noticeLasts is how long after the fence's bound the agent leaves a server read-only that nobody stops after all.
	noticeLasts = 20 * time.Second
	// MaxBound is the longest time that a server may get to become read-only.
	MaxBound = time.Minute
	// stepTimeout bounds each reading of the state, and the wait for a killed server.
	stepTimeout = 5 * time.Second
	applierLook = 20 * time.Millisecond
	idleTimeout = 2 * time.Second
)

// ErrAnnounced is why a server that is about to stop is not made writable.
var ErrAnnounced = errors.New("the server's service is stopping it")

// Database is what Prepare asks of the server.
type Database interface {
	State(ctx context.Context) (mysql.State, error)
	Flavor() mysql.Flavor
	SetReadOnly(ctx context.Context) error
	EndIdleSessions(ctx context.Context) error
	Attach(ctx context.Context, dataDir string) (mysql.Process, error)
	Kill(ctx context.Context, dataDir string) error
}

// notice is stopping.json, in which Prepare's process tells the agent not to undo the fence.
type notice struct {
	PID   int           `json:"pid"` // of the server
	Until clock.Instant `json:"until"`
}

func announce(dir string, n notice) error { return statefile.Stopping.In(dir).Write(n) }

// Announced returns ErrAnnounced while Prepare holds the server's process read-only. dir is the agent's data directory.
func Announced(dir string, pid int) error {
	var n notice
	found, err := statefile.Stopping.In(dir).Read(&n)
	if left := clock.Until(n.Until); found && err == nil && n.PID == pid && left > 0 && left <= MaxBound+noticeLasts {
		return ErrAnnounced
	}
	return nil
}

// Forget removes what an earlier stop has left in the agent's data directory.
func Forget(dir string) error {
	return errors.Join(statefile.Stopping.In(dir).Remove(), statefile.StopRequest.In(dir).Remove())
}

// Prepare fences a MySQL server, and kills it if its commits could still be confirmed without a replica after bound.
// It leaves MariaDB alone, and a server that does not run. It needs no running agent.
func Prepare(ctx context.Context, db Database, dir string, bound time.Duration, log hclog.Logger) error {
	s, err := state(ctx, db)
	switch {
	case db.Flavor() == mysql.MariaDB, err == nil && safe(s):
		return nil
	case db.Flavor() == "":
		log.Warn("the server does not answer, and is left to its service", "error", err)
		return nil
	case mysql.Answered(err), errors.Is(err, mysql.ErrUnsupported):
		return fmt.Errorf("the server is not fenced: %w", err)
	}
	p, unannounced := db.Attach(ctx, s.DataDir)
	if unannounced == nil {
		unannounced = announce(dir, notice{p.PID, clock.Now().Add(bound + noticeLasts)})
	}
	if unannounced != nil {
		unannounced = fmt.Errorf("the agent may make the server writable again before it stops: %w", unannounced)
	}
	return errors.Join(fenceOrKill(ctx, db, dir, s.DataDir, bound, log), unannounced)
}

func fenceOrKill(ctx context.Context, db Database, dir, dataDir string, bound time.Duration, log hclog.Logger) error {
	bounded, cancel := context.WithTimeout(ctx, bound)
	unfenced := db.SetReadOnly(bounded)
	s, err := state(ctx, db)
	for err == nil && applies(s) && wait.Sleep(bounded, applierLook) {
		s, err = state(ctx, db)
	}
	cancel()
	switch {
	case err == nil && safe(s):
		log.Info("the server is read-only, and no commit waits: it may stop")
		if s.SemiSync.SourceActive { // otherwise the replicas may need that time to receive the rest
			shortenShutdown(ctx, db, log)
		}
		return nil
	case err == nil && !s.SemiSync.SourceEnabled:
		log.Warn("the server is not read-only, but no commit of it waits for a replica: it may stop", "error", unfenced)
		return nil
	case ctx.Err() != nil:
		return ctx.Err()
	}
	kill := crashes.Kill{Dir: crashes.Dir(dir), Why: "its shutdown would confirm commits that no replica has", Patience: time.Second, Log: log}
	log.Error("killing the server: "+kill.Why, "error", errors.Join(unfenced, err))
	bounded, cancel = context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	return kill.Do(func() error { return db.Kill(bounded, dataDir) })
}

// shortenShutdown must come last, because clients connect again. A MySQL server with replicas waits 8 s for its idle sessions.
func shortenShutdown(ctx context.Context, db Database, log hclog.Logger) {
	ctx, cancel := context.WithTimeout(ctx, idleTimeout)
	defer cancel()
	if err := db.EndIdleSessions(ctx); err != nil {
		log.Warn("the server's shutdown may wait 8 s for idle sessions", "error", err)
	}
}

// safe reports whether no commit waits, and none can begin.
func safe(s mysql.State) bool { return s.Fenced() && !applies(s) && s.SemiSync.WaitSessions == 0 }

// applies reports whether a standby's primary still commits its source's transactions.
func applies(s mysql.State) bool { return s.Channel.Applying() }

func state(ctx context.Context, db Database) (mysql.State, error) {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	return db.State(ctx)
}
