package directory_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/keepertest"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

func TestLifeOfAClient(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		g := keepertest.Start(t, 1)
		n := follow(t, g)
		n.online("n1")
		must(t, n.register("a"))
		epoch, err := n.login("a")
		must(t, err)
		n.sees(g, api.TunnelClientRotate, api.TunnelClientRotateRequest{Client: "tunnel-a", OverlapMs: time.Hour.Milliseconds()})
		if c := n.Client("a"); !c.Rotating || c.Login.Epoch != epoch || c.Name != "?[2J"+strings.Repeat("x", 60) {
			t.Errorf("the replica has %+v", c)
		}
		must(t, n.Write(t.Context(), api.TunnelTokenSet, api.TunnelTokenSetRequest{LoginRef: api.LoginRef{ClientID: "a", ConnectionID: "n1"}, TokenDigest: api.Digest("new")}, nil))
		a := api.TunnelClientRequest{Client: "a"}
		n.sees(g, api.TunnelClientKick, a)
		now, later := time.Now(), time.Now().Add(2*time.Hour)
		if c := n.Client("a"); c.Rotating || c.Login != nil || c.Ended != api.EndedKicked || !c.Admits("token", now) || c.Admits("token", later) || !c.Admits("new", later) {
			t.Errorf("after rotation and kick the replica has %+v", c)
		}
		wantNoDigest(t, g, api.TunnelClientShow, a)
		wantNoDigest(t, g, api.TunnelClientList, struct{}{})
		var pruned api.TunnelClientPruneAnswer
		g.Must(api.TunnelClientPrune, api.TunnelClientPruneRequest{}, &pruned)
		if pruned.Deleted != 1 {
			t.Errorf("%d clients were pruned", pruned.Deleted)
		}
		_, err = n.login("a")
		keepertest.WantCode(t, "a deleted client's login", err, api.Unauthenticated)
	})
}

func TestSilentNodeLosesItsLogins(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		g := keepertest.Start(t, 1)
		alive, silent := follow(t, g), follow(t, g)
		alive.online("n1")
		silence := silent.online("n2")
		for id, n := range map[string]*node{"a": alive, "b": silent} {
			must(t, n.register(id))
			_, err := n.login(id)
			must(t, err)
		}
		logins := g.State().Index()
		must(t, alive.Await(keepertest.Within(t), logins))
		silence()
		keepertest.Eventually(t, "n2 is lost", func() bool { return alive.Node("n2").Status == api.NodeLost })
		if c := alive.Client("b"); c.Login != nil || c.Ended != api.EndedNodeGone {
			t.Errorf("the lost node's client is %+v", c)
		}
		keepertest.WantCode(t, "a late heartbeat", silent.Heartbeat(t.Context(), silent.ref), api.StaleGeneration)
		var view api.ClusterViewAnswer
		g.Must(api.ClusterView, struct{}{}, &view)
		if view.Nodes[0].Clients != 1 || !strings.Contains(fmt.Sprint(view.Problems), "node n2 at n2.test:4885 is lost") {
			t.Errorf("n1 is %+v, and the problems are %q", view.Nodes[0], view.Problems)
		}
		alive.sees(g, api.TunnelNodeRemove, api.NodeRequest{NodeID: "n2"})
		if len(alive.Nodes()) != 1 {
			t.Error("the replica still has n2")
		}
	})
}

// Each client logs in at two nodes at once, and the loser logs out late. The leader changes meanwhile.
func TestTakeoversAcrossALeaderChange(t *testing.T) {
	t.Parallel()
	simnet.Bubble(t, func(t *testing.T) {
		g := keepertest.Start(t, 3)
		nodes := []*node{follow(t, g), follow(t, g)}
		nodes[0].online("n1")
		nodes[1].online("n2")
		want := make([]uint64, 400)
		var clients sync.WaitGroup
		defer clients.Wait()
		turns := make(chan struct{}, 32) // bounds the requests that queue ahead of the nodes' heartbeats
		for i := range want {
			clients.Go(func() {
				turns <- struct{}{}
				defer func() { <-turns }()
				var err error
				if want[i], err = contest(nodes, fmt.Sprint(i)); err != nil {
					t.Error(err)
				}
			})
		}
		keepertest.Eventually(t, "logins run", func() bool { return len(nodes[0].ClientsAt("n1"))+len(nodes[0].ClientsAt("n2")) > 0 })
		g.Must(api.LeaderTransfer, struct{}{}, nil)
		clients.Wait()
		for _, n := range append(nodes, follow(t, g)) {
			n.sees(g, api.ServicePut, service("mark"))
			for i, epoch := range want {
				if c := n.Client(fmt.Sprint(i)); c == nil || c.Login == nil || c.Login.Epoch != epoch {
					t.Fatalf("client %d is %+v, want the epoch %d", i, c, epoch)
				}
			}
		}
	})
}

// contest returns the winner's epoch.
func contest(nodes []*node, id string) (uint64, error) {
	if err := nodes[0].register(id); err != nil {
		return 0, err
	}
	epochs, errs := make([]uint64, 2), make([]error, 2)
	var logins sync.WaitGroup
	for i, n := range nodes {
		logins.Go(func() { epochs[i], errs[i] = n.login(id) })
	}
	logins.Wait()
	if err := errors.Join(errs...); err != nil || epochs[0] == epochs[1] {
		return 0, fmt.Errorf("client %s: epochs %v, error %v", id, epochs, err)
	}
	loser := nodes[slices.Index(epochs, slices.Min(epochs))]
	return slices.Max(epochs), loser.Write(loser.t.Context(), api.TunnelLogout, api.LoginRef{ClientID: id, ConnectionID: loser.ref.NodeID}, nil)
}
