package replay

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/zerokeeper/zero/proxy/gate"
	"github.com/zerokeeper/zero/transport/lease"
)

// Shared is what the sessions of one proxy have in common. It is a prometheus.Collector.
type Shared struct {
	// MaxTransaction and MaxTotal bound the bytes of one journal and of all. They do not change once a session has begun.
	MaxTransaction, MaxTotal int64

	bytes    atomic.Int64
	replayed atomic.Uint64
	refused  [len(reasons)]atomic.Uint64

	active atomic.Int32 // len(rounds), for the path without a failure
	mu     sync.Mutex
	rounds map[*gate.Gate]*Round
}

// NewShared returns the default bounds.
func NewShared() *Shared {
	return &Shared{MaxTransaction: 4 << 20, MaxTotal: 256 << 20, rounds: map[*gate.Gate]*Round{}}
}

// NewJournal returns the journal of a session, which must Clear it at its end.
func (s *Shared) NewJournal() *Journal { return &Journal{shared: s} }

// Bytes is the size of all journals.
func (s *Shared) Bytes() int64 { return s.bytes.Load() }

// count counts a refusal, or with nil a replay.
func (s *Shared) count(why *Refusal) {
	if why == nil {
		s.replayed.Add(1)
	} else {
		s.refused[slices.Index(reasons[:], why.Reason)].Add(1)
	}
}

var (
	replaysDesc = prometheus.NewDesc("zero_proxy_replays_total",
		"Transactions of users with replay that have lost their server. The log explains each refusal.", []string{"result", "reason"}, nil)
	bytesDesc = prometheus.NewDesc("zero_proxy_replay_bytes", "Memory that holds the statements of open transactions.", nil, nil)
)

// Describe names the metrics.
func (*Shared) Describe(out chan<- *prometheus.Desc) {
	out <- replaysDesc
	out <- bytesDesc
}

// Collect reads the metrics.
func (s *Shared) Collect(out chan<- prometheus.Metric) {
	out <- prometheus.MustNewConstMetric(bytesDesc, prometheus.GaugeValue, float64(s.Bytes()))
	out <- prometheus.MustNewConstMetric(replaysDesc, prometheus.CounterValue, float64(s.replayed.Load()), "replayed", "")
	for i, reason := range reasons {
		out <- prometheus.MustNewConstMetric(replaysDesc, prometheus.CounterValue, float64(s.refused[i].Load()), "refused", string(reason))
	}
}

const (
	// headStart bounds how long new work waits for replays of its host group of which none ends, because they may wait for its locks.
	headStart = time.Second
	// longestHeadStart bounds the wait while they end one after the other.
	longestHeadStart = 3 * time.Second
)

// Round is the time in which sessions of a host group have lost transactions to replay. The old server's locks kept others
// from their rows and ids. On the new server, new work waits for the round instead.
type Round struct {
	shared          *Shared
	gate            *gate.Gate
	members         int       // guarded by shared.mu
	began, advanced time.Time // the head start on the server opened; all three are guarded by shared.mu
	opened          gate.Primary
	over            chan struct{}

	reading chan struct{} // a lock for the fields below
	catalog *Catalog
	idKeys  map[table]idKey // read since the catalog
	server  gate.Primary
	asked   lease.Instant
}

// Join adds a session to the round of a host group. The session must Leave.
func (s *Shared) Join(g *gate.Gate) *Round {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.rounds[g]
	if r == nil {
		r = &Round{shared: s, gate: g, over: make(chan struct{}), reading: make(chan struct{}, 1), idKeys: map[table]idKey{}}
		s.rounds[g] = r
		s.active.Add(1)
	}
	r.members++
	return r
}

// Leave ends a session's part.
func (r *Round) Leave() {
	s := r.shared
	s.mu.Lock()
	defer s.mu.Unlock()
	r.advanced = time.Now()
	if r.members--; r.members == 0 {
		delete(s.rounds, r.gate)
		s.active.Add(-1)
		close(r.over)
	}
}

// Busy reports whether any host group has a round.
func (s *Shared) Busy() bool { return s.active.Load() > 0 }

// Yield waits for the end of a host group's round, of its head start, or of ctx. The first caller for a server
// begins the head start.
func (s *Shared) Yield(ctx context.Context, g *gate.Gate, server gate.Primary) {
	s.mu.Lock()
	r := s.rounds[g]
	if r != nil && !r.opened.Same(server) {
		r.opened, r.began, r.advanced = server, time.Now(), time.Now()
	}
	s.mu.Unlock()
	if r == nil {
		return
	}
	for left := r.headStartLeft(); left > 0; left = r.headStartLeft() {
		select {
		case <-time.After(left):
		case <-r.over:
			return
		case <-ctx.Done():
			return
		}
	}
}

func (r *Round) headStartLeft() time.Duration {
	r.shared.mu.Lock()
	defer r.shared.mu.Unlock()
	return min(headStart-time.Since(r.advanced), longestHeadStart-time.Since(r.began))
}

// Catalog returns a server's catalog from after a loss. One read serves all sessions that lost their connection before it.
func (r *Round) Catalog(ctx context.Context, server gate.Primary, lost lease.Instant, read func() (*Catalog, error)) (*Catalog, error) {
	select {
	case r.reading <- struct{}{}:
		defer func() { <-r.reading }()
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	if r.catalog == nil || !r.server.Same(server) || r.asked < lost {
		asked := lease.Now()
		c, err := read()
		if err != nil {
			return nil, err
		}
		r.catalog, r.server, r.asked = c, server, asked
		clear(r.idKeys)
	}
	return r.catalog, nil
}
