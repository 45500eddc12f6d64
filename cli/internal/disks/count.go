package disks

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/zerokeeper/zero/transport/api"
)

const (
	countPause   = 2 * time.Second
	pausePerFile = time.Millisecond // some hundred times what a file costs
	longestPause = 5 * time.Minute
	countEvery   = time.Minute // while the used space hardly changes
	countLife    = 3 * longestPause
	listAtOnce   = 1024
)

// The directories of clones and of MySQL's backups lie in the data directory, or have these suffixes beside it.
const (
	cloneDir  = ".zero-clone"
	backupDir = ".zero-backup"
)

var (
	workName  = regexp.MustCompile(`^(#sql|#innodb_temp$|#clone$|zero-(drills|backup)-)|\.#clone$`)
	redoName  = regexp.MustCompile(`^(ib_logfile\d+|#innodb_redo|aria_log\.\d+)$`)
	tableName = regexp.MustCompile(`^(ibdata\d+|ibtmp\d+|undo_?\d+)$|\.(ibd|ibu|b?dblwr)$`)
	// MariaDB does not show the name of its relay log unless relay_log is set.
	relayName = regexp.MustCompile(`-relay-bin\.\d+$`)
)

// count is what the files of one volume took at one time.
type count struct {
	api.VolumeContents
	at       time.Time // zero: there is no count
	used     int64     // of the whole volume
	files    int
	relayLog int64 // the size of the newest
}

// pause is the least time between two counts.
func (c count) pause() time.Duration {
	return min(countPause+time.Duration(c.files)*pausePerFile, longestPause)
}

func (c count) due(now time.Time, v api.Volume) bool {
	moved := float64(max(v.UsedBytes-c.used, c.used-v.UsedBytes)) >= notableShare*size(v)
	age := now.Sub(c.at)
	return age >= c.pause() && (moved || age >= countEvery)
}

// lasting is the used space without work files. While there are some, they are taken for the growth since the count.
func (c count) lasting(v api.Volume) int64 {
	if float64(c.WorkFiles) < notableShare*size(v) {
		return v.UsedBytes
	}
	return min(v.UsedBytes, c.used-c.WorkFiles)
}

func (c count) contents() api.VolumeContents {
	all := c.VolumeContents
	all.Other = c.used
	for _, part := range c.Parts() {
		all.Other = max(0, all.Other-part.Bytes)
	}
	return all
}

// counter adds up the files of one volume. Whatever it cannot read remains in the volume's "other".
type counter struct {
	count
	layout    Layout
	device    uint64
	seen      map[uint64]bool // directories, by inode
	relayTime time.Time
}

// countFiles looks into those places of the layout that are on the device.
func countFiles(ctx context.Context, l Layout, device uint64, places []place) count {
	c := &counter{layout: l, device: device, seen: map[uint64]bool{}}
	// A place inside another goes first, or its logs would count as a database's tables.
	for _, p := range slices.SortedStableFunc(slices.Values(places), func(a, b place) int { return len(b.dir) - len(a.dir) }) {
		c.list(ctx, p.dir, func(path string, info fs.FileInfo) { c.sort(ctx, p, path, info) })
		if p.holds != api.VolumeData {
			continue
		}
		if data, err := filepath.EvalSymlinks(p.dir); err == nil {
			c.clones(ctx, data+cloneDir)
			c.tree(ctx, data+backupDir, &c.WorkFiles)
		}
	}
	c.unlinked()
	return c.count
}

// sort adds one entry of a place to its kind.
func (c *counter) sort(ctx context.Context, p place, path string, info fs.FileInfo) {
	name := info.Name()
	base := strings.TrimSuffix(path, filepath.Ext(name))
	database := p.holds == api.VolumeData && info.IsDir() && name != "lost+found"
	switch {
	case p.holds == api.VolumeKeeper:
		c.add(ctx, path, info, &c.Keeper)
	case name == cloneDir:
		c.clones(ctx, path)
	case workName.MatchString(name):
		c.add(ctx, path, info, &c.WorkFiles)
	case redoName.MatchString(name):
		c.add(ctx, path, info, &c.OtherLogs)
	case database || tableName.MatchString(name):
		c.add(ctx, path, info, &c.Tables)
	case slices.ContainsFunc(c.layout.logs, func(log string) bool { return strings.HasPrefix(path, log) }): // also rotated ones
		c.add(ctx, path, info, &c.OtherLogs)
	case base == c.layout.binlog || strings.HasPrefix(name, "zero-held-"):
		c.add(ctx, path, info, &c.BinaryLogs)
	case strings.HasPrefix(name, "zero-kept-"):
		c.add(ctx, path, info, &c.RelayLogs)
	case base == c.layout.relay || relayName.MatchString(name):
		c.add(ctx, path, info, &c.RelayLogs)
		if filepath.Ext(name) != ".index" && info.ModTime().After(c.relayTime) {
			c.relayLog, c.relayTime = info.Size(), info.ModTime()
		}
	}
}

// clones adds the directories of clones and rewinds. Each has the arriving copy in "new".
func (c *counter) clones(ctx context.Context, root string) {
	c.list(ctx, root, func(clone string, _ fs.FileInfo) {
		c.list(ctx, clone, func(path string, info fs.FileInfo) {
			if info.Name() == "new" {
				c.add(ctx, path, info, &c.WorkFiles)
			} else {
				c.add(ctx, path, info, &c.OldData)
			}
		})
	})
}

func (c *counter) tree(ctx context.Context, dir string, sum *int64) {
	c.list(ctx, dir, func(path string, info fs.FileInfo) { c.add(ctx, path, info, sum) })
}

func (c *counter) add(ctx context.Context, path string, info fs.FileInfo, sum *int64) {
	name := info.Name()
	switch {
	case info.IsDir():
		c.tree(ctx, path, sum)
	case sum == &c.Tables && strings.Contains(name, "#") && workName.MatchString(name):
		c.WorkFiles += allocated(info)
	default:
		*sum += allocated(info)
	}
}

// list visits a directory's entries, unless it is on another volume or was listed before.
func (c *counter) list(ctx context.Context, dir string, visit func(string, fs.FileInfo)) {
	own, err := os.Stat(dir)
	if err != nil || !own.IsDir() || deviceOf(own) != c.device || c.seen[statOf(own).Ino] {
		return
	}
	c.seen[statOf(own).Ino] = true
	f, err := os.Open(dir)
	if err != nil {
		return
	}
	defer f.Close()
	for err == nil && ctx.Err() == nil {
		var entries []fs.FileInfo
		entries, err = f.Readdir(listAtOnce)
		c.files += len(entries)
		for _, info := range entries {
			visit(filepath.Join(dir, info.Name()), info)
		}
	}
}

// unlinked adds the nameless files in which the server sorts, as for a new index.
func (c *counter) unlinked() {
	if c.layout.pid == 0 {
		return
	}
	open, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", c.layout.pid)) // the pattern is well formed
	c.files += len(open)
	for _, link := range open {
		target, err := os.Readlink(link)
		if err != nil || !strings.HasSuffix(target, " (deleted)") {
			continue
		}
		if info, err := os.Stat(link); err == nil && deviceOf(info) == c.device {
			c.WorkFiles += allocated(info)
		}
	}
}

func statOf(info fs.FileInfo) *syscall.Stat_t { return info.Sys().(*syscall.Stat_t) }
func deviceOf(info fs.FileInfo) uint64        { return uint64(statOf(info).Dev) }
func allocated(info fs.FileInfo) int64        { return statOf(info).Blocks * 512 }
