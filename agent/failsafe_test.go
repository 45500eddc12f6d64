package agent

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/zerokeeper/zero/agent/internal/rolestate"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	clock "github.com/zerokeeper/zero/transport/lease"
	"github.com/zerokeeper/zero/transport/wire"
)

// at is a scripted server at an address.
type at struct {
	*fakeDatabase
	address string
}

func (d at) Address() string { return d.address }

// mesh is the network between the agents of a group.
type mesh struct {
	mu     sync.Mutex
	agents map[string]*Agent // by where they listen
	frozen map[string]bool   // they do not answer
	asked  map[string]int
}

// view is the mesh as the agent of one address is seen in it.
type view struct {
	*mesh
	from context.Context
}

func (v view) CallAt(ctx context.Context, endpoint, name string, meta wire.Meta, body []byte) (*wire.Response, error) {
	v.mu.Lock()
	a, frozen := v.agents[endpoint], v.frozen[endpoint]
	v.asked[endpoint]++
	v.mu.Unlock()
	if frozen || a == nil {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return a.PeerHandler()(v.from, &wire.Request{Name: name, Meta: meta, Body: body})
}

func (m *mesh) set(f func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f()
}

func (m *mesh) count(endpoint string) int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.asked[endpoint]
}

// asPeer is the context of a request of a machine that has proven its role.
func asPeer(t testing.TB, role, address string) context.Context {
	t.Helper()
	return asPrincipal(t, wire.Principal{Role: role, ID: "x", Auth: "token", Hello: api.HelloRequest{Role: role, ID: "x", Address: address}})
}

func listens(address string) string { return strings.Replace(address, ":33", ":73", 1) }

// trio is a group of three agents and the keepers of each, with leases of a length.
type trio struct {
	*mesh
	t       *testing.T
	agents  []*rig // the first is the primary's
	keepers []*keeper
	grant   api.Grant
}

var members = []string{own, primary, other}

// groupGrant is what keepers say of a group with failsafe.
func groupGrant(s api.Stamp, writable string, open bool, set ...string) api.Grant {
	g := grant(s, 1, writable, open)
	g.Failsafe, g.ReplicaSet = true, set
	for _, address := range set {
		g.Peers = append(g.Peers, api.Peer{Address: address, Listen: listens(address)})
	}
	return g
}

func newTrio(t *testing.T) *trio {
	t.Helper()
	g := &trio{t: t, mesh: &mesh{agents: map[string]*Agent{}, frozen: map[string]bool{}, asked: map[string]int{}}, grant: groupGrant(stamp(1, api.StepIdle), own, true, members...)}
	for i, address := range members {
		state := replica()
		state.Replication = replicating(own)
		if i == 0 {
			state = fenced()
		}
		g.keepers = append(g.keepers, &keeper{grants: []api.Grant{g.grant}, length: brief})
		g.open(i, dataDir(t), &fakeDatabase{state: state, fail: map[string]error{}, hang: map[string]bool{}, gone: make(chan struct{})}, address)
	}
	return g
}

// open makes the agent of one server.
func (g *trio) open(i int, dir string, db *fakeDatabase, address string) {
	g.t.Helper()
	r := reopen(g.t, dir, db, func(c *Config) { c.Database, c.Listen = at{db, address}, listens(address) })
	r.Reach(view{g.mesh, asPeer(g.t, api.RoleAgent, address)})
	g.mesh.set(func() { g.mesh.agents[listens(address)] = r.Agent })
	if i == len(g.agents) {
		g.agents = append(g.agents, r)
	} else {
		g.agents[i] = r
	}
}

// start runs all agents, with keepers, until the primary is writable and all know
// of each other.
func (g *trio) start() (stop []func()) {
	g.t.Helper()
	for i, r := range g.agents {
		stop = append(stop, r.runUntil(g.keepers[i]))
		once := sync.OnceFunc(stop[i])
		stop[i] = once
		g.t.Cleanup(once)
	}
	for _, r := range g.agents {
		eventually(g.t, "all know the group", func() bool { m := r.memory.Get(); return m.Failsafe && m.Peers != "" })
	}
	eventually(g.t, "the primary is writable", func() bool { return !g.agents[0].db.readOnly() && g.agents[0].memory.Get().ReplicaSet != "" })
	return stop
}

// keepersGone, keepersBack.
func (g *trio) keepersGone(gone bool) {
	for _, k := range g.keepers {
		k.set(func() { k.down = gone })
	}
}

func (g *trio) holds() bool { return g.agents[0].View().Failsafe.Holds }

// writableFor checks that the primary's server stays writable.
func (g *trio) writableFor(d time.Duration) {
	g.t.Helper()
	for end := clock.Now().Add(d); clock.Until(end) > 0; <-time.After(10 * time.Millisecond) {
		if g.agents[0].db.readOnly() {
			g.t.Fatal("the primary became read-only: ", g.agents[0].View().Failsafe)
		}
	}
}

