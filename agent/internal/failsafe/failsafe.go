package failsafe

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/internal/rolestate"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
	clock "github.com/zerokeeper/zero/transport/lease"
	"github.com/zerokeeper/zero/transport/rpc"
)

// Peers returns the way to another agent of the group.
type Peers func(api.Peer) rpc.Sender

// Memory is the agent's durable state.
type Memory interface {
	Get() rolestate.Memory
}

// Lease takes the lease that a round has won.
type Lease interface {
	Secured() <-chan struct{}
	Revocations() uint64
	Extend(token uint64, end clock.Instant, times clock.Times, stamp api.Stamp) bool
}

// Server is the agent's knowledge of its server.
type Server interface {
	State() mysql.State
	Dead() bool
	Empty() bool
}

// Restarts lets the replicas judge a restarted primary in the keepers' place (R29).
type Restarts interface {
	Unadmitted() (_ *api.Restart, started int64)
	Promised(started int64)
	ReceivedNoMore(ctx context.Context, primary *api.Restart) error
}

// Config is what a Failsafe needs.
type Config struct {
	Memory   Memory
	Promises *Promises
	Lease    Lease
	Server   Server
	Restarts Restarts
	Won      func(rolestate.Memory) // called after each round that won a lease
	Fencing  func() bool            // optional: an earlier read_only=1 may still take effect
	Log      hclog.Logger
}

// Failsafe tracks the keepers' silence, the lease won by promises, and the leases lent to proxies (R18). None of this
// is stored, so a starting agent assumes live leases for Times.Promise.
type Failsafe struct {
	cfg   Config
	peers Peers // nil: this agent asks nobody

	refused atomic.Bool // the keepers' last answer was that the datasource has another agent

	set sync.Mutex // held to replace the replica set or start a round; taken first

	mu      sync.Mutex    // taken after the promises' lock, and before the lease's
	heard   clock.Instant // send time of the last answered heartbeat; initially the start
	answers answerTimes
	leaseMS int64 // from the keepers; 0: unknown
	group   string
	stamp   api.Stamp     // the group's newest stamp, possibly ahead of the memory
	opened  api.Stamp     // of the last promotion after which the server was seen writable
	asking  clock.Instant // lease end that the round in flight may win; 0: no round
	until   clock.Instant // end of the failsafe lease
	lent    clock.Instant // latest end of a lent lease
	before  clock.Instant // latest possible end of the previous process's leases

	since      time.Time // when failsafe began to hold; zero: not holding
	told       bool      // the failure was logged during this silence
	ended      string    // why failsafe ended
	endedAt    time.Time
	counts     Counts
	promisedAt clock.Instant // time of the last promise given
}

// Counts count since the start.
type Counts struct{ Rounds, Failed, Lent, Promised, Begun uint64 }

// Status is the state of failsafe, for metrics.
type Status struct {
	Since   time.Time     // when promises began to keep the server writable; zero: they do not
	Left    time.Duration // of the failsafe lease
	Ended   string        // why failsafe last ended; empty: never
	EndedAt time.Time
	Counts  Counts
}

// New returns the failsafe of a starting agent.
func New(cfg Config) *Failsafe {
	f := &Failsafe{cfg: cfg, heard: clock.Now()}
	if m := cfg.Memory.Get(); m.ReplicaSet != "" { // R17: outwait the previous process's leases
		f.before = f.heard.Add(timesOf(m.LeaseMS).Promise)
	}
	return f
}

// Reach sets the client for calls to other agents. Call it before Run.
func (f *Failsafe) Reach(p Peers) { f.peers = p }

// Status returns the current status.
func (f *Failsafe) Status() Status {
	f.mu.Lock()
	defer f.mu.Unlock()
	return Status{Since: f.since, Left: max(0, clock.Until(f.until)), Ended: f.ended, EndedAt: f.endedAt, Counts: f.counts}
}

// Refused records that the datasource has another agent. Until the next Answered this one neither asks for promises nor
// gives any, because its memory may be a copy of that agent's.
func (f *Failsafe) Refused() { f.refused.Store(true) }

// Answered records a keeper's answer, which stops rounds and lending (R18f).
func (f *Failsafe) Answered(sent clock.Instant, answer api.HeartbeatAnswer) {
	f.mu.Lock()
	f.heard, f.told = max(f.heard, sent), false
	f.answers.add(clock.Since(sent))
	if answer.LeaseMS > 0 {
		f.leaseMS = answer.LeaseMS
	}
	f.mu.Unlock()
	f.refused.Store(false)
	for _, g := range answer.Grants {
		f.Learn(g.HostGroup, g.Stamp)
	}
}

// Learn notes a stamp before it is in the memory.
func (f *Failsafe) Learn(group string, stamp api.Stamp) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.group != group {
		f.group, f.stamp, f.opened = group, api.Stamp{}, api.Stamp{}
	}
	if stamp.Compare(f.stamp) > 0 {
		f.stamp = stamp
	}
}

// Newest returns the group's newest known stamp.
func (f *Failsafe) Newest(group string) api.Stamp {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.newestOf(group)
}

func (f *Failsafe) newestOf(group string) api.Stamp {
	if f.group != group {
		return api.Stamp{}
	}
	return f.stamp
}

// Adopt copies a grant's failsafe settings into m.
func (f *Failsafe) Adopt(m rolestate.Memory, grant api.Grant) rolestate.Memory {
	f.mu.Lock()
	defer f.mu.Unlock()
	m.Failsafe, m.Peers = grant.Failsafe, api.JoinPeers(grant.Peers)
	m.Cluster = cmp.Or(grant.Cluster, m.Cluster)
	if f.leaseMS > 0 {
		m.LeaseMS = f.leaseMS
	}
	return m
}

// timesOf returns the times for a received lease length, clamped to the valid range.
func timesOf(leaseMS int64) clock.Times {
	if leaseMS <= 0 {
		return clock.For(clock.Default)
	}
	length := time.Duration(min(leaseMS, clock.Longest.Milliseconds())) * time.Millisecond
	return clock.For(max(length, clock.Shortest))
}
