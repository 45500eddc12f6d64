package health

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/internal/convert"
	"github.com/zerokeeper/zero/agent/internal/rolelock"
	"github.com/zerokeeper/zero/agent/internal/rolestate"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/finding"
)

// Database is what health asks of the server.
type Database interface {
	Address() string
	State(ctx context.Context) (mysql.State, error)
	Greets(ctx context.Context) error
	Bypass(ctx context.Context) ([]string, error)
	SetReadOnly(ctx context.Context) error // for a server that starts writable
	Attach(ctx context.Context, dataDir string) (mysql.Process, error)
	Dead(ctx context.Context, dataDir string) bool
	Kill(ctx context.Context, dataDir string) error
}

// Heartbeats is the agent's reporting to the keepers.
type Heartbeats interface {
	Hurry()
	Interval() time.Duration
}

// Lease fences a server that was seen writable, unless a lease allows that.
type Lease interface {
	Suspect()
}

// Config is what a Server needs. Only PID and RehearseEvery are optional.
type Config struct {
	Database   Database
	Heartbeats Heartbeats
	Lease      Lease
	Memory     *rolestate.Store
	RoleLock   *rolelock.Lock
	Alarms     *Alarms
	Log        hclog.Logger
	Now        func() time.Time // measures hangs, stalls and the pause between checks of the accounts
	Timeout    time.Duration    // of one probe
	PID        int              // of the server, as the previous agent process knew it
	Dir        string           // the agent's data directory

	RehearseEvery time.Duration // paces the check of the accounts

	// Answered gets the state of each check that the server answers. Checked ends every check. Both run on Watch's goroutine.
	Answered func(context.Context, mysql.State)
	Checked  func()
}

// Server is what an agent knows about its database server.
type Server struct {
	cfg      Config
	db       Database
	log      hclog.Logger
	alarms   *Alarms
	recheck  chan struct{}      // wakes Watch
	checked  chan struct{}      // closed after the first check
	attached chan mysql.Process // the newest server process, for WatchProcess

	// Watch's goroutine owns these.
	silent   bool      // the server's silence was logged
	vanished bool      // the server answered the last check, but had no process
	bypassAt time.Time // when the accounts were last checked

	mu         sync.Mutex     // taken before the locks of the alarms, the lease and the memory
	state      mysql.State    // from the last probe or action
	changes    uint64         // counts the actions that changed state
	probed     bool           // state comes from a probe
	unread     bool           // a failed probe has emptied state, and none has filled it since
	probedAt   time.Time      // when the server last answered a probe
	usedAt     time.Time      // when a probe last saw a commit
	semiSync   mysql.SemiSync // of that answer
	trouble    error          // why the last probe failed
	identity   string         // as last seen
	seen       Description
	empty      bool // as last seen
	pid        int  // 0: not known
	dead       bool // the process is gone, or shutDown
	diedAt     time.Time
	shutDown   bool      // dead since a fence in its shutdown, which the process may outlast
	unscripted time.Time // the last look at which no script held the server half open
	wasDead    bool      // the server answers again, and checkStart is due
	rejoined   bool      // a clone has started replication since the last check, so checkStart cannot judge the start
	clone      Clone
	mute       hangTimer
	still      commitStall
	unacked    unacked
	heardOf    sourceContact
}

// New returns the knowledge of a server that was not probed yet.
func New(cfg Config) *Server {
	return &Server{
		cfg: cfg, db: cfg.Database, log: cfg.Log, alarms: cfg.Alarms, pid: cfg.PID,
		recheck: make(chan struct{}, 1), checked: make(chan struct{}), attached: make(chan mysql.Process, 1),
	}
}

