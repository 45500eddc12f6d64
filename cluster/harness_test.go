package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"go.uber.org/goleak"

	"github.com/zerokeeper/zero/cluster/internal/testdir"
	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/jepsen/testkit"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
	"github.com/zerokeeper/zero/transport/wait"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// testTiming is the timing of raft, unless a test needs a calm fleet.
var testTiming = Timing{Heartbeat: 200 * time.Millisecond, Election: 200 * time.Millisecond, Lease: 200 * time.Millisecond, Commit: 5 * time.Millisecond}

// latency is how long a message between keepers travels. Without one, a loop of writes would stop simulated time.
const latency = 250 * time.Microsecond

// patience bounds the waits of a test.
const patience = 30 * time.Second

// Timeouts for newCalmFleet.
const (
	noElection  = 5 * time.Second // the leader stays until it transfers leadership
	oneElection = time.Second     // the test waits for an election, and relies on the winner
)

// fleet is some keepers of one test, on the network of its bubble. Benchmarks use loopback.
type fleet struct {
	t        testing.TB
	dir      string
	peers    *directory
	groupDir string // replaces dir for a group of several
	timing   Timing
	log      *syncBuffer
	nodes    map[string]*Node
	addrs    map[string]string
	held     map[string]net.Listener // of names that have an address and were not opened yet
	store    string                  // Config.LogStore
	setup    func(name string, c *Config)
}

func newFleet(t testing.TB) *fleet {
	f := &fleet{
		t: t, dir: t.TempDir(), log: new(syncBuffer),
		peers: &directory{nodes: make(map[string]*Node)},
		nodes: make(map[string]*Node), addrs: make(map[string]string), held: make(map[string]net.Listener),
	}
	if simnet.Simulated() {
		simnet.SetDelay(latency)
	}
	f.timing, f.groupDir = testTiming, f.dir
	if _, benchmark := t.(*testing.B); !benchmark {
		f.groupDir = testdir.InMemory(t)
	}
	f.store = LogBolt
	if slices.Contains(strings.Split(t.Name(), "/"), LogWAL) {
		f.store = LogWAL
	}
	t.Cleanup(func() {
		for _, n := range f.nodes {
			_ = n.kill() // errors of nodes that are gone already
		}
		for _, l := range f.held {
			_ = l.Close() // its test opened nobody there
		}
		if t.Failed() {
			t.Logf("log of the keepers:\n%s", f.log)
		}
	})
	return f
}

// newCalmFleet is for a test that an unplanned election would fail.
func newCalmFleet(t testing.TB, timeout time.Duration) *fleet {
	f := newFleet(t)
	f.calm(timeout)
	return f
}

// calm sets the timeouts of raft for the keepers to come.
func (f *fleet) calm(timeout time.Duration) {
	f.timing.Heartbeat, f.timing.Election, f.timing.Lease = timeout, timeout, timeout
}

// overStores runs a test of a fleet with each kind of log store; newFleet knows
// the kind by the test's name.
func overStores(t *testing.T, test func(t *testing.T)) {
	for _, store := range []string{LogBolt, LogWAL} {
		t.Run(store, test)
	}
}

// reserve picks addresses for names, and holds them: a port that is let go may be given out
// twice.
func (f *fleet) reserve(names ...string) []string {
	f.t.Helper()
	var addresses []string
	for _, name := range names {
		f.held[name] = f.listen(name)
		addresses = append(addresses, f.addrs[name])
	}
	return addresses
}

// listen binds the name's address: the one it had, or a free one.
func (f *fleet) listen(name string) net.Listener {
	f.t.Helper()
	if l := f.held[name]; l != nil {
		delete(f.held, name)
		return l
	}
	address := f.addrs[name]
	if address == "" {
		address = "127.0.0.1:0"
	}
	l, err := simnet.Listen(address)
	if err != nil {
		f.t.Fatal(err)
	}
	f.addrs[name] = l.Addr().String()
	return l
}

