package cluster

import (
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/zerokeeper/zero/fsm"
)

const (
	repeatEvery = 10 * time.Second // minimum time between repeats of a message
	maxRepeats  = 256              // messages remembered
)

// levels downgrades raft's messages about routine events: a start, a lagging
// follower, or another keeper that is down.
var levels = map[string]hclog.Level{
	"no known peers, aborting election":                   hclog.Debug,
	"not part of stable configuration, aborting election": hclog.Debug,
	"heartbeat timeout reached, not part of a stable configuration or a non-voter, not triggering a leader election": hclog.Debug,
	"heartbeat timeout reached, starting election":                                                                   hclog.Info,
	"Election timeout reached, restarting election":                                                                  hclog.Info,
	"failed to get previous log":                                                                                     hclog.Debug,
	"appendEntries rejected, sending older logs":                                                                     hclog.Debug,
	"failed to get log":                                          hclog.Debug, // a panic or a snapshot follows
	"found temporary snapshot":                                   hclog.Debug,
	"rejecting vote request since we have a leader":              hclog.Info,
	"rejecting pre-vote request since we have a leader":          hclog.Info,
	"rejecting vote request since our last term is greater":      hclog.Info,
	"rejecting vote request since our last index is greater":     hclog.Info,
	"rejecting pre-vote request since our last term is greater":  hclog.Info,
	"rejecting pre-vote request since our last index is greater": hclog.Info,
	"failed to heartbeat to":                                     hclog.Warn,
	"failed to appendEntries to":                                 hclog.Warn,
	"failed to send snapshot to":                                 hclog.Warn,
	"failed to install snapshot":                                 hclog.Warn,
	"failed to receive whole snapshot":                           hclog.Warn, // its sender died or was cut off
	"failed to copy snapshot":                                    hclog.Warn,
	"failed to make requestVote RPC":                             hclog.Warn,
	"failed to decode incoming command":                          hclog.Warn,
	"failed to flush response":                                   hclog.Warn,
	"peer has newer term, stopping replication":                  hclog.Info,
	"unable to get address for server, using fallback address":   hclog.Debug,
}

// raftLogger rate-limits raft's warnings and errors and logs its info messages
// at debug level. The node logs leadership changes itself, with their term.
type raftLogger struct {
	hclog.Logger
	state *raftLogState
}

type raftLogState struct {
	stopping atomic.Bool // broken connections are expected
	recent   repeats
}

func newRaftLogger(l hclog.Logger) raftLogger { return raftLogger{Logger: l, state: new(raftLogState)} }

// stop makes everything a debug message.
func (l raftLogger) stop() { l.state.stopping.Store(true) }

func (l raftLogger) Info(msg string, args ...any)  { l.Debug(msg, args...) }
func (l raftLogger) Warn(msg string, args ...any)  { l.let(hclog.Warn, msg, args) }
func (l raftLogger) Error(msg string, args ...any) { l.let(hclog.Error, msg, args) }

func (l raftLogger) Log(level hclog.Level, msg string, args ...any) {
	switch level {
	case hclog.Warn, hclog.Error:
		l.let(level, msg, args)
	case hclog.Trace:
		l.Trace(msg, args...)
	default:
		l.Debug(msg, args...)
	}
}

// let logs a warning or error at its adjusted level.
func (l raftLogger) let(level hclog.Level, msg string, args []any) {
	if known, ok := levels[msg]; ok {
		level = known
	}
	if slices.ContainsFunc(args, needsNobody) {
		level = hclog.Debug
	}
	if level > hclog.Debug && (l.state.stopping.Load() || l.state.recent.within(msg)) {
		level = hclog.Debug
	}
	l.Logger.Log(level, msg, args...)
}

// needsNobody reports whether arg is a harmless error. That is a needless,
// postponed or outdated snapshot, or a request that a deposed leader did not
// send. Two of these errors have no type in raft.
func needsNobody(arg any) bool {
	err, ok := arg.(error)
	return ok && (errors.Is(err, raft.ErrNothingNewToSnapshot) || errors.Is(err, errTermOver) ||
		strings.HasPrefix(err.Error(), "cannot take snapshot now") || strings.Contains(err.Error(), fsm.ErrOlder.Error()))
}

func (l raftLogger) With(args ...any) hclog.Logger {
	return raftLogger{Logger: l.Logger.With(args...), state: l.state}
}

func (l raftLogger) Named(name string) hclog.Logger {
	return raftLogger{Logger: l.Logger.Named(name), state: l.state}
}

func (l raftLogger) ResetNamed(name string) hclog.Logger {
	return raftLogger{Logger: l.Logger.ResetNamed(name), state: l.state}
}

// repeats remembers when a message was last let through.
type repeats struct {
	mu   sync.Mutex
	last map[string]time.Time
}

// within reports whether msg was logged recently. If not, it records msg as
// logged now.
func (r *repeats) within(msg string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	if last, ok := r.last[msg]; ok && now.Sub(last) < repeatEvery {
		return true
	}
	if r.last == nil || len(r.last) >= maxRepeats {
		r.last = make(map[string]time.Time)
	}
	r.last[msg] = now
	return false
}
