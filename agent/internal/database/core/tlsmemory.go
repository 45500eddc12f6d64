package core

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/internal/statefile"
	"github.com/zerokeeper/zero/transport/api"
)

// tlsKnown is the content of Config.TLSMemory. A nil field is unknown, which differs from clear text.
type tlsKnown struct {
	Own   *api.ReplicationTLS `json:"own,omitempty"`   // when this server last was a replica
	Group *api.ReplicationTLS `json:"group,omitempty"` // of another server of the group

	Variables tlsVariables `json:"variables,omitzero"` // as last read, for a login while the server is dead
}

// tlsVariables are the server's own TLS files, and the directory that relative paths start from.
type tlsVariables struct {
	CA      string `json:"ca,omitempty"`
	Cert    string `json:"cert,omitempty"`
	Key     string `json:"key,omitempty"`
	DataDir string `json:"dataDir"`
}

// tlsMemory keeps the TLS settings for a server that has no source. A promotion and a clone make the server forget its
// settings, and a first primary never had any.
type tlsMemory struct {
	path string // empty: the memory ends with the process
	log  hclog.Logger
	deaf atomic.Bool // see IgnoreSource

	disk    sync.Mutex // held during a read or a write of the file
	loaded  bool
	stored  tlsKnown
	failing bool // the last write failed

	mu      sync.Mutex // never held during I/O, because heartbeats take it
	known   tlsKnown
	looked  bool  // the server was asked for its source
	replica bool  // and had one
	damage  error // why the file could not be read, while nothing replaces its content
}

// saw records a reading of the server's replication, nil without a source, and stores what has changed.
func (m *tlsMemory) saw(r *Replication) {
	if m.deaf.Load() {
		return
	}
	m.mu.Lock()
	if m.looked, m.replica = true, r != nil; m.replica {
		setIfOther(&m.known.Own, api.ReplicationTLS(r.TLSSettings))
	}
	m.mu.Unlock()
	if m.disk.TryLock() { // otherwise the next reading stores the change
		defer m.disk.Unlock()
		m.load()
		m.store()
	}
}

// sawVariables records a reading, which the next call of saw stores.
func (m *tlsMemory) sawVariables(v tlsVariables) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.known.Variables = v
}

func (m *tlsMemory) lastVariables() (_ tlsVariables, known bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.known.Variables, m.known.Variables != tlsVariables{}
}

// setIfOther keeps the pointer of an equal value, so that equal pointers mean that nothing has changed.
func setIfOther(p **api.ReplicationTLS, t api.ReplicationTLS) {
	if *p == nil || **p != t {
		*p = &t
	}
}

// load fills in what this process has not learnt yet. The caller holds disk.
func (m *tlsMemory) load() {
	if m.loaded || m.path == "" {
		return
	}
	var file tlsKnown
	_, err := statefile.ReplicationTLS.At(m.path).Read(&file)
	m.mu.Lock()
	defer m.mu.Unlock()
	if err != nil && m.known.Own == nil {
		m.damage = fmt.Errorf("the TLS settings that this server replicated with: %w", err)
		return
	}
	m.loaded = true
	m.damage = nil
	if err == nil {
		m.stored = file
		m.known = tlsKnown{Own: cmp.Or(m.known.Own, file.Own), Group: cmp.Or(m.known.Group, file.Group), Variables: cmp.Or(m.known.Variables, file.Variables)}
	}
}

// store writes the file if it is out of date. The caller holds disk.
func (m *tlsMemory) store() {
	m.mu.Lock()
	known := m.known
	m.mu.Unlock()
	if !m.loaded || known == m.stored {
		return
	}
	err := statefile.ReplicationTLS.At(m.path).Write(known)
	if err == nil {
		m.stored = known
	} else if !m.failing {
		m.log.Warn("a restart of this agent may forget the TLS settings of replication; trying again", "error", err)
	}
	m.failing = err != nil
}

// recall returns the settings to keep, nil if none are known. borrowed means that they are another server's.
func (m *tlsMemory) recall() (t *api.ReplicationTLS, borrowed bool, err error) {
	m.mu.Lock()
	own, replica := m.known.Own, m.replica
	m.mu.Unlock()
	if replica {
		return own, false, nil
	}
	m.disk.Lock()
	m.load()
	m.disk.Unlock()
	m.mu.Lock()
	defer m.mu.Unlock()
	own, group := m.known.Own, m.known.Group
	if group != nil && (own == nil || !own.Enabled) {
		return group, true, m.damage
	}
	return own, false, m.damage
}