// config is what keeper name is started with, the same at every start.
func (f *fleet) config(name string, expect int, join ...string) Config {
	c := DefaultConfig()
	c.Name = name
	c.DataDir = filepath.Join(f.dir, name)
	c.BootstrapExpect = expect
	c.LogStore, c.segmentSize = f.store, 16<<10
	c.Join = join
	c.Peers, c.Dial = f.peers, simnet.Dial
	c.Timing, c.DiskTimeout = f.timing, patience
	c.DiskReserve = 1 << 20
	c.Version = "test"
	c.Logger = hclog.New(&hclog.LoggerOptions{Name: name, Level: hclog.Info, Output: f.log})
	if f.setup != nil {
		f.setup(name, &c)
	}
	return c
}

// open starts a keeper; its error is the caller's.
func (f *fleet) open(c Config) (*Node, error) {
	f.t.Helper()
	c.Listener = f.listen(c.Name)
	c.Advertise = c.Listener.Addr().String()
	n, err := Open(f.t.Context(), c)
	if err != nil {
		_ = c.Listener.Close()
		return nil, err
	}
	f.nodes[c.Name] = n
	f.peers.put(c.Advertise, n)
	return n, nil
}

func (f *fleet) mustOpen(c Config) *Node {
	f.t.Helper()
	n, err := f.open(c)
	if err != nil {
		f.t.Fatal(err)
	}
	return n
}

// group starts keepers k1…kn with the same command line and waits until all
// are ready.
func (f *fleet) group(size int) []*Node {
	f.t.Helper()
	var names []string
	for i := range size {
		names = append(names, fmt.Sprintf("k%d", i+1))
	}
	if size > 1 {
		f.dir = f.groupDir
	}
	join := f.reserve(names...)
	nodes := make([]*Node, 0, size)
	for _, name := range names {
		nodes = append(nodes, f.mustOpen(f.config(name, size, join...)))
	}
	if f.timing != testTiming { // the first election need not wait for a timeout
		f.eventually("a keeper has bootstrapped", func() bool {
			i := slices.IndexFunc(nodes, func(n *Node) bool { return !n.fresh() })
			if i >= 0 {
				nodes[i].prompt(f.timing.Heartbeat)
			}
			return i >= 0
		})
	}
	f.ready(nodes...)
	return nodes
}

func (f *fleet) ready(nodes ...*Node) {
	f.t.Helper()
	ctx, cancel := context.WithTimeout(f.t.Context(), patience)
	defer cancel()
	for _, n := range nodes {
		if err := n.WaitReady(ctx); err != nil {
			f.t.Fatalf("%s: %v", n.cfg.Name, err)
		}
	}
	f.eventually("all records are right", func() bool {
		for _, n := range nodes {
			if !n.recorded() {
				return false
			}
		}
		return true
	})
}

// leader waits for a node that leads and can prove it.
func (f *fleet) leader(nodes ...*Node) *Node {
	f.t.Helper()
	var leader *Node
	f.eventually("a leader", func() bool {
		for _, n := range nodes {
			ctx, cancel := context.WithTimeout(f.t.Context(), time.Second)
			_, err := n.Prove(ctx)
			cancel()
			if err == nil {
				leader = n
				return true
			}
		}
		return false
	})
	return leader
}

// eventually waits for a condition, bounded.
func (f *fleet) eventually(what string, ok func() bool) {
	f.t.Helper()
	eventually(f.t, what, ok)
}

var eventually = testkit.Patience(patience).Eventually

func pause(ctx context.Context, d time.Duration) { wait.Sleep(ctx, d) }

// crash stops a node without a word to the others.
func (f *fleet) crash(n *Node) {
	f.t.Helper()
	f.peers.drop(n.cfg.Advertise)
	if err := n.kill(); err != nil {
		f.t.Fatal(err)
	}
	delete(f.nodes, n.cfg.Name)
}

func (f *fleet) close(n *Node) {
	f.t.Helper()
	if err := n.Close(f.t.Context()); err != nil {
		f.t.Fatal(err)
	}
	f.peers.drop(n.cfg.Advertise)
	delete(f.nodes, n.cfg.Name)
}

