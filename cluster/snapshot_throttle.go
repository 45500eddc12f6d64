package cluster

import (
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/hashicorp/raft"
	"golang.org/x/sys/unix"
)

const (
	// paceBytes is how much of a snapshot goes to the disk at once.
	paceBytes = 1 << 20
	// maxPause bounds the pause after each piece.
	maxPause = 50 * time.Millisecond
)

// pacedSink flushes a snapshot in pieces, and pauses after each piece for as
// long as the flush took. One sync at the end would write the whole state at
// once and stall the log.
type pacedSink struct {
	raft.SnapshotSink
	state *os.File // the file that the sink writes
	size  int64    // bytes written to the sink
	sent  int64    // bytes flushed to the disk
}

// pace wraps sink, which writes the file at path.
func pace(sink raft.SnapshotSink, path string) (*pacedSink, error) {
	state, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return nil, fmt.Errorf("pace snapshot: %w", err)
	}
	return &pacedSink{SnapshotSink: sink, state: state}, nil
}

func (s *pacedSink) Write(p []byte) (int, error) {
	n, err := s.SnapshotSink.Write(p)
	s.size += int64(n)
	if err != nil || s.size-s.sent < paceBytes {
		return n, err
	}
	start := time.Now()
	const all = unix.SYNC_FILE_RANGE_WAIT_BEFORE | unix.SYNC_FILE_RANGE_WRITE | unix.SYNC_FILE_RANGE_WAIT_AFTER
	if unix.SyncFileRange(int(s.state.Fd()), s.sent, s.size-s.sent, all) != nil { // some kernels and volumes lack sync_file_range
		if err := s.state.Sync(); err != nil {
			return n, fmt.Errorf("write snapshot to the disk: %w", err)
		}
	}
	s.sent = s.size
	time.Sleep(min(time.Since(start), maxPause))
	return n, nil
}

// Close makes the snapshot durable and ends it.
func (s *pacedSink) Close() error { return errors.Join(s.release(), s.SnapshotSink.Close()) }

// Cancel gives the snapshot up.
func (s *pacedSink) Cancel() error { return errors.Join(s.release(), s.SnapshotSink.Cancel()) }

// release closes the file once, although raft repeats Close and Cancel.
func (s *pacedSink) release() error {
	if s.state == nil {
		return nil
	}
	state := s.state
	s.state = nil
	return state.Close()
}
