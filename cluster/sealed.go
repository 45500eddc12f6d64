package cluster

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"math"
	"slices"
	"sync"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
)

const (
	// manifestIndex is the manifest's key. It sorts right after the newest entry,
	// whose page every append rewrites anyway.
	manifestIndex = math.MaxUint64
	sealTag       = "ZLC1" // precedes the checksum in an entry
	sealSize      = len(sealTag) + 4
)

var (
	castagnoli = crc32.MakeTable(crc32.Castagnoli)

	errMissing = errors.New("it is missing, though the manifest has it")
	errSeal    = errors.New("its checksum is wrong")
	errNoSeal  = errors.New("it has no checksum: it is damaged, or was written by a version before the first release")
)

// sealed adds checksums to a log store, because bbolt and raft-boltdb have none
// for data. doc.go has the layout.
//
// Every entry has a checksum. One record, the manifest, holds term, vote and the
// log's range, and is written in the transaction of every change. A read thus
// detects a lost or altered entry, vote or term.
type sealed struct {
	inner logStore
	span  func() (first, last uint64) // the range of a log in a WAL; otherwise nil

	writing  chan struct{} // the lock for changes
	mu       sync.RWMutex
	manifest manifest
}

// manifest is the record that says what a log store must hold: its owner, the range of its entries, the term and the vote.
// Comparing the store with it reveals an entry or a vote that has vanished.
type manifest struct {
	member string // the owner's id
	// first and last bound the log, which is empty if first is last+1. A
	// snapshot covers the earlier entries. Stored entries outside the range are
	// left over from a crash.
	first, last uint64
	values      map[string][]byte // raft's StableStore: the current term and the last vote
	// segments is raft-wal's segment list, or nil for a log in raft.db. A WAL
	// may have grown since the manifest was written.
	segments []byte
}

// openSealed reads the manifest. found is false for a store that is empty.
func openSealed(inner logStore) (s *sealed, found bool, err error) {
	s = &sealed{inner: inner, writing: make(chan struct{}, 1), manifest: manifest{first: 1}}
	var record raft.Log
	switch err := inner.GetLog(manifestIndex, &record); {
	case errors.Is(err, raft.ErrLogNotFound):
		return s, false, s.mustBeEmpty()
	case err != nil:
		return nil, false, fmt.Errorf("read the manifest: %w", err)
	}
	if s.manifest, err = decodeManifest(record.Data); err != nil {
		return nil, false, fmt.Errorf("read the manifest: %w", err)
	}
	return s, true, nil
}

// mustBeEmpty refuses a store that has lost its manifest, or never had one.
func (s *sealed) mustBeEmpty() error {
	first, err := s.inner.FirstIndex()
	if err != nil {
		return fmt.Errorf("read the first index: %w", err)
	}
	_, err = s.inner.Get([]byte("CurrentTerm"))
	if first != 0 || err == nil {
		return errors.New("it has no manifest: it is damaged, or was written by a version before the first release")
	}
	if err.Error() != raftboltdb.ErrKeyNotFound.Error() {
		return fmt.Errorf("read the term: %w", err)
	}
	return nil
}

// setSegments replaces the list of a WAL's segments.
func (s *sealed) setSegments(list []byte) error {
	defer s.alone()()
	return s.change(nil, func(l *manifest) { l.segments = list })
}

// claim makes an empty store the member's.
func (s *sealed) claim(member string) error {
	return s.change(nil, func(l *manifest) { l.member = member })
}

// clean deletes what a crash left outside of the manifest's range.
func (s *sealed) clean() error {
	l := s.get()
	first, err := s.inner.FirstIndex()
	if err != nil {
		return fmt.Errorf("read the first index: %w", err)
	}
	if first < l.first {
		if err := s.inner.DeleteRange(first, l.first-1); err != nil {
			return fmt.Errorf("delete entries: %w", err)
		}
	}
	switch err := s.inner.GetLog(l.last+1, new(raft.Log)); {
	case errors.Is(err, raft.ErrLogNotFound) || l.last+1 == manifestIndex:
		return nil
	default: // readable or not, it does not count
		if err := s.inner.DeleteRange(l.last+1, manifestIndex-1); err != nil {
			return fmt.Errorf("delete entries: %w", err)
		}
	}
	return nil
}

func (s *sealed) get() manifest {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.manifest
}

// alone takes the lock for changes and returns its release. The lock is a
// channel, because waiting for a mutex would stop a simulation's clock.
func (s *sealed) alone() (end func()) {
	s.writing <- struct{}{}
	return func() { <-s.writing }
}

// change stores entries and the changed manifest in one transaction.
func (s *sealed) change(logs []*raft.Log, edit func(*manifest)) error {
	next := s.get()
	next.values = maps.Clone(next.values)
	if s.span != nil {
		next.first, next.last = s.span()
	}
	edit(&next)
	if err := s.inner.StoreLogs(append(logs, &raft.Log{Index: manifestIndex, Data: next.encode()})); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.manifest = next
	return nil
}

// FirstIndex is 0 when there is no entry.
func (s *sealed) FirstIndex() (uint64, error) {
	if l := s.get(); l.first <= l.last {
		return l.first, nil
	}
	return 0, nil
}

// LastIndex is 0 when there is no entry.
func (s *sealed) LastIndex() (uint64, error) {
	if l := s.get(); l.first <= l.last {
		return l.last, nil
	}
	return 0, nil
}

