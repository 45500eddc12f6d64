package cluster

import (
	"errors"
	"io"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
)

func TestDeleteReplaced(t *testing.T) {
	for name, tt := range map[string]struct {
		first, last uint64 // the log before, all of term 2
		end         logEnd // of the snapshot
		want        uint64 // the first entry after it, 0 when there is none
	}{
		"it has the same entry":           {10, 30, logEnd{20, 2}, 10},
		"it has another entry":            {10, 30, logEnd{20, 3}, 21},
		"the end was never committed":     {10, 20, logEnd{20, 3}, 0},
		"it ends before the snapshot":     {10, 15, logEnd{20, 3}, 0},
		"it begins behind the snapshot":   {21, 30, logEnd{20, 2}, 21},
		"there was none, as in a new one": {1, 0, logEnd{20, 2}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			store := raft.NewInmemStore()
			for i := tt.first; i <= tt.last; i++ {
				if err := store.StoreLog(&raft.Log{Index: i, Term: 2, Type: raft.LogCommand}); err != nil {
					t.Fatal(err)
				}
			}
			if err := deleteReplaced(store, tt.end); err != nil {
				t.Fatal(err)
			}
			first, _ := store.FirstIndex()
			if last, _ := store.LastIndex(); last < first {
				first = 0 // as raft's store in memory says it
			}
			if first != tt.want {
				t.Errorf("the log begins at %d, want %d", first, tt.want)
			}
		})
	}
}

// A keeper crashed when it had stored its leader's snapshot, and before what that replaces was
// deleted: entries of a leader that was deposed, up to the snapshot's end and behind it. It
// starts, and follows.
func TestCrashWhileInstalling(t *testing.T) { overStores(t, crashWhileInstalling) }

func crashWhileInstalling(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f, running, stopped := settledFleet(t)
		old := f.leader(running...)
		if err := old.TransferLeadership(t.Context(), ""); err != nil {
			t.Fatal(err)
		}
		leader := f.leader(others(running, old)...)
		var sent *raft.SnapshotMeta
		f.eventually("a snapshot of the next term", func() bool {
			f.mustPut("a", "committed")
			list, err := leader.stores.snapshots.List()
			if err != nil {
				t.Fatal(err)
			}
			sent = list[0]
			return sent.Term == leader.Term()
		})

		s, err := openStores(f.again(stopped), hclog.NewNullLogger())
		if err != nil {
			t.Fatal(err)
		}
		_, data, err := leader.stores.snapshots.Open(sent.ID)
		if err != nil {
			t.Fatal(err)
		}
		last, err := s.log.LastIndex()
		for i := last + 1; i <= sent.Index+3; i++ {
			err = errors.Join(err, s.log.StoreLog(&raft.Log{Index: i, Term: sent.Term - 1, Type: raft.LogNoop}))
		}
		err = errors.Join(err, s.log.SetUint64([]byte("CurrentTerm"), sent.Term))
		sink, failed := s.snapshots.Create(sent.Version, sent.Index, sent.Term, sent.Configuration, sent.ConfigurationIndex, leader.trans)
		if err = errors.Join(err, failed); err != nil {
			t.Fatal(err)
		}
		_, err = io.Copy(sink, data)
		if err = errors.Join(err, data.Close(), sink.Close(), s.close()); err != nil {
			t.Fatal(err)
		}

		back := f.restart(stopped)
		f.mustPut("a", "and on")
		f.eventually("it has the leader's state", func() bool { return back.State().Hash() == leader.State().Hash() })
	})
}