// OwnTLS returns the TLS settings that this server replicates with, or last did, under those of the configuration. The
// result is nil if none are known. OwnTLS does no I/O.
func (s *Server) OwnTLS() *api.ReplicationTLS {
	s.tls.mu.Lock()
	own := s.tls.known.Own
	s.tls.mu.Unlock()
	if own == nil && !s.Cfg.ReplicationTLS.Enabled {
		return nil
	}
	return new(api.ReplicationTLS(s.Cfg.ReplicationTLS.over(orClear(own))))
}

// SetGroupTLS records the OwnTLS of another server of the group. A server that has no source, and no TLS settings of its
// own, follows with these. SetGroupTLS does no I/O.
func (s *Server) SetGroupTLS(t api.ReplicationTLS) {
	s.tls.mu.Lock()
	defer s.tls.mu.Unlock()
	setIfOther(&s.tls.known.Group, t)
}

func orClear(t *api.ReplicationTLS) ReplicationTLS {
	if t == nil {
		return ReplicationTLS{}
	}
	return ReplicationTLS(*t)
}

// SourceTLS returns the settings for the next connection to a source, nil if nothing is known or configured.
func (s *Server) SourceTLS(ctx context.Context) (*ReplicationTLS, error) {
	s.tls.mu.Lock()
	looked := s.tls.looked
	s.tls.mu.Unlock()
	if !looked {
		if err := s.readSource(ctx); err != nil {
			return nil, fmt.Errorf("the TLS settings of %s: %w", s.Cfg.Address, err)
		}
	}
	known, borrowed, err := s.tls.recall()
	if err != nil || known == nil && !s.Cfg.ReplicationTLS.Enabled {
		return nil, err
	}
	had := orClear(known)
	if borrowed && had.Enabled {
		if had, err = s.withLocalFiles(ctx, had); err != nil {
			return nil, err
		}
	}
	return new(s.Cfg.ReplicationTLS.over(had)), nil
}

// AssumeNoSource stands in for a reading of the replication of a dead server that was the primary.
func (s *Server) AssumeNoSource() { s.tls.saw(nil) }

// readSource reads the server's replication, and so updates the memory.
func (s *Server) readSource(ctx context.Context) error {
	c, err := s.WorkSession(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	_, _, err = c.Replication(ctx)
	return err
}

// withLocalFiles adapts another server's settings to this host. The server's own ssl_ca and ssl_cert replace files that
// are not here. A file without a replacement keeps its name, so that the login fails instead of being weaker.
func (s *Server) withLocalFiles(ctx context.Context, t ReplicationTLS) (ReplicationTLS, error) {
	missing := func(path string) bool {
		_, err := os.Stat(path)
		return filepath.IsAbs(path) && os.IsNotExist(err)
	}
	noCA, noCert := missing(t.CA), missing(t.Cert) || missing(t.Key)
	if !noCA && !noCert {
		return t, nil
	}
	v, err := s.tlsVariables(ctx)
	if err != nil {
		return t, err
	}
	if noCA && v.CA != "" {
		t.CA = v.CA
	}
	if noCert && v.Cert != "" {
		t.Cert, t.Key = v.Cert, v.Key
	}
	return t, nil
}

// tlsVariables reads the variables. For a server that does not answer, it returns the last reading if there is one.
func (s *Server) tlsVariables(ctx context.Context) (tlsVariables, error) {
	c, err := s.WorkSession(ctx)
	if err != nil {
		if last, known := s.tls.lastVariables(); known {
			return last, nil
		}
		return tlsVariables{}, err
	}
	defer c.Close()
	r, err := c.Settings(ctx, "read TLS variables", "SHOW GLOBAL VARIABLES WHERE Variable_name IN ('ssl_ca','ssl_cert','ssl_key','datadir')")
	if err != nil {
		return tlsVariables{}, err
	}
	v := tlsVariables{CA: r["ssl_ca"], Cert: r["ssl_cert"], Key: r["ssl_key"], DataDir: r["datadir"]}
	s.tls.sawVariables(v)
	return v, nil
}

// ForgetTLS drops the remembered settings, so that the server's next source gets those of the group's other servers.
func ForgetTLS(s *Server) error {
	m := &s.tls
	m.disk.Lock()
	defer m.disk.Unlock()
	m.mu.Lock()
	inUse := m.replica && orClear(m.known.Own).Enabled
	m.mu.Unlock()
	if inUse || s.Cfg.ReplicationTLS.Enabled {
		return errors.New("the server replicates with TLS, or its agent has replication-tls settings: turn those off first")
	}
	if m.path != "" {
		if err := statefile.ReplicationTLS.At(m.path).Write(tlsKnown{}); err != nil {
			return err
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.loaded, m.stored, m.known, m.damage = true, tlsKnown{}, tlsKnown{}, nil
	return nil
}
