package supervise

import (
	"context"
	"fmt"
	"time"

	"github.com/zerokeeper/zero/agent/guard"
	"github.com/zerokeeper/zero/cli/daemon"
	"github.com/zerokeeper/zero/transport/wait"
)

const (
	agentPause     = 100 * time.Millisecond // short, because the next agent must take over the lease before it expires
	agentStopLimit = 40 * time.Second       // above the agent's default --shutdown-timeout
	probeEvery     = 500 * time.Millisecond // also the timeout of a probe
	// hungProbes failed probes in a row take 30 s. A clock would also count the time in which the whole container was paused.
	hungProbes = 60
	// After mostExits exits in a row, each within steadyAfter of its start, the agent is given up.
	mostExits   = 5
	steadyAfter = 10 * time.Second
	fenceLimit  = time.Second
)

// keepAgent restarts the agent until ctx ends. It fences the server and fails if the agent does not stay up.
func (s *supervisor) keepAgent(ctx context.Context) error {
	defer s.fence(ctx)
	for exits := 1; ; exits++ {
		agent, err := s.children.start(s.Agent...)
		if err != nil {
			return fmt.Errorf("start the agent: %w", err)
		}
		s.watchAgent(ctx, agent)
		if ctx.Err() != nil {
			agent.terminate(agentStopLimit)
			return nil
		}
		switch code := agent.status.ExitStatus(); {
		case code == daemon.ExitUsage, code == daemon.ExitNoRestart:
			return refuse("the agent cannot run (%s), so the server does not run either: correct what the agent's last message names", agent.outcome())
		case time.Since(agent.began) > steadyAfter:
			exits = 0
		case exits >= mostExits:
			return fmt.Errorf("the agent has ended %d times in a row, last with %s, so the server does not run either: see the agent's messages", exits, agent.outcome())
		}
		if !guard.Runs(s.Volume.agentDir()) {
			s.fence(ctx)
		}
		s.Log.Warn("the agent has ended, and is started again", "outcome", agent.outcome())
		if !wait.Sleep(ctx, agentPause) {
			return nil
		}
	}
}

// watchAgent returns when the agent or ctx has ended. It kills an agent that hangs.
func (s *supervisor) watchAgent(ctx context.Context, agent *child) {
	tick := time.NewTicker(probeEvery)
	defer tick.Stop()
	for failed, fenced := 0, false; ; {
		select {
		case <-ctx.Done():
			return
		case <-agent.ended:
			return
		case <-tick.C:
		}
		bounded, cancel := context.WithTimeout(ctx, probeEvery)
		err := s.Alive(bounded)
		cancel()
		if err == nil {
			failed, fenced = 0, false
			continue
		}
		if !fenced && !guard.Runs(s.Volume.agentDir()) {
			s.fence(ctx)
			fenced = true
		}
		if failed++; failed == hungProbes {
			agent.kill()
			s.Log.Error("the agent hangs, and is killed", "error", err)
		}
	}
}

// fence makes a running server read-only, or else kills it, because nothing else would end its lease.
func (s *supervisor) fence(ctx context.Context) {
	server := s.server.Load()
	if !server.runs() || !exists(s.Volume.socket()) { // a server without its socket still starts, which it does read-only
		return
	}
	ctx, cancel := context.WithTimeout(ctx, fenceLimit)
	defer cancel()
	if err := s.Database.SetReadOnly(ctx); err != nil {
		server.killFor("no agent watched it, and it did not become read-only")
		s.Log.Error("no agent watches the server, and it did not become read-only: killed it", "error", err)
		return
	}
	s.Log.Warn("no agent watches the server: it is read-only")
}
