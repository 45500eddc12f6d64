package rolestate

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"time"

	"github.com/zerokeeper/zero/transport/durable"
	"github.com/zerokeeper/zero/transport/wait"
)

// A replica acknowledges a write before its relay log is on disk, and the kernel may take 30 s to write it. During lag no other
// file of the replica has that write. sync_relay_log=1 makes each commit wait for that disk, so the agent syncs beside the server.

// relaySyncEvery is about how much a power cut takes from a relay log (R36).
const relaySyncEvery = 100 * time.Millisecond

// KeepRelayLogSynced syncs a replica's relay log whenever that has grown, until ctx ends. It reads and writes nothing on an idle
// replica. Give it a goroutine of its own, so that a hung disk blocks nothing else.
func (s *Store) KeepRelayLogSynced(ctx context.Context) {
	log := growingLog{sync: syncFile}
	for told := false; wait.Tick(ctx, relaySyncEvery); {
		m := s.Get()
		if m.Role == RolePrimary || m.Host.RelayLog == "" || m.Host.Syncs {
			continue
		}
		err := log.syncGrowth(m.Host.RelayLog)
		if errors.Is(err, os.ErrNotExist) { // a clone replaces the directory
			continue
		}
		if err != nil && !told {
			s.log.Warn("the relay log cannot be synced, so a power cut may take the writes that this replica has not applied", "datasource", m.Address, "error", err)
		}
		told = err != nil
	}
}

// growingLog remembers how much of a relay log is on disk.
type growingLog struct {
	sync func(path string) error

	base   string
	listed time.Time // the directory's time of change at its last reading; zero: read it again
	newest string
	synced map[string]os.FileInfo // each file before its last sync
}

// sameTick exceeds the step of a file system's clock. Two changes within one step leave a directory with the same time.
const sameTick = time.Second

// syncGrowth syncs those files base.NUMBER that have changed. It lists the directory only after a file was added or removed.
func (g *growingLog) syncGrowth(base string) error {
	dir, err := os.Stat(filepath.Dir(base))
	if err != nil {
		return err
	}
	if base == g.base && dir.ModTime().Equal(g.listed) {
		if g.newest == "" {
			return nil
		}
		return g.syncChanged(g.newest, g.synced[g.newest])
	}
	settled := time.Since(dir.ModTime()).Abs() > sameTick
	files, err := relayFiles(base)
	if err != nil {
		return err
	}
	before, added := g.synced, false
	*g = growingLog{sync: g.sync, base: base, synced: map[string]os.FileInfo{}}
	for _, path := range files {
		err = errors.Join(err, g.syncChanged(path, before[path]))
		g.newest, added = path, added || !os.SameFile(before[path], g.synced[path])
	}
	if added {
		err = errors.Join(err, durable.SyncDir(filepath.Dir(base)))
	}
	if err == nil && settled {
		g.listed = dir.ModTime()
	}
	return err
}

// syncChanged syncs a file unless it is as it was. was may be nil.
func (g *growingLog) syncChanged(path string, was os.FileInfo) error {
	now, err := os.Stat(path)
	if errors.Is(err, os.ErrNotExist) { // the server has applied it
		return nil
	}
	if err != nil {
		return err
	}
	unchanged := os.SameFile(was, now) && was.Size() == now.Size() && was.ModTime().Equal(now.ModTime())
	if !unchanged {
		if err := g.sync(path); err != nil {
			return err
		}
	}
	g.synced[path] = now
	return nil
}
