package backup

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/api"
)

// tailAge is how long Shortage.Tail keeps a file. A replica whose host crashes, or a reader that reconnects, may ask again for
// what it has just had.
const tailAge = time.Minute

// Shortage asks for room on the volume of the binary logs. All values are bytes.
type Shortage struct {
	Bytes    int64 // to free
	RotateAt int64 // the size from which the current file is closed, if the others are not enough
	Tail     int64 // a file of the last minute stays until this much follows it
}

// Room is what MakeRoom has freed.
type Room struct {
	Files int
	Bytes int64
	Last  string       // the name of the newest purged file
	Hold  *api.LogHold // nil if nobody keeps a file that should go
}

// MakeRoom purges the oldest files that all other servers and the archive have, whatever their age, and no more than asked for.
func (b *Binlogs) MakeRoom(ctx context.Context, want Shortage) Room {
	b = b.current()
	logs, err := b.host.listLogs(ctx)
	if err == nil && logs.needRotation(want) {
		_, err = b.Flush(ctx, false)
		if err == nil {
			logs, err = b.host.listLogs(ctx)
		}
	}
	var room Room
	if err == nil {
		room, err = b.purgeOldest(ctx, logs, logs.surplus(want))
	}
	if err != nil {
		room.Hold = &api.LogHold{By: api.HeldByError, Why: err.Error()}
	}
	if room.Hold != nil {
		room.Hold.Bytes = logs[room.Files:].bytes()
	}
	return room
}

// purgeOldest purges up to n files. It starts a job only if the other servers have the first, because a job reads the archive.
func (b *Binlogs) purgeOldest(ctx context.Context, logs serverLogs, n int) (room Room, _ error) {
	if n == 0 {
		return room, nil
	}
	n, holders, err := b.host.replicated(ctx, logs[:n+1])
	if len(holders) > 0 {
		room.Hold = &api.LogHold{By: api.HeldByServers, Servers: holders}
	}
	if err != nil || n == 0 {
		return room, err
	}
	holder := make(chan string, 1)
	done, err := b.await(ctx, Job{}, func(ctx context.Context, j *job) error {
		defer func() { holder <- j.holder }()
		return j.purgeFirst(ctx, j.saved.Requested || len(j.saved.Verified) > 0, func(paths []string) int {
			if paths[0] != logs[0].path {
				return 0 // the server's own expiry was faster
			}
			return min(n, len(paths)-1)
		})
	})
	if done.Purged > 0 {
		room.Files, room.Bytes, room.Last = done.Purged, logs[:done.Purged].bytes(), filepath.Base(logs[done.Purged-1].path)
	}
	if len(holder) == 0 {
		return room, err
	}
	if by := <-holder; by != "" {
		room.Hold = &api.LogHold{By: by, Why: done.Kept + done.Error}
		return room, nil
	}
	return room, err
}

// replicated counts the files before the last that every other server has, and returns the servers that lack the next.
func (h *host) replicated(ctx context.Context, logs serverLogs) (int, []api.BinlogNeed, error) {
	ctx, cancel := context.WithTimeout(ctx, needsTimeout)
	defer cancel()
	needs, err := h.Needs(ctx)
	if err != nil {
		return 0, nil, err
	}
	for i, next := range logs[1:] {
		f, err := h.openClosed(logs[i].path, next.path)
		if err != nil {
			return 0, nil, err
		}
		f.Close()
		if holders := lacking(withinGroup(needs), f); len(holders) > 0 {
			return i, holders, nil
		}
		// A MySQL server that has purged all its transactions looks cloned, so its next start would not be checked for older data files.
		if f.mySQL && f.final.Covers(f.facts.executed) {
			return i, nil, nil
		}
	}
	return len(logs) - 1, nil, nil
}

// purgeFirst purges as many files as count says. It keeps a file only for the archive and for the group's other servers.
func (j *job) purgeFirst(ctx context.Context, uncopied bool, count func(paths []string) int) error {
	j.enter(phasePurge)
	group, err := j.group()
	if err != nil {
		return err
	}
	var keep keeping
	switch err := j.Unfiltered(ctx); {
	case errors.Is(err, mysql.ErrFiltered): // no archive takes this server's logs
	case err != nil:
		return err
	case j.Storage != nil:
		keep.archive = j.uploader(j.Storage, group)
	default:
		keep.uncopied = uncopied
	}
	paths, err := j.settledFiles(ctx)
	if err != nil {
		return err
	}
	return j.purgeFiles(ctx, paths[:count(paths)+1], keep)
}

type serverLog struct {
	path    string
	size    int64
	written time.Time
}

// serverLogs are in the server's order. The last is the current file.
type serverLogs []serverLog

func (h *host) listLogs(ctx context.Context) (logs serverLogs, _ error) {
	current, err := h.openCurrent(ctx)
	if err != nil {
		return nil, err
	}
	defer current.Close()
	paths, err := h.listThrough(ctx, current)
	for _, path := range paths {
		info, err := os.Stat(path)
		if err != nil {
			return nil, err
		}
		logs = append(logs, serverLog{path, info.Size(), info.ModTime()})
	}
	return logs, err
}

func (logs serverLogs) bytes() (sum int64) {
	for _, f := range logs {
		sum += f.size
	}
	return sum
}

func (logs serverLogs) needRotation(want Shortage) bool {
	current := logs[len(logs)-1].size
	return logs.bytes()-current < want.Bytes && current >= want.RotateAt
}

// surplus counts the closed files that should go.
func (logs serverLogs) surplus(want Shortage) (n int) {
	all := logs.bytes()
	for freed := int64(0); n < len(logs)-1 && freed < want.Bytes; n++ {
		freed += logs[n].size
		if all-freed < want.Tail && time.Since(logs[n].written) < tailAge {
			break
		}
	}
	return n
}