// TestFailsafe: without keepers the primary stays writable while all promise, and
// is read-only before a promise is over when one does not. Keepers that are back end it.
func TestFailsafe(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		g := newTrio(t)
		g.start()
		g.keepersGone(true)
		g.writableFor(3 * brief)
		if v := g.agents[0].View().Failsafe; !v.Holds || v.Since.IsZero() || v.Begun != 1 || v.Left == 0 {
			t.Errorf("%+v", v)
		}
		for _, r := range g.agents[1:] {
			if r.promises.Left() == 0 {
				t.Error("held without a promise")
			}
		}
		// Keepers are back in the middle.
		g.keepersGone(false)
		eventually(t, "it is over", func() bool { v := g.agents[0].View().Failsafe; return !v.Holds && v.Ended == "keeper answers" })
		g.writableFor(brief)

		// One replica's agent does not answer.
		g.keepersGone(true)
		eventually(t, "it holds again", g.holds)
		g.set(func() { g.frozen[listens(other)] = true })
		eventually(t, "it is read-only", g.agents[0].db.readOnly)
		if g.agents[1].promises.Left() == 0 || g.agents[2].promises.Left() == 0 {
			t.Error("read-only only when a promise was over")
		}
		eventually(t, "it shows", func() bool { v := g.agents[0].View().Failsafe; return !v.Holds && v.Ended == "promises missing" })
		g.set(func() { g.frozen[listens(other)] = false })
		eventually(t, "it is writable again", func() bool { return !g.agents[0].db.readOnly() })
	})
}

// TestNoFailsafe: nothing is asked for in a group that does not use it, or whose
// agents do not listen.
func TestNoFailsafe(t *testing.T) {
	for name, change := range map[string]func(*trio){
		"off":                        func(g *trio) { g.grant.Failsafe = false },
		"one listens nowhere":        func(g *trio) { g.grant.Peers = g.grant.Peers[:2] },
		"the replicas are not known": func(g *trio) { g.grant.ReplicaSet = nil },
	} {
		t.Run(name, func(t *testing.T) {
			simnet.Bubble(t, func(t *testing.T) {
				g := newTrio(t)
				change(g)
				g.keepers[0].set(func() { g.keepers[0].grants = []api.Grant{g.grant} })
				for i, r := range g.agents {
					r.run(g.keepers[i])
				}
				eventually(t, "it is writable", func() bool { return !g.agents[0].db.readOnly() })
				g.keepersGone(true)
				eventually(t, "it is read-only", g.agents[0].db.readOnly)
				if g.holds() || g.count(listens(other)) > 0 {
					t.Error("it holds")
				}
			})
		})
	}
}

// TestPrimaryRestartsAlone: the primary's agent is restarted while no keeper
// answers. It has no lease, and gets one by promises.
func TestPrimaryRestartsAlone(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		g := newTrio(t)
		stop := g.start()
		g.keepersGone(true)
		eventually(t, "it holds", g.holds)
		stop[0]()
		old := g.agents[0]
		ok(t, old.Close())
		g.open(0, old.dir, old.db, own)
		fences := old.db.called("SetReadOnly")
		g.agents[0].run(g.keepers[0])
		eventually(t, "a start is read-only", func() bool { return old.db.called("SetReadOnly") > fences })
		eventually(t, "it is writable by promises", func() bool { return !old.db.readOnly() })
		g.writableFor(brief)
	})
}

// TestSetIsAgreedWhenQuiet (R17): a replica that is added during the outage is not
// known to the primary's agent while anything of failsafe is alive.
func TestSetIsAgreedWhenQuiet(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		g := newTrio(t)
		g.grant = groupGrant(stamp(1, api.StepIdle), own, true, own, primary)
		for _, k := range g.keepers {
			k.set(func() { k.grants = []api.Grant{g.grant} })
		}
		g.start()
		eventually(t, "the set of two is stored", func() bool { return g.agents[0].memory.Get().ReplicaSet == own+","+primary })
		g.keepersGone(true)
		eventually(t, "it holds by the promise of one", g.holds)
		if g.count(listens(other)) > 0 {
			t.Error("one was asked that is not in the set")
		}
		more := groupGrant(stamp(1, api.StepIdle), own, true, members...)
		for _, k := range g.keepers {
			k.set(func() { k.grants = []api.Grant{more}; k.down = false })
		}
		eventually(t, "the set of three is stored", func() bool {
			stored := g.agents[0].memory.Get().ReplicaSet == strings.Join(members, ",")
			if left := g.agents[0].View().Failsafe.Left; stored && left > 0 {
				t.Fatalf("stored while %v of failsafe are left", left)
			}
			return stored
		})
	})
}

