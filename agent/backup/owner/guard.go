package owner

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/backup"
	"github.com/zerokeeper/zero/agent/backup/store"
	"github.com/zerokeeper/zero/agent/internal/statefile"
	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/wait"
)

// ErrForeign means that an archive is not known to be this cluster's.
var ErrForeign = errors.New("this cluster must not write to the backup storage")

const (
	trust     = 5 * time.Second // how long an answer of the storage or of the keepers counts
	askLimit  = time.Second     // for the keepers' answer, if an older answer is at hand
	watchStep = 2 * time.Second
	// settle lets a rival's record arrive. A storage has no compare-and-set, so the last of two claims wins.
	settle = 300 * time.Millisecond
	// searchShare keeps a refused agent from searching a large archive for more than a twentieth of its time.
	searchShare = 20
)

// Config connects a Guard to its agent. Every field but Exclusive is required.
type Config struct {
	Server *mysql.Server
	Dir    string // the agent's data directory

	Group   func() (string, error)
	Cluster func(context.Context) (string, error)   // asks the keepers for their cluster id
	Peers   func(context.Context) ([]string, error) // asks the keepers for the group's other datasources

	// Exclusive reports whether to mark the archive, so that no restored copy adopts it without an operator.
	Exclusive func() bool

	Logger hclog.Logger
}

// Guard knows an agent's cluster. It remembers the cluster's id, so backups continue while no keeper answers.
type Guard struct {
	cfg     Config
	address string
	inspect func(context.Context) (server, error)
	flavor  func() mysql.Flavor // "" before the server's first greeting

	mu      sync.Mutex
	cluster string
	asked   time.Time
}

// New reads the remembered cluster id.
func New(cfg Config) *Guard {
	files := cfg.Server.BinlogFiles()
	g := newGuard(cfg, cfg.Server.Address(), func(ctx context.Context) (server, error) { return inspect(ctx, cfg.Server, files) })
	g.flavor = cfg.Server.Flavor
	return g
}

func newGuard(cfg Config, address string, inspect func(context.Context) (server, error)) *Guard {
	g := &Guard{cfg: cfg, address: address, inspect: inspect, flavor: func() mysql.Flavor { return "" }}
	if _, err := statefile.BackupCluster.In(cfg.Dir).Read(&g.cluster); err != nil {
		cfg.Logger.Warn("backups wait until a keeper tells the cluster id", "error", err)
	}
	return g
}

// clusterID returns the keepers' latest answer.
func (g *Guard) clusterID(ctx context.Context) (string, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.cluster != "" {
		if time.Since(g.asked) < trust {
			return g.cluster, nil
		}
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, askLimit)
		defer cancel()
	}
	id, err := g.cfg.Cluster(ctx)
	g.asked = time.Now()
	switch {
	case err != nil && g.cluster == "":
		return "", fmt.Errorf("%w: the cluster id is not known yet: %w", backup.ErrNotNow, err)
	case err == nil && id != g.cluster:
		g.cluster = id
		if err := statefile.BackupCluster.In(g.cfg.Dir).Write(id); err != nil {
			g.cfg.Logger.Warn("after a restart, backups will wait until a keeper tells the cluster id", "error", err)
		}
	}
	return g.cluster, nil
}

// Storage is a storage whose Put and Delete fail with ErrForeign outside the cluster's own archive.
type Storage struct {
	storage store.Store
	guard   *Guard
	owned   atomic.Bool // according to the last check

	checking chan struct{} // holds a token during a check, which alone uses the fields below
	group    string
	flavor   mysql.Flavor
	checked  time.Time // when the record last named this cluster
	refusal  error     // of the last search for a proof
	nextLook time.Time
}

// Wrap guards a storage. Closing the result closes the storage.
func (g *Guard) Wrap(s store.Store) *Storage {
	return &Storage{storage: s, guard: g, checking: make(chan struct{}, 1)}
}

// Put implements store.Store.
func (s *Storage) Put(ctx context.Context, key string, r io.Reader) error {
	if err := s.permit(ctx, key); err != nil {
		return err
	}
	return s.storage.Put(ctx, key, r)
}

// Delete implements store.Store.
func (s *Storage) Delete(ctx context.Context, key string) error {
	if err := s.permit(ctx, key); err != nil {
		return err
	}
	return s.storage.Delete(ctx, key)
}

// DeleteBatch serves store.DeleteAll.
func (s *Storage) DeleteBatch(ctx context.Context, keys []string) error {
	for _, key := range keys {
		if err := s.permit(ctx, key); err != nil {
			return err
		}
	}
	return store.DeleteAll(ctx, s.storage, keys)
}

// ListPrefixes serves store.ListPrefixes.
func (s *Storage) ListPrefixes(ctx context.Context, dir string, prefixes []string, visit store.Visitor) error {
	return store.ListPrefixes(ctx, s.storage, dir, prefixes, visit)
}

// ListDir serves store.ListDir.
func (s *Storage) ListDir(ctx context.Context, dir string) ([]store.Object, []string, error) {
	return store.ListDir(ctx, s.storage, dir)
}

// Get implements store.Store.
func (s *Storage) Get(ctx context.Context, key string) (io.ReadCloser, error) {
	return s.storage.Get(ctx, key)
}

