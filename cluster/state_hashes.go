package cluster

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/wait"
)

// The leader periodically commits a MarkState. Each keeper hashes the state at
// that entry in the background. Once a majority of the voters agrees on a hash,
// the leader commits a CompareState. Any keeper with another hash stops, even
// the leader or a non-voter. Without a majority no keeper stops.

const (
	keptMarks   = 2                      // states that wait for their hash or for the comparison
	markLook    = 250 * time.Millisecond // between checks whether a mark is due
	comparePoll = 50 * time.Millisecond  // between requests for hashes; grows to ten times this
	hashShare   = 10                     // under load, marks are at least this many hash durations apart
)

// entryKind is the head of every entry of one type: fsm's envelope begins with
// its format and type.
func entryKind(c fsm.Command) []byte {
	entry, err := fsm.Encode(fsm.Header{}, c)
	if err != nil {
		panic("cluster: " + err.Error()) // a constant command
	}
	return entry[:3]
}

var markKind, compareKind = entryKind(&fsm.MarkState{}), entryKind(&fsm.CompareState{})

// markedState is the state at one MarkState.
type markedState struct {
	index uint64
	state *fsm.State        // nil once it is hashed
	hash  string            // hex, empty until then
	want  *fsm.CompareState // what most keepers have, once that is known
}

// sameState is this keeper's part of the comparison. applied and restored are
// called by raft's goroutine and never wait for a hash.
type sameState struct {
	hash func(*fsm.State) [sha256.Size]byte
	log  hclog.Logger

	changed atomic.Uint64 // commands applied since the last mark, marks and comparisons not counted
	took    atomic.Int64  // nanoseconds of the last hash
	work    chan struct{} // there is something to hash or to compare

	mu    sync.Mutex
	marks []*markedState // the newest, in the order of their indexes
}

func newSameState(log hclog.Logger) *sameState {
	return &sameState{hash: (*fsm.State).Hash, log: log, work: make(chan struct{}, 1)}
}

// applied notes a command that was applied and not refused; state is the one
// right after it.
func (s *sameState) applied(index uint64, entry []byte, state *fsm.State) {
	if s == nil {
		return
	}
	switch {
	case bytes.HasPrefix(entry, markKind):
		s.mu.Lock()
		defer s.mu.Unlock()
		s.changed.Store(0)
		s.marks = append(s.marks, &markedState{index: index, state: state})
		s.marks = slices.Delete(s.marks, 0, max(len(s.marks)-keptMarks, 0))
	case bytes.HasPrefix(entry, compareKind):
		_, c, err := fsm.Decode(entry)
		want, ok := c.(*fsm.CompareState)
		if err != nil || !ok {
			return // the machine just read the same bytes
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		i := slices.IndexFunc(s.marks, func(m *markedState) bool { return m.index == want.Index })
		if i < 0 {
			return // restarted or restored since: nothing to compare
		}
		s.marks[i].want = want
	default:
		s.changed.Add(1)
		return
	}
	select {
	case s.work <- struct{}{}:
	default:
	}
}

// restored forgets the marks: the state is another keeper's now.
func (s *sameState) restored() {
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.marks = nil
	s.changed.Add(1)
}

// next is the oldest mark without a hash.
func (s *sameState) next() *markedState {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, m := range s.marks {
		if m.hash == "" {
			return m
		}
	}
	return nil
}

// hashAll makes the hashes that are missing, one after another.
func (s *sameState) hashAll() {
	for m := s.next(); m != nil; m = s.next() {
		start := time.Now()
		sum := s.hash(m.state)
		took := time.Since(start)
		s.took.Store(int64(took))
		s.log.Debug("state hashed", "index", m.index, "hash", hex.EncodeToString(sum[:8]), "took", took)
		s.mu.Lock()
		m.hash, m.state = hex.EncodeToString(sum[:]), nil
		s.mu.Unlock()
	}
}

// difference drops the marks that match the majority's hash. It returns the
// first mark that differs, or nil.
func (s *sameState) difference() *markedState {
	s.mu.Lock()
	defer s.mu.Unlock()
	var differs *markedState
	s.marks = slices.DeleteFunc(s.marks, func(m *markedState) bool {
		if m.want == nil || m.hash == "" {
			return false
		}
		same := m.hash == hex.EncodeToString(m.want.Hash)
		if !same && differs == nil {
			differs = m
		}
		return same
	})
	return differs
}

// newest is the newest mark with a hash; empty and 0 when there is none.
func (s *sameState) newest() (hash string, index uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, m := range slices.Backward(s.marks) {
		if m.hash != "" {
			return m.hash, m.index
		}
	}
	return "", 0
}

// sameLoop hashes and compares in the background. It stops the node if the
// state differs from the majority's.
func (n *Node) sameLoop(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-n.same.work:
		}
		n.same.hashAll()
		if m := n.same.difference(); m != nil {
			n.condemn(ErrDiverged, fmt.Sprintf("at entry %d its state has the hash %.16s, that of %d of %d voters is %s",
				m.index, m.hash, m.want.Agreed, m.want.Asked, hex.EncodeToString(m.want.Hash[:8])))
			return
		}
	}
}

