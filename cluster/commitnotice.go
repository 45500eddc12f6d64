package cluster

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/zerokeeper/zero/transport/wait"
)

const (
	// noticePause is how long to wait for a next entry, which would carry the
	// commit index.
	noticePause = 3 * time.Millisecond
	// noticeAgain is the pause after a follower has lacked the entry.
	noticeAgain = 25 * time.Millisecond
)

// commitNotice sends the commit index to the followers when no further entry
// does. raft would take up to twice Timing.Commit, which delays watches and
// reads at followers.
type commitNotice struct {
	last   atomic.Pointer[raft.Log] // index and term of the last entry applied here
	news   chan struct{}            // signals that last has changed; capacity 1
	asking asking
}

// applied notes the last entry of a batch.
func (c *commitNotice) applied(l *raft.Log) {
	if c == nil {
		return
	}
	c.last.Store(&raft.Log{Index: l.Index, Term: l.Term})
	select {
	case c.news <- struct{}{}:
	default:
	}
}

// noticeLoop runs until ctx ends.
func (n *Node) noticeLoop(ctx context.Context) {
	pause := time.NewTimer(0)
	defer pause.Stop()
	for {
		select {
		case <-n.notice.news:
		case <-ctx.Done():
			return
		}
		if !n.IsLeader() {
			continue
		}
		pause.Reset(noticePause)
		select {
		case <-pause.C:
		case <-ctx.Done():
			return
		}
		if last := n.notice.last.Load(); n.raft.LastIndex() == last.Index {
			n.spread(last)
		}
	}
}

// spread sends each follower an empty AppendEntries that follows the committed
// entry last. A follower without that entry ignores the request.
func (n *Node) spread(last *raft.Log) {
	term, leading := n.leads()
	if !leading {
		return
	}
	for _, s := range n.configuration().Servers {
		if s.ID == raft.ServerID(n.ID()) || !n.notice.asking.begin(s.ID) {
			continue
		}
		n.futures.Go(func() {
			defer n.notice.asking.end(s.ID)
			n.tell(s, term, last)
		})
	}
}

// tell repeats the notice to a follower that is still writing the entry, until raft's own request is due.
func (n *Node) tell(s raft.Server, term uint64, last *raft.Log) {
	for began := time.Now(); ; last = n.notice.last.Load() {
		resp, err := n.heartbeat(s, term, last)
		if err != nil {
			n.log.Trace("cannot tell a follower what is committed", "member", s.ID, "error", err)
			return
		}
		if resp.Success || time.Since(began) >= n.cfg.Timing.Commit || !wait.Sleep(n.ctx, noticeAgain) {
			return
		}
		if now, leading := n.leads(); !leading || now != term {
			return
		}
	}
}
