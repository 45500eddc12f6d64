package backup

import (
	"context"
	"os"
	"time"

	"github.com/zerokeeper/zero/agent/mysql"
	"github.com/zerokeeper/zero/transport/wait"
)

// From MariaDB 11.4 on, a server expires binary logs only while slave_connections_needed_for_purge replicas are connected
// to it, so a replica never does. The agent does it in the replica's place. Setting the variable to 0 would delete files
// that the archive or another server lacks, and would take that protection from the server once it is the primary.

const (
	rotationLook = time.Second
	expiryRetry  = 5 * time.Second // after the server did not answer
)

// expireForReplica applies the server's own limits at each rotation, as a server does, and on the purge's schedule.
func (b *Binlogs) expireForReplica(ctx context.Context) {
	for ctx.Err() == nil {
		limits, err := mysql.ReadBinlogExpiry(ctx, b.host.Server)
		switch {
		case err != nil: // other findings report a server that does not answer
			wait.Sleep(ctx, expiryRetry)
		case !limits.NeedsReplicas:
			b.expiry.note(nil)
			wait.Sleep(ctx, purgeInterval)
		default:
			rotated := changedAt(limits.Index)
			b.expire(ctx, limits)
			awaitChange(ctx, limits.Index, rotated)
		}
	}
}

func (b *Binlogs) expire(ctx context.Context, limits mysql.BinlogExpiry) {
	if !b.host.Expires() {
		b.expiry.note(nil)
		return
	}
	paths, err := b.host.files.List(ctx)
	if err != nil {
		return // as above
	}
	if expiredFiles(paths, limits) > 0 {
		_, err = b.await(ctx, Job{}, func(ctx context.Context, j *job) error {
			return j.purgeFirst(ctx, false, func(paths []string) int { return expiredFiles(paths, limits) })
		})
	}
	b.expiry.note(err)
}

// expiredFiles counts the closed files at the start of paths that are too old, or that put the total above its limit.
func expiredFiles(paths []string, limits mysql.BinlogExpiry) int {
	var files []os.FileInfo
	var total int64
	for _, path := range paths {
		info, err := os.Stat(path)
		if err != nil {
			break // the age of this file is unknown, and the server removes files only in their order
		}
		files, total = append(files, info), total+info.Size()
	}
	for n, f := range files {
		old := limits.Age > 0 && time.Since(f.ModTime()) > limits.Age
		surplus := limits.Bytes > 0 && total > limits.Bytes
		if n == len(paths)-1 || !old && !surplus {
			return n
		}
		total -= f.Size()
	}
	return len(files)
}

// changedAt is the zero time for a file that is missing, as during a clone.
func changedAt(path string) time.Time {
	info, err := os.Stat(path)
	if err != nil {
		return time.Time{}
	}
	return info.ModTime()
}

// awaitChange waits for purgeInterval at most.
func awaitChange(ctx context.Context, path string, since time.Time) {
	for range purgeInterval / rotationLook {
		if !wait.Sleep(ctx, rotationLook) || !changedAt(path).Equal(since) {
			return
		}
	}
}
