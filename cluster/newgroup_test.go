package cluster

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// cutShort lets a recovery do some of its changes, and none after that.
type cutShort struct{ left int }

func (c *cutShort) change() error {
	if c.left == 0 {
		return errCut
	}
	c.left--
	return nil
}

type cutLog struct {
	memberLog
	*cutShort
}

func (l cutLog) DeleteRange(first, last uint64) error {
	if err := l.change(); err != nil {
		return err
	}
	return l.memberLog.DeleteRange(first, last)
}

type cutSnapshots struct {
	memberSnapshots
	*cutShort
}

func (s cutSnapshots) Create(version raft.SnapshotVersion, index, term uint64, config raft.Configuration, configIndex uint64, trans raft.Transport) (raft.SnapshotSink, error) {
	sink, err := s.memberSnapshots.Create(version, index, term, config, configIndex, trans)
	return cutSink{sink, s.cutShort}, err
}

type cutSink struct {
	raft.SnapshotSink
	*cutShort
}

func (s cutSink) Close() error {
	if err := s.change(); err != nil {
		return err // what was written so far stays there, as a crash leaves it
	}
	return s.SnapshotSink.Close()
}

// A recovery that is cut short between any two of its changes leaves a directory of the
// old group or of the new one, and is done by running it again.
func TestRecoveryCutShort(t *testing.T) { overStores(t, recoveryCutShort) }

func recoveryCutShort(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := newFleet(t)
		nodes := f.group(3)
		f.mustPut("a", "1")
		last := nodes[2]
		f.eventually("it has everything", func() bool { return get(last.State(), "a") == "1" })
		former := last.ClusterID()
		for _, n := range nodes {
			f.crash(n)
		}
		changes := []string{"identity", "snapshot", "log", "identity"}
		for done := range changes {
			t.Logf("after %d of %d changes", done, len(changes))
			before := offline(t, last, false)
			was := before.Inspect()
			mustClose(t, before)
			o := offline(t, last, true)
			cut := &cutShort{left: done}
			write := o.write
			o.logs, o.snapshots = cutLog{o.logs, cut}, cutSnapshots{o.snapshots, cut}
			o.write = func(id identity) error {
				if err := cut.change(); err != nil {
					return err
				}
				return write(id)
			}
			r, err := o.Alone(t.Context(), f.peers, true)
			if !errors.Is(err, errCut) {
				t.Fatalf("cut short before the change of the %s: %v", changes[done], err)
			}
			mustClose(t, o)
			want, epoch := was.ClusterID, was.Epoch
			if done >= 2 { // the snapshot is there
				want, epoch = r.ClusterID, r.Epoch
			}
			look := offline(t, last, false)
			if in := look.Inspect(); in.ClusterID != want || in.Epoch != epoch || len(in.Problems) != 0 {
				t.Errorf("inspected: of cluster %s, epoch %d, want %s, %d; problems %v", in.ClusterID, in.Epoch, want, epoch, in.Problems)
			}
			mustClose(t, look)
			n := f.restart(last)
			if done >= 2 || was.ClusterID != former {
				f.ready(n)
			}
			if n.ClusterID() != want || n.State().ClusterID() != want && n.State().ClusterID() != "" {
				t.Errorf("it starts as one of cluster %s with the state of %s, want %s", n.ClusterID(), n.State().ClusterID(), want)
			}
			f.crash(n)
		}
		o := offline(t, last, true)
		r, err := o.Alone(t.Context(), f.peers, true)
		if err != nil {
			t.Fatalf("the recovery that is run again: %v", err)
		}
		mustClose(t, o)
		n := f.restart(last)
		f.ready(n)
		f.mustPut("b", "2")
		if s := n.State(); n.ClusterID() != r.ClusterID || get(s, "a") != "1" || s.Epoch() != r.Epoch {
			t.Errorf("of cluster %s, epoch %d, with a=%q", n.ClusterID(), s.Epoch(), get(s, "a"))
		}
	})
}

// The others only seemed lost. When the line is back, the recovered keeper and they are two
// groups: each goes on with its own history, neither takes an entry of the other, and both
// say who the other is.
func TestRecoveredGroupIsAnother(t *testing.T) { overStores(t, recoveredGroupIsAnother) }

func recoveredGroupIsAnother(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := newCalmFleet(t, oneElection)
		w := newWires(f, "k1", "k2", "k3")
		nodes := f.group(3)
		f.mustPut("before", "both")
		last := nodes[2]
		rest := nodes[:2]
		f.eventually("it has everything", func() bool { return get(last.State(), "before") == "both" })
		w.isolate("k3")
		f.crash(last)
		old := f.leader(rest...)
		if _, err := put(t.Context(), old, "there", "1"); err != nil {
			t.Fatalf("the others do not go on: %v", err)
		}
		o := offline(t, last, true)
		if _, err := o.Alone(t.Context(), last.cfg.Peers, true); err != nil {
			t.Fatal(err)
		}
		mustClose(t, o)
		last = f.restart(last)
		f.ready(last)
		if _, err := put(t.Context(), last, "here", "1"); err != nil {
			t.Fatalf("the recovered keeper takes no write: %v", err)
		}

		w.heal()
		f.eventually("each names the other, and knows where to ask it", func() bool {
			there, here := old.Foreign(), last.Foreign()
			return len(there) == 1 && there[0].MemberID == last.ID() && there[0].Address == last.cfg.Advertise &&
				len(here) == 2 && here[0].ClusterID == old.ClusterID() && checkAddress(here[0].Address) == nil && checkAddress(here[1].Address) == nil
		})
		for i := range 20 {
			key := fmt.Sprint("w", i)
			if _, err := put(t.Context(), f.leader(rest...), key, "there"); err != nil {
				t.Fatal(err)
			}
			if _, err := put(t.Context(), last, key, "here"); err != nil {
				t.Fatal(err)
			}
		}
		for _, group := range []struct {
			nodes       []*Node
			own, others string
			epoch       uint64
		}{{rest, "there", "here", 0}, {[]*Node{last}, "here", "there", 1}} {
			state, err := f.leader(group.nodes...).Linearizable(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			if get(state, group.own) != "1" || get(state, group.others) != "" || state.Epoch() != group.epoch {
				t.Errorf("the group of %s has its own write %q, the other's %q, epoch %d", group.own, get(state, group.own), get(state, group.others), state.Epoch())
			}
			for i := range 20 {
				if got := get(state, fmt.Sprint("w", i)); got != group.own {
					t.Errorf("w%d, acknowledged %s, reads %q", i, group.own, got)
				}
			}
		}
		if log := f.log.String(); !strings.Contains(log, "recovered alone") {
			t.Error("the log does not say that one of the two was recovered")
		}
		leading := f.leader(rest...)
		if err := leading.RemoveMember(t.Context(), others(rest, leading)[0].ID()); !errors.Is(err, api.ErrNotReady) {
			t.Errorf("removing one of the two that are left, beside one of another group: %v", err)
		}
		// The way back into the group that stays: out with the old member, and a new directory.
		f.crash(last)
		f.remove(last.ID(), rest...)
		if err := os.RemoveAll(last.cfg.DataDir); err != nil {
			t.Fatal(err)
		}
		again := f.restart(last)
		f.ready(again)
		f.eventually("it has what was written there", func() bool { return get(again.State(), "w19") == "there" })
		f.eventually("its old self is not named any more", func() bool { return len(f.leader(append(rest, again)...).Foreign()) == 0 })
	})
}
