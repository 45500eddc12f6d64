package history

import (
	"cmp"
	"context"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wait"
	"github.com/zerokeeper/zero/transport/wire"
)

// Defaults and limits of [Config].
const (
	DefaultMaxAge   = 7 * 24 * time.Hour
	DefaultMaxBytes = 1 << 30
	DefaultKeepFree = 256 << 20
	MinBytes        = 4 << 20
)

// Config describes one keeper's part of the history. A zero limit means its default.
type Config struct {
	// Dir holds the file. Without a directory the history ends with the process.
	Dir string
	// File is the file's name. Empty means history.db.
	File string
	// Round is the pause between two checks of the other keepers. Zero means a second.
	Round time.Duration
	// MaxAge counts from a value's arrival.
	MaxAge time.Duration
	// MaxBytes limits the file. The oldest values make room for new values.
	MaxBytes int64
	// KeepFree is how many bytes of the volume the history leaves to Raft.
	KeepFree int64
	// Used reports whether monitoring was ever used. Until then the store creates no file and calls no keeper. Nil means true.
	Used func() bool
	// Self returns this keeper's member id.
	Self func() string
	// Members returns the keepers. Only voters count towards a majority.
	Members func() []api.Member
	// CallAt calls another keeper.
	CallAt func(ctx context.Context, endpoint, name string, meta wire.Meta, body []byte) (*wire.Response, error)
	Log    hclog.Logger

	// Tests replace these.
	now     func() time.Time
	free    func(fd uintptr) (int64, error)
	closing time.Duration // how long Run waits for the file to close
}

// Store is the history of all keepers, as one keeper serves it. It is also a Prometheus collector.
type Store struct {
	*metrics
	cfg     Config
	clock   *clock
	replica *replica
	group   *group

	parts   chan part
	waiting atomic.Int64          // calls of Append
	refusal atomic.Pointer[error] // why no majority takes values
}

// New returns a store. Appends wait for [Store.Run].
func New(cfg Config) *Store {
	cfg.MaxAge = cmp.Or(cfg.MaxAge, DefaultMaxAge)
	cfg.MaxBytes = max(MinBytes, cmp.Or(cfg.MaxBytes, DefaultMaxBytes))
	cfg.KeepFree = cmp.Or(cfg.KeepFree, DefaultKeepFree)
	cfg.Round = cmp.Or(cfg.Round, time.Second)
	if cfg.Log == nil {
		cfg.Log = hclog.NewNullLogger()
	}
	if cfg.now == nil {
		cfg.now, cfg.free, cfg.closing = time.Now, freeBytes, callTimeout
	}
	s := &Store{cfg: cfg, clock: &clock{own: cfg.now}, parts: make(chan part)}
	s.metrics = newMetrics(s)
	s.replica = &replica{file: newFile(&s.cfg, s.clock, s.metrics), searches: make(chan struct{}, maxSearches)}
	s.group = &group{cfg: &s.cfg, local: s.replica.handlers()}
	s.refusal.Store(new(error))
	return s
}

// Run commits, copies and expires values until ctx ends, and then closes the file. Every keeper calls it once.
// Run abandons a file on a hanging disk. Every acknowledged value is already synced.
func (s *Store) Run(ctx context.Context) {
	closed := make(chan struct{})
	go func() {
		defer close(closed)
		s.run(ctx)
	}()
	<-ctx.Done()
	select {
	case <-closed:
	case <-time.After(s.cfg.closing):
		s.cfg.Log.Warn("the history file is still busy, and stays open: check the disk", "waited", s.cfg.closing)
	}
}

func (s *Store) run(ctx context.Context) {
	var loops sync.WaitGroup
	loops.Go(func() { (&committer{Store: s}).run(ctx) })
	if s.awaitUse(ctx) {
		loops.Go(func() { s.watch(ctx) })
		loops.Go(func() { s.catchUp(ctx) })
	}
	loops.Wait()
	s.group.close()
	if err := s.replica.close(); err != nil {
		s.cfg.Log.Warn("cannot close the history file", "error", err)
	}
}

// awaitUse returns false if ctx ends before anything needs the file.
func (s *Store) awaitUse(ctx context.Context) bool {
	for s.replica.unused() {
		if !wait.Sleep(ctx, s.cfg.Round/4) {
			return false
		}
	}
	return true
}

// Handlers lists the requests of operators and of other keepers.
func (s *Store) Handlers() wire.Handlers {
	all := wire.Handlers{
		api.HistoryRead: handle(s.Read, []string{"itemid"}),
		api.HistoryStatus: handle(func(ctx context.Context, _ struct{}) (api.HistoryStatusAnswer, error) {
			return s.Status(ctx), nil
		}, nil),
	}
	maps.Copy(all, s.group.local)
	return all
}

func handle[B, A any](f func(context.Context, B) (A, error), required []string) wire.Handler {
	return rpc.Handle(func(ctx context.Context, r *rpc.Request[B]) (A, error) { return f(ctx, r.Body) }, required)
}
