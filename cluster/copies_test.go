package cluster

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// imaged restarts a keeper, and returns it with the settings of a copy of its directory that has counted the same starts.
func (f *fleet) imaged(n *Node) (*Node, Config) {
	f.t.Helper()
	f.crash(n)
	c := f.again(n)
	c.DataDir = filepath.Join(f.t.TempDir(), "image")
	if err := os.CopyFS(c.DataDir, os.DirFS(n.cfg.DataDir)); err != nil {
		f.t.Fatal(err)
	}
	n = f.restart(n)
	f.ready(n)
	if err := writeIdentity(c.DataDir, n.stores.identity.get()); err != nil {
		f.t.Fatal(err)
	}
	return n, c
}

func TestCopyOfARunningKeeperStops(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		for _, size := range []int{1, 3} {
			f := newFleet(t)
			original, c := f.imaged(f.group(size)[0])
			c.Listener = f.listen("image")
			c.Advertise = c.Listener.Addr().String()
			copied, err := Open(t.Context(), c)
			if err != nil {
				t.Fatal(err)
			}
			wantFatal(t, copied, ErrOlderCopy)
			if err := copied.kill(); err != nil {
				t.Fatal(err)
			}
			if err := checkCondemned(c.DataDir); !errors.Is(err, ErrOlderCopy) || !strings.Contains(err.Error(), "still runs at "+original.cfg.Advertise) {
				t.Errorf("%d keepers: the copy's next start: %v", size, err)
			}
			f.mustPut("a", "1")
			f.eventually("the original has the write", func() bool { return get(original.State(), "a") == "1" && original.recorded() })
		}
	})
}

// The group refuses a copy that cannot reach its original, or whose release does not ask.
func TestCopyGetsNoSeatVoteOrAddress(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := newCalmFleet(t, noElection)
		nodes := f.group(3)
		leader := f.leader(nodes...)
		for _, original := range nodes {
			req := original.joinRequest()
			req.Incarnation = "2-copy"
			for _, req.Address = range []string{req.Address, "127.0.0.1:1"} {
				if e, ok := errors.AsType[*api.Error](leader.HandleJoin(t.Context(), req)); !ok || e.Code != api.Forbidden || e.Data != originalAnswers {
					t.Errorf("a copy of %s joins from %s: %v", req.Name, req.Address, e)
				}
			}
			for _, n := range others(nodes, original) {
				_, err := n.HandleDiscover(t.Context(), api.KeeperDiscoverRequest{MemberID: req.MemberID, Name: req.Name, Address: req.Address, ClusterID: req.ClusterID})
				if got := n.book.address(raft.ServerID(req.MemberID)); err != nil || got != original.cfg.Advertise {
					t.Errorf("%s dials %s at %s: %v", n.cfg.Name, req.Name, got, err)
				}
				if v := n.judge(preamble{cluster: req.ClusterID, sender: req.MemberID, addressee: n.ID(), incarnation: req.Incarnation}); v != secondSender {
					t.Errorf("%s answers a copy of %s: %s", n.cfg.Name, req.Name, v)
				}
			}
		}
	})
}
