package trends

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/feature"
	"github.com/zerokeeper/zero/cluster/keeper/internal/fleet"
	"github.com/zerokeeper/zero/cluster/keeper/monitor/history"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/rpc"
	"github.com/zerokeeper/zero/transport/wire"
)

// The two files. Steps are in seconds.
const (
	recentFile  = "trends-recent.db"
	recentStep  = 5
	recentAge   = 24 * time.Hour
	recentBytes = 32 << 20

	longFile  = "trends.db"
	longStep  = 5 * 60
	longBytes = 128 << 20
)

const (
	// compareEvery is the pause between two comparisons of the keepers' files.
	compareEvery = time.Minute
	// knownFrom is the feature level of the first keepers that serve TrendsReplica.
	knownFrom = 20

	// The metadata of TrendsReplica.
	metaFile    = "file"
	metaRequest = "request"
)

// Presence has the last heartbeats: see [fleet.Presence].
type Presence interface {
	Agent(address string) fleet.AgentBeat
	Proxy(p *fsm.Proxy) fleet.ProxyBeat
}

// Needs is what this package uses.
type Needs struct {
	Env      *feature.Env
	Presence Presence
	On       bool
	Dir      string // as in history.Config
	KeepFree int64  // likewise
}

// Store is the trends of all keepers, as one keeper serves them.
type Store struct {
	Needs
	recent, long *history.Store
	files        map[string]wire.Handlers // by name
}

// New returns a Store. It creates no file before the fleet has a host group.
func New(needs Needs) *Store {
	s := &Store{Needs: needs, files: map[string]wire.Handlers{}}
	s.recent = s.open(recentFile, recentAge, recentBytes)
	s.long = s.open(longFile, api.TrendsKept, longBytes)
	return s
}

func (s *Store) open(file string, age time.Duration, bytes int64) *history.Store {
	store := history.New(history.Config{
		Dir: s.Dir, File: file, MaxAge: age, MaxBytes: bytes, KeepFree: s.KeepFree, Round: compareEvery,
		Used: s.used, Self: s.Env.MemberID, Members: s.Env.Members, Log: s.Env.Log.Named("trends").With("file", file),
		CallAt: func(ctx context.Context, endpoint, name string, meta wire.Meta, body []byte) (*wire.Response, error) {
			return s.Env.CallAt(ctx, endpoint, api.TrendsReplica, meta.With(metaFile, file).With(metaRequest, name), body)
		},
	})
	s.files[file] = store.Handlers()
	return store
}

var errOff = api.Errorf(api.Conflict, "this keeper keeps no past metrics, because it runs with --trends=false")

// unavailable says why the keepers store no trends, or returns nil.
func (s *Store) unavailable() error {
	if !s.On {
		return errOff
	}
	older := func(m api.Member) bool { return m.Name != "" && m.FeatureLevel < knownFrom }
	if slices.ContainsFunc(s.Env.Members(), older) {
		return api.Errorf(api.UpgradeFirst, "the keepers keep past metrics once all of them are upgraded")
	}
	return nil
}

func (s *Store) used() bool { return len(s.Env.Store.State().Groups()) > 0 && s.unavailable() == nil }

// Handlers implements [feature.Feature].
func (s *Store) Handlers() wire.Handlers {
	return wire.Handlers{api.TrendsRead: rpc.Handle(s.read, []string{"hostGroup"}), api.TrendsReplica: s.serveReplica}
}

func (s *Store) serveReplica(ctx context.Context, req *wire.Request) (*wire.Response, error) {
	file, name := req.Meta.Get(metaFile), req.Meta.Get(metaRequest)
	handler := s.files[file][name]
	switch {
	case handler == nil:
		return nil, api.Errorf(api.BadRequest, "%s: no request %.32q for a file %.32q", req.Name, name, file)
	case !s.On:
		return nil, errOff
	}
	return handler(ctx, &wire.Request{Name: name, Body: req.Body})
}

// Run maintains this keeper's files until ctx ends.
func (s *Store) Run(ctx context.Context) { s.both(ctx, s.recent.Run, s.long.Run) }

// Lead implements [feature.Feature].
func (s *Store) Lead(ctx context.Context, _ uint64) { s.both(ctx, s.sample, s.thin) }

func (s *Store) both(ctx context.Context, first, second func(context.Context)) {
	if !s.On {
		return
	}
	var other sync.WaitGroup
	other.Go(func() { first(ctx) })
	second(ctx)
	other.Wait()
}