// remove has the leader of the nodes remove a member. An election can turn the answer to a removal into an error, and
// the next attempt then finds no such member.
func (f *fleet) remove(who string, nodes ...*Node) {
	f.t.Helper()
	again := false
	f.eventually(who+" is removed", func() bool {
		err := f.leader(nodes...).RemoveMember(f.t.Context(), who)
		gone := err == nil || again && errors.Is(err, api.ErrKeyMissing)
		again = again || !errors.Is(err, api.ErrKeyMissing)
		return gone
	})
}

// restart opens a stopped node with the same configuration.
func (f *fleet) restart(n *Node) *Node {
	f.t.Helper()
	return f.mustOpen(f.again(n))
}

// again is the configuration of n for one more start.
func (f *fleet) again(n *Node) Config {
	return f.config(n.cfg.Name, n.cfg.BootstrapExpect, n.cfg.Join...)
}

func others(nodes []*Node, not *Node) []*Node {
	var rest []*Node
	for _, n := range nodes {
		if n != not {
			rest = append(rest, n)
		}
	}
	return rest
}

// put writes a section.
func put(ctx context.Context, n *Node, key, value string) (fsm.Result, error) {
	return n.Propose(ctx, fsm.Header{}, &fsm.PutSection{ID: "test", Section: key, Data: []byte(value)})
}

// mustPut writes a section through whoever leads. It may be written twice.
func (f *fleet) mustPut(key, value string) fsm.Result {
	f.t.Helper()
	var result fsm.Result
	f.eventually("a write", func() bool {
		for _, n := range f.nodes {
			if r, err := put(f.t.Context(), n, key, value); err == nil {
				result = r
				return true
			}
		}
		return false
	})
	if result.Code != 0 {
		f.t.Fatalf("put %s: %+v", key, result)
	}
	return result
}

// get reads a section of a state, empty when it is not there.
func get(s *fsm.State, key string) string {
	if row := s.Section("test", key); row != nil {
		return string(row.Data)
	}
	return ""
}

// wantFatal waits for the node to end itself.
func wantFatal(t *testing.T, n *Node, target error) error {
	t.Helper()
	select {
	case err := <-n.Fatal():
		if target != nil && !errors.Is(err, target) {
			t.Fatalf("fatal error %v, want %v", err, target)
		}
		return err
	case <-time.After(patience):
		t.Fatal("the node did not end itself")
		return nil
	}
}

// directory carries Peers' calls to nodes of this process, by address.
type directory struct {
	mu    sync.Mutex
	nodes map[string]*Node
}

func (d *directory) put(address string, n *Node) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.nodes[address] = n
}

func (d *directory) drop(address string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.nodes, address)
}

func (d *directory) at(address string) (*Node, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if n, ok := d.nodes[address]; ok {
		return n, nil
	}
	return nil, api.Errorf(api.NetConnect, "nobody listens at %s", address)
}

func (d *directory) Discover(ctx context.Context, address string, req api.KeeperDiscoverRequest) (api.KeeperDiscoverAnswer, error) {
	n, err := d.at(address)
	if err != nil {
		return api.KeeperDiscoverAnswer{}, err
	}
	return n.HandleDiscover(ctx, req)
}

func (d *directory) Join(ctx context.Context, address string, req api.KeeperJoinRequest) error {
	n, err := d.at(address)
	if err != nil {
		return err
	}
	return n.HandleJoin(ctx, req)
}

func (d *directory) Status(_ context.Context, address string) (api.NodeStatusAnswer, error) {
	n, err := d.at(address)
	if err != nil {
		return api.NodeStatusAnswer{}, err
	}
	return n.Status(), nil
}

// syncBuffer is a log that many goroutines write.
type syncBuffer struct {
	mu  sync.Mutex
	buf bytes.Buffer
}

func (b *syncBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.buf.Write(p)
}

func (b *syncBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.buf.String()
}

// rawEntry puts bytes into the log as they are.
func rawEntry(ctx context.Context, n *Node, entry []byte) error {
	return n.await(ctx, n.raft.ApplyLog(raft.Log{Data: entry}, time.Second))
}