// List implements store.Store.
func (s *Storage) List(ctx context.Context, dir string) ([]store.Object, error) {
	return s.storage.List(ctx, dir)
}

// String implements store.Store.
func (s *Storage) String() string { return s.storage.String() }

// Close implements store.Store.
func (s *Storage) Close() error { return s.storage.Close() }

// Watch seeks the ownership until ctx ends, because the agent with the proof may have nothing to write.
// It passes a lasting refusal to alarm, and "" when the refusal is over.
func (s *Storage) Watch(ctx context.Context, alarm func(string)) {
	for refused := false; wait.Sleep(ctx, watchStep); {
		group, err := s.guard.cfg.Group()
		if err == nil && !s.owned.Load() {
			err = s.check(ctx, group)
		}
		switch foreign := errors.Is(err, ErrForeign); {
		case err == nil:
			refused = false
			alarm("")
		case foreign && refused:
			alarm(err.Error())
		case foreign: // another agent of the group may be about to adopt the archive
			refused = true
		} // a write reports every other error
	}
}

func (s *Storage) permit(ctx context.Context, object string) error {
	group, err := s.guard.cfg.Group()
	if err != nil {
		return fmt.Errorf("%w: %w", backup.ErrNotNow, err)
	}
	if !strings.HasPrefix(object, store.Name(group)+"/") {
		return fmt.Errorf("%w: %s is outside the archive of host group %s", ErrForeign, object, group)
	}
	return s.check(ctx, group)
}

// check returns nil if the group's archive is this cluster's, or has just become so.
func (s *Storage) check(ctx context.Context, group string) error {
	select {
	case s.checking <- struct{}{}:
		defer func() { <-s.checking }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	if flavor := s.guard.flavor(); group != s.group || flavor != s.flavor {
		s.group, s.flavor, s.checked, s.refusal = group, flavor, time.Time{}, nil
	}
	if time.Since(s.checked) < trust {
		return nil
	}
	err := s.own(ctx, backup.Archive{Store: s.storage, Group: group})
	s.owned.Store(err == nil)
	if err == nil {
		s.checked, s.refusal = time.Now(), nil
	}
	return err
}

func (s *Storage) own(ctx context.Context, a backup.Archive) error {
	cluster, err := s.guard.clusterID(ctx)
	if err != nil {
		return err
	}
	r, err := read(ctx, a)
	unmarked := !r.Exclusive && s.guard.cfg.Exclusive != nil && s.guard.cfg.Exclusive()
	r.Exclusive = r.Exclusive || unmarked
	switch {
	case errors.Is(err, store.ErrCorrupt):
		return refuse(a, "has a damaged record of its owner")
	case err != nil:
		return err
	case r.Cluster == cluster && r.suits(s.flavor) && unmarked:
		return r.put(ctx, a)
	case r.Cluster == cluster && r.suits(s.flavor):
		return nil
	case s.refusal != nil && time.Now().Before(s.nextLook):
		return s.refusal
	}
	began := time.Now()
	if !r.suits(s.flavor) {
		if err := sameFlavor(ctx, a, s.flavor); err != nil {
			if errors.Is(err, ErrForeign) {
				s.refusal, s.nextLook = err, time.Now().Add(searchShare*time.Since(began))
			}
			return err
		}
		r.MySQL = !r.MySQL
		if r.Cluster == cluster {
			return r.put(ctx, a)
		}
	}
	lacks, err := s.guard.lacksProof(ctx, a, r, cluster)
	if err != nil {
		return fmt.Errorf("find out whose archive %s holds for host group %s: %w", a.Store, a.Group, err)
	}
	s.nextLook = time.Now().Add(searchShare * time.Since(began))
	now, err := read(ctx, a) // another agent may have been faster
	switch {
	case err != nil || now.Cluster == cluster:
		return err
	case now.Cluster != r.Cluster:
		return refuse(a, now.describe())
	case lacks != "":
		s.refusal = refuse(a, r.describe()+", and "+lacks)
		return s.refusal
	}
	return s.take(ctx, a, r, cluster)
}

func (s *Storage) take(ctx context.Context, a backup.Archive, old record, cluster string) error {
	if err := old.pass(ctx, a, cluster, s.guard.address); err != nil {
		return err
	}
	if !wait.Sleep(ctx, settle) {
		return context.Cause(ctx)
	}
	switch now, err := read(ctx, a); {
	case err != nil:
		return err
	case now.Cluster == "":
		return fmt.Errorf("%w: %s lost the confirmed upload of %s", store.ErrCorrupt, a.Store, key(a, "owner.json"))
	case now.Cluster != cluster:
		return refuse(a, now.describe())
	}
	s.guard.cfg.Logger.Info("the archive now belongs to this cluster", "group", a.Group, "storage", a.Store.String(), "cluster", cluster, "before", old.Cluster)
	return nil
}

func (r record) describe() string {
	if r.Cluster == "" {
		return "names no owner"
	}
	return "belongs to cluster " + r.Cluster
}

func refuse(a backup.Archive, why string) error {
	return fmt.Errorf("%w: the archive of host group %s in %s %s: give this cluster another --backup-storage, "+
		"or run `zeroctl backup adopt %[2]s` if the archive is this cluster's", ErrForeign, a.Group, a.Store, why)
}