// Probe reads the server's state and caches it, unless an action changed the server meanwhile. The error has its wire code.
func (s *Server) Probe(ctx context.Context) (mysql.State, error) {
	bounded, cancel := context.WithTimeout(ctx, s.cfg.Timeout)
	defer cancel()
	s.mu.Lock()
	before := s.changes
	s.mu.Unlock()
	state, err := s.db.State(bounded)
	if err != nil && ctx.Err() != nil {
		return state, convert.Error(err) // the caller gave up: that says nothing about the server
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if state.Flavor != "" {
		s.seen = Description{state.Flavor, state.Version, state.ServerUUID}
	}
	s.trouble = err
	if err != nil {
		state.Reachable, state.DataDir = false, s.state.DataDir
		s.state, s.unread = state, true
		return state, convert.Error(err)
	}
	s.identity, s.empty, s.probedAt = state.Identity, state.Empty, time.Now()
	s.semiSync = state.SemiSync
	inFlight := state.Commits == nil || len(state.Commits.List) > 0 || state.SemiSync.WaitSessions > 0
	if inFlight || state.GTIDBinlogPos != s.state.GTIDBinlogPos || s.usedAt.IsZero() {
		s.usedAt = time.Now()
	}
	s.heardOf.look(state.Replication)
	s.still.look(s.cfg.Now(), state.Commits)
	s.raiseHighWater(state.Replication)
	if s.changes != before {
		return state, nil
	}
	s.state, s.probed, s.unread = state, true, false
	s.unacked.look(state.SemiSync, time.Now())
	if s.dead {
		s.dead, s.shutDown, s.wasDead = false, false, true // the server is back
	}
	if !state.Scripted {
		s.unscripted = time.Now()
	}
	// MySQL's clone plugin and the accounts' SQL need super_read_only off.
	excused := s.clone.Suspended && state.HalfOpen || state.Scripted && time.Since(s.unscripted) < ScriptPatience
	if !state.ReadOnly && !excused || state.Following {
		s.cfg.Lease.Suspect()
	}
	return state, nil
}

// ScriptPatience is how long the SQL of zeroagent init may keep super_read_only off before the agent fences the server.
const ScriptPatience = 5 * time.Second

// raiseHighWater passes a replica's position to the memory (R27). The caller holds mu.
func (s *Server) raiseHighWater(r *mysql.Replication) {
	text := ""
	if err := s.cfg.Memory.RaiseHighWater(r); err != nil {
		text = "its received position cannot be read, so a failover may miss transactions that it had: " + err.Error()
	}
	s.alarms.SetWarning(finding.ReceivedUnreadable, text)
}

// State returns the cached state.
func (s *Server) State() mysql.State {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.state
}

// StateOrProbe returns the cached state, or probes if that is unreachable and so shows nothing of the server.
func (s *Server) StateOrProbe(ctx context.Context) (mysql.State, error) {
	if state := s.State(); state.Reachable {
		return state, nil
	}
	return s.Probe(ctx)
}

// Acted applies an action's effect to the cached state, which saves a probe, and returns the result. change must take no lock.
//
// After a failed probe the cached state stays unreachable until the next one, because its empty fields would
// otherwise pass for facts, such as read_only=0 or semi-sync turned off.
func (s *Server) Acted(change func(*mysql.State)) mysql.State {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.changes++
	s.probed = false
	change(&s.state)
	result := s.state
	if s.unread && result.Reachable {
		s.state.Reachable = false
		s.Recheck()
	}
	return result
}

// StoppedWaiting records that semi-sync was turned off on a primary, which released its waiting commits.
func (s *Server) StoppedWaiting() {
	s.Acted(func(state *mysql.State) {
		state.SemiSync.SourceEnabled, state.SemiSync.SourceActive, state.SemiSync.WaitSessions = false, false, 0
		s.unacked.since = time.Time{}
	})
}

// Promoted is the change that a caller passes to Acted after a promotion.
func Promoted(s *mysql.State) {
	s.Reachable, s.ReadOnly, s.HalfOpen, s.Replication = true, false, false, nil
	s.Following, s.Channel = false, nil
}

// Leading is Promoted for a group that does not write.
func Leading(s *mysql.State) {
	s.Reachable, s.ReadOnly, s.HalfOpen, s.Replication, s.Following = true, true, false, nil, true
}

// Fenced is the change after a fence.
func Fenced(s *mysql.State) { s.ReadOnly, s.Following = true, false }
