package sim

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zerokeeper/zero/cluster"
	"github.com/zerokeeper/zero/fsm"
)

// timing of the simulated nodes: the default profile, with a slower commit so
// that an idle group sends less.
var timing = cluster.Timing{Heartbeat: 500 * time.Millisecond, Election: 500 * time.Millisecond, Lease: 500 * time.Millisecond, Commit: 50 * time.Millisecond}

const (
	maxTrace      = 4000 // lines
	maxViolations = 20

	remoteRate = 1 << 20 // bytes a second of each connection of a remote node
	longLog    = 10_000  // entries before a snapshot, where a remote node is to catch up from the log
)

// world is one simulated group with all that happens to it.
type world struct {
	opt     Options
	seed    uint64
	start   time.Time
	net     *network
	members []*member
	remote  int // the node behind a slow link, 0 without one
	rec     *recorder
	clock   atomic.Int64 // logical time of the clients' history

	calm     atomic.Bool // the chaos is over: restart at once, begin nothing new
	calmed   chan struct{}
	restarts atomic.Int64
	serial   atomic.Int64 // of what the nemesis writes
	changes  atomic.Int64 // members that were removed and joined again
	parting  atomic.Bool  // one member is recovered alone; the others must stay a majority

	mu         sync.Mutex
	lines      []string
	violations []violation
	ops        []operation

	// Only the run's own goroutine sets these.
	schedule         []string
	firstOK, settled time.Duration
}

func newWorld(seed uint64, opt Options) *world {
	rng := rand.New(rand.NewPCG(seed, 1))
	nodes := 3 + 2*rng.IntN(2)
	w := &world{opt: opt, seed: seed, start: time.Now(), net: newNetwork(nodes, seed), calmed: make(chan struct{})}
	w.rec = newRecorder(&w.clock, w.violate)
	for i := range nodes {
		name := fmt.Sprintf("k%d", i+1)
		m := &member{
			world: w, place: i, name: name, at: name + ":7000",
			disk:   newDisk(rand.New(rand.NewPCG(seed, uint64(100+i))), opt.NoSync),
			orders: make(chan order, 4), rng: rand.New(rand.NewPCG(seed, uint64(200+i))),
			threshold: 20 + rng.Uint64N(30), trailing: 10 + rng.Uint64N(10),
		}
		w.members = append(w.members, m)
	}
	if rng.IntN(3) == 0 {
		w.remote = nodes - 1
		w.net.throttle(w.remote, remoteRate)
		for _, m := range w.members {
			m.threshold = longLog
		}
	}
	return w
}

// trace notes what happened, with the fake time since the start.
func (w *world) trace(format string, args ...any) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.lines) < maxTrace {
		w.lines = append(w.lines, fmt.Sprintf("%9.3fs ", time.Since(w.start).Seconds())+fmt.Sprintf(format, args...))
	}
}

// Write takes the nodes' log.
func (w *world) Write(p []byte) (int, error) {
	w.trace("%s", strings.TrimSpace(string(p)))
	return len(p), nil
}

func (w *world) violate(invariant, format string, args ...any) {
	v := violation{invariant, fmt.Sprintf(format, args...)}
	w.trace("VIOLATION %s", v)
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.violations) < maxViolations {
		w.violations = append(w.violations, v)
	}
}

// leader returns the node that claims to lead in the highest term, or nil.
func (w *world) leader() *life {
	var best *life
	for _, m := range w.members {
		if l := m.life.Load(); l != nil && l.node.IsLeader() && (best == nil || l.node.Term() > best.node.Term()) {
			best = l
		}
	}
	return best
}

// member is one keeper: a name, an address and a disk.
type member struct {
	world               *world
	place               int
	name, at            string
	disk                *disk
	threshold, trailing uint64
	rng                 *rand.Rand
	starts              int
	orders              chan order
	life                atomic.Pointer[life]         // nil while it is down
	parted              atomic.Pointer[cluster.Node] // the member's node while it is recovered alone
}

// order is what the nemesis does to a member.
type order struct {
	planned bool   // hand over and stop, instead of a crash
	part    bool   // cut it off, recover it alone, and heal the line
	wipe    string // wipe the disk if the member still has this id
	down    time.Duration
}

// obey queues an order, unless the queue is full.
func (m *member) obey(o order) {
	select {
	case m.orders <- o:
	default:
	}
}

// life is one run of a member's node.
type life struct {
	member *member
	who    string // name and number of the start
	node   *cluster.Node
	volume *volume
	gone   chan struct{} // closed by a crash; later answers are lost
	end    context.CancelFunc
	duties sync.WaitGroup
}

// heard reports whether the node's answers still arrive.
func (l *life) heard() bool {
	select {
	case <-l.gone:
		return false
	default:
		return true
	}
}

// run starts the member, and starts it again whenever it ends, until ctx ends.
func (m *member) run(ctx context.Context) {
	for ctx.Err() == nil {
		l, err := m.open(ctx)
		if err != nil {
			m.refused(err)
			m.rest(ctx, 200*time.Millisecond)
			continue
		}
		m.life.Store(l)
		down, ended := m.outlive(ctx, l)
		if ended {
			return
		}
		m.world.restarts.Add(1)
		m.rest(ctx, down)
	}
}

