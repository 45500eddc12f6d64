package cluster

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"hash/crc32"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

// tomorrow is a PutSection that got a field in the next version. It is written as today's.
type tomorrow struct {
	fsm.PutSection
	Zone string `level:"3"`
}

// mixed starts three keepers, of which k3 says that its program is that of the first release.
func mixed(t *testing.T) (f *fleet, nodes []*Node, upgraded *bool) {
	f, upgraded = newFleet(t), new(bool)
	f.setup = func(name string, c *Config) {
		if name == "k3" && !*upgraded {
			c.FeatureLevel, c.Version = fsm.BaseLevel, "v0.0.1"
		}
	}
	return f, f.group(3), upgraded
}

// wantUpgradeFirst: whoever leads refuses a proposal, and names k3 and what it does not know.
func wantUpgradeFirst(f *fleet, nodes []*Node, what string, propose func(leader *Node) error) {
	f.t.Helper()
	var refusal *api.Error
	f.eventually("a leader that decides on "+what, func() bool {
		err := propose(f.leader(nodes...))
		if err == nil {
			f.t.Fatalf("%s was taken", what)
		}
		refusal, _ = errors.AsType[*api.Error](err)
		return refusal != nil && refusal.Code == api.UpgradeFirst // else there was an election
	})
	var older []api.Member
	if err := json.Unmarshal([]byte(refusal.Data), &older); err != nil || len(older) != 1 || older[0].Name != "k3" || older[0].FeatureLevel != fsm.BaseLevel {
		f.t.Errorf("%s: the keepers to upgrade are %+v, %v", what, older, err)
	}
	for _, part := range []string{what, "k3", "v0.0.1"} {
		if !strings.Contains(refusal.Msg, part) {
			f.t.Errorf("%q does not name %s", refusal.Msg, part)
		}
	}
}

// TestOldMemberHoldsLevelBack: no way of proposing takes what one member does not know, up or
// down; the rest goes on. With the last upgrade all of it is taken, and the way back is closed.
func TestOldMemberHoldsLevelBack(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f, nodes, upgraded := mixed(t)
		ctx := t.Context()
		raise := &fsm.RaiseFeatureLevel{Level: 3}
		for _, alive := range [][]*Node{nodes, nodes[:2]} {
			if len(alive) < len(nodes) {
				f.close(nodes[2])
			}
			wantUpgradeFirst(f, alive, "RaiseFeatureLevel", func(leader *Node) error {
				_, err := leader.Propose(ctx, fsm.Header{}, raise)
				return err
			})
			wantUpgradeFirst(f, alive, "RaiseFeatureLevel", func(leader *Node) error {
				_, err := leader.ProposeInTerm(ctx, leader.Term(), fsm.Header{}, raise)
				return err
			})
			wantUpgradeFirst(f, alive, "RaiseFeatureLevel", func(leader *Node) error {
				_, err := leader.ProposeRowInTerm(ctx, leader.Term(), &fsm.MarkState{}, raise)
				return err
			})
			wantUpgradeFirst(f, alive, "tomorrow.Zone", func(leader *Node) error {
				_, err := leader.Propose(ctx, fsm.Header{}, &tomorrow{fsm.PutSection{ID: "test", Section: "new"}, "north"})
				return err
			})
			f.eventually("a write without the new field", func() bool {
				_, err := f.leader(alive...).Propose(ctx, fsm.Header{}, &tomorrow{PutSection: fsm.PutSection{ID: "test", Section: "old"}})
				return err == nil
			})
			state := f.leader(alive...).State()
			if state.FeatureLevel() != fsm.BaseLevel || state.Section("test", "new") != nil {
				t.Errorf("feature level %d, and the new section is %+v", state.FeatureLevel(), state.Section("test", "new"))
			}
		}
		*upgraded = true
		nodes[2] = f.restart(nodes[2])
		f.ready(nodes...)

		f.eventually("what is new is taken", func() bool {
			_, err := f.leader(nodes...).Propose(ctx, fsm.Header{}, &tomorrow{fsm.PutSection{ID: "test", Section: "new"}, "north"})
			return err == nil
		})
		f.eventually("all use the level", func() bool {
			for _, n := range nodes {
				if n.State().FeatureLevel() != 3 {
					return false
				}
			}
			return true
		})

		*upgraded = false // k3 is downgraded, and a keeper of the first release wants to join
		f.close(nodes[2])
		back := f.restart(nodes[2])
		if err := wantFatal(t, back, api.ErrForbidden); !strings.Contains(err.Error(), "with the program of the other keepers") {
			t.Errorf("a downgraded keeper is told: %v", err)
		}
		c := f.config("k4", 0, f.addrs["k1"], f.addrs["k2"])
		c.FeatureLevel = fsm.BaseLevel
		if err := wantFatal(t, f.mustOpen(c), api.ErrForbidden); !strings.Contains(err.Error(), "the group uses 3") {
			t.Errorf("a keeper that is too old is told: %v", err)
		}
		if members := f.leader(nodes[0], nodes[1]).Members(); len(members) != 3 {
			t.Errorf("%d members", len(members))
		}
	})
}

