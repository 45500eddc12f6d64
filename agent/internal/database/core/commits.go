package core

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
)

// The things that a commit in flight can wait for.
const (
	WaitsForLock = "lock" // a global lock: FLUSH TABLES WITH READ LOCK, or a backup
	WaitsForRoom = "room" // on the volume of the binary log
	WaitsForDisk = "disk" // directly, or behind another commit
)

// Commit is a commit in flight.
type Commit struct {
	Query uint64 // the server's unique id of the statement
	For   string // a WaitsFor constant
	// Work is the thread's processor time in ticks, valid if Measured. A server in another PID namespace cannot be
	// measured.
	Work     uint64
	Measured bool
}

// Commits is a snapshot of the commits in flight. Two snapshots reveal a stall.
type Commits struct {
	List []Commit
	// Written counts completed writes on the disks of the data and the binary log. A slow disk still raises the count.
	Written uint64
	// Blockers names the possible holders of a global lock that commits wait for.
	Blockers string
}

// Written counts the writes that the disks of the server have completed. A file system
// without a block device of its own counts none.
func (s *Server) Written(ctx context.Context, c *Session, pid int, dataDir string) (uint64, error) {
	if s.disks == nil { // resolved once: stat may block on a hung disk
		name, err := c.Value(ctx, "read log_bin_basename", "SELECT @@global.log_bin_basename")
		if err != nil {
			return 0, err
		}
		s.disks = []string{}
		for _, path := range []string{dataDir, name[:strings.LastIndexByte(name, '/')+1]} {
			root := fmt.Sprintf("/proc/%d/root", pid) // the server may have its own mount namespace
			if path == "" {
				continue
			}
			if disk := diskStatistics(root, path); disk != "" && !slices.Contains(s.disks, disk) {
				s.disks = append(s.disks, disk)
			}
		}
	}
	var sum uint64
	for _, disk := range s.disks {
		stat, err := os.ReadFile(disk)
		fields := bytes.Fields(stat)
		if err != nil || len(fields) < 5 {
			continue // no block device
		}
		n, err := strconv.ParseUint(string(fields[4]), 10, 64)
		if err != nil {
			return 0, fmt.Errorf("%s: %w", disk, err)
		}
		sum += n
	}
	return sum, nil
}
