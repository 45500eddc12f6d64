package proxy

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"

	"github.com/zerokeeper/zero/transport/durable"
)

// ErrForeign: the data directory belongs to a proxy of another cluster.
var ErrForeign = errors.New("the data directory belongs to another cluster")

// version is one configuration as it is kept on disk.
type version struct {
	ConfigID string `json:"configId"`
	Content  string `json:"content"`
}

// kept holds the applied configuration and, for RollbackConfig, the previous one.
type kept struct {
	Cluster  string   `json:"cluster"`
	Applied  *version `json:"applied,omitempty"`
	Previous *version `json:"previous,omitempty"`
}

// store is the proxy's data directory:
//
//	lock                held by the process
//	config.json         kept
//	groups/NAME.json    groupState of a host group; it stays when the group is removed
type store struct {
	dir  string
	lock *durable.DirLock // nil if the caller has locked the directory (Config.Locked)

	mu     sync.RWMutex // read-locked during a write
	shared bool         // another process owns the directory, so nothing is written
}

func openStore(cfg Config) (_ *store, err error) {
	s := &store{dir: cfg.DataDir, shared: cfg.Successor}
	if !cfg.Locked {
		if s.lock, err = durable.Lock(s.dir); err != nil {
			return nil, err
		}
	}
	if err := os.MkdirAll(filepath.Join(s.dir, "groups"), 0o700); err != nil {
		return nil, errors.Join(fmt.Errorf("open data directory: %w", err), s.close())
	}
	return s, nil
}

func (s *store) close() error {
	if s.lock == nil {
		return nil
	}
	return s.lock.Close()
}

// share turns writing off while another process owns the directory, or on again. It waits for the writes under way.
func (s *store) share(shared bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.shared = shared
}

func (s *store) write(path string, v any) error {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.shared {
		return nil
	}
	return durable.WriteJSON(path, v)
}

func (s *store) configs(cluster string) (kept, error) {
	var k kept
	found, err := durable.ReadJSON(filepath.Join(s.dir, "config.json"), &k)
	switch {
	case err != nil:
		return kept{}, fmt.Errorf("read the last configuration: %w", err)
	case found && k.Cluster != cluster:
		return kept{}, fmt.Errorf("%w: %s is of cluster %q, this proxy of %q: use another directory", ErrForeign, s.dir, k.Cluster, cluster)
	}
	k.Cluster = cluster
	return k, nil
}

func (s *store) saveConfigs(k kept) error {
	if err := s.write(filepath.Join(s.dir, "config.json"), k); err != nil {
		return fmt.Errorf("keep the configuration: %w", err)
	}
	return nil
}

func (s *store) groupFile(name string) (string, error) {
	if !validID.MatchString(name) {
		return "", fmt.Errorf("the name of host group %q cannot be a file name", name)
	}
	return filepath.Join(s.dir, "groups", name+".json"), nil
}

func (s *store) group(name string) (groupState, error) {
	var g groupState
	path, err := s.groupFile(name)
	if err == nil {
		_, err = durable.ReadJSON(path, &g)
	}
	if err != nil {
		return groupState{}, fmt.Errorf("read what host group %s remembers: %w", name, err)
	}
	return g, nil
}

func (s *store) saveGroup(name string, g groupState) error {
	path, err := s.groupFile(name)
	if err == nil {
		err = s.write(path, g)
	}
	if err != nil {
		return fmt.Errorf("remember host group %s: %w", name, err)
	}
	return nil
}