// TestOpenSwitchIsRemembered: in a group with failsafe, whether a switch is open
// outlives the process; else a step is not worth a write.
func TestOpenSwitchIsRemembered(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		r := newLeased(t, writable())
		ok(t, r.hear(groupGrant(stamp(2, api.StepIdle), own, true, members...)))
		ok(t, r.hear(groupGrant(stamp(3, api.StepRequested), own, true, members...)))
		ok(t, r.hear(groupGrant(stamp(3, api.StepStopping), own, true, members...)))
		if r = r.restart(); !rolestate.InSwitch(r.memory.Get().Stamp.Step) {
			t.Error("a restart forgot the open switch")
		}
		ok(t, r.hear(groupGrant(stamp(3, api.StepIdle), own, true, members...)))
		if r = r.restart(); r.memory.Get().Stamp != stamp(3, api.StepIdle) {
			t.Error("a restart forgot that it is over")
		}
	})
}

// TestPeersInMemory: who listens where survives as one text.
func TestPeersInMemory(t *testing.T) {
	peers := map[string]string{}
	for _, p := range api.SplitPeers(api.JoinPeers(groupGrant(api.Stamp{}, own, true, members...).Peers)) {
		peers[p.Address] = p.Listen
	}
	if got := slices.Sorted(maps.Keys(peers)); !slices.Equal(got, slices.Sorted(slices.Values(members))) || peers[own] != listens(own) {
		t.Errorf("%v", peers)
	}
	if api.SplitPeers("") != nil || len(api.SplitPeers(api.JoinPeers([]api.Peer{{Address: "a,b", Listen: "c"}, {Address: "a"}}))) != 0 {
		t.Error("what cannot be kept is kept")
	}
}

// An order or a grant that takes the role while promises are on their way voids the round.
func TestRoleIsTakenInARound(t *testing.T) {
	t.Parallel()
	for name, happens := range map[string]func(r *rig){
		"fenced": func(r *rig) { _, err := r.fence(2); ok(r.t, err) },
		"another is granted": func(r *rig) {
			r.renewLease(clock.Now(), api.HeartbeatAnswer{Grants: []api.Grant{grant(stamp(2, api.StepIdle), 2, primary, true)}})
		},
	} {
		simnet.Run(t, name, func(t *testing.T) {
			r := newLeased(t, writable())
			ok(t, r.hear(groupGrant(stamp(1, api.StepIdle), own, true, own, primary)))
			r.Reach(peersFunc(func(asked api.PromiseFailsafeRequest) (api.PromiseFailsafeAnswer, error) {
				if asked.Round > 1 {
					return api.PromiseFailsafeAnswer{}, api.Errorf(api.NoPromise, "no")
				}
				happens(r)
				return api.PromiseFailsafeAnswer{Address: primary, Round: asked.Round}, nil
			}))
			ctx, stop := context.WithCancel(t.Context())
			var rounds sync.WaitGroup
			defer rounds.Wait()
			defer stop()
			rounds.Go(func() { r.failsafe.Run(ctx) })
			eventually(t, "the round has ended", func() bool { v := r.View().Failsafe; return v.Failed+v.Begun > 0 })
			if v := r.View().Failsafe; v.Begun > 0 || r.lease.Holds() == nil {
				t.Errorf("it holds: %+v", v)
			}
		})
	}
}

// peersFunc answers requests for promises.
type peersFunc func(api.PromiseFailsafeRequest) (api.PromiseFailsafeAnswer, error)

func (f peersFunc) CallAt(_ context.Context, _, _ string, _ wire.Meta, body []byte) (*wire.Response, error) {
	var asked api.PromiseFailsafeRequest
	if err := json.Unmarshal(body, &asked); err != nil {
		return nil, err
	}
	answer, err := f(asked)
	if err != nil {
		return nil, err
	}
	data, err := json.Marshal(answer)
	return &wire.Response{Data: data}, err
}

// Only a proxy with its token borrows, and it borrows while failsafe holds.
func TestProxiesBorrow(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		g := newTrio(t)
		g.start()
		borrow := func(from context.Context) error {
			body, err := json.Marshal(api.BorrowLeaseRequest{HostGroup: "orders", Stamp: g.grant.Stamp})
			ok(t, err)
			_, err = g.agents[0].PeerHandler()(from, &wire.Request{Name: api.BorrowLease, Body: body})
			return err
		}
		refused(t, borrow(asPeer(t, api.RoleAgent, primary)), api.Forbidden)
		refused(t, borrow(asRole(t, api.RoleProxy)), api.Forbidden)
		proxy := asPeer(t, api.RoleProxy, "")
		g.keepersGone(true)
		eventually(t, "a lease is lent", func() bool { return borrow(proxy) == nil })
	})
}
