package restore

import (
	"fmt"
	"os"
	"slices"
	"strconv"

	"github.com/zerokeeper/zero/agent/internal/capacity"
	"github.com/zerokeeper/zero/agent/mariabackup"
	"github.com/zerokeeper/zero/transport/durable"
)

const (
	defaultRedo = 100 << 20
	largestRedo = 4 << 30
)

// sizedOptions returns the private server's options: a buffer pool and a redo log that fit the work and the host, and then the
// operator's, which override them.
func (r *Request) sizedOptions(s *stage) []string {
	options := []string{fmt.Sprint("--innodb-buffer-pool-size=", capacity.BufferPool(s.path("")))}
	log, errLog := os.Stat(s.path(relayLog))
	disk, errDisk := durable.VolumeOf(s.dir)
	if errLog != nil || errDisk != nil { // the replay and the supervisor report these
		return slices.Concat(options, r.Options)
	}
	name, present := "--loose-innodb-redo-log-capacity=", int64(0)
	if own, err := mariabackup.Options(s.path(dataDir)); err == nil { // MySQL has no such file
		name = "--innodb-log-file-size="
		present, _ = strconv.ParseInt(own["innodb_log_file_size"], 10, 64)
	}
	if redo := redoFor(log.Size(), disk.Free-r.supervisor.reserve); redo > max(present, defaultRedo) {
		options = append(options, fmt.Sprint(name, redo))
	}
	return slices.Concat(options, r.Options)
}

// redoFor sizes the redo log for so many bytes of transactions. Each time that log fills, InnoDB writes all changed pages again.
// The tables need the disk's room first.
func redoFor(transactions, room int64) int64 {
	const mib = 1 << 20
	return min(2*transactions, (room-2*transactions)/8, largestRedo) / mib * mib
}