// outlive waits for a reason to stop the node, and stops it. It returns the downtime, and whether the run is over.
func (m *member) outlive(ctx context.Context, l *life) (down time.Duration, ended bool) {
	for {
		select {
		case err := <-l.node.Fatal():
			m.judge(err)
			m.stop(l)
			if errors.Is(err, errForbidden) {
				m.disk.wipe() // what the message tells the operator to do
			}
			return between(m.rng, 20, 500), false
		case <-l.volume.off: // the power failed after a write
			m.stop(l)
			return between(m.rng, 20, 500), false
		case o := <-m.orders:
			if o.wipe != "" && o.wipe != l.node.ID() {
				continue // it was wiped meanwhile, and is another member now
			}
			if o.part {
				if !m.part(ctx, l, o.down) {
					continue
				}
				return 0, false
			}
			if o.planned {
				m.shutdown(l)
			} else {
				m.stop(l)
			}
			if o.wipe != "" {
				m.world.changes.Add(1)
				m.disk.wipe()
			}
			return o.down, false
		case <-ctx.Done():
			m.shutdown(l)
			return 0, true
		}
	}
}

// rest waits out a member's downtime, or until the faults end.
func (m *member) rest(ctx context.Context, d time.Duration) {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
	case <-m.world.calmed:
		_ = sleep(ctx, 10*time.Millisecond) // avoids a tight loop on repeated failures
	case <-ctx.Done():
	}
}

// refused judges a failed start. Only an injected disk error or power cut excuses it.
func (m *member) refused(err error) {
	m.world.trace("%s does not start: %v", m.name, err)
	switch {
	case m.world.opt.NoSync:
		m.disk.wipe() // as an operator would
	case !strings.Contains(err.Error(), errDisk.Error()) && !strings.Contains(err.Error(), errCrashed.Error()): // raft's panics wrap nothing
		m.world.violate("OPEN", "%s does not start: %v", m.name, err)
	}
}

// judge judges a node's fatal error. Only a failed disk or the member's removal excuses it.
func (m *member) judge(err error) {
	m.world.trace("%s ended itself: %v", m.name, err)
	if errors.Is(err, cluster.ErrStore) || m.world.opt.NoSync {
		return
	}
	if errors.Is(err, errForbidden) && m.world.changes.Load() > 0 {
		return
	}
	m.world.violate("FATAL", "%s ended itself: %v", m.name, err)
}

// stop crashes the member: first the network, then the disk, then the goroutines.
func (m *member) stop(l *life) {
	m.world.trace("%s is off", l.who)
	close(l.gone)
	m.life.Store(nil)
	m.world.net.crashed(m.place, m.at)
	m.disk.crash()
	if err := l.node.Abort(); err != nil {
		m.world.violate("STOP", "%s: %v", l.who, err)
	}
	l.end()
	l.duties.Wait()
}

// shutdown stops the member as an operator does.
func (m *member) shutdown(l *life) {
	m.world.trace("%s shuts down", l.who)
	if err := l.node.Close(context.Background()); err != nil {
		m.world.trace("%s was stopped hard: %v", l.who, err)
	}
	m.life.Store(nil)
	close(l.gone)
	m.world.net.crashed(m.place, m.at)
	m.disk.crash() // does nothing on a closed disk
	l.end()
	l.duties.Wait()
}

// open starts the node, with the same configuration every time.
func (m *member) open(ctx context.Context) (*life, error) {
	m.starts++
	w := m.world
	l := &life{member: m, who: fmt.Sprintf("%s.%d", m.name, m.starts), gone: make(chan struct{})}
	listener, err := w.net.listen(m.place, m.at)
	if err != nil {
		return nil, err
	}
	cfg := cluster.DefaultConfig()
	cfg.Name, cfg.Advertise, cfg.Version = m.name, m.at, "sim"
	l.volume = m.disk.mount()
	cfg.Storage = l.volume
	cfg.BootstrapExpect = len(w.members)
	for _, other := range w.members {
		cfg.Join = append(cfg.Join, other.at)
	}
	cfg.Peers = &peers{world: w, from: m.place}
	cfg.Listener = listener
	cfg.Dial = dialer(w.net, m.place)
	cfg.Machine = &recordingMachine{machine: fsm.New(), rec: w.rec, who: l.who}
	cfg.Logger = w.logger(l.who)
	cfg.Timing = timing
	cfg.SnapshotThreshold, cfg.SnapshotInterval, cfg.TrailingLogs = m.threshold, 200*time.Millisecond, m.trailing
	cfg.ApplyTimeout = 2 * time.Second
	node, err := cluster.Open(ctx, cfg)
	if err != nil {
		m.disk.crash()
		return nil, errors.Join(err, listener.Close())
	}
	l.node = node
	var alive context.Context
	alive, l.end = context.WithCancel(context.Background())
	l.duties.Go(func() { _ = node.Lead(alive, l.lead) }) // ends with the node, or with alive
	w.trace("%s runs", l.who)
	return l, nil
}
