package chaos

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/check"
	"github.com/zerokeeper/zero/jepsen/release"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/transport/api"
)

func init() {
	for name, store := range map[string]string{"G13": "boltdb", "G13-wal": "wal"} {
		register(&Scenario{
			Name: name, Title: "released keepers are upgraded one by one, and back", Invariants: "I1 I2 I3 I12 I14",
			Nodes: 3, Fabric: bridged, Released: release.Newest(), Args: append([]string{"--log-store", store}, smallLogs...), Longer: store == "wal",
			Play: playUpgrade,
		})
	}
	register(&Scenario{
		Name: "G13-fleet", Title: "planned switches of released proxies and agents by new keepers", Invariants: "I3 I4 I5 I6 I8 I12 I14",
		Nodes: 3, Fabric: bridged, Limit: 4 * time.Minute, Play: playCalm,
		Data: &dataPlan{Proxies: 2, Databases: 2, Switch: []string{"auto_failover: true", "policy: lossless"}, Released: release.Newest()},
	})
}

// What happens to keepers during an upgrade.
const (
	upgraded     = "upgraded"
	wentBack     = "went back to the release"
	newLeads     = "a new keeper leads released ones"
	oldLeads     = "a released keeper leads new ones"
	newSnapshot  = "snapshot of a new keeper for a released one"
	oldSnapshot  = "snapshot of a released keeper for a new one"
	keptBySmall  = 20 // entries that keepers with smallLogs keep behind a snapshot
	snapshotsDir = "snapshots"
)

// playUpgrade runs a rolling upgrade under load. Each version leads the other and sends it a snapshot.
func playUpgrade(ctx context.Context, r *Run) error {
	w, err := r.startWorkload(ctx, registerClients, registerPause, newRegisters().step)
	if err != nil {
		return err
	}
	defer w.stop()
	k := r.Quorum.members()
	level, err := r.featureLevel(ctx)
	if err != nil {
		return err
	}
	released, today := r.Quorum.first, r.Quorum.program
	for _, step := range []func() error{
		func() error { return r.replace(ctx, upgraded, k[0], today) },
		func() error { return r.lead(ctx, newLeads, k[0]) },
		func() error { return r.sendSnapshot(ctx, newSnapshot, k[0], k[1]) },
		func() error { return r.alike(ctx) },
		func() error { return r.replace(ctx, wentBack, k[0], released) },
		func() error { return r.replace(ctx, upgraded, k[0], today) },
		func() error { return r.replace(ctx, upgraded, k[1], today) },
		func() error { return r.lead(ctx, oldLeads, k[2]) },
		func() error { return r.sendSnapshot(ctx, oldSnapshot, k[2], k[0]) },
		func() error { return r.alike(ctx) },
		func() error { return r.replace(ctx, upgraded, k[2], today) },
		func() error { return r.wayBackOpen(ctx, level) },
	} {
		if err := step(); err != nil {
			return err
		}
		if err := r.serves(ctx); err != nil {
			r.Violation("I12: no write was acknowledged within %v of a step: %v", settleTime, err)
		}
	}
	return r.healAndCheck(ctx, w)
}

// replace stops a keeper cleanly and starts another program on its directory.
func (r *Run) replace(ctx context.Context, kind string, n *Node, program string) error {
	r.Timeline.Inject(kind, "%s", n.Name())
	if err := n.Stop(ctx); err != nil {
		return err
	}
	if err := n.use(program); err != nil {
		return err
	}
	if err := n.Start(ctx); err != nil {
		return err
	}
	if err := r.voting(ctx, n); err != nil {
		return err
	}
	status, err := r.Quorum.awaitStatus(ctx, n)
	if err != nil {
		return err
	}
	if (status.Version == r.Scenario.Released) == (program == r.Quorum.first) {
		r.Timeline.Bite(kind, fmt.Sprintf("%s runs version %s", n.Name(), status.Version))
	}
	return nil
}

// lead moves leadership to one keeper.
func (r *Run) lead(ctx context.Context, kind string, n *Node) error {
	ctx, cancel := context.WithTimeout(ctx, 2*settleTime)
	defer cancel()
	r.Timeline.Inject(kind, "leadership goes to %s", n.Name())
	body, err := json.Marshal(api.LeaderTransferRequest{To: n.Name()})
	if err != nil {
		return err
	}
	err = testkit.Poll(ctx, 50*time.Millisecond, func(ctx context.Context) error {
		if n.leads(ctx) {
			return nil
		}
		_, err := r.Quorum.peers.Call(ctx, api.LeaderTransfer, nil, body)
		return errors.Join(fmt.Errorf("%s does not lead yet", n.Name()), err)
	})
	if err == nil {
		r.Timeline.Bite(kind, n.Name()+" leads")
	}
	return err
}

