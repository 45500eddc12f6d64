package rolestate

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/zerokeeper/zero/agent/internal/statefile"
	"github.com/zerokeeper/zero/transport/durable"
	"github.com/zerokeeper/zero/transport/gtid"
)

// ErrForeign is returned by Open if the data directory belongs to another server's agent.
var ErrForeign = errors.New("the data directory belongs to the agent of another server")

// Store locks the data directory, and keeps the memory and the high-water mark. They share a lock, because a new reign
// resets the mark.
type Store struct {
	file     statefile.File
	lock     *durable.DirLock
	log      hclog.Logger
	fresh    bool
	markLost bool       // Open found received.json damaged
	conf     serverConf // guarded by the role lock
	markFile *markFile  // owned by KeepHighWater
	opened   time.Time

	hostFile   statefile.File
	hostOnDisk Host // guarded by the role lock, as is hostFailed
	hostFailed bool // the last write of host.json

	mu         sync.Mutex // a leaf, and never held during I/O
	memory     Memory
	highWater  gtid.Set
	parkedMark gtid.Set // the highest position received from Memory.Parked
}

// Open loads the memory of the server at address, and locks dir until Close. confPath names the optional file that
// my.cnf includes. Errors include ErrForeign, durable.ErrInUse and durable.ErrDamaged.
func Open(dir, address, confPath string, log hclog.Logger) (*Store, error) {
	lock, err := durable.Lock(dir)
	if err != nil {
		return nil, err
	}
	s := &Store{file: statefile.Role.In(dir), lock: lock, log: log, conf: serverConf{path: confPath}}
	if err := s.load(dir, address); err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	s.opened, s.hostFile = time.Now(), statefile.Host.In(dir)
	s.loadHost(BootID())
	if err := s.conf.renew(); err != nil {
		log.Warn("the server's next start may lack performance_schema", "error", err)
	}
	return s, nil
}

func (s *Store) load(dir, address string) error {
	m := &s.memory
	found, err := s.file.Read(m)
	switch {
	case err != nil:
		return fmt.Errorf("read what the agent remembers: %w", err)
	case found && m.Address != address:
		return fmt.Errorf("%w: %s is of %s, not %s: use another directory", ErrForeign, dir, m.Address, address)
	}
	s.fresh = !found
	m.Address, m.Forgot = address, m.Forgot || s.fresh
	stored, err := gtid.Parse(m.HighWater)
	if err != nil {
		return fmt.Errorf("what the agent remembers to have been received: %w", err)
	}
	s.markFile = &markFile{file: statefile.Received.In(dir)}
	left, parked := s.markFile.read(*m)
	s.parkedMark = parked
	if s.highWater = stored.Union(left); s.highWater.Err() != nil {
		s.log.Warn("received.json is damaged: a failover may not know what this replica had received", "datasource", address, "error", s.highWater.Err())
		s.highWater, s.markLost = stored, true
	}
	return nil
}

// Close notes the agent's stop, and unlocks the data directory.
func (s *Store) Close() error {
	if err := s.noteStop(); err != nil {
		s.log.Warn("a restart of this host before the agent's next start will count as a power cut", "error", err)
	}
	return s.lock.Close()
}

// Fresh reports whether Open found no memory.
func (s *Store) Fresh() bool { return s.fresh }

// Get returns a copy of the memory. The copy stays current while the caller holds the role lock.
func (s *Store) Get() Memory {
	m, _ := s.WithHighWater()
	return m
}

// Write puts m on disk, then replaces the memory. An error leaves the memory unchanged. The caller holds the role lock.
func (s *Store) Write(m Memory) error {
	was := s.Get()
	var first gtid.Set // the mark of a new reign: its primary started with everything received earlier (R27)
	if was.Parked != "" && m.Committed == was.ParkedIn && m.Primary == was.Parked {
		first = s.ReceivedFrom(m.Primary)
	}
	if !m.SameReign(was) {
		m.HighWater = first.String()
	}
	if m.Committed != was.Committed {
		m.Detour, m.Parked, m.ParkedIn = "", "", 0
	}
	if m.Role == RolePrimary {
		m.Lent = 0
	} else {
		m.ReplicaSet, m.ReplicaVersion = "", 0 // R17: a set belongs to one reign
	}
	if err := s.writeFiles(was, m); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.memory = m
	if !m.SameReign(was) {
		s.highWater = first
	}
	if m.ParkedIn != was.ParkedIn {
		s.parkedMark = gtid.Set{}
	}
	return nil
}

// writeFiles syncs the files that change. It does so concurrently, because clients may be waiting. After a host crash in
// between, the server may start with its previous role's file; no answer was sent yet.
func (s *Store) writeFiles(was, m Memory) error {
	var (
		conf                  sync.WaitGroup
		confErr, hostErr, err error
	)
	if m.Role != was.Role || m.Lost() != was.Lost() || m.ParkedIn > was.ParkedIn { // only a running replica is parked
		conf.Go(func() { confErr = s.conf.write(m.TruncatesAfter(was)) })
	}
	if m.Host != s.hostOnDisk {
		conf.Go(func() { hostErr = s.writeHost(m.Host) })
	}
	if m.onDisk() != was.onDisk() && !forgetful {
		if err = s.file.Write(m); err != nil {
			err = fmt.Errorf("remember: %w", err)
		}
	}
	conf.Wait()
	return errors.Join(confErr, hostErr, err)
}
