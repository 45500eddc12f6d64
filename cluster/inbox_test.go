package cluster

import (
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
)

func TestShorten(t *testing.T) {
	for name, tt := range map[string]struct {
		prev, last, commit uint64 // of the request; 20 is applied
		wantPrev           uint64
		want               []uint64
		wantCommit         uint64
	}{
		"new ones":                              {25, 27, 22, 25, []uint64{26, 27}, 22},
		"right behind what is applied":          {20, 22, 20, 0, []uint64{21, 22}, 20},
		"some are applied":                      {17, 22, 21, 0, []uint64{21, 22}, 21},
		"all are applied":                       {10, 15, 40, 0, nil, 15},
		"none, and what is committed":           {20, 20, 20, 0, nil, 20},
		"to an empty log":                       {0, 2, 1, 0, []uint64{1, 2}, 1},
		"more is committed than this one sends": {25, 27, 40, 25, []uint64{26, 27}, 27},
	} {
		t.Run(name, func(t *testing.T) {
			req := &raft.AppendEntriesRequest{PrevLogEntry: tt.prev, PrevLogTerm: 3, LeaderCommitIndex: tt.commit}
			for i := tt.prev + 1; i <= tt.last; i++ {
				req.Entries = append(req.Entries, &raft.Log{Index: i})
			}
			shorten(req, 20)
			var got []uint64
			for _, l := range req.Entries {
				got = append(got, l.Index)
			}
			if req.PrevLogEntry != tt.wantPrev || !slices.Equal(got, tt.want) || req.LeaderCommitIndex != tt.wantCommit {
				t.Errorf("behind %d: %v, committed up to %d", req.PrevLogEntry, got, req.LeaderCommitIndex)
			}
		})
	}
}

// A snapshot that ends with what is applied is read and confirmed; raft would go back to it.
func TestNeedlessSnapshot(t *testing.T) {
	for name, tt := range map[string]struct {
		term, last uint64 // this node is in 5 and has applied 20
		needless   bool
	}{
		"older":                  {5, 19, true},
		"the same":               {5, 20, true},
		"newer":                  {5, 21, false},
		"older, of another term": {6, 19, false},
	} {
		t.Run(name, func(t *testing.T) {
			var running closableGroup
			dead, arriving := make(chan struct{}), make(chan raft.RPC)
			defer running.Wait()
			defer close(dead)
			in := &inbox{
				requests: make(chan raft.RPC), state: func() (uint64, raft.RaftState) { return 5, raft.Follower },
				applied: func() uint64 { return 20 }, spawn: running.Go, dead: dead,
			}
			running.Go(func() { in.pass(arriving) })
			data, answer := strings.NewReader("state"), make(chan raft.RPCResponse, 1)
			arriving <- raft.RPC{Command: &raft.InstallSnapshotRequest{Term: tt.term, LastLogIndex: tt.last}, Reader: data, RespChan: answer}
			select {
			case got := <-answer:
				if resp, ok := got.Response.(*raft.InstallSnapshotResponse); !tt.needless || !ok || !resp.Success || resp.Term != 5 || got.Error != nil {
					t.Errorf("answered %+v, %v", got.Response, got.Error)
				}
				if rest, _ := io.ReadAll(data); len(rest) > 0 {
					t.Errorf("%q was not read", rest)
				}
			case <-in.requests:
				if tt.needless {
					t.Error("raft got it")
				}
			}
		})
	}
}