// sendSnapshot keeps a follower down until the leader has compacted the entries that the follower needs.
func (r *Run) sendSnapshot(ctx context.Context, kind string, leader, n *Node) error {
	ctx, cancel := context.WithTimeout(ctx, 3*settleTime)
	defer cancel()
	before, err := r.Quorum.awaitStatus(ctx, n)
	if err != nil {
		return err
	}
	r.Timeline.Inject(kind, "%s stops at entry %d", n.Name(), before.Index)
	if err := n.Stop(ctx); err != nil {
		return err
	}
	var has uint64
	err = testkit.Poll(ctx, 50*time.Millisecond, func(context.Context) (err error) {
		// The log is cut after a snapshot and before the next.
		if has, err = lastButOneSnapshot(leader); err == nil && has <= before.Index+keptBySmall+100 {
			err = fmt.Errorf("%s has a snapshot of entry %d, and %s is at %d", leader.Name(), has, n.Name(), before.Index)
		}
		return err
	})
	if err != nil {
		return err
	}
	if err := n.Start(ctx); err != nil {
		return err
	}
	if err := r.voting(ctx, n); err != nil {
		return err
	}
	if leader.leads(ctx) {
		r.Timeline.Bite(kind, fmt.Sprintf("%s has no entries before %d", leader.Name(), has-keptBySmall))
	}
	return nil
}

// lastButOneSnapshot returns the index of a running keeper's second-newest snapshot.
func lastButOneSnapshot(n *Node) (uint64, error) {
	entries, err := os.ReadDir(n.Data() + "/" + snapshotsDir)
	if err != nil {
		return 0, err
	}
	var last, before uint64
	for _, e := range entries {
		var term, index, made uint64
		if count, _ := fmt.Sscanf(e.Name()+" end", "%d-%d-%d end", &term, &index, &made); count == 3 && index != last {
			last, before = max(last, index), max(before, min(last, index))
		}
	}
	return before, nil
}

// alike pauses the clients and compares old and new keepers' states at one index.
func (r *Run) alike(ctx context.Context) error {
	r.clientPause.Lock()
	defer r.clientPause.Unlock()
	ctx, cancel := context.WithTimeout(ctx, settleTime)
	defer cancel()
	index, err := r.Quorum.agree(ctx)
	if err != nil {
		r.Violation("I3: old and new keepers beside each other: %v", err)
		return nil
	}
	r.Timeline.Note("old and new keepers have the same state at %d", index)
	return nil
}

// serves waits for an acknowledged write.
func (r *Run) serves(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, settleTime)
	defer cancel()
	probe, err := r.newClient(r.Quorum.addrs())
	if err != nil {
		return err
	}
	defer probe.conn.Close()
	return testkit.Poll(ctx, 10*time.Millisecond, func(ctx context.Context) error {
		if op := probe.put(ctx, "probe", "upgrade", "x", nil); op.Outcome != check.OK {
			return errors.New(op.Error)
		}
		return nil
	})
}

func (r *Run) clusterView(ctx context.Context) (view api.ClusterViewAnswer, err error) {
	resp, err := r.Quorum.peers.Query(ctx, api.ClusterView, nil, []byte("{}"))
	if err == nil {
		err = json.Unmarshal(resp.Data, &view)
	}
	return view, err
}

// featureLevel returns the level that the group uses.
func (r *Run) featureLevel(ctx context.Context) (uint32, error) {
	ctx, cancel := context.WithTimeout(ctx, settleTime)
	defer cancel()
	var view api.ClusterViewAnswer
	err := testkit.Poll(ctx, 50*time.Millisecond, func(ctx context.Context) (err error) {
		view, err = r.clusterView(ctx)
		if err == nil && r.Quorum.fleet.Closed() && view.FeatureLevel <= fsm.BaseLevel {
			err = errors.New("the keepers have not stored their first roster yet, which raises the feature level")
		}
		return err
	})
	return view.FeatureLevel, err
}

// wayBackOpen checks that the group's feature level is unchanged, so that a rollback remains possible.
func (r *Run) wayBackOpen(ctx context.Context, before uint32) error {
	ctx, cancel := context.WithTimeout(ctx, 2*settleTime)
	defer cancel()
	var view api.ClusterViewAnswer
	err := testkit.Poll(ctx, 50*time.Millisecond, func(ctx context.Context) (err error) { // a keeper may be ready before the group records its start
		if view, err = r.clusterView(ctx); err != nil {
			return err
		}
		for _, m := range view.Members {
			if m.FeatureLevel != fsm.FeatureLevel() {
				return fmt.Errorf("%s is upgraded, and known with feature level %d", m.Name, m.FeatureLevel)
			}
		}
		return nil
	})
	if err != nil {
		r.Violation("I12: %v", err)
		return nil
	}
	if view.FeatureLevel != before {
		r.Violation("I12: the keepers use feature level %d after %d, and nobody used anything new", view.FeatureLevel, before)
	}
	return nil
}
