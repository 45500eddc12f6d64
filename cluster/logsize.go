package cluster

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/zerokeeper/zero/transport/wait"
)

const (
	logLook     = time.Second // between checks of the log's size
	minTrailing = 256         // entries kept after a snapshot, whatever their size
)

// logSize counts the bytes written to the log. raft counts only entries, and
// one entry may hold a thousand commands. Without a byte limit, the log and the
// startup time would grow a hundredfold under load.
type logSize struct {
	written  atomic.Uint64 // bytes of entries since the start
	snapshot atomic.Int64  // bytes of the last snapshot that this node wrote
	missed   atomic.Bool   // a follower needs a snapshot, and none is readable
}

// logLoop takes a snapshot when new entries reach logBytes or the last
// snapshot's size, whichever is larger. It keeps about logBytes of trailing
// entries. It also replaces an unreadable snapshot that a follower needs.
func (n *Node) logLoop(ctx context.Context) {
	var since, before, last uint64 // bytes at the last snapshot; bytes and index at the last check
	for ctx.Err() == nil {
		wait.Tick(ctx, logLook)
		bytes, index := n.size.written.Load(), n.raft.LastIndex()
		if entries := index - min(last, index); entries >= minTrailing {
			n.keepBehind(uint64(n.cfg.logBytes) / max((bytes-before)/entries, 1))
			before, last = bytes, index
		}
		if !n.size.missed.Swap(false) && bytes-since < uint64(max(n.cfg.logBytes, n.size.snapshot.Load())) {
			continue
		}
		since = bytes
		if err := n.await(ctx, n.raft.Snapshot()); err != nil && ctx.Err() == nil && !errors.Is(err, raft.ErrNothingNewToSnapshot) {
			n.log.Warn("cannot take a snapshot to shorten the log", "error", err)
		}
	}
}

// keepBehind sets how many entries the next snapshot leaves in the log.
func (n *Node) keepBehind(entries uint64) {
	entries = max(min(entries, n.cfg.TrailingLogs), min(minTrailing, n.cfg.TrailingLogs))
	n.reload(func(c *raft.ReloadableConfig) { c.TrailingLogs = entries })
}

// reload changes raft's settings. It is safe for concurrent use.
func (n *Node) reload(change func(*raft.ReloadableConfig)) {
	n.reloading.Lock()
	defer n.reloading.Unlock()
	c := n.raft.ReloadableConfig()
	old := c
	change(&c)
	if c == old {
		return
	}
	if err := n.raft.ReloadConfig(c); err != nil {
		n.log.Warn("raft refuses a setting", "error", err)
	}
}

// wrote records the size of stored entries.
func (n *Node) wrote(bytes int) {
	n.size.written.Add(uint64(bytes))
	n.stores.space.wrote(bytes)
}

// snapshotWritten records a snapshot's size.
func (n *Node) snapshotWritten(bytes int64) {
	n.size.snapshot.Store(bytes)
	n.metrics.snapshotBytes.Set(float64(bytes))
}

// snapshotMissed records that raft found no readable snapshot. During startup
// no follower is waiting for one.
func (n *Node) snapshotMissed() {
	if n.live.Load() != nil {
		n.size.missed.Store(true)
	}
}