// TestLevelWaitsForJoin: who was taken in and did not say yet what it knows counts as one that
// knows nothing new.
func TestLevelWaitsForJoin(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := newFleet(t)
		leader := f.group(1)[0]
		silent := raft.ServerID(randomID())
		if err := leader.await(t.Context(), leader.raft.AddNonvoter(silent, "127.0.0.1:1", 0, 0)); err != nil {
			t.Fatal(err)
		}
		if _, err := leader.Propose(t.Context(), fsm.Header{}, &tomorrow{Zone: "north"}); !errors.Is(err, api.ErrNotReady) || !strings.Contains(err.Error(), "127.0.0.1:1") {
			t.Errorf("got %v", err)
		}
	})
}

// TestLevelAgainstJoin: of an old keeper that joins and a level that rises in the same moment one
// is refused.
func TestLevelAgainstJoin(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		for range 5 {
			leader := newFleet(t).group(1)[0]
			old := api.KeeperJoinRequest{MemberID: randomID(), Name: "old", Address: "127.0.0.1:1", Incarnation: "1-00000000", FeatureLevel: fsm.BaseLevel}
			joined := make(chan error, 1)
			go func() { joined <- leader.HandleJoin(t.Context(), old) }()
			_, raised := leader.Propose(t.Context(), fsm.Header{}, &tomorrow{Zone: "north"})
			if err := <-joined; (err == nil) == (raised == nil) {
				t.Errorf("joined: %v, raised: %v", err, raised)
			}
			_, member := find(leader.configuration(), raft.ServerID(old.MemberID))
			if level := leader.State().FeatureLevel(); member == (level > fsm.BaseLevel) {
				t.Errorf("feature level %d, and the old keeper is a member: %v", level, member)
			}
		}
	})
}

// TestSnapshotOfNewerVersion: a downgraded keeper whose snapshot has a higher feature level does
// not take it for damaged, and says what to do.
func TestSnapshotOfNewerVersion(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		f := newFleet(t)
		n := f.group(1)[0]
		f.mustPut("a", "1")
		if err := n.raft.Snapshot().Error(); err != nil {
			t.Fatal(err)
		}
		cluster := n.ClusterID()
		f.close(n)
		files, err := openSnapshots(n.cfg.DataDir, hclog.NewNullLogger())
		if err != nil {
			t.Fatal(err)
		}
		m, _, err := files.newest()
		if err != nil {
			t.Fatal(err)
		}
		_, in, err := files.Open(m.ID)
		if err != nil {
			t.Fatal(err)
		}
		state, err := io.ReadAll(in)
		if err := errors.Join(err, in.Close()); err != nil {
			t.Fatal(err)
		}
		feature := strings.Index(string(state), cluster) + len(cluster) + 1 // behind the epoch
		if state[feature] != 0 {
			t.Fatalf("the feature level is %d", state[feature])
		}
		state[feature] = 99
		end := len(state) - crc32.Size
		binary.LittleEndian.PutUint32(state[end:], crc32.Checksum(state[:end], castagnoli))
		_, trans := raft.NewInmemTransport("")
		pause(t.Context(), time.Millisecond) // raft names a snapshot by term, index and millisecond
		sink, err := files.Create(m.Version, m.Index, m.Term, m.Configuration, m.ConfigurationIndex, trans)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := sink.Write(state); err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(sink.Close(), trans.Close()); err != nil {
			t.Fatal(err)
		}
		if _, err := f.open(f.again(n)); !errors.Is(err, fsm.ErrUnknownCommand) || errors.Is(err, ErrDamaged) || !strings.Contains(err.Error(), "upgrade this keeper") {
			t.Errorf("got %v", err)
		}
	})
}
