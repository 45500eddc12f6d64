package supervise

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/zerokeeper/zero/agent"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/tuning"
	"github.com/zerokeeper/zero/transport/wait"
)

// A limit without a reason of its own is that of the server's systemd unit on a host.
const (
	startLook       = 100 * time.Millisecond
	awaitStartLimit = 30 * time.Second
	handOverLimit   = time.Minute      // twice that of a host, because DNS may give the candidate's former address for 30 s
	answerLimit     = 20 * time.Second // for a starting server that must stop
	verdictLimit    = 5 * time.Second  // a failover begins much sooner
	prepareLimit    = 5 * time.Second
	serverStopLimit = 15 * time.Minute
)

// errNotEnrolled keeps an empty server down while no agent can report it. In a lost primary's place it would answer the proxies'
// probes, and so prevent the failover.
var errNotEnrolled = errors.New("the empty server starts once its agent has enrolled")

// keepServer restarts the server and carries out orders until ctx ends, and then stops the server.
// A server that keeps failing does not end the container, because its agent must report it and can rebuild it.
func (s *supervisor) keepServer(ctx context.Context, orders <-chan order) error {
	var upgrades sync.WaitGroup
	defer upgrades.Wait()
	defer s.watching.Wait()
	defer s.stopServer(ctx)
	s.recordLostContainer(ctx)
	var (
		ended  <-chan struct{} // nil while no server runs
		due    = time.After(0) // nil while it runs, and after an order to stop
		tell   sync.Once
		down   = time.Now()
		pauses = wait.Backoff{Min: startLook, Max: 30 * time.Second}
	)
	start := func() error {
		server, err := s.startServer(ctx)
		if err == nil {
			ended, due = server.ended, nil
			upgrades.Go(func() { s.afterStart(ctx, server) })
		}
		return err
	}
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case <-due:
			if !s.mayStart(ctx, time.Since(down)) {
				due = time.After(startLook)
			} else if err := start(); errors.Is(err, errNotEnrolled) {
				tell.Do(func() { s.Log.Info(err.Error()) })
				due = time.After(startLook)
			} else if err != nil && ctx.Err() == nil {
				return err
			}
		case <-ended:
			s.watching.Wait() // the agent must find this end recorded when it is asked about the next start
			server := s.server.Load()
			if time.Since(server.began) > steadyAfter {
				pauses.Reset()
			}
			pause := pauses.Next()
			ended, due, down = nil, time.After(pause), time.Now()
			s.Log.Warn("the server has ended, and is started again; its last messages say why", "outcome", server.outcome(), "after", pause)
		case o := <-orders:
			var err error
			if o.action == Stop {
				s.stopServer(ctx)
				ended, due = nil, nil
			} else if !s.server.Load().runs() {
				err = start()
			}
			o.outcome <- err
		}
	}
	return nil
}

// mayStart follows the agent, which waits for the keepers' decision on a crashed primary. An earlier start risks only a rebuild.
func (s *supervisor) mayStart(ctx context.Context, waited time.Duration) bool {
	err := s.MayStart(ctx)
	if errors.Is(err, ErrNotYet) && waited > awaitStartLimit {
		s.Log.Warn("the server's start waits no longer", "error", err)
		return true
	}
	return err == nil
}

// awaitVerdict keeps the agent of a server that has stopped as the primary, until the keepers have replaced or kept it. Only
// this agent can tell them that the stop was announced, and without it they would also wait for its lease.
func (s *supervisor) awaitVerdict(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, verdictLimit)
	defer cancel()
	for errors.Is(s.MayStart(ctx), ErrNotYet) {
		if !wait.Sleep(ctx, startLook) {
			return
		}
	}
}

func (s *supervisor) startServer(ctx context.Context) (*child, error) {
	if err := s.prepareData(ctx); err != nil {
		return nil, err
	}
	if err := os.RemoveAll(s.Volume.firstMark()); err != nil {
		return nil, err
	}
	if exists(filepath.Join(s.Volume.dataDir(), mysql.EmptyMark)) {
		if !s.Enrolled() {
			return nil, errNotEnrolled
		}
		// The group's time_zone may need tables that only the clone brings. The agent judges the settings anew.
		if err := os.RemoveAll(filepath.Join(s.Volume.groupOptions(), tuning.FileName)); err != nil {
			return nil, err
		}
	}
	if err := errors.Join(s.writeOptions(), removeSocket(s.Volume.socket())); err != nil {
		return nil, err
	}
	server, err := s.startWatched(ctx, s.Server.command(s.Server.path, s.Volume.serverOptions(), s.resetOptions()...))
	if err != nil {
		return nil, fmt.Errorf("start the server: %w", err)
	}
	s.server.Store(server)
	s.Log.Info("the server is starting", "pid", server.pid, "version", s.Server.version)
	return server, nil
}

// removeSocket removes what a killed server leaves. MySQL's lock file names a PID, which exists again in a new container.
func removeSocket(path string) error {
	return errors.Join(os.RemoveAll(path), os.RemoveAll(path+".lock"))
}

// stopServer stops a running server in every case, so that a whole fleet can shut down.
func (s *supervisor) stopServer(ctx context.Context) {
	server := s.server.Load()
	if !server.runs() {
		return
	}
	ctx = context.WithoutCancel(ctx)
	if err := s.prepareStop(ctx, server); err != nil && server.runs() {
		server.killFor("it could not be prepared for a shutdown")
		s.Log.Error("killed the server in place of a shutdown", "error", err)
	}
	server.terminate(serverStopLimit)
	s.Log.Info("the server has stopped", "outcome", server.outcome())
}

// prepareStop hands the role over. It fails if SIGTERM is not safe.
func (s *supervisor) prepareStop(ctx context.Context, server *child) error {
	bounded, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	if err := awaitLogin(bounded, server, s.root()); err != nil && !mysql.Answered(err) { // MariaDB can hang for good after a SIGTERM during its start
		return fmt.Errorf("it is still starting, or hangs: %w", err)
	}
	if outcome, err := agent.HandOverPatiently(ctx, s.Volume.agentDir(), handOverLimit); err != nil {
		s.Log.Warn("the server stops without a hand-over", "error", err)
	} else {
		s.Log.Info("the server may stop", "outcome", outcome)
	}
	if err := agent.PrepareStop(ctx, s.Database, s.Volume.agentDir(), prepareLimit, s.Log); err != nil {
		return fmt.Errorf("its shutdown could confirm commits that no replica has: %w", err)
	}
	return nil
}
