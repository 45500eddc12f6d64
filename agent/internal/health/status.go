package health

import (
	"cmp"
	"time"

	"github.com/zerokeeper/zero/agent/internal/rolestate"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/finding"
	"github.com/zerokeeper/zero/transport/gtid"
)

// IsEmpty is why a server with mysql.EmptyMark is unfit.
const IsEmpty = "this server is empty: its data directory was newly initialised"

const (
	idleAfter = 10 * time.Second
	// freshProbe is how long the server's last answer shows that it is idle. The next check may hang.
	freshProbe = time.Second
)

// Status is the server, its alarms and the agent's memory at one instant.
type Status struct {
	State    mysql.State // from the last probe or action
	Probed   bool        // State comes from a probe
	ProbedAt time.Time   // when the server last answered a probe
	Trouble  error       // why the last probe failed
	Identity string      // as this process last saw it; empty: not seen
	Seen     Description // zero: not seen
	PID      int         // 0: not known
	Dead     bool
	DiedAt   time.Time
	ShutDown bool // Dead since a fence in its shutdown, which the process may outlast
	Clone    Clone
	Empty    bool // the server had mysql.EmptyMark when it last answered, or Clone.Deleted (R42)
	Idle     bool // the server answers, and has had no commit for 10 s, not even one that waits

	LastSemiSync mysql.SemiSync // at ProbedAt

	Hung           time.Duration // a live process has answered nothing for so long
	Stalled        time.Duration // commits have made no progress for so long, and a failover would help
	Unacknowledged time.Duration // commits have waited for so long without any acknowledgement
	SourceHeardMS  int64         // since a replica last heard from its source; -1: unknown

	Findings    []api.Finding
	Alarm       string // the findings as one text, without the notes
	Unfit       string // why this server cannot become the primary
	Unkillable  string // why the agent could not kill this server
	Unsupported bool   // zero does not drive the server that last answered

	Memory    rolestate.Memory
	HighWater gtid.Set // of the memory's reign
}

// Status returns the current status. It waits for no I/O.
func (s *Server) Status() Status {
	s.mu.Lock()
	defer s.mu.Unlock()
	a := s.alarms
	a.mu.Lock()
	defer a.mu.Unlock()
	now := Status{
		State: s.state, Probed: s.probed, Trouble: s.trouble, Identity: s.identity, PID: s.pid, Dead: s.dead, DiedAt: s.diedAt, Clone: s.clone,
		Hung: s.hungFor(), Stalled: s.still.broken(s.cfg.Now()), Unacknowledged: s.unacked.waited(), SourceHeardMS: s.heardOf.ago(),
		Findings: finding.Bound(a.findings()), Alarm: a.joined(),
		Unfit:      cmp.Or(a.raised[finding.ServerUnsupported].Text, a.unfit, a.raised[finding.ErrantTransactions].Text),
		Unkillable: a.raised[finding.ServerUnkillable].Text, Unsupported: a.raised[finding.ServerUnsupported].Text != "",
	}
	now.LastSemiSync = s.semiSync
	now.Idle = s.state.Reachable && time.Since(s.probedAt) < freshProbe && time.Since(s.usedAt) >= idleAfter
	now.ProbedAt, now.Seen, now.ShutDown = s.probedAt, s.seen, s.dead && s.shutDown
	if now.Empty = s.empty; now.Empty {
		now.Unfit = IsEmpty
	}
	if s.clone.Deleted {
		now.Empty, now.Unfit = true, "this server is empty: a clone has deleted its data to make room"
	}
	if s.clone.Runs() {
		now.Unfit = s.clone.Why()
	}
	now.Memory, now.HighWater = s.cfg.Memory.WithHighWater()
	return now
}

// Empty returns Status.Empty.
func (s *Server) Empty() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.empty || s.clone.Deleted
}

// ServerID returns the server's identity, from the memory if this process has not seen the server.
func (s Status) ServerID() string { return cmp.Or(s.Identity, s.Memory.ServerID) }

// Hangs reports whether the server has answered nothing for long enough to be killed.
func (s Status) Hangs() bool { return s.Hung >= hangsAfter }

// Unfenceable reports whether a fence would wait in vain, because the server hangs or its commits are stalled.
func (s Status) Unfenceable() bool { return s.Hangs() || s.Stalled >= hangsAfter }

// WritableReplica reports whether the server was last seen writable although the memory names another primary.
func (s *Server) WritableReplica() bool {
	now := s.Status()
	return now.State.Reachable && !now.State.ReadOnly && now.Memory.Primary != "" && now.Memory.Primary != now.Memory.Address
}