// due reports whether a mark is due: after CompareEvery commands, or after
// CompareInterval if anything changed. hashShare keeps a large, busy state from
// being hashed constantly.
func (n *Node) due(since time.Duration) bool {
	changes := n.same.changed.Load()
	if since >= n.cfg.CompareInterval {
		return changes > 0
	}
	return changes >= n.cfg.CompareEvery && since >= hashShare*time.Duration(n.same.took.Load())
}

// compareDuty is the leader's loop that starts comparisons.
func (n *Node) compareDuty(ctx context.Context, term uint64) error {
	n.same.changed.Add(1) // the last leader may have gone between its mark and the comparison
	last := time.Now()
	undecided := false
	for ctx.Err() == nil {
		wait.Tick(ctx, min(markLook, n.cfg.CompareInterval/4))
		if !n.due(time.Since(last)) {
			continue
		}
		last = time.Now()
		result, err := n.ProposeInTerm(ctx, term, fsm.Header{}, &fsm.MarkState{})
		if err == nil {
			err = refused(result)
		}
		if err != nil {
			n.log.Debug("cannot mark the state now", "error", err)
			continue
		}
		undecided = n.compareAt(ctx, term, result.Index, undecided)
	}
	return nil
}

// compareAt commits the majority's hash at index. It reports whether no
// majority agreed, and logs that unless before is set.
func (n *Node) compareAt(ctx context.Context, term, index uint64, before bool) (undecided bool) {
	hashes, hash, asked := n.askHashes(ctx, index)
	if ctx.Err() != nil {
		return before
	}
	if hash == "" {
		n.metrics.compared.WithLabelValues("undecided").Inc()
		if !before {
			n.log.Error("no majority of the voters has the same state: compare them with `zeroctl status`, nobody is stopped", "index", index, "voters", asked, "hashes", list(hashes))
		}
		return true
	}
	sum, err := hex.DecodeString(hash)
	if err != nil {
		n.log.Warn("a keeper answered with an invalid hash", "hash", hash)
		return true
	}
	agreed := count(hashes, hash)
	if agreed < len(hashes) {
		n.log.Error("a keeper's state differs from that of most: it stops itself", "index", index, "hashes", list(hashes))
	}
	n.metrics.compared.WithLabelValues("agreed").Inc()
	result, err := n.ProposeInTerm(ctx, term, fsm.Header{}, &fsm.CompareState{Index: index, Hash: sum, Agreed: agreed, Asked: asked})
	if err == nil {
		err = refused(result)
	}
	if err != nil && ctx.Err() == nil {
		n.log.Debug("cannot have the states compared now", "index", index, "error", err)
	}
	return false
}

// askHashes polls the voters for their hash at index. It returns when a
// majority agrees, all have answered, or compareWithin has passed.
func (n *Node) askHashes(ctx context.Context, index uint64) (hashes map[raft.ServerID]string, most string, voters int) {
	ctx, cancel := context.WithTimeout(ctx, n.cfg.compareWithin)
	defer cancel()
	hashes = make(map[raft.ServerID]string)
	polls := wait.Backoff{Min: comparePoll, Max: 10 * comparePoll}
	for {
		var waiting []raft.ServerID
		voters = 0
		for _, s := range n.configuration().Servers {
			if s.Suffrage != raft.Voter {
				continue
			}
			voters++
			if hashes[s.ID] == "" {
				waiting = append(waiting, s.ID)
			}
		}
		n.askEach(ctx, waiting, index, hashes)
		for _, hash := range hashes {
			if count(hashes, hash) > voters/2 {
				return hashes, hash, voters
			}
		}
		if len(hashes) >= voters || ctx.Err() != nil {
			return hashes, "", voters
		}
		wait.Sleep(ctx, polls.Next())
	}
}

// askEach asks the keepers concurrently and adds their answers to hashes.
func (n *Node) askEach(ctx context.Context, ids []raft.ServerID, index uint64, hashes map[raft.ServerID]string) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	var mu sync.Mutex
	var asking sync.WaitGroup
	for _, id := range ids {
		asking.Go(func() {
			hash, at := n.same.newest()
			if string(id) != n.ID() {
				status, err := n.statusOf(ctx, id)
				if err != nil || status.MemberID != string(id) || status.ClusterID != n.ClusterID() {
					return
				}
				hash, at = status.MarkHash, status.MarkIndex
			}
			if at == index && hash != "" {
				mu.Lock()
				defer mu.Unlock()
				hashes[id] = hash
			}
		})
	}
	asking.Wait()
}

func count(hashes map[raft.ServerID]string, hash string) int {
	sum := 0
	for _, h := range hashes {
		if h == hash {
			sum++
		}
	}
	return sum
}

// list formats hashes by member for the log.
func list(hashes map[raft.ServerID]string) string {
	var parts []string
	for _, id := range slices.Sorted(maps.Keys(hashes)) {
		parts = append(parts, fmt.Sprintf("%s:%.16s", id, hashes[id]))
	}
	return strings.Join(parts, " ")
}