// GetLog reads an entry and checks it.
func (s *sealed) GetLog(index uint64, log *raft.Log) error {
	if err := s.read(index, log); !errors.Is(err, errMissing) {
		return err
	}
	defer s.alone()() // a deletion may have come between the manifest and the entry
	return s.read(index, log)
}

func (s *sealed) read(index uint64, log *raft.Log) error {
	l := s.get()
	if index < l.first || index > l.last {
		return raft.ErrLogNotFound
	}
	if err := s.inner.GetLog(index, log); errors.Is(err, raft.ErrLogNotFound) {
		return errMissing
	} else if err != nil {
		return err
	}
	if log.Index != index {
		return fmt.Errorf("it says it is %d", log.Index)
	}
	return unseal(log)
}

// StoreLog stores one entry.
func (s *sealed) StoreLog(log *raft.Log) error { return s.StoreLogs([]*raft.Log{log}) }

// StoreLogs stores consecutive entries. Entries after a gap replace the whole
// log; raft leaves such a gap after installing a snapshot.
func (s *sealed) StoreLogs(logs []*raft.Log) error {
	if len(logs) == 0 {
		return nil
	}
	defer s.alone()()
	was, first, last := s.get(), logs[0].Index, logs[len(logs)-1].Index
	out := make([]*raft.Log, len(logs), len(logs)+1)
	for i, l := range logs {
		if l.Index != first+uint64(i) || l.Index == 0 || l.Index == manifestIndex {
			return fmt.Errorf("entry %d after entry %d: they must be consecutive", l.Index, logs[max(i-1, 0)].Index)
		}
		out[i] = seal(l)
	}
	empty := was.first > was.last
	if !empty && first < was.first {
		return fmt.Errorf("entry %d before the first, %d", first, was.first)
	}
	if err := s.change(out, func(l *manifest) {
		if empty || first > was.last+1 {
			l.first, l.last = first, last
		}
		l.last = max(l.last, last)
	}); err != nil {
		return err
	}
	if !empty && first > was.last+1 {
		return s.inner.DeleteRange(was.first, was.last)
	}
	return nil
}

// DeleteRange deletes entries from the beginning or the end. The manifest changes
// first, so a crash leaves extra entries and never missing ones.
func (s *sealed) DeleteRange(first, last uint64) error {
	defer s.alone()()
	was := s.get()
	first, last = max(first, was.first), min(last, was.last)
	if first > last {
		return nil
	}
	next := was
	switch {
	case last == was.last:
		next.last = first - 1
	case first == was.first:
		next.first = last + 1
	default:
		return fmt.Errorf("entries %d to %d are in the middle of %d to %d", first, last, was.first, was.last)
	}
	if err := s.change(nil, func(l *manifest) { l.first, l.last = next.first, next.last }); err != nil {
		return err
	}
	return s.inner.DeleteRange(first, last)
}

// replace overwrites an existing entry.
func (s *sealed) replace(entry *raft.Log) error { return s.StoreLog(entry) }

// close leaves the store below open.
func (s *sealed) close() error { return nil }

// Set stores a value of the stable store.
func (s *sealed) Set(key, value []byte) error {
	defer s.alone()()
	return s.change(nil, func(l *manifest) {
		if l.values == nil {
			l.values = make(map[string][]byte)
		}
		l.values[string(key)] = slices.Clone(value)
	})
}

// Get returns raftboltdb.ErrKeyNotFound for an unset key.
func (s *sealed) Get(key []byte) ([]byte, error) {
	if v, ok := s.get().values[string(key)]; ok {
		return slices.Clone(v), nil
	}
	return nil, raftboltdb.ErrKeyNotFound
}

// SetUint64 stores a number.
func (s *sealed) SetUint64(key []byte, value uint64) error {
	return s.Set(key, binary.BigEndian.AppendUint64(nil, value))
}

// GetUint64 reads a number.
func (s *sealed) GetUint64(key []byte) (uint64, error) {
	v, err := s.Get(key)
	if err != nil {
		return 0, err
	}
	if len(v) != 8 {
		return 0, fmt.Errorf("%d bytes, want a number of 8", len(v))
	}
	return binary.BigEndian.Uint64(v), nil
}

// seal returns a copy of the entry with a checksum appended to its extensions.
func seal(l *raft.Log) *raft.Log {
	out := *l
	out.Extensions = append(slices.Clone(l.Extensions), sealTag...)
	out.Extensions = binary.BigEndian.AppendUint32(out.Extensions, entrySum(l, l.Extensions))
	return &out
}

// unseal checks the entry and takes the checksum off.
func unseal(l *raft.Log) error {
	at := len(l.Extensions) - sealSize
	if at < 0 || string(l.Extensions[at:at+len(sealTag)]) != sealTag {
		return errNoSeal
	}
	own, sum := l.Extensions[:at], binary.BigEndian.Uint32(l.Extensions[at+len(sealTag):])
	if sum != entrySum(l, own) && !noSums {
		return errSeal
	}
	l.Extensions = own
	if at == 0 {
		l.Extensions = nil
	}
	return nil
}

// entrySum covers every field that raft acts on, so not AppendedAt.
func entrySum(l *raft.Log, extensions []byte) uint32 {
	head := make([]byte, 0, 25)
	head = binary.BigEndian.AppendUint64(head, l.Index)
	head = binary.BigEndian.AppendUint64(head, l.Term)
	head = append(head, byte(l.Type))
	head = binary.BigEndian.AppendUint64(head, uint64(len(l.Data)))
	sum := crc32.Update(0, castagnoli, head)
	sum = crc32.Update(sum, castagnoli, l.Data)
	return crc32.Update(sum, castagnoli, extensions)
}
