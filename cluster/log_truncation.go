package cluster

import (
	"errors"
	"io"

	"github.com/hashicorp/raft"
)

// logEnd is the last entry that a snapshot holds.
type logEnd struct{ index, term uint64 }

// openSnapshot is a snapshot that is being read, and says where it ends.
type openSnapshot struct {
	io.ReadCloser
	end logEnd
}

// endOf unwraps raft's reader and returns the snapshot's last entry.
func endOf(r io.ReadCloser) (logEnd, bool) {
	for {
		switch s := r.(type) {
		case *openSnapshot:
			return s.end, true
		case raft.ReadCloserWrapper:
			r = s.WrappedReadCloser()
		default:
			return logEnd{}, false
		}
	}
}

// deleteReplaced deletes the log up to a restored snapshot's end. A log that
// has the snapshot's last entry matches and is kept (Raft paper, 7). raft
// v1.7.3 leaves uncommitted entries there, which this node could replicate as a
// later leader.
//
// Entries after the end stay until the leader overwrites them, unlike in the
// paper. raft keeps its old last index and would refuse every append without
// them.
func deleteReplaced(logs raft.LogStore, end logEnd) error {
	var entry raft.Log
	if err := logs.GetLog(end.index, &entry); err == nil && entry.Term == end.term {
		return nil
	} else if err != nil && !errors.Is(err, raft.ErrLogNotFound) {
		return err
	}
	first, err := logs.FirstIndex()
	if err != nil || first == 0 || first > end.index {
		return err
	}
	last, err := logs.LastIndex()
	if err != nil {
		return err
	}
	return logs.DeleteRange(first, min(end.index, last))
}
